import { UNSERVED_KINDS } from '../api/unserved.ts';
import type { NodeConfig } from '../config/node_config.ts';
import { partitionIndexBytes } from '../metadata/partition_index.ts';
import { publishedOffsetBytes } from '../metadata/published_offset.ts';
import { allocateSharedMemory, type SharedMemory } from '../shared-memory/layout.ts';
import { PartitionSlots } from '../shared-memory/partition_table.ts';
import { recoveryPointsBytes } from '../shared-memory/recovery_points.ts';
import { KnownController } from '../shard/shard_boot.ts';
import { ThreadMemory } from '../shared-memory/thread_memory.ts';
import type { ControlPorts } from './control_ports.ts';
import { geometryOf } from './geometry.ts';

/** All memory that the threads of the node share. Control allocates it once. */
export interface NodeMemory {
  readonly shared: SharedMemory;
  /** The control thread's own view of `shared`. */
  readonly ofControl: ThreadMemory;
  /** Free rows of the partition table, and free log numbers. Only control allocates them. */
  readonly slots: PartitionSlots;
  /** See `PublishedOffset`, `PartitionIndex` and `RecoveryPoints`. */
  readonly publishedOffset: SharedArrayBuffer;
  readonly partitionIndex: SharedArrayBuffer;
  readonly recoveryPoints: SharedArrayBuffer;
  /** See `ListenerPorts`. */
  readonly listenerPorts: SharedArrayBuffer;
  /** See `KnownController`. */
  readonly knownController: SharedArrayBuffer;
  /** See `ShardBoot`. */
  readonly unservedKinds: SharedArrayBuffer;
}

export function allocateNodeMemory(
  config: NodeConfig,
  { threads, allocateArenas }: Pick<ControlPorts, 'threads' | 'allocateArenas'>,
): NodeMemory {
  const shared = allocateSharedMemory(geometryOf(config), allocateArenas?.());
  const ofControl = new ThreadMemory(shared, threads);
  return {
    shared,
    ofControl,
    slots: new PartitionSlots(ofControl.table, config.storage.hostedPartitionsMax),
    publishedOffset: new SharedArrayBuffer(publishedOffsetBytes(config.shards)),
    partitionIndex: new SharedArrayBuffer(partitionIndexBytes(config.storage.partitionsMax)),
    recoveryPoints: new SharedArrayBuffer(recoveryPointsBytes(config.storage.partitionsMax)),
    listenerPorts: new SharedArrayBuffer(Math.max(1, config.listeners.length) * 4),
    knownController: new SharedArrayBuffer(KnownController.BYTES),
    unservedKinds: new SharedArrayBuffer(UNSERVED_KINDS),
  };
}
