import { CONTROL } from '../../calls/thread_calls.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { BatchScanner } from '../../log/batch_scanner.ts';
import type { LogConfig } from '../../log/log_config.ts';
import { LogFailure } from '../../log/log_failure.ts';
import { PartitionLog } from '../../log/partition_log.ts';
import { RowPublication } from '../../log/row_publication.ts';
import { INHERITED_GAPS } from '../../log/segment_gaps.ts';
import type { RecoveryPoints } from '../../shared-memory/recovery_points.ts';
import type { SegmentHeap } from '../../shared-memory/segment_lists.ts';
import { SegmentListWriter } from '../../shared-memory/segment_lists.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import type { Replica, ReplicaIdentity } from './replica.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';

export interface ReplicaOpeningOptions {
  readonly ports: ShardPorts;
  readonly config: NodeConfig;
  readonly memory: ThreadMemory;
  readonly heap: SegmentHeap;
  readonly recoveryPoints: RecoveryPoints;
}

/**
 * Opens the log of a replica in the directory that was claimed for it. Returns null, or why it cannot be opened.
 * Blocks.
 */
export function openReplicaLog(
  replica: Replica,
  config: LogConfig,
  options: ReplicaOpeningOptions,
  scanner: BatchScanner,
): LogFailure | null {
  const { ports, memory, heap, recoveryPoints } = options;
  const { disk, kernels, clock, entropy } = ports;
  const { identity, row } = replica;
  const publication = new RowPublication(row, new SegmentListWriter(heap, row), recoveryPoints, identity.slot);
  scanner.onRead = progressReport(identity, options);
  const opened = PartitionLog.open({
    disk,
    kernels,
    clock,
    entropy,
    directory: identity.directory,
    config,
    indexTail: memory.indexTailWriter(identity.slot),
    publication,
    logStartOffset: row.logStartOffset,
    recoveryPoint: recoveryPoints.get(identity.slot),
    // Logs are recovered after a crash before their row is passed to this shard.
    cleanShutdown: true,
    closedEnd: row.logEndOffset,
    isReplicated: replica.leadership.replicas.length > 1,
    undoesInBackground: true,
    growsInSteps: disk.hasLargeFolios(identity.directory),
    scanner,
    warn: (message, why) => ports.log.warn(message, { directory: identity.directory, why }),
  });
  scanner.onRead = null;
  if (opened instanceof LogFailure) return opened;
  const gaps = opened.report.inheritedGaps;
  if (gaps > 0) ports.log.warn(INHERITED_GAPS, { directory: identity.directory, gaps });
  replica.log = opened;
  replica.publication = publication;
  return null;
}

/**
 * A rebuild of an index can read the whole log. The returned function tells control meanwhile that the shard is at work, so that
 * the start does not time out. It names the log once.
 */
function progressReport({ slot, directory }: ReplicaIdentity, { ports, memory }: ReplicaOpeningOptions): () => void {
  let dueMs = ports.clock.monotonicMs() + PROGRESS_INTERVAL_MS;
  let isNamed = false;
  return () => {
    const nowMs = ports.clock.monotonicMs();
    if (nowMs < dueMs) return;
    dueMs = nowMs + PROGRESS_INTERVAL_MS;
    memory.notices.post(CONTROL, slot);
    if (!isNamed) ports.log.info(READS_LOG, { directory });
    isNamed = true;
  };
}

const PROGRESS_INTERVAL_MS = 1000;
const READS_LOG =
  'a log takes long to open, usually because an index or a snapshot is rebuilt; its shard is blocked until that is done';
