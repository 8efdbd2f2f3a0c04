import { hostCovers, parseNetwork } from '../security/authorizer/hosts.ts';
import { orFailure } from './admin_error.ts';
import { gatherFromBrokers } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import type { Acl } from './shapes/acls.ts';

/** Whether the host of an ACL covers an address, as Millrace decides it. */
export function coversAddress({ host }: Acl, address: string): boolean {
  return hostCovers(host, address, parseNetwork(address)?.octets ?? []);
}

/** Whether the hosts of two ACLs are the same address or network, such as `::1` and `0:0:0:0:0:0:0:1`. */
export function isSameHost(one: string, other: string): boolean {
  const [first, second] = [parseNetwork(one), parseNetwork(other)];
  if (first === null || second === null) return one === other;
  // Both directions are needed, because `hostCovers` compares a plain IPv4 host only as text.
  return first.bits === second.bits && (hostCovers(one, other, second.octets) || hostCovers(other, one, first.octets));
}

/** Says which hosts will cover nobody at a broker of Apache Kafka, which compares them as text. */
export async function foreignHostWarnings(cluster: ClusterClient, acls: readonly Acl[]): Promise<string[]> {
  const warnings = acls.flatMap(({ host }) => {
    const octets = parseNetwork(host)?.octets;
    if (octets === undefined) return [];
    if (host.includes('/')) return `the network ${host} matches no client of Apache Kafka before 4.4`;
    const text = javaText(octets);
    return host.split('%')[0] === text ? [] : `the host ${host} matches no client of Apache Kafka; write it as ${text}`;
  });
  return warnings.length === 0 || (await orFailure(isAllMillrace(cluster))) === true ? [] : warnings;
}

/** Whether every broker says that it is Millrace. The JSON API cannot ask Apache Kafka, so a missing answer counts as no. */
async function isAllMillrace(cluster: ClusterClient): Promise<boolean> {
  const { answers, missing } = await gatherFromBrokers(cluster, (nodeId) => cluster.versionsOf(nodeId));
  return missing.length === 0 && answers.every(({ isMillrace }) => isMillrace);
}

function javaText(octets: readonly number[]): string {
  if (octets.length === 4) return octets.join('.');
  return Array.from({ length: 8 }, (_, at) => (256 * octets[2 * at]! + octets[2 * at + 1]!).toString(16)).join(':');
}
