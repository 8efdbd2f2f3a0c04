import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { PartitionState, type PartitionColumns } from '../../shared-memory/partition_columns.ts';
import type { LogDirs } from '../../log-dirs/log_dirs.ts';

export interface FormerProcessFacts {
  readonly nodeId: number;
  /** The metadata before this process has registered. */
  readonly image: Pick<MetadataImage, 'cluster'>;
  readonly columns: PartitionColumns;
  readonly directories: Pick<LogDirs, 'all'>;
  /** Rows of the partitions for which the start has found no log, or no recovery point. */
  readonly unchecked: Iterable<number>;
  /** Whether somebody has removed the directory of a partition that had records. */
  readonly hasVanished: boolean;
}

/**
 * Finds out whether this broker may be elected as if it had never stopped (KIP-966). Returns the epoch of its former
 * registration if every record that it had is still here, otherwise −1. The marks of a clean stop are not enough for
 * that: they say nothing about a directory that is not there any more.
 */
export function findCleanEpoch(facts: FormerProcessFacts): number {
  const { nodeId, image, directories, hasVanished } = facts;
  const { all } = directories;
  const { epoch = -1, logDirectories = [] } = image.cluster.brokers.get(nodeId) ?? {};
  const isMarked = all.every(
    (each) => each.isClean && each.cleanBrokerEpoch === epoch && each.mayBeOverwritten !== true,
  );
  const hasAllDirectories = logDirectories.every((id) => all.some((directory) => directory.id === id));
  return isMarked && hasAllDirectories && !hasVanished && !isElectableUnchecked(facts) ? epoch : -1;
}

/** Returns the log directories, by index, that an even earlier process has closed: they were restored from a copy. */
export function findOlderDirectories(facts: Pick<FormerProcessFacts, 'nodeId' | 'image' | 'directories'>): number[] {
  const { epoch = -1 } = facts.image.cluster.brokers.get(facts.nodeId) ?? {};
  return facts.directories.all.flatMap(({ cleanBrokerEpoch: closed }, at) => (closed >= 0 && closed < epoch ? at : []));
}

/** A partition that was assigned to this broker while it was away has no log either, but cannot elect it. */
function isElectableUnchecked({ nodeId, columns, unchecked }: FormerProcessFacts): boolean {
  const state = new PartitionState();
  for (const slot of unchecked) {
    if (!columns.read(slot, state)) continue;
    if (state.isr.includes(nodeId) || state.eligibleLeaderReplicas.includes(nodeId)) return true;
  }
  return false;
}
