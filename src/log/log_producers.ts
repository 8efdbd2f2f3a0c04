import type { Disk, DiskError } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  baseOffsetOf,
  baseSequenceOf,
  isControl,
  isTransactional,
  lastOffsetOf,
  lastSequenceOf,
  maxTimestampOf,
  NO_PRODUCER_EPOCH,
  NO_SEQUENCE,
  PRODUCER_ID_AT,
  producerEpochOf,
  RECORDS_AT,
} from '../protocol/record_batch.ts';
import { batchIsLegacy } from './batch_header.ts';
import { AppendedBatch } from './producer_entry.ts';
import type { ProducerEntry } from './producer_entry.ts';
import type { OpenedProducers } from './producer_opening.ts';
import { producerIdAt, type ProducerId } from './producer_id.ts';
import type { ProducerMap } from './producer_map.ts';
import type { ProducerState } from './producer_state.ts';
import { writeProducerSnapshot } from './producer_snapshot.ts';
import type { Segment } from './segment.ts';
import { segmentPath } from './segment_names.ts';
import { StagedBatches } from './staged_batches.ts';
import {
  appendToTransactionIndex,
  checksumOf,
  encodeAbortedTransactions,
  type AbortedTransaction,
} from './transaction_index.ts';
import { TransactionMarker } from './transaction_marker.ts';

/** Shared by all logs without such batches. Always empty. */
const noneStaged = new StagedBatches();
/** The largest sequence number. The next one is 0. */
const SEQUENCE_MAX = 0x7fff_ffff;
/** Number of unknown producers whose retries a log awaits. */
const AWAITED_MAX = 256;

/** A producer after all its batches, written or staged. Both epochs are -1 if the log has none. */
interface LatestProducer {
  epoch: number;
  coordinatorEpoch: number;
  /** Whether it has an open transaction. */
  isOpen: boolean;
}

/** Both are shared by all logs, because they are read at once. */
const latest: LatestProducer = { epoch: -1, coordinatorEpoch: -1, isOpen: false };
const marker = new TransactionMarker();

/**
 * The producers of an open log: checks the batches that clients send, follows what is written, and keeps the snapshots
 * and transaction indexes. Owned by the log and used only on the log's thread.
 *
 *     check ─► stage ─┬─ written ─► producer state, index of aborted transactions
 *                     └─ dropped: as if it had never been staged
 */
export class LogProducers {
  /** State after all written batches. */
  readonly state: ProducerState;
  /** After `check` has found a duplicate: the batch that was appended first. */
  readonly original = new AppendedBatch();
  /** The producers whose transactions the leader is verifying. They are not forgotten. */
  guarded: Pick<ProducerMap<{ readonly producerId: ProducerId }>, 'get' | 'size'> | null = null;
  readonly #disk: Disk;
  readonly #kernels: Kernels;
  readonly #directory: string;
  /** The log gets its own instance with the first batch of an idempotent producer. */
  #staged = noneStaged;
  /** Number of entries in the transaction indexes of all segments. */
  abortedTransactions: number;
  /** Aborted transactions whose markers are in the active segment, but not in its index yet. Null if there are none. */
  #unindexed: AbortedTransaction[] | null = null;
  #firstUnindexedOffset = Infinity;
  #latestSnapshotOffset: number;
  /** The end of the log when it was opened or truncated, or 0 if it had no producers then. */
  readonly #openedEnd: number;
  /** The end of the log at the last call of `expire`. */
  #checkedEndOffset = -1;
  /**
   * For unknown producers, the lowest sequence number that was rejected for a passing reason. If a later batch overtook
   * that one, its retry could never be written. Dropped whenever producers are forgotten, because it may be outdated.
   */
  #awaited: Map<ProducerId, number> | null = null;

  constructor(disk: Disk, kernels: Kernels, directory: string, opened: OpenedProducers) {
    this.#disk = disk;
    this.#kernels = kernels;
    this.#directory = directory;
    this.state = opened.state;
    this.abortedTransactions = opened.abortedTransactions;
    this.#latestSnapshotOffset = opened.latestSnapshotOffset;
    this.#openedEnd = opened.state.size > 0 ? opened.state.endOffset : 0;
  }

