import { ByteWriter } from '../../base/bytes.ts';
import { SeededMap } from '../../base/seeded_map.ts';
import type { Codecs } from '../../port/codecs.ts';
import type { Kernels } from '../../port/kernels.ts';
import {
  attributesOf,
  ATTRIBUTES_AT,
  BASE_TIMESTAMP_AT,
  baseOffsetOf,
  CODEC_MASK,
  CODEC_NONE,
  CODEC_ZSTD,
  codecOf,
  CONTROL_BIT,
  DELETE_HORIZON_BIT,
  hasDeleteHorizon,
  isControl,
  isLogAppendTime,
  isTransactional,
  lastOffsetOf,
  LENGTH_AT,
  LOG_APPEND_TIME_BIT,
  LOG_OVERHEAD,
  MAX_TIMESTAMP_AT,
  NO_TIMESTAMP,
  patchCrc,
  PRODUCER_ID_AT,
  producerEpochOf,
  RECORD_COUNT_AT,
  recordCountOf,
  RECORDS_AT,
  TRANSACTIONAL_BIT,
  setInt64At,
} from '../../protocol/record_batch.ts';
import type { RecordWalker } from '../../protocol/records.ts';
import { batchIsPastHorizon, batchLeaderEpoch } from '../batch_header.ts';
import { producerIdAt } from '../producer_id.ts';
import type { ProducerId } from '../producer_id.ts';
import { IndexEntries } from '../transaction_index.ts';
import { TransactionMarker } from '../transaction_marker.ts';
import type { CompactionPlan, LastProducerBatch } from './compaction_plan.ts';
import type { RecordChoice } from './record_choice.ts';
import type { TransactionFates } from './transaction_fates.ts';
import { problemOf, UnpackedRecords } from './unpacked_records.ts';

/**
 * What becomes of a batch: it stays as it is, it is removed, `output` takes its place, or it is damaged and `damage`
 * says how.
 */
export type BatchFate = 'same' | 'removed' | 'changed' | 'damaged';

/**
 * Removes records from batches of magic 2. A batch keeps its offsets, leader epoch, producer fields and compression.
 *
 * A batch with tombstones gets a delete horizon the first time it is compacted: the time from which they may be removed
 * (KIP-534). Until then, a consumer that has read an old value still finds the tombstone behind it. The same holds for
 * transaction markers, from the time when the batches of their transaction are gone.
 */
export class BatchFilter {
  /** The new batch after 'changed'. Valid until the next call. */
  readonly output: ByteWriter;
  damage = '';
  /** The first offset of a batch whose tombstones got a horizon although their keys were not scanned, or Infinity. */
  uncomparedFrom = Infinity;
  /** Aborted transactions that still have batches, in the order of their markers. */
  readonly aborted = new IndexEntries();
  readonly #kernels: Kernels;
  readonly #codecs: Codecs;
  readonly #choice: RecordChoice;
  readonly #transactions: TransactionFates;
  readonly #logStartOffset: number;
  readonly #firstDirtyOffset: number;
  readonly #lastProducerBatches = new SeededMap<ProducerId, LastProducerBatch>();
  readonly #findLastExpired: (isMarker: boolean) => number;
  #lastExpired: number | null = null;
  #lastExpiredMarker: number | null = null;
  readonly #records: UnpackedRecords;
  readonly #marker = new TransactionMarker();
  /** Records of a compressed batch before they are compressed. */
  readonly #plain: ByteWriter;
  readonly #delta: ByteWriter;
  /** For each record of the current batch, whether it stays. */
  #stays = new Uint8Array(1024);
  #count = 0;
  #hasTombstone = false;
  #largestTimestamp = NO_TIMESTAMP;
  #areTimestampsExact = true;
  /** Leader epoch of the current batch. */
  #leaderEpoch: number;
  #beginsEpoch = false;

  /** @param findLastExpired see `lastExpiredBatch`. It reads segments, so it is called only if its result matters. */
  constructor(
    kernels: Kernels,
    codecs: Codecs,
    choice: RecordChoice,
    transactions: TransactionFates,
    { logStartOffset, firstDirtyOffset, lastProducerBatches, latestLeaderEpoch, unpacking }: CompactionPlan,
    findLastExpired: (isMarker: boolean) => number,
  ) {
    this.#kernels = kernels;
    this.#codecs = codecs;
    this.#choice = choice;
    this.#transactions = transactions;
    this.#logStartOffset = logStartOffset;
    this.#firstDirtyOffset = firstDirtyOffset;
    for (const last of lastProducerBatches) this.#lastProducerBatches.set(last.producerId, last);
    this.#findLastExpired = findLastExpired;
    // A copy of the log must learn of epoch 0, or it cannot tell that a replica has another epoch there. While 0 is the only
    // epoch, the last batch shows it, so no first header is needed.
    this.#leaderEpoch = latestLeaderEpoch > 0 ? -1 : 0;
    this.#records = new UnpackedRecords(codecs, unpacking);
    const encodeText = (text: string): Uint8Array => kernels.encodeText(text);
    this.output = new ByteWriter(encodeText);
    this.#plain = new ByteWriter(encodeText);
    this.#delta = new ByteWriter(encodeText, 16);
  }

