import type { BrokerImage, ClusterImage } from '../metadata/cluster_image.ts';
import { ErrorCode } from '../protocol/errors.ts';

/** The registration of a broker or a controller. */
type Registered = Pick<BrokerImage, 'endpoints' | 'features'> & Partial<BrokerImage>;

/**
 * Whether a registration may be added, or replace `present`. Every thread of every node keeps all of them in its heap.
 * One that does not grow always fits, so nodes can still restart when the space is used up.
 */
export function hasSpaceForRegistration(
  cluster: ClusterImage,
  next: Registered,
  present: Registered | undefined,
): boolean {
  const bytes = bytesOf(next);
  const growth = bytes - (present === undefined ? 0 : bytesOf(present));
  if (growth <= 0) return true;
  const all = [...cluster.brokers.values(), ...cluster.controllers.values()];
  return bytes <= NODE_BYTES_MAX && all.reduce((sum, node) => sum + bytesOf(node), growth) <= BYTES_MAX;
}

export const NO_SPACE_FOR_REGISTRATION = {
  errorCode: ErrorCode.INVALID_REGISTRATION,
  errorMessage: 'A registration may take 256 KiB, and those of all nodes 32 MiB. Unregister the nodes that are gone.',
} as const;

/** Estimates the memory, with two bytes a character. */
function bytesOf({ endpoints, features, rack, logDirectories, cordonedLogDirectories }: Registered): number {
  let characters = rack?.length ?? 0;
  for (const { name, host } of endpoints) characters += name.length + host.length;
  for (const { name } of features) characters += name.length;
  const directories = (logDirectories?.length ?? 0) + (cordonedLogDirectories?.length ?? 0);
  return NODE_BYTES + (endpoints.length + features.length + directories) * ELEMENT_BYTES + 2 * characters;
}

/** About 10,000 usual registrations. */
const BYTES_MAX = 32 * 1024 * 1024;
/** About 2,000 log directories. */
const NODE_BYTES_MAX = 256 * 1024;
const NODE_BYTES = 1024;
const ELEMENT_BYTES = 128;
