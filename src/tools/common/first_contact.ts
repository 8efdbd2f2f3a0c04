import { AdminError } from '../../admin/admin_error.ts';
import { ClusterClient, type ClusterOptions } from '../../admin/cluster_client.ts';
import type { Link } from '../../client/link.ts';
import type { PeerFailure } from '../../client/peer_request.ts';
import { HANDSHAKE } from '../../client/sasl_login.ts';
import type { ServedVersions } from '../../client/served_versions.ts';
import { addressText, type Address } from '../../config/address.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { MetadataResponse } from '../../protocol/schema/03_metadata.ts';
import { securityProtocolWith } from '../../protocol/security_protocols.ts';
import { CLOSED, noResponseOf, REFUSED } from './no_response.ts';
import { speaksTls } from './tls_probe.ts';

export const WHERE_TO_SET = 'with -X, in a profile or in the file of --command-config';
const NEEDS_TLS = `needs TLS: set security.protocol to SSL or SASL_SSL ${WHERE_TO_SET}`;

/**
 * Connects once, and throws an `AdminError` with advice unless a broker serves this client. The operations would take a
 * wrong address or a missing login for a passing outage, and try again.
 */
export async function makeContact(cluster: ClusterClient): Promise<MetadataResponse> {
  const nodeId = await cluster.anyBroker().catch(async ({ kind, message }: AdminError) => {
    throw new AdminError(kind, await withAdvice(message, cluster.options));
  });
  const server = cluster.nameOf(nodeId);
  if (isController(await cluster.versionsOf(nodeId))) {
    throw new AdminError('invalid', `${server} is the port of a controller; give -b a broker's listener for clients`);
  }
  return cluster.metadata([]).catch(async (error: AdminError) => {
    const advice = await missingLogin(cluster, nodeId, error);
    if (advice !== null) throw new AdminError('denied', `${server} needs a login. ${advice}`);
    if (!error.message.endsWith(CLOSED.bareReason)) throw error;
    // The broker may have just stopped. Then another one gets this request.
    return cluster.metadata([]);
  });
}

async function withAdvice(message: string, options: ClusterOptions): Promise<string> {
  const closing = options.servers.find((server) => message.includes(`${addressText(server)} ${CLOSED.bareReason}`));
  if (closing && options.link.tls === null && (await speaksTls(closing, options.requestTimeoutMs))) {
    return `${addressText(closing)} ${NEEDS_TLS}`;
  }
  return message.endsWith(REFUSED.reason)
    ? `${message}. Start a broker with 'millrace', or name another one with -b or --profile.`
    : `${message}. 'millrace doctor' checks each step.`;
}

/** Asks a server for its versions, without a login. */
export async function greet(
  options: ClusterOptions,
  address: Address,
  tls: Link['tls'],
): Promise<'broker' | 'controller' | PeerFailure> {
  let failure: PeerFailure | undefined;
  const note = (seen: PeerFailure): string => (failure = seen).why;
  using client = new ClusterClient({ ...options, servers: [address], link: { tls, login: null }, explain: note });
  try {
    return isController(await client.versionsOf(await client.anyBroker())) ? 'controller' : 'broker';
  } catch (error) {
    if (failure === undefined) throw error;
    return failure;
  }
}

function isController(versions: ServedVersions): boolean {
  return !versions.lists(ApiKey.Produce);
}

/**
 * Returns what to set if a request has failed for lack of a login, and otherwise null. A listener with SASL closes the
 * connection without a word, but names its mechanisms to a client that asks for an unknown one.
 */
export async function missingLogin(cluster: ClusterClient, nodeId: number, error: AdminError): Promise<string | null> {
  const { tls, login } = cluster.options.link;
  if (login !== null || !error.message.endsWith(CLOSED.bareReason)) return null;
  const response = await cluster.ask(nodeId, HANDSHAKE, { mechanism: '' }).catch(() => null);
  if (response?.errorCode !== ErrorCode.UNSUPPORTED_SASL_MECHANISM) return null;
  const { mechanisms } = response;
  const takesPassword = mechanisms.some((name) => /^(?:PLAIN|SCRAM)/.test(name));
  const keys = takesPassword
    ? ', sasl.username and sasl.password with -X or in a profile'
    : ` and sasl.jaas.config ${WHERE_TO_SET}`;
  return `Set security.protocol=${securityProtocolWith(tls !== null, true)}, sasl.mechanism (${mechanisms.join(' or ')})${keys}.`;
}

/** Completes the sentence "127.0.0.1:9092 …". */
export function explain(failure: PeerFailure, apiName: string, timeoutMs: number): string {
  if (failure.cause === 'tls-alert') return NEEDS_TLS;
  if (failure.cause === 'unsecured') return `cannot be used with these settings: ${failure.why}`;
  return noResponseOf(failure, apiName, timeoutMs).bareReason;
}
