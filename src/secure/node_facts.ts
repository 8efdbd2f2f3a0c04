import type { Uuid } from '../base/uuid.ts';
import { addressText, isEveryAddress, type Address } from '../config/address.ts';
import type { NodeConfig } from '../config/node_config.ts';
import { chooseDirectoryId, readMembership } from '../control/seeds/joiner/stored_membership.ts';
import { inspectDirectories } from '../log-dirs/inspection.ts';
import type { StoragePorts } from '../log-dirs/storage_ports.ts';
import { DiskError } from '../port/disk.ts';

/** What a node knows about itself before it starts or joins. */
export interface NodeFacts {
  readonly directoryId: Uuid;
  /** Whether the node belongs to a cluster already. */
  readonly isFormatted: boolean;
  /** Whether the node has formed or joined its cluster by seeds. */
  readonly isMember: boolean;
  /** The names under which its certificate serves. */
  readonly hosts: readonly string[];
  /** The seeds, and the controllers that the node has learned of when it joined. */
  readonly controllers: readonly Address[];
}

/**
 * Returns the facts, or an error message. Blocks.
 *
 * The hosts include all seeds. A node finds out which seed it is by connecting to each, so it needs its certificate before
 * it knows that. They also include the loopback names, which commands use by default.
 */
export function readNodeFacts(ports: StoragePorts, config: NodeConfig): NodeFacts | string {
  const membership = readMembership(ports, config);
  if (typeof membership === 'string') return membership;
  const inspected = inspectDirectories(ports, [config.storage.metadataDirectory]);
  if (typeof inspected === 'string') return inspected;
  const knownId = membership?.directoryId ?? inspected[0]!.meta?.directoryId ?? null;
  const directoryId = knownId ?? chooseDirectoryId(ports, config);
  if (directoryId instanceof DiskError) return directoryId.toString();

  const { seeds, secure } = config.joining!;
  const own = [...config.listeners.flatMap((listener) => [listener.advertised, listener]), membership?.address];
  // The zone of an IPv6 address is no part of a certificate.
  const named = [...own, ...seeds].flatMap((address) => address?.host.replace(/%.*/, '') ?? []);
  const peers = membership?.peers.filter(({ isController }) => isController).map(({ address }) => address) ?? [];
  return {
    directoryId,
    isFormatted: knownId !== null,
    isMember: membership !== null,
    hosts: [
      ...new Set([...named.filter((host) => !isEveryAddress(host)), ...secure!.hosts, 'localhost', '127.0.0.1', '::1']),
    ],
    controllers: [...new Map([...seeds, ...peers].map((address) => [addressText(address), address])).values()],
  };
}