  /**
   * Decides whether a leader may append a client's batch of magic 2. Changes nothing. The rules are those of Apache
   * Kafka:
   *
   * - `DUPLICATE_SEQUENCE_NUMBER`: the batch is one of the producer's last five. `original` then has the appended one.
   * - `INVALID_PRODUCER_EPOCH`: the same producer has already written here with a newer epoch. An unknown producer has epoch -1.
   * - `OUT_OF_ORDER_SEQUENCE_NUMBER`: the batch does not follow the last one, or does not begin a new epoch with 0. A
   *   producer that is unknown (new or expired) may begin with any number, but unlike in Kafka not behind an awaited retry.
   * - `INVALID_TXN_STATE`: the batch is not transactional while a transaction is open. Or it belongs to a transaction
   *   that is not known to be open here, and nobody has verified it (KIP-890).
   */
  check(view: DataView, batch: number, isVerified: boolean): ErrorCode {
    const producerId = producerIdAt(view, batch + PRODUCER_ID_AT);
    if (producerId === -1) return ErrorCode.NONE;
    const entry = this.state.get(producerId);
    const isInTransaction = isTransactional(view, batch);
    const epoch = producerEpochOf(view, batch);
    if (entry === undefined) {
      if (epoch < NO_PRODUCER_EPOCH) return ErrorCode.INVALID_PRODUCER_EPOCH;
      if (isInTransaction && !isVerified) return ErrorCode.INVALID_TXN_STATE;
      const overtakes = baseSequenceOf(view, batch) > (this.#awaited?.get(producerId) ?? SEQUENCE_MAX);
      return overtakes ? ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER : ErrorCode.NONE;
    }
    const baseSequence = baseSequenceOf(view, batch);
    if (this.#isDuplicate(entry, epoch, baseSequence, lastSequenceOf(view, batch))) {
      return ErrorCode.DUPLICATE_SEQUENCE_NUMBER;
    }
    const staged = this.#staged;
    const hasStaged = staged.has(entry);
    const currentEpoch = hasStaged ? staged.epochOf(entry) : entry.epoch;
    const isOpen = hasStaged ? staged.isTransactional(entry) : entry.isInTransaction;
    if (epoch < currentEpoch) return ErrorCode.INVALID_PRODUCER_EPOCH;
    if (isInTransaction && !isVerified && !(isOpen && epoch === currentEpoch)) return ErrorCode.INVALID_TXN_STATE;
    if (currentEpoch !== NO_PRODUCER_EPOCH) {
      const lastSequence = this.#lastSequenceIn(entry, epoch);
      const expected = lastSequence === SEQUENCE_MAX ? 0 : lastSequence + 1;
      if (baseSequence !== expected) return ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER;
    }
    return isOpen && !isInTransaction ? ErrorCode.INVALID_TXN_STATE : ErrorCode.NONE;
  }

  /** Takes note that a client will send the batch in `[start, end)` again. Nobody has validated these bytes. */
  awaitRetry(view: DataView, start: number, end: number): void {
    if (end - start < RECORDS_AT || batchIsLegacy(view, start)) return;
    this.#awaitSequence(producerIdAt(view, start + PRODUCER_ID_AT), baseSequenceOf(view, start));
  }

  /**
   * Returns true, once, if an unknown producer does not begin with 0, and for its later batches until the retry. The caller must
   * reject them for a passing reason. The producer then repeats all in order, so an earlier one that is still under way comes first.
   */
  holdBack(view: DataView, batch: number): boolean {
    const producerId = producerIdAt(view, batch + PRODUCER_ID_AT);
    const sequence = baseSequenceOf(view, batch);
    if (producerId === -1 || sequence <= 0 || this.state.get(producerId) !== undefined) return false;
    const awaited = this.#awaited?.get(producerId);
    if (awaited !== undefined) return sequence > awaited;
    // If a retry could be forgotten to make space, it might be held back again and again.
    if (this.#awaited?.size === AWAITED_MAX) return false;
    this.#awaitSequence(producerId, sequence);
    return true;
  }

  #awaitSequence(producerId: ProducerId, sequence: number): void {
    if (producerId === -1 || sequence < 0 || this.state.get(producerId) !== undefined) return;
    const awaited = (this.#awaited ??= new Map<ProducerId, number>());
    awaited.set(producerId, Math.min(sequence, awaited.get(producerId) ?? sequence));
    if (awaited.size > AWAITED_MAX) awaited.delete(awaited.keys().next().value!);
  }

  /** Returns whether the batch is the first of its producer here, but begins behind `firstSequence`. */
  beginsInTheMiddle(view: DataView, batch: number, firstSequence: number): boolean {
    if (baseSequenceOf(view, batch) <= firstSequence) return false;
    return this.latest(producerIdAt(view, batch + PRODUCER_ID_AT)).epoch === NO_PRODUCER_EPOCH;
  }

  /** Describes a producer as if the staged batches were written. The result is valid until the next call on this thread. */
  latest(producerId: ProducerId): Readonly<LatestProducer> {
    const entry = this.state.get(producerId);
    const staged = this.#staged;
    const hasStaged = entry !== undefined && staged.has(entry);
    latest.isOpen = hasStaged ? staged.isTransactional(entry) : (entry?.isInTransaction ?? false);
    latest.epoch = hasStaged ? staged.epochOf(entry) : (entry?.epoch ?? NO_PRODUCER_EPOCH);
    latest.coordinatorEpoch = entry === undefined ? -1 : this.#coordinatorEpochOf(entry);
    return latest;
  }

  #coordinatorEpochOf(entry: ProducerEntry): number {
    return this.#staged.has(entry) ? this.#staged.coordinatorEpochOf(entry) : entry.coordinatorEpoch;
  }

  #isDuplicate(entry: ProducerEntry, epoch: number, baseSequence: number, lastSequence: number): boolean {
    const left = this.#staged.find(entry, epoch, baseSequence, lastSequence, this.original);
    return left < 0 || (left > 0 && entry.find(baseSequence, lastSequence, left, this.original));
  }