  /** Decides about the batch at `at`. All batches of the log must be passed in order. */
  filter(bytes: Uint8Array, view: DataView, at: number): BatchFate {
    const leaderEpoch = batchLeaderEpoch(view, at);
    this.#beginsEpoch = leaderEpoch > this.#leaderEpoch;
    if (leaderEpoch >= 0) this.#leaderEpoch = leaderEpoch;
    const isMarker = isControl(view, at);
    const isOver = isMarker ? this.#isMarkerOver(view, at) : this.#isAborted(view, at);
    if (isMarker && this.#choice.keepsDeletions) {
      if (isOver) this.#choice.deletionsKept++;
      return 'same';
    }
    const mayGoNow = isOver && (!isMarker || this.#isPastHorizon(view, at));
    if (mayGoNow && isMarker && this.#isLastExpired(view, at)) return this.#keepAsExpired(bytes, view, at);
    if (mayGoNow || recordCountOf(view, at) === 0) {
      const fate = this.#empty(view, at);
      if (fate !== 'same') this.#choice.countRemoved(recordCountOf(view, at));
      return fate;
    }
    if (isMarker && (!isOver || hasDeleteHorizon(view, at))) return 'same';
    if (!isMarker && baseOffsetOf(view, at) >= this.#choice.endOffset) return 'same';
    if (!isMarker && this.#choice.areAllReplaced(baseOffsetOf(view, at), lastOffsetOf(view, at))) {
      this.#choice.countRemoved(recordCountOf(view, at));
      return this.#empty(view, at);
    }
    const walker = this.#records.open(bytes, view, at);
    if (typeof walker === 'string') return this.#damaged(walker);
    const left = this.#choose(walker, isMarker, this.#isPastHorizon(view, at));
    if (walker.failed) return this.#damaged(problemOf(walker));
    if (left === 0) return this.#empty(view, at);
    const getsHorizon = this.#getsHorizon(view, at, isMarker);
    if (left === this.#count && !getsHorizon) return 'same';
    if (getsHorizon && !isMarker) this.#checkCompared(view, at);
    const { nowMs, deleteRetentionMs } = this.#choice;
    this.#rewrite(bytes, view, at, left, getsHorizon ? Math.min(nowMs + deleteRetentionMs, TIME_MAX) : NO_TIMESTAMP);
    return 'changed';
  }

  /**
   * Keeps the last expired marker, with a horizon that has passed on every clock. Otherwise a replica whose clock is behind
   * would not notice that earlier markers are gone, and would end its open transactions with the wrong ones.
   */
  #keepAsExpired(bytes: Uint8Array, view: DataView, at: number): BatchFate {
    if (recordCountOf(view, at) === 0 || batchIsPastHorizon(view, at, 0)) return 'same';
    const walker = this.#records.open(bytes, view, at);
    if (typeof walker === 'string') return this.#damaged(walker);
    const left = this.#choose(walker, true, true);
    if (walker.failed) return this.#damaged(problemOf(walker));
    if (!this.#areTimestampsExact) return 'same';
    // Some clients read only 32 bits of a timestamp delta. With log-append time, the header has the timestamp and the delta is 0.
    const output = this.output.clear();
    this.#putHeader(view, at, (attributesOf(view, at) & ~CODEC_MASK) | LOG_APPEND_TIME_BIT);
    this.#putRecords(this.#records.open(bytes, view, at) as RecordWalker, output, this.#largestTimestamp);
    setInt64At(output.view, BASE_TIMESTAMP_AT, 0);
    this.#finish(left);
    return 'changed';
  }

  #checkCompared(view: DataView, at: number): void {
    const from = Math.max(baseOffsetOf(view, at), this.#logStartOffset);
    const lastOffset = lastOffsetOf(view, at);
    if (from > lastOffset || from >= this.#firstDirtyOffset) return;
    // This batch takes several runs. If the last of them began again, compaction would never get past it.
    if (lastOffset >= this.#firstDirtyOffset && this.#count > this.#choice.keysMax) return;
    this.uncomparedFrom = Math.min(this.uncomparedFrom, from);
  }

  #damaged(why: string): 'damaged' {
    this.damage = why;
    return 'damaged';
  }

  #isAborted(view: DataView, at: number): boolean {
    if (!isTransactional(view, at)) return false;
    const producerId = producerIdAt(view, at + PRODUCER_ID_AT);
    this.#transactions.passedBatch(producerId);
    return this.#transactions.abortedAt(producerId, baseOffsetOf(view, at)) !== null;
  }

  /** Returns whether the log has no batches of the marker's transaction any more. */
  #isMarkerOver(view: DataView, at: number): boolean {
    if (recordCountOf(view, at) === 0) return true;
    if (!this.#marker.read(view, at)) return false;
    const producerId = producerIdAt(view, at + PRODUCER_ID_AT);
    if (this.#transactions.passedMarker(producerId)) return true;
    const aborted = this.#marker.isAbort ? this.#transactions.abortedAt(producerId, baseOffsetOf(view, at)) : null;
    if (aborted !== null) this.aborted.push(aborted);
    return false;
  }

  #isPastHorizon(view: DataView, at: number): boolean {
    const { keepsDeletions, nowMs } = this.#choice;
    return !keepsDeletions && batchIsPastHorizon(view, at, nowMs);
  }

  /** Decides about each record and returns how many stay. */
  #choose(walker: RecordWalker, isMarker: boolean, isPastHorizon: boolean): number {
    this.#count = 0;
    this.#hasTombstone = false;
    this.#largestTimestamp = NO_TIMESTAMP;
    this.#areTimestampsExact = true;
    let left = 0;
    while (walker.next()) {
      const isTombstone = walker.valueStart < 0;
      const { bytes, keyStart, keyEnd, offset } = walker;
      const stays = isMarker || this.#choice.stays(bytes, keyStart, keyEnd, offset, isTombstone && isPastHorizon);
      if (this.#count === this.#stays.length) this.#growStays();
      this.#stays[this.#count++] = stays ? 1 : 0;
      if (!stays) continue;
      left++;
      if (isTombstone) this.#hasTombstone = true;
      if (isTombstone && this.#choice.keepsDeletions) this.#choice.deletionsKept++;
      if (left === 1 || walker.timestamp > this.#largestTimestamp) this.#largestTimestamp = walker.timestamp;
      if (Math.abs(walker.timestamp) > TIME_MAX) this.#areTimestampsExact = false;
    }
    return left;
  }

  #growStays(): void {
    const larger = new Uint8Array(this.#stays.length * 2);
    larger.set(this.#stays);
    this.#stays = larger;
  }

  /**
   * Returns whether the batch begins to wait for its removal. Tombstones at or above the end of the compared part do
   * not: older values of their keys may still be in the log. A batch with timestamps beyond `TIME_MAX` never does,
   * because the horizon takes the place of its base timestamp.
   */
  #getsHorizon(view: DataView, at: number, isMarker: boolean): boolean {
    if (this.#choice.keepsDeletions || hasDeleteHorizon(view, at) || !this.#areTimestampsExact) return false;
    return isMarker || (this.#hasTombstone && lastOffsetOf(view, at) < this.#choice.endOffset);
  }

  /**
   * Removes a batch without records, or all records of a batch. Only the header stays if the log needs it: it has the
   * last sequence number of its producer, the last offset of the compacted part, or the last delete horizon that has
   * passed. A marker then stays whole, because a scan of the log learns nothing from an empty one.
   *
   * The first header of each leader epoch stays too. A copy of the log learns only from it where the epoch before has ended,
   * and must tell that to returning replicas once it leads.
   *
   * A header that stays only for its epoch or its horizon loses its transactional flag. Another replica may have
   * removed the marker, so a copy that continues from that replica would otherwise keep the transaction open for ever.
   * A marker that Apache Kafka has emptied becomes such a plain header too, because kafka-python cannot read past it.
   */
  #empty(view: DataView, at: number): BatchFate {
    const isNeeded = this.#isLastProducerBatch(view, at) || lastOffsetOf(view, at) + 1 === this.#choice.lastSegmentEnd;
    const keepsHorizon = this.#isLastExpired(view, at);
    if (!isNeeded && !keepsHorizon && !this.#beginsEpoch) return 'removed';
    const leavesTransaction = !isNeeded && isTransactional(view, at);
    const isEmpty = recordCountOf(view, at) === 0;
    const isWholeMarker = !isEmpty && isControl(view, at);
    if (isWholeMarker || (isEmpty && !leavesTransaction)) return 'same';
    const output = this.output.clear();
    this.#putHeader(view, at, attributesOf(view, at) & ~(CODEC_MASK | (keepsHorizon ? 0 : DELETE_HORIZON_BIT)));
    if (leavesTransaction) {
      output.view.setInt16(ATTRIBUTES_AT, attributesOf(output.view, 0) & ~(TRANSACTIONAL_BIT | CONTROL_BIT));
      // The producer's id, epoch and sequence number become -1.
      output.bytes.fill(0xff, PRODUCER_ID_AT, RECORD_COUNT_AT);
    }
    // The horizon 0 has passed on every clock.
    setInt64At(output.view, BASE_TIMESTAMP_AT, keepsHorizon ? 0 : NO_TIMESTAMP);
    this.#finish(0);
    return 'changed';
  }

  #isLastExpired(view: DataView, at: number): boolean {
    if (!batchIsPastHorizon(view, at, this.#choice.nowMs)) return false;
    // Later batches keep their tombstones in this run, so they do not prove to a follower that any are gone.
    if (this.#choice.keepsDeletions) return true;
    const last = isControl(view, at)
      ? (this.#lastExpiredMarker ??= this.#findLastExpired(true))
      : (this.#lastExpired ??= this.#findLastExpired(false));
    return lastOffsetOf(view, at) >= last;
  }

  #isLastProducerBatch(view: DataView, at: number): boolean {
    const last = this.#lastProducerBatches.get(producerIdAt(view, at + PRODUCER_ID_AT));
    if (last === undefined) return false;
    if (last.lastOffset >= 0) return lastOffsetOf(view, at) === last.lastOffset;
    return isControl(view, at) && producerEpochOf(view, at) === last.epoch;
  }

  /** Writes a new batch with the records that stay. A `horizon` of -1 leaves the delete horizon as it is. */
  #rewrite(bytes: Uint8Array, view: DataView, at: number, left: number, horizon: number): void {
    const getsHorizon = horizon !== NO_TIMESTAMP;
    const codec = codecOf(view, at);
    const output = this.output.clear();
    this.#putHeader(view, at, attributesOf(view, at) | (getsHorizon ? DELETE_HORIZON_BIT : 0));
    const isAppendTime = isLogAppendTime(view, at);
    const records = codec === CODEC_NONE ? output : this.#plain.clear();
    // With log-append time, the header has the timestamp of all records, and the deltas mean nothing.
    this.#putRecords(
      this.#records.open(bytes, view, at) as RecordWalker,
      records,
      isAppendTime ? NO_TIMESTAMP : horizon,
    );
    if (codec !== CODEC_NONE) {
      const level = codec === CODEC_ZSTD ? ZSTD_LEVEL : DEFAULT_LEVEL;
      output.raw(this.#codecs.compress(codec, records.bytes, 0, records.position, level));
    }
    if (getsHorizon) setInt64At(output.view, BASE_TIMESTAMP_AT, horizon);
    if (!isAppendTime && this.#areTimestampsExact) setInt64At(output.view, MAX_TIMESTAMP_AT, this.#largestTimestamp);
    this.#finish(left);
  }

  #putHeader(view: DataView, at: number, attributes: number): void {
    const { output } = this;
    output.raw(new Uint8Array(view.buffer, view.byteOffset + at, RECORDS_AT));
    output.view.setInt16(ATTRIBUTES_AT, attributes);
  }

  #finish(records: number): void {
    const { output } = this;
    output.view.setInt32(LENGTH_AT, output.position - LOG_OVERHEAD);
    output.view.setInt32(RECORD_COUNT_AT, records);
    patchCrc(output.view, output.bytes, 0, this.#kernels);
  }

  /** Copies the records that stay. A new base timestamp changes their timestamp deltas; -1 means that there is none. */
  #putRecords(walker: RecordWalker, into: ByteWriter, baseTimestamp: number): void {
    for (let index = 0; walker.next(); index++) {
      if (this.#stays[index] === 0) continue;
      const { bytes, start, end, timestamp, attributes } = walker;
      if (baseTimestamp < 0) {
        into.raw(bytes.subarray(start, end));
        continue;
      }
      const restAt = behindVarint(bytes, behindVarint(bytes, start) + 1);
      const delta = this.#delta.clear();
      delta.varlong(timestamp - baseTimestamp);
      into.varint(1 + delta.position + end - restAt);
      into.int8(attributes);
      into.raw(delta.written());
      into.raw(bytes.subarray(restAt, end));
    }
  }
}

/**
 * The latest delete horizon. `delete.retention.ms` can be 2^63 - 1, so that tombstones stay for ever. A number holds
 * the difference between any two times up to this one exactly.
 */
const TIME_MAX = 2 ** 52;

/** Compression levels that Apache Kafka uses by default. Gzip takes -1 as its own default. */
const ZSTD_LEVEL = 3;
const DEFAULT_LEVEL = -1;

function behindVarint(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at]! >= 0x80) at++;
  return at + 1;
}
