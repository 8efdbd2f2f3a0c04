import type { LookupAddress } from 'node:dns';
import { isIPv4, isIPv6, SocketAddress, type LookupFunction } from 'node:net';
import { lateDns } from './late_modules.ts';

/**
 * Returns the IP addresses of a host name or address literal, IPv6 addresses in their shortest form. Returns none if
 * the name cannot be resolved at the moment.
 */
export async function addressesOf(host: string): Promise<readonly string[]> {
  const literal = usualAddress(host);
  if (literal !== null) return [literal];
  try {
    const { lookup } = await import('node:dns/promises');
    return (await lookup(host, { all: true })).map(({ address }) => address);
  } catch {
    return [];
  }
}

/** Returns an IP address in its shortest form and without a zone, or null for any other text. */
export function usualAddress(text: string): string | null {
  if (!isIPv6(text)) return isIPv4(text) ? text : null;
  // In front of a zone, Node reads only 39 characters. It then throws, or returns another address.
  return withoutMapping(new SocketAddress({ address: text.split('%')[0]!, family: 'ipv6' }).address);
}

/** Turns `::ffff:10.0.0.1`, the form in which a dual-stack socket reports an IPv4 address, into `10.0.0.1`. */
export function withoutMapping(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '');
}

/**
 * Chooses the address on which to listen from those of a host name. A name such as `localhost` can have an IPv4 and an
 * IPv6 address. Like Apache Kafka, listen on the IPv4 address then. Returns null if there is no address.
 */
export function listenAddressOf(addresses: readonly string[]): string | null {
  return addresses.find((address) => isIPv4(address)) ?? addresses[0] ?? null;
}

/**
 * Looks up the host of a connection. The name of a service can stand for several nodes, and the resolver may always name
 * this machine first. So each connection tries the addresses in another order.
 */
export const lookupForConnection: LookupFunction = (host, options, found) => {
  const key = `${host} ${options.family} ${options.hints} ${options.all}`;
  if (lookups.has(key)) return void lookups.get(key)!.push(found);
  const waiting = [found];
  lateDns().lookup(host, options, (error, addresses, family) => {
    lookups.delete(key);
    for (const tell of waiting) {
      tell(error, typeof addresses === 'string' || error !== null ? addresses : shuffled(addresses), family);
    }
  });
  lookups.set(key, waiting);
};

/**
 * Who waits for each lookup that is under way. A lookup cannot be cancelled, and only a few run at a time. With one for
 * each attempt to connect, a name whose server is silent would delay all other names more and more.
 */
const lookups = new Map<string, Parameters<LookupFunction>[2][]>();

/** The family that the resolver prefers stays the first. */
export function shuffled(addresses: readonly LookupAddress[]): LookupAddress[] {
  return addresses
    .map((address) => ({ address, place: Number(address.family !== addresses[0]!.family) + Math.random() }))
    .toSorted((left, right) => left.place - right.place)
    .map(({ address }) => address);
}