  /** Registers a staged batch with its final header. The next batches are checked as if it were written. */
  stage(view: DataView, batch: number): void {
    // A leader can still have messages of the oldest formats. They have no producer.
    if (batchIsLegacy(view, batch)) return;
    const producerId = producerIdAt(view, batch + PRODUCER_ID_AT);
    if (producerId === -1) return;
    const entry = this.state.obtain(producerId);
    if (this.#staged === noneStaged) this.#staged = new StagedBatches();
    const epoch = producerEpochOf(view, batch);
    const isMarker = isControl(view, batch);
    this.#staged.push(
      entry,
      epoch,
      baseSequenceOf(view, batch),
      isMarker ? this.#lastSequenceIn(entry, epoch) : lastSequenceOf(view, batch),
      baseOffsetOf(view, batch),
      lastOffsetOf(view, batch),
      maxTimestampOf(view, batch),
      isTransactional(view, batch) && !isMarker,
      isMarker && marker.read(view, batch) ? marker.coordinatorEpoch : this.#coordinatorEpochOf(entry),
    );
  }

  /**
   * Returns the sequence number that the next batch must follow. Transaction markers have none and do not change it.
   */
  #lastSequenceIn(entry: ProducerEntry, epoch: number): number {
    const staged = this.#staged;
    if (staged.has(entry)) return staged.epochOf(entry) === epoch ? staged.lastSequenceOf(entry) : NO_SEQUENCE;
    return entry.epoch === epoch ? entry.lastSequence : NO_SEQUENCE;
  }

  /** Forgets all staged batches. They will not be written. */
  dropStaged(): void {
    this.#staged.clear((entry, baseSequence) => {
      if (entry.epoch === NO_PRODUCER_EPOCH && entry.batches === 0) this.state.remove(entry);
      this.#awaitSequence(entry.producerId, baseSequence);
    });
  }

  /** Updates the state with a batch that was written to the active segment. `indexAborts` must follow. */
  written(view: DataView, at: number): void {
    const aborted = this.state.apply(view, at);
    this.#staged.written(this.state.endOffset - 1);
    if (aborted === null) return;
    (this.#unindexed ??= []).push(aborted);
    this.#firstUnindexedOffset = Math.min(this.#firstUnindexedOffset, aborted.firstOffset);
  }

  /** True while the index of the active segment lacks aborted transactions. */
  get hasUnindexedAborts(): boolean {
    return this.#unindexed !== null;
  }

  /** Adds the transactions that the index of the active segment lacks. After an error, it can be called again. */
  indexAborts(active: Segment): DiskError | null {
    const aborted = this.#unindexed;
    if (aborted === null) return null;
    const bytes = encodeAbortedTransactions(aborted);
    const error = appendToTransactionIndex(
      this.#disk,
      this.#directory,
      active.baseOffset,
      active.aborted.entries,
      bytes,
    );
    if (error !== null) return error;
    active.aborted = checksumOf(this.#kernels, bytes, active.aborted);
    this.abortedTransactions += aborted.length;
    this.#unindexed = null;
    this.#firstUnindexedOffset = Infinity;
    return null;
  }

  /**
   * First offset that read_committed must not read, or Infinity when no transaction is undecided. An aborted transaction
   * counts until it is in the index, because readers would take it for a committed one.
   */
  get firstUnstableOffset(): number {
    return Math.min(this.state.firstUnstableOffset, this.#firstUnindexedOffset);
  }

  /**
   * Returns an offset below which all records are replicated, and so are the markers of their transactions. A snapshot does not say
   * where ended transactions began, so this is 0 until the high watermark has passed all that the log was opened with.
   */
  settledEnd(highWatermark: number): number {
    return highWatermark < this.#openedEnd ? 0 : Math.min(highWatermark, this.firstUnstableOffset);
  }

  highWatermarkMoved(offset: number): void {
    this.state.highWatermarkMoved(offset);
  }

  /**
   * Forgets the producers whose last record is `expirationMs` old and was here at the previous call. Its timestamp alone
   * proves nothing: a producer that copies old records may be about to repeat one. Open transactions stay.
   */
  expire(nowMs: number, expirationMs: number): void {
    for (const entry of this.state.entries()) {
      const isIdle = entry.lastOffset < this.#checkedEndOffset && !entry.isInTransaction && !this.#isWriting(entry);
      if (isIdle && nowMs - entry.lastTimestampMs >= expirationMs) this.state.remove(entry);
    }
    this.#awaited = null;
    this.#checkedEndOffset = this.state.endOffset;
  }

  #isWriting(entry: ProducerEntry): boolean {
    return this.#staged.has(entry) || this.guarded?.get(entry.producerId) !== undefined;
  }

  get count(): number {
    return this.state.size;
  }

  /** Forgets the half of the producers whose last records come first in the log, as `expire` does. Returns how many. */
  forgetOlderHalf(): number {
    this.#awaited = null;
    return this.state.forgetOlderHalf((entry) => this.#isWriting(entry));
  }

  /**
   * Writes the current state to `<end offset>.snapshot`, unless this file exists. Called when a segment is closed (the
   * next one begins at that offset) and when the log is closed. Does not sync.
   */
  takeSnapshot(endOffset: number): DiskError | null {
    this.state.endOffset = endOffset;
    if (endOffset <= this.#latestSnapshotOffset) return null;
    const error = writeProducerSnapshot(this.#disk, this.#kernels, this.#directory, this.state);
    if (error === null) this.#latestSnapshotOffset = endOffset;
    return error;
  }

  /** Returns the producer files that must be synced together with a closed segment. */
  filesToSync({ baseOffset, aborted }: Segment, snapshotOffset: number): string[] {
    const paths: string[] = [];
    if (aborted.entries > 0) paths.push(segmentPath(this.#directory, baseOffset, '.txnindex'));
    const snapshot = segmentPath(this.#directory, snapshotOffset, '.snapshot');
    // An empty log has no snapshot, and a recovery writes only the last ones.
    if (this.#disk.exists(snapshot)) paths.push(snapshot);
    return paths;
  }

  /** Takes into account that segments were removed from the log, or that `replacement` has taken their place. */
  segmentsRemoved(segments: readonly Segment[], replacement?: Segment): void {
    for (const { aborted } of segments) this.abortedTransactions -= aborted.entries;
    this.abortedTransactions += replacement?.aborted.entries ?? 0;
  }
}
