import { apiName, isOwnApi } from '../protocol/api_keys.ts';
import type { ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { apiTable } from './table.ts';

/** What clients ask for, and what their users can do instead. */
const FEATURES = {
  sasl: {
    what: 'SASL on a listener without it',
    remedy: "set the client's security.protocol to that of the listener, or connect to a listener with SASL",
  },
  nearbyReplica: {
    what: 'a replica in its rack',
    remedy: 'remove replica.selector.class, because consumers always read from the leader',
  },
  directoryMoves: {
    what: 'a move of a replica to another log directory of its broker',
    remedy: 'write "any" or the present directory into log_dirs of the reassignment',
  },
} as const;

type UnservedFeature = keyof typeof FEATURES;

const FEATURE_NAMES = Object.keys(FEATURES) as readonly UnservedFeature[];
/**
 * A kind is the number of something that is logged once. Kafka's API keys are their own kinds, Millrace's keys share
 * kind 255, and the features and the group protocols follow.
 */
const API_KINDS = 256;
const GROUP_PROTOCOLS = ['consumer', 'share', 'streams'] as const;

export const UNSERVED_KINDS = API_KINDS + FEATURE_NAMES.length + GROUP_PROTOCOLS.length;

/**
 * Logs that a client wants a feature that Millrace does not have, once for the node. Many clients retry until they time
 * out, and never say why. Call it before the handler returns, because it reads the client's id from the frame.
 */
export function logUnserved(feature: UnservedFeature, request: Request, host: ApiHost): void {
  const { what, remedy } = FEATURES[feature];
  logOnce(API_KINDS + FEATURE_NAMES.indexOf(feature), what, remedy, request, host);
}

/** Returns a function that does what `logUnserved` does, and can still be called after the handler has returned. */
export function unservedLogger(feature: UnservedFeature, request: Request, host: ApiHost): () => void {
  const { what, remedy } = FEATURES[feature];
  const client = clientOf(request, host);
  return () => logOnce(API_KINDS + FEATURE_NAMES.indexOf(feature), what, remedy, request, host, client);
}

/** Logs a request whose API or version is not offered, once for each API. */
export function logUnservedApi(request: Request, host: ApiHost): void {
  const { apiKey, apiVersion } = request;
  const name = apiName(apiKey);
  const served = apiTable.get(apiKey);
  const kind = isOwnApi(apiKey) ? API_KINDS - 1 : apiKey;
  if (served !== undefined) {
    const remedy = `use a client that knows one of the versions ${served.minVersion} to ${served.maxVersion}`;
    return logOnce(kind, `${name} version ${apiVersion}`, remedy, request, host);
  }
  logOnce(kind, name, 'turn off what needs this request in the client', request, host);
}

/** Logs that a client wants a group protocol that an operator has turned off, once for the node. */
export function logTurnedOff(
  protocol: (typeof GROUP_PROTOCOLS)[number],
  why: string,
  request: Request,
  host: ApiHost,
): void {
  if (!host.node.isFirstUnserved(API_KINDS + FEATURE_NAMES.length + GROUP_PROTOCOLS.indexOf(protocol))) return;
  host.log.warn('a client cannot join its group; this is logged once', {
    client: clientOf(request, host),
    peer: request.origin.remoteAddress,
    why,
  });
}

/** The log escapes and shortens the client's id. */
function logOnce(kind: number, what: string, remedy: string, request: Request, host: ApiHost, client?: string): void {
  if (!host.node.isFirstUnserved(kind)) return;
  host.log.warn(`a client asked for ${what}, which Millrace does not serve; this is logged once`, {
    client: client ?? clientOf(request, host),
    peer: request.origin.remoteAddress,
    remedy,
  });
}

function clientOf({ clientIdStart, clientIdEnd }: Request, host: ApiHost): string {
  return clientIdStart < 0 ? '' : host.kernels.decodeText(host.arenaBytes, clientIdStart, clientIdEnd);
}
