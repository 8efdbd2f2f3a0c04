import { viewOf } from '../../base/bytes.ts';
import { LogFailure } from '../../log/log_failure.ts';
import { BatchRecords, noSink } from '../../metadata/batch_records.ts';
import type { QuorumLog } from '../../metadata/quorum_log.ts';
import type { Kernels } from '../../port/kernels.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ControlType } from '../../protocol/record_batch_writer.ts';
import { leaderChangeMessage } from '../../protocol/schema/control_records.ts';
import { registerControllerRecord } from '../../protocol/schema/metadata/register_controller_record.ts';

/**
 * Whether the records of a metadata log prove that this node was not its only voter. They are the last evidence if the
 * log does not name its voters and `quorum-state` is lost. Blocks.
 */
export function hasHadOtherControllers(kernels: Kernels, files: QuorumLog, nodeId: number): boolean {
  const { startOffset, endOffset, lastEpoch } = files;
  const epochStart = files.endOfEpoch(lastEpoch - 1)?.endOffset ?? startOffset;
  const voters = epochStart < endOffset ? votersAt(kernels, files, epochStart) : null;
  if (voters !== null) return voters.some((id) => id !== nodeId);
  // Only a recovery begins an epoch without a `LeaderChange`. Its node may not have registered yet.
  if (epochStart > startOffset) return false;
  // Retention has removed the start of the epoch. A registration outlasts a vote, so only the lack of our own is proof.
  const registered = registeredControllers(files);
  return registered.size > 0 && !registered.has(nodeId);
}

/** Returns the voters of the `LeaderChange` at `offset`, or null if there is none. */
function votersAt(kernels: Kernels, files: QuorumLog, offset: number): number[] | null {
  const batch = files.read(offset, 1);
  if (batch instanceof LogFailure) return null;
  let voters: number[] | null = null;
  new BatchRecords(kernels).read(batch, viewOf(batch), 0, {
    ...noSink,
    control(type, fields) {
      const change = type === ControlType.LEADER_CHANGE ? codecOf(leaderChangeMessage).decode(fields, 0) : null;
      if (change !== null) voters = change.voters.map(({ voterId }) => voterId);
      return null;
    },
  });
  return voters;
}

/** Returns the controllers that have registered (KIP-919). Returns none if the log cannot be read. */
function registeredControllers(files: QuorumLog): ReadonlySet<number> {
  const ids = new Set<number>();
  const reader = files.reader();
  const problem = reader.readTo(files.endOffset, {
    ...noSink,
    record(type, _version, fields) {
      const record =
        type === registerControllerRecord.apiKey ? codecOf(registerControllerRecord).decode(fields, 0) : null;
      if (record !== null) ids.add(record.controllerId);
      return null;
    },
  });
  reader.close();
  return problem === null ? ids : new Set();
}
