import { assignmentBugs } from '../assignment/planted_bugs.ts';
import { electionBugs } from '../elections/planted_bugs.ts';
import { emptyLeaderBugs } from '../empty_leaders/planted_bugs.ts';
import { formerDiskBugs } from '../former_disks/planted_bugs.ts';
import { operationsBugs } from '../operations/planted_bugs.ts';
import { acknowledgedBeforeSynced } from './acknowledged_before_synced.ts';
import { acknowledgedBeforeWritten } from './acknowledged_before_written.ts';
import { responseWithoutReservation } from './response_without_reservation.ts';
import { responsesOutOfOrder } from './responses_out_of_order.ts';
import { bytesCountedTwice } from './bytes_counted_twice.ts';
import { bytesOfOnePartition } from './bytes_of_one_partition.ts';
import { formatNotSynced } from './format_not_synced.ts';
import { minimumBugs } from './minimum_bugs.ts';
import { replicationBugs } from './replication_bugs.ts';
import { retentionBugs } from './retention_bugs.ts';
import { brokersBugs } from './brokers_bugs.ts';
import { clusterBugs } from './cluster_bugs.ts';
import { compactionBugs } from './compaction_bugs.ts';
import { consensusBugs } from './consensus_bugs.ts';
import { decompressionUnbounded } from './decompression_unbounded.ts';
import { decisionBugs } from './decision_bugs.ts';
import { deletedIdServed } from './deleted_id_served.ts';
import { groupBugs } from './group_bugs.ts';
import { indexTrustedAfterCrash } from './index_trusted_after_crash.ts';
import { joiningBugs } from './joining_bugs.ts';
import { lostWakeUp } from './lost_wake_up.ts';
import { memoryFreedEarly } from './memory_freed_early.ts';
import { uncommittedRecordsApplied } from './uncommitted_records_applied.ts';
import { outcomeOfAnotherPartition } from './outcome_of_another_partition.ts';
import { membershipBugs } from './membership_bugs.ts';
import { openTransactionIgnored } from './open_transaction_ignored.ts';
import { producerSnapshotNewerThanLog } from './producer_snapshot_newer_than_log.ts';
import { sequenceUnchecked } from './sequence_unchecked.ts';
import { cleanStopMarkTooEarly } from './clean_stop_mark_too_early.ts';
import { directorySyncForgotten } from './directory_sync_forgotten.ts';
import { quorumBugs } from './quorum_bugs.ts';
import { recoveryPointPastUnsynced } from './recovery_point_past_unsynced.ts';
import { rowFreedEarly } from './row_freed_early.ts';
import { undoingNotSynced } from './undoing_not_synced.ts';
import { voterBugs } from './voter_bugs.ts';
import type { PlantedBug } from './planted_bug.ts';
import { requestGivenBackTwice } from './request_given_back_twice.ts';
import { sessionEpochIgnored } from './session_epoch_ignored.ts';
import { throttleForgotten } from './throttle_forgotten.ts';
import { movedBeforeAnswered } from './moved_before_answered.ts';
import { queueBugs } from '../queues/planted_bugs.ts';
import { securityBugs } from '../security/planted_bugs.ts';
import { stallBugs } from '../stalls/planted_bugs.ts';
import { transactionBugs } from '../transactions/planted_bugs.ts';
import { truncationBugs } from './truncation_bugs.ts';
import { tornTailKept } from './torn_tail_kept.ts';
import { truncatedPastValidBatch } from './truncated_past_valid_batch.ts';

export const allPlantedBugs: readonly PlantedBug[] = [
  acknowledgedBeforeWritten,
  acknowledgedBeforeSynced,
  responseWithoutReservation,
  responsesOutOfOrder,
  formatNotSynced,
  lostWakeUp,
  memoryFreedEarly,
  outcomeOfAnotherPartition,
  requestGivenBackTwice,
  sessionEpochIgnored,
  tornTailKept,
  uncommittedRecordsApplied,
  indexTrustedAfterCrash,
  truncatedPastValidBatch,
  sequenceUnchecked,
  producerSnapshotNewerThanLog,
  openTransactionIgnored,
  cleanStopMarkTooEarly,
  directorySyncForgotten,
  recoveryPointPastUnsynced,
  rowFreedEarly,
  undoingNotSynced,
  movedBeforeAnswered,
  throttleForgotten,
  decompressionUnbounded,
  deletedIdServed,
  bytesOfOnePartition,
  bytesCountedTwice,
  ...decisionBugs,
  ...truncationBugs,
  ...groupBugs,
  ...assignmentBugs,
  ...queueBugs,
  ...retentionBugs,
  ...compactionBugs,
  ...electionBugs,
  ...joiningBugs,
  ...consensusBugs,
  ...voterBugs,
  ...quorumBugs,
  ...membershipBugs,
  ...clusterBugs,
  ...brokersBugs,
  ...replicationBugs,
  ...minimumBugs,
  ...transactionBugs,
  ...stallBugs,
  ...operationsBugs,
  ...emptyLeaderBugs,
  ...formerDiskBugs,
  ...securityBugs,
];

export function plantedBugNamed(name: string): PlantedBug | null {
  return allPlantedBugs.find((bug) => bug.name === name) ?? null;
}
