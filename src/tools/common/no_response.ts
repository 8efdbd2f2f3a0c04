import type { PeerFailure } from '../../client/peer_request.ts';

/** Why a server gave no response. */
export class NoResponse {
  /** Completes the sentence "127.0.0.1:9092 …". */
  readonly reason: string;
  /** Whether the server has accepted the request and then sent nothing until the timeout. */
  readonly isSilence: boolean;
  /** The reason without advice about `CLIENT_OPTIONS`, for callers that take no client properties. */
  readonly bareReason: string;

  constructor(reason: string, isSilence = false, bareReason = reason) {
    this.bareReason = bareReason;
    this.reason = reason;
    this.isSilence = isSilence;
  }
}

/** Names `--profile`, because the commands that give this advice ignore the current profile. */
export const CLIENT_OPTIONS = '--profile, -X or --command-config';

export const REFUSED = new NoResponse('refuses connections');
/** Like `withoutCluster`, for a secure node. That accepts no password before it has joined, so only its log can tell more. */
export const SECURE_WITHOUT_CLUSTER = new NoResponse('belongs to no cluster yet; its log says what it waits for');
export const NEEDS_TLS = new NoResponse(`needs TLS: set security.protocol with ${CLIENT_OPTIONS}`);
export const CLOSED = new NoResponse(
  `closes the connection; it may need TLS or SASL (security.protocol, set with ${CLIENT_OPTIONS}) or another client certificate, or have no connections or open files left`,
  false,
  'closes the connection',
);

/** Puts a failure of the client into words for the user of a command. */
export function noResponseOf(
  { failure, why, cause, awaitedCredentials }: PeerFailure,
  apiName: string,
  timeoutMs: number,
): NoResponse {
  if (cause === 'closed') return CLOSED;
  if (cause === 'tls-alert') return NEEDS_TLS;
  if (cause === 'unsecured') {
    return new NoResponse(
      `cannot be used with the settings of ${CLIENT_OPTIONS}: ${why}`,
      false,
      `gives no secure connection: ${why}`,
    );
  }
  if (cause === 'not-accepted') return new NoResponse(`has not accepted a connection for ${timeoutMs / 1000} s`);
  if (awaitedCredentials) return new NoResponse(`answers, but after ${timeoutMs / 1000} s ${why}`);
  if (cause === 'silence') return new NoResponse(`has not answered for ${timeoutMs / 1000} s`, true);
  if (failure === 'unsupported') return new NoResponse(`does not support ${apiName}`);
  return failure === 'refused' ? new NoResponse("does not speak Kafka's protocol") : ofSystemError(why);
}

function ofSystemError(code: string): NoResponse {
  switch (code) {
    case 'ECONNREFUSED':
      return REFUSED;
    case 'ENOTFOUND':
      return new NoResponse('has an unknown host name');
    case 'ECONNRESET':
    case 'EPIPE':
      return CLOSED;
    case 'EHOSTUNREACH':
    case 'ENETUNREACH':
    case 'ETIMEDOUT':
      return new NoResponse('cannot be reached');
    default:
      return new NoResponse(`cannot be reached (${code})`);
  }
}

/** Completes the sentence "127.0.0.1:9093 …" for a node that still looks for its cluster. */
export function withoutCluster(address: string): string {
  return `belongs to no cluster yet. 'millrace cluster status -b ${address}' says what it waits for.`;
}
