import type { MetadataImage } from '../metadata/metadata_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { ReplicaCounts } from '../metadata/replica_counts.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { noOpRecord } from '../protocol/schema/metadata/no_op_record.ts';
import type { PartitionColumns } from '../shared-memory/partition_columns.ts';

/** The cluster after everything that was decided before, committed or not. Decisions are planned over it. */
export interface DecidedState {
  /** Changes with each decision, and is replaced when the node becomes the active controller again. Do not keep it. */
  readonly image: MetadataImage;
  /** The state of the partitions in `image`. Their slots are not those of the committed image. */
  readonly columns: PartitionColumns;
  readonly replicaCounts: Pick<ReplicaCounts, 'of' | 'moves'>;
  /** Offset that the next record will get. */
  readonly nextOffset: number;
}

/** Why a decision has changed nothing, or why it is not known whether it will. */
export interface DecisionRejection {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export const NOT_ACTIVE: DecisionRejection = {
  errorCode: ErrorCode.NOT_CONTROLLER,
  errorMessage: 'This node is not the active controller.',
};

/**
 * The records for a request that seems to be fulfilled already. A controller that has been replaced without hearing of it
 * does not see what its successor has changed. It cannot commit these records, so it reports no success.
 */
export const CONFIRMATION: readonly MetadataRecord[] = [metadataRecord(noOpRecord, 0, {})];

/** Makes decisions about the metadata of the cluster, as its active controller. */
export interface Decider {
  /**
   * Calls `plan` at once, and appends the records that it returns, all of them or none. Calls `told` once: with null
   * when the records are committed and applied to the committed image of this thread, or with the reason why not. A
   * node that is not the active controller rejects with NOT_CONTROLLER, without calling `plan`.
   *
   * `plan` may return no records, for example because a topic exists already. What it has seen may not be committed
   * yet, so `told` waits for that too. If everything is committed, `told` is called at once.
   */
  decide(
    plan: (state: DecidedState) => readonly MetadataRecord[],
    told: (rejection: DecisionRejection | null) => void,
  ): void;
}
