import type { NodeConfig } from './config/node_config.ts';
import { METADATA_TOPIC_DIRECTORY } from './metadata/metadata_topic.ts';
import type { DiskOptions } from './platform/disk/disk.ts';
import type { PoolBudgetMemory } from './platform/disk/pool_budget.ts';
import type { KerberosBudgets } from './platform/kerberos/kerberos.ts';
import type { FastPathState } from './platform/fast_paths.ts';
import type { SystemCall } from './platform/system_calls.ts';
import { counter, CounterBlock } from './shared-memory/counters.ts';
import type { SharedMemory } from './shared-memory/layout.ts';
import type { ShardBoot } from './shard/shard_boot.ts';

/** The data that a shard's worker thread gets at its start. */
export interface ShardProgramBoot {
  readonly shard: ShardBoot;
  /** Limits the disk calls of all threads together. */
  readonly poolBudget: PoolBudgetMemory;
  readonly kerberosBudgets: KerberosBudgets;
  /** Limits the reads of files with OAuth keys and tokens. */
  readonly oauthFileBudget: PoolBudgetMemory;
}

/** The data that a background thread gets at its start. */
export interface BackgroundProgramBoot {
  readonly disk: DiskOptions;
  readonly fastPaths: FastPathState;
}

export function diskOptions(config: NodeConfig, poolBudget: PoolBudgetMemory): DiskOptions {
  const { directories, metadataDirectory } = config.storage;
  return {
    poolBudget,
    logDirs: directories,
    metadataLogDirectory: `${metadataDirectory}/${METADATA_TOPIC_DIRECTORY}`,
  };
}

/** Returns a function that counts the system calls of a thread in shared memory. */
export function systemCallCounter(shared: SharedMemory, thread: number): (call: SystemCall) => void {
  const counters = new CounterBlock(shared.counters, thread);
  return (call) => counters.add(COUNTER_OF[call], 1);
}

const COUNTER_OF: Readonly<Record<SystemCall, number>> = {
  accept: counter.systemCallsOther,
  socketRead: counter.systemCallsRead,
  socketWrite: counter.systemCallsWrite,
  open: counter.systemCallsOther,
  close: counter.systemCallsOther,
  fileRead: counter.systemCallsRead,
  fileWrite: counter.systemCallsWrite,
  fileSync: counter.systemCallsSync,
  directory: counter.systemCallsOther,
};
