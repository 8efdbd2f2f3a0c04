import type { Context } from 'hono';
import { Hono } from 'hono/tiny';

import type { ApiFailure } from '../admin/shapes/session.ts';
import { HTTP_METRICS } from '../metrics/http_metrics.ts';
import { descriptorLimit } from '../platform/network/descriptors.ts';
import { messageOf } from '../platform/thrown_values.ts';
import type { Log } from '../port/log.ts';
import { Access } from './access/access.ts';
import type { Refusal } from './access/refusal.ts';
import type { Api } from './api_loader.ts';
import type { HttpPart, ServerHost } from './http_part.ts';
import { rareLogOf } from './rare_log.ts';
import { Scrapes } from './scrapes.ts';
import { Connections } from './transport/connections.ts';
import type { Caller } from './transport/exchange.ts';
import { listen, type Listening } from './transport/listener.ts';

type Served = { Bindings: Caller };

/** Serves the routes and the metrics of all parts, and the API. Rejects if the port cannot be opened. */
export function startServer(
  host: ServerHost,
  parts: readonly HttpPart[],
  loadApi?: (access: Access) => Promise<Api>,
): Promise<Listening> {
  const { config, clock, log } = host;
  const rareLog = rareLogOf(log, clock);
  const connections = new Connections(clock, descriptorLimit());
  const access = new Access(host);
  const routes = parts.flatMap((part) => part.routes ?? []);
  const hasApi = loadApi !== undefined && config.http.api.mode !== 'off';
  const loadedApi = loadOnce(() => loadApi!(access));
  let api: Api | undefined;
  const paths = ['/metrics', ...routes.map(({ path }) => path), ...(hasApi ? API_PATHS : [])];
  /** By path, and then by status. */
  const responses = new Map([...paths, OTHER].map((path) => [path, new Map<number, number>()]));
  const own: HttpPart = {
    collect(exposition) {
      exposition.begin(HTTP_METRICS.responses);
      for (const [path, counts] of responses) for (const [code, count] of counts) exposition.sample(count, path, code);
      exposition.single(HTTP_METRICS.connections, connections.size);
      exposition.begin(HTTP_METRICS.drops);
      for (const [reason, count] of connections.drops) exposition.sample(count, reason);
      exposition.single(HTTP_METRICS.diskHangs, 0);
      exposition.single(HTTP_METRICS.failures, scrapes.failures);
      api?.collect(exposition);
    },
  };
  const scrapes: Scrapes = new Scrapes(host, [...parts, own], rareLog);
  const partsDuringHang = [...parts.filter((part) => part.worksWithoutDisk), HANG_PART];

  // Hono would decode the path, and so serve `/%65vents` past a proxy's rule for `/events`.
  const app = new Hono<Served>({ getPath: (_, options) => options!.env!.path });
  app.use(async (context, next) => {
    await next();
    const { path } = context.req;
    const counts = responses.get(API_PATHS.find((start) => path.startsWith(start)) ?? path) ?? responses.get(OTHER)!;
    counts.set(context.res.status, (counts.get(context.res.status) ?? 0) + 1);
  });
  app.use(async (context, next) => {
    const isProbe = routes.some((route) => route.access === 'health' && route.path === context.req.path);
    // The API checks the disk itself, because its errors are JSON.
    const isForApi = API_PATHS.some((start) => context.req.path.startsWith(start));
    const why = isProbe || isForApi || host.node === null ? null : await host.node.whyUnreadable(clock);
    if (why === null) return next();
    rareLog.error(why);
    if (context.req.path !== '/metrics') return context.text(`${why}\n`, 503);
    // A failed scrape would silence the critical alerts. No login can be checked now, so this one has no names.
    return metricsResponse(scrapes.text(context.env.connection, `Most metrics are left out: ${why}`, partsDuringHang));
  });
  for (const route of routes) {
    app.get(route.path, async (context) => {
      const refusal = route.access === 'health' ? null : await access.toPrivate(context.env);
      return refusal === null ? route.respond(context) : refused(context, refusal);
    });
  }
  app.get('/metrics', async (context) => {
    const refusal = await access.toNames(context.env).catch((error: unknown) => unchecked(error, rareLog));
    if (refusal !== null && !refusal.isAnonymous) return refused(context, refusal);
    const whyHidden = refusal && `Metrics that name topics, groups or users are left out: ${refusal.why}`;
    return metricsResponse(scrapes.text(context.env.connection, whyHidden));
  });
  if (hasApi) app.on('GET', ['/', '/console'], (context) => context.redirect('console/'));
  // The transport hands every request to Hono as GET. The API reads the real method from `context.env`.
  app.on(
    'GET',
    API_PATHS.map((path) => `${path}*`),
    async (context) => {
      if (!hasApi) return context.text(NO_API, 404);
      api = await loadedApi();
      return api.respond(context.env);
    },
  );
  app.notFound((context) => context.text(`this node serves ${paths.join(', ')}\n`, 404));
  app.onError((error, context) => {
    rareLog.error('an HTTP request has failed', { path: context.req.path, why: messageOf(error) });
    return failed(context);
  });
  return listen({ config: config.http, application: app.fetch, connections, clock, log, rareLog });
}

/**
 * Tries again only after a failed read, as when no descriptor was free, or an installation was replacing the file. Other
 * attempts would pile up copies of the module.
 */
function loadOnce(load: () => Promise<Api>): () => Promise<Api> {
  let loading: Promise<Api> | null = null;
  return () =>
    (loading ??= load().catch((error: NodeJS.ErrnoException) => {
      if (error.syscall !== undefined || error.code === 'ERR_MODULE_NOT_FOUND') loading = null;
      throw error;
    }));
}

/** Without a free descriptor, the metadata cannot be read. A failed scrape would silence the alert that says so. */
function unchecked(error: unknown, log: Log): Refusal {
  log.error('some metrics are missing from a scrape', { why: messageOf(error) });
  return { status: 503, why: "the check of the request has failed; the node's log says why", isAnonymous: true };
}

function metricsResponse(text: AsyncGenerator<Uint8Array>): Response {
  return new Response(text, { headers: { 'content-type': METRICS_TYPE } });
}

function refused(context: Context<Served>, { status, why, headers }: Refusal): Response {
  return context.text(`${why}\n`, status, headers);
}

function failed(context: Context<Served>): Response {
  const message = "the request has failed; the node's log says why";
  if (!context.req.path.startsWith('/api/')) return context.text(`${message}\n`, 500);
  return context.json({ error: { kind: 'internal', message } } satisfies ApiFailure, 500);
}

const API_PATHS = ['/api/', '/console/'];
const HANG_PART: HttpPart = { collect: (exposition) => exposition.single(HTTP_METRICS.diskHangs, 1) };
const OTHER = 'other';
const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
const NO_API = 'this node serves no API and no console; by default only brokers do, see millrace.http.api.mode\n';
