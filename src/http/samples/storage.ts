import type { Exposition } from '../../metrics/exposition.ts';
import type { Metric } from '../../metrics/metric.ts';
import { STORAGE_METRICS } from '../../metrics/partition_metrics.ts';
import { counter } from '../../shared-memory/counters.ts';
import { DiskThrottles } from '../../shared-memory/disk_throttles.ts';
import { logDirectoryState, LogDirectoryStates } from '../../shared-memory/log_directory_states.ts';
import type { ObservedNode } from '../observed_node.ts';

/** Writes the log directories and the compactions. */
export function writeStorage(exposition: Exposition, { config, shared, counters }: ObservedNode): void {
  const { directories } = config.storage;
  const states = new LogDirectoryStates(shared.logDirectories);
  const throttles = new DiskThrottles(shared.logDirectories);
  const each = (metric: Metric, valueOf: (directory: number) => number | undefined): void => {
    exposition.begin(metric);
    for (const [directory, path] of directories.entries()) {
      const value = valueOf(directory);
      if (value !== undefined) exposition.sample(value, path);
    }
  };
  const spaceOf = (directory: number) => (states.isFailed(directory) ? null : throttles.spaceOf(directory));
  exposition.single(STORAGE_METRICS.offlineDirectories, directories.filter((_, one) => states.isFailed(one)).length);
  each(STORAGE_METRICS.isFailed, (directory) => Number(states.isFailed(directory)));
  each(STORAGE_METRICS.isFull, (directory) => Number(WITHOUT_SPACE.has(states.state(directory))));
  each(STORAGE_METRICS.volumeBytes, (directory) => spaceOf(directory)?.totalBytes);
  each(STORAGE_METRICS.freeBytes, (directory) => spaceOf(directory)?.usableBytes);
  exposition.single(STORAGE_METRICS.compactions, counters.sum(counter.logsCompacted));
  exposition.single(STORAGE_METRICS.compactedBytes, counters.sum(counter.bytesCompacted));
  exposition.single(STORAGE_METRICS.compactionsFailed, counters.sum(counter.compactionsFailed));
}

const WITHOUT_SPACE: ReadonlySet<number> = new Set([logDirectoryState.atReserve, logDirectoryState.full]);
