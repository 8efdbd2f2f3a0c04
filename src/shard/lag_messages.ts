import type { Subject } from '../port/mailbox.ts';

/** The HTTP thread asks the owner of a partition that this node leads for the batches at an offset. */
export const LAG_READ: Subject<LagRead> = { name: 'lag read' };
/** `batches` is null if they cannot be read now. */
export const LAG_READ_ANSWER: Subject<{ readonly id: number; readonly batches: StoredBatches | null }> = {
  name: 'lag read answer',
};

export interface WantedBatches {
  readonly offset: number;
  /** Whether to read only below the last stable offset, and to list the aborted transactions. */
  readonly isStable: boolean;
  /** The first batch may be larger. */
  readonly bytes: number;
}

export interface LagRead extends WantedBatches {
  readonly id: number;
  readonly slot: number;
  readonly rowEpoch: number;
  /** A larger batch is not read. */
  readonly bytesMax: number;
}

/** Batches from the one that holds the wanted offset. The last one may be incomplete. */
export interface StoredBatches {
  readonly bytes: Uint8Array;
  readonly aborted: readonly { readonly producerId: number | bigint; readonly firstOffset: number }[];
}
