import { serve } from '@hono/node-server';
import { Hono } from 'hono/tiny';

import { Exposition } from '../metrics/exposition.ts';
import type { HttpHost, HttpPart } from './http_part.ts';

/** Serves the routes and the metrics of all parts. */
export function startServer(host: HttpHost, parts: readonly HttpPart[]): Promise<{ readonly port: number }> {
  const app = new Hono();
  for (const route of parts.flatMap(({ routes }) => routes ?? [])) {
    app.get(route.path, (context) => route.respond(context));
  }
  app.get('/metrics', (context) =>
    context.body(ReadableStream.from(scrape(host, parts)), 200, { 'content-type': METRICS_TYPE }),
  );
  const { host: hostname, port } = host.config.http.listener!;
  return new Promise((resolve, reject) => serve({ fetch: app.fetch, hostname, port }, resolve).on('error', reject));
}

function* scrape({ kernels }: HttpHost, parts: readonly HttpPart[]): Iterable<Uint8Array> {
  const exposition = new Exposition((text) => kernels.encodeText(text), true);
  for (const part of parts) for (const _ of part.collect?.(exposition) ?? []) yield* exposition.take();
  yield* exposition.take();
}

const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';
