import { hostKind, isWellFormedHost, octetsOf } from '../../config/address.ts';
import { withAsciiDigits } from '../../base/ascii_digits.ts';
import { WILDCARD } from '../../metadata/acl_index.ts';

/** The addresses whose first `bits` are those of `octets`. A single address is a network in which all bits count. */
export interface Network {
  /** 4 for IPv4, 16 for IPv6. */
  readonly octets: readonly number[];
  readonly bits: number;
}

/**
 * Parses an IP address, or a network such as `10.0.0.0/8` (KIP-1276). Returns null for anything else. An IPv4 address
 * in the form of IPv6, `::ffff:10.0.0.1`, counts as IPv4. The zone in `fe80::1%eth0` is ignored.
 */
export function parseNetwork(text: string): Network | null {
  const [, address = '', length] = /^([^/%]+)(?:%[^/]+)?(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const kind = hostKind(address);
  if ((kind !== 'ipv4' && kind !== 'ipv6') || !isWellFormedHost(address)) return null;
  const octets = octetsOf(address);
  const bits = length === undefined ? 8 * octets.length : Number(length);
  if (bits > 8 * octets.length) return null;
  const isMapped = bits >= IPV4_MAPPED.bits && contains(IPV4_MAPPED, octets);
  return isMapped ? { octets: octets.slice(12), bits: bits - IPV4_MAPPED.bits } : { octets, bits };
}

/**
 * Returns whether the host of an ACL covers a client. Addresses are compared by value, because Java writes
 * `0:0:0:0:0:0:0:1` where Node writes `::1`. Host names are never resolved.
 *
 * @param octets those of `address`; none if it is no IP address
 * @param network `networkOf(host)`, from a caller that keeps it
 */
export function hostCovers(
  host: string,
  address: string,
  octets: readonly number[],
  network = networkOf(host),
): boolean {
  return host === WILDCARD || host === address || (network !== null && contains(network, octets));
}

/** Parses the host of an ACL. Returns null if its text is all that can match, as for an IPv4 address, which has only one form. */
export function networkOf(host: string): Network | null {
  if (!host.includes('/') && !host.includes(':')) return null;
  return parseNetwork(host) ?? parseJavaNetwork(host);
}

/**
 * Parses the further spellings of an IPv6 network that Apache Kafka stores and obeys: with brackets, a sign, leading zeros
 * or a length in another script. A denial must hold on every broker.
 */
function parseJavaNetwork(text: string): Network | null {
  const plain = text
    .replace(/\/.*/, withAsciiDigits)
    .replace(/^\[([^\]]+)\]\//, '$1/')
    .replace(/\/(?:\+|-(?=0+$))/, '/')
    .replaceAll(/\b0+(?=[\da-f])/gi, '');
  const network = plain.includes('/') ? parseNetwork(plain) : null;
  return network?.octets.length === 16 ? network : null;
}

/** Whether a text is a network that the brokers of Apache Kafka read too. They ignore an ACL with any other. */
export function isPortableNetwork(text: string): boolean {
  if (parseNetwork(text) === null || text.includes('%')) return false;
  const [address = '', length = ''] = text.split('/');
  return address.includes(':') ? !contains(IPV4_MAPPED, octetsOf(address)) : length.length <= 2;
}

function contains(network: Network, octets: readonly number[]): boolean {
  if (network.octets.length !== octets.length) return false;
  return network.octets.every((octet, at) => {
    const ignoredBits = Math.min(8, Math.max(0, 8 * (at + 1) - network.bits));
    return (octet ^ octets[at]!) >> ignoredBits === 0;
  });
}

const IPV4_MAPPED: Network = { octets: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 0, 0, 0, 0], bits: 96 };
