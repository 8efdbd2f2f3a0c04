import { encodeBase64 } from '../../../base/base64.ts';
import type { Assertion, EndpointSource, OwnAssertion } from '../../../config/oauth_client_config.ts';
import { pauseMsAfter, shownUrl } from '../../../config/oauth_endpoint.ts';
import { OAuthFailure, type DocumentRequest, type FetchedDocument, type JsonObject } from '../../../port/oauth.ts';
import { isBearerToken } from './bearer_message.ts';
import { asJsonObject, parseJsonObject, parseJwt, timeMsOf } from './jwt.ts';
import type { OAuthPorts } from './oauth_ports.ts';

export interface IssuedToken {
  readonly token: string;
  readonly lifetimeMs: number;
}

type Done<Value> = (outcome: Value | OAuthFailure) => void;

/** Assumed for a token if neither it nor its issuer tells. */
const UNKNOWN_LIFETIME_MS = 60_000;

/** A temporary failure, unlike a refusal. */
class Outage extends OAuthFailure {}

/** Whether an HTTP status is temporary. Proxies have their own, such as 522. 501 and 505 mean an unsupported request. */
function isOutage(status: number): boolean {
  return status === 408 || status === 429 || (status >= 500 && status !== 501 && status !== 505);
}

/**
 * Asks the issuer for an access token, and tries again during an outage for up to `retryMs`. As in Kafka, the longest
 * pause also limits the whole time.
 */
export function requestToken(
  source: EndpointSource,
  ports: OAuthPorts,
  retryMs: number,
  done: Done<IssuedToken>,
): void {
  const { clock } = ports;
  const deadlineMs = clock.monotonicMs() + Math.min(retryMs, source.backoff.longestMs);
  const attempt = (count: number): void => {
    const startMs = clock.monotonicMs();
    requestOnce(source, ports, (outcome) => {
      const nowMs = clock.monotonicMs();
      const pauseMs = pauseMsAfter(count, source.backoff);
      // Expect the next attempt to take as long as this one.
      const hasTime = pauseMs > 0 && nowMs + pauseMs + (nowMs - startMs) < deadlineMs;
      if (outcome instanceof Outage && hasTime) clock.schedule(pauseMs, () => attempt(count + 1));
      else done(outcome);
    });
  };
  attempt(1);
}

function requestOnce(source: EndpointSource, ports: OAuthPorts, done: Done<IssuedToken>): void {
  const { endpoint, grant, scope } = source;
  const post = (fields: Record<string, string>, more: Partial<DocumentRequest> = {}): void => {
    const form = { grant_type: 'client_credentials', ...fields, ...(scope === null ? {} : { scope }) };
    ports.oauth.fetch({ ...endpoint, ...more, form }, (response) => {
      const outcome = response instanceof OAuthFailure ? response.why : tokenIn(response, ports);
      if (typeof outcome !== 'string') return done(outcome);
      const why = `no token from ${shownUrl(endpoint.url)}: ${outcome}`;
      const isTemporary = response instanceof OAuthFailure || isOutage(response.status);
      done(isTemporary ? new Outage(why) : new OAuthFailure(why));
    });
  };
  if (grant.kind === 'secret') {
    const credentials = encodeBase64(ports.kernels.encodeText(`${grant.clientId}:${grant.secret}`));
    return post({}, { authorization: `Basic ${credentials}` });
  }
  makeAssertion(grant.assertion, ports, (assertion) => {
    if (assertion instanceof OAuthFailure) return done(assertion);
    if (grant.kind === 'jwt bearer') {
      return post({ grant_type: 'urn:ietf:params:oauth:grant-type:jwt-bearer', assertion });
    }
    post({
      client_assertion_type: 'urn:ietf:params:oauth:client-assertion-type:jwt-bearer',
      client_assertion: assertion,
      ...(grant.clientId === null ? {} : { client_id: grant.clientId }),
    });
  });
}

/** Reads a file that contains one token. */
export function readTokenFile(file: DocumentRequest, ports: OAuthPorts, done: Done<string>): void {
  readFile(file, ports, done, (text) => {
    if (/^bearer /i.test(text.trim())) {
      return done(new OAuthFailure(`${shownUrl(file.url)} must contain only the token: remove "Bearer" before it`));
    }
    done(isBearerToken(text.trim()) ? text.trim() : new OAuthFailure(`${shownUrl(file.url)} contains no token`));
  });
}

/** A string says why there is no token. Of an error only the code is told, because its text may repeat the request. */
function tokenIn({ status, text }: FetchedDocument, { clock, kernels }: OAuthPorts): IssuedToken | string {
  const body = parseJsonObject(text) ?? {};
  if (status !== 200 && status !== 201) {
    const code = body['error'];
    return `the response has the status ${status}${typeof code === 'string' && /^[a-z_]{1,40}$/.test(code) ? ` (${code})` : ''}`;
  }
  const token = body['access_token'] ?? body['id_token'];
  if (typeof token !== 'string' || !isBearerToken(token)) return 'the response has no access_token';
  // A duration is right even if the clocks differ, so it comes first.
  const stated = body['expires_in'];
  const statedMs = typeof stated === 'number' || typeof stated === 'string' ? 1000 * Number(stated) : NaN;
  if (statedMs > 0 && Number.isFinite(statedMs)) return { token, lifetimeMs: statedMs };
  const expiresWallMs = timeMsOf(parseJwt(token, kernels)?.claims ?? {}, 'exp');
  return { token, lifetimeMs: expiresWallMs === null ? UNKNOWN_LIFETIME_MS : expiresWallMs - clock.wallMs() };
}

/** The files are read each time, so that they can be replaced. */
function makeAssertion(assertion: Assertion, ports: OAuthPorts, done: Done<string>): void {
  if (assertion.kind === 'file') return readTokenFile(assertion.file, ports, done);
  const { template } = assertion;
  if (template === null) return signAssertion(assertion, {}, ports, done);
  readFile(template, ports, done, (text) => {
    const fields = parseJsonObject(text);
    if (fields === null) done(new OAuthFailure(`${shownUrl(template.url)} contains no JSON object`));
    else signAssertion(assertion, fields, ports, done);
  });
}

function signAssertion(assertion: OwnAssertion, template: JsonObject, ports: OAuthPorts, done: Done<string>): void {
  readFile(assertion.keyFile, ports, done, (pem) => {
    const iat = Math.floor(ports.clock.wallMs() / 1000);
    const id = new Uint8Array(18);
    ports.entropy.fill(id);
    const header = { ...asJsonObject(template['header']), alg: assertion.algorithm, typ: 'JWT' };
    const claims = {
      ...assertion.claims,
      ...asJsonObject(template['payload']),
      ...(assertion.hasId ? { jti: encodeBase64(id) } : {}),
      iat,
      exp: iat + assertion.lifetimeSeconds,
      nbf: iat - assertion.backdatedSeconds,
    };
    ports.oauth.sign(header, claims, { pem, passphrase: assertion.passphrase }, (signed) => {
      if (!(signed instanceof OAuthFailure)) return done(signed);
      const advice = `${shownUrl(assertion.keyFile.url)} must contain a private key for ${assertion.algorithm}`;
      done(new OAuthFailure(`${signed.why}; ${advice}`));
    });
  });
}

function readFile(file: DocumentRequest, ports: OAuthPorts, fail: Done<never>, use: (text: string) => void): void {
  ports.oauth.fetch(file, (outcome) => {
    if (outcome instanceof OAuthFailure) fail(new OAuthFailure(`${shownUrl(file.url)} cannot be read: ${outcome.why}`));
    else use(outcome.text);
  });
}
