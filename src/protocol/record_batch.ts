import type { Kernels } from '../port/kernels.ts';
import { ErrorCode } from './errors.ts';
import { checkRecords, RecordFacts } from './records.ts';

/**
 * A record batch of format 2 ("magic 2", KIP-98). Batches are what clients produce and fetch, and what logs store and
 * replicate. All integers are big-endian:
 *
 *     at  bytes  field
 *      0    8    base offset             ─┐ not in the checksum, because the leader changes them
 *      8    4    length of what follows   │
 *     12    4    partition leader epoch  ─┘
 *     16    1    magic, at this place in all three formats
 *     17    4    CRC-32C of everything after this field
 *     21    2    attributes: codec (bits 0-2), log-append time (3), transactional (4), control (5), delete horizon (6)
 *     23    4    offset of the last record, relative to the base offset; unchanged if compaction removes that record
 *     27    8    base timestamp, or the delete horizon if bit 6 is set
 *     35    8    largest timestamp
 *     43    8    producer id, -1 for none
 *     51    2    producer epoch
 *     53    4    base sequence, -1 for none
 *     57    4    number of records
 *     61    …    records, compressed together if there is a codec
 */
export const BASE_OFFSET_AT = 0;
export const LENGTH_AT = 8;
export const LEADER_EPOCH_AT = 12;
export const MAGIC_AT = 16;
export const CRC_AT = 17;
export const ATTRIBUTES_AT = 21;
export const LAST_OFFSET_DELTA_AT = 23;
export const BASE_TIMESTAMP_AT = 27;
export const MAX_TIMESTAMP_AT = 35;
export const PRODUCER_ID_AT = 43;
export const PRODUCER_EPOCH_AT = 51;
export const BASE_SEQUENCE_AT = 53;
export const RECORD_COUNT_AT = 57;
export const RECORDS_AT = 61;

/** Bytes of base offset and length, which the length field does not count. The same in all formats. */
export const LOG_OVERHEAD = 12;
/** Bytes up to and including the magic: enough to know the format of a batch. */
export const HEADER_UP_TO_MAGIC = 17;
/** Smallest valid length field: that of an empty message of format 0. */
const LENGTH_MIN = 14;
/** Largest valid length field: the size of the whole batch must fit in an int32. */
const LENGTH_MAX = 0x7fff_ffff - LOG_OVERHEAD;

export const CURRENT_MAGIC = 2;

export const CODEC_MASK = 0x07;
export const LOG_APPEND_TIME_BIT = 0x08;
export const TRANSACTIONAL_BIT = 0x10;
export const CONTROL_BIT = 0x20;
export const DELETE_HORIZON_BIT = 0x40;

export const NO_PRODUCER_ID = -1;
export const NO_PRODUCER_EPOCH = -1;
export const NO_SEQUENCE = -1;
export const NO_TIMESTAMP = -1;

/** Codec numbers in the attributes. */
export const CODEC_NONE = 0;
export const CODEC_GZIP = 1;
export const CODEC_SNAPPY = 2;
export const CODEC_LZ4 = 3;
export const CODEC_ZSTD = 4;

const TWO_32 = 0x1_0000_0000;

/**
 * Reads a 64-bit field as a number. Values beyond ±2^53 are rounded, which still allows comparisons with a bound. In
 * batches that a leader accepted, offsets are exact, but timestamps need not be.
 */
export function int64At(view: DataView, at: number): number {
  return view.getInt32(at) * TWO_32 + view.getUint32(at + 4);
}

/** The largest timestamps are rounded up to 2^63, which would be stored as the smallest. */
export function setInt64At(view: DataView, at: number, value: number): void {
  if (value >= 2 ** 63) return view.setBigInt64(at, 2n ** 63n - 1n);
  view.setInt32(at, Math.floor(value / TWO_32));
  view.setInt32(at + 4, value | 0);
}

// Accessors. `batch` is the position of the batch's first byte in the view.

export const baseOffsetOf = (view: DataView, batch: number): number => int64At(view, batch + BASE_OFFSET_AT);
/** Size in bytes of the whole batch, including the overhead. */
export const sizeOf = (view: DataView, batch: number): number => view.getInt32(batch + LENGTH_AT) + LOG_OVERHEAD;
export const leaderEpochOf = (view: DataView, batch: number): number => view.getInt32(batch + LEADER_EPOCH_AT);
export const magicOf = (view: DataView, batch: number): number => view.getInt8(batch + MAGIC_AT);
export const crcOf = (view: DataView, batch: number): number => view.getUint32(batch + CRC_AT);
export const attributesOf = (view: DataView, batch: number): number => view.getInt16(batch + ATTRIBUTES_AT);
export const codecOf = (view: DataView, batch: number): number => attributesOf(view, batch) & CODEC_MASK;
export const isLogAppendTime = (view: DataView, batch: number): boolean =>
  (attributesOf(view, batch) & LOG_APPEND_TIME_BIT) !== 0;
export const isTransactional = (view: DataView, batch: number): boolean =>
  (attributesOf(view, batch) & TRANSACTIONAL_BIT) !== 0;
export const isControl = (view: DataView, batch: number): boolean => (attributesOf(view, batch) & CONTROL_BIT) !== 0;
export const hasDeleteHorizon = (view: DataView, batch: number): boolean =>
  (attributesOf(view, batch) & DELETE_HORIZON_BIT) !== 0;
export const lastOffsetDeltaOf = (view: DataView, batch: number): number => view.getInt32(batch + LAST_OFFSET_DELTA_AT);
export const lastOffsetOf = (view: DataView, batch: number): number =>
  baseOffsetOf(view, batch) + lastOffsetDeltaOf(view, batch);
export const baseTimestampOf = (view: DataView, batch: number): number => int64At(view, batch + BASE_TIMESTAMP_AT);
export const maxTimestampOf = (view: DataView, batch: number): number => int64At(view, batch + MAX_TIMESTAMP_AT);
export const producerIdOf = (view: DataView, batch: number): number => int64At(view, batch + PRODUCER_ID_AT);
export const producerEpochOf = (view: DataView, batch: number): number => view.getInt16(batch + PRODUCER_EPOCH_AT);
export const baseSequenceOf = (view: DataView, batch: number): number => view.getInt32(batch + BASE_SEQUENCE_AT);
export const recordCountOf = (view: DataView, batch: number): number => view.getInt32(batch + RECORD_COUNT_AT);

/** Adds to a sequence number. Sequence numbers start again at 0 after 2^31-1. */
export function sequenceAfter(sequence: number, increment: number): number {
  return (sequence + increment) % 0x8000_0000;
}

/** Sequence number of the last record; -1 if the batch has no sequence numbers. */
export function lastSequenceOf(view: DataView, batch: number): number {
  const base = baseSequenceOf(view, batch);
  return base < 0 ? NO_SEQUENCE : sequenceAfter(base, lastOffsetDeltaOf(view, batch));
}

/** Computes the checksum of a batch from its bytes. */
export function computeCrc(bytes: Uint8Array, batch: number, size: number, kernels: Kernels): number {
  return kernels.crc32c(bytes, batch + ATTRIBUTES_AT, batch + size);
}

// Changes to a batch in place. Only the owner of its memory may call these.

export function patchBaseOffset(view: DataView, batch: number, offset: number): void {
  setInt64At(view, batch + BASE_OFFSET_AT, offset);
}

export function patchLeaderEpoch(view: DataView, batch: number, leaderEpoch: number): void {
  view.setInt32(batch + LEADER_EPOCH_AT, leaderEpoch);
}

/**
 * Sets the timestamp type and the largest timestamp, and updates the checksum if either changed. With log-append time,
 * `maxTimestamp` is the timestamp of every record. With create time, pass the largest timestamp of the records.
 *
 * Also clears a delete horizon. Only compaction may set one, because tombstones are removed by it.
 */
export function patchTimestamp(
  view: DataView,
  bytes: Uint8Array,
  batch: number,
  logAppendTime: boolean,
  maxTimestamp: number,
  kernels: Kernels,
): void {
  const before = attributesOf(view, batch);
  const attributes = (before & ~(LOG_APPEND_TIME_BIT | DELETE_HORIZON_BIT)) | (logAppendTime ? LOG_APPEND_TIME_BIT : 0);
  if (attributes === before && maxTimestampOf(view, batch) === maxTimestamp) return;
  view.setInt16(batch + ATTRIBUTES_AT, attributes);
  setInt64At(view, batch + MAX_TIMESTAMP_AT, maxTimestamp);
  patchCrc(view, bytes, batch, kernels);
}

/** Updates the checksum of a batch after a change to any field that it covers. */
export function patchCrc(view: DataView, bytes: Uint8Array, batch: number, kernels: Kernels): void {
  view.setInt32(batch + CRC_AT, computeCrc(bytes, batch, sizeOf(view, batch), kernels) | 0);
}

/** What a check read from a batch's header and records. Reuse the object: `checkBatch` overwrites all fields. */
export class BatchFacts {
  /** The batch is at `[start, end)`. An incomplete batch may follow at `end`. */
  start = 0;
  end = 0;
  attributes = 0;
  codec = CODEC_NONE;
  isTransactional = false;
  isControl = false;
  baseOffset = 0;
  lastOffsetDelta = 0;
  recordCount = 0;
  leaderEpoch = 0;
  /** Largest timestamp according to the header. `records.timestampMax` is computed from the records. */
  maxTimestamp = 0;
  baseTimestamp = 0;
  hasProducerId = false;
  producerId = NO_PRODUCER_ID;
  producerEpoch = NO_PRODUCER_EPOCH;
  baseSequence = NO_SEQUENCE;
  /** What the check of the records found. Not set for a compressed batch, until its records have been decompressed. */
  readonly records = new RecordFacts();

  /** True if the attributes say log-append time. The header's `maxTimestamp` then counts for every record. */
  get claimsAppendTime(): boolean {
    return (this.attributes & LOG_APPEND_TIME_BIT) !== 0;
  }

  /** Call after the check of the records: applies the header's log-append time, if it has one, to `records`. */
  applyClaimedAppendTime(): void {
    if (!this.claimsAppendTime) return;
    this.records.timestampMin = this.maxTimestamp;
    this.records.timestampMax = this.maxTimestamp;
  }
}

/**
 * Checks what a producer sent for one partition: `[start, end)` must hold a single valid batch of format 2. Returns
 * NONE and fills `facts`, or returns the error code for the partition. The codes are those of Apache Kafka's log
 * validator, or INVALID_RECORD where that throws an unexpected exception. The caller checks what depends on the topic,
 * the API version and the clock: timestamps, null keys, zstd before version 7, authorisation and sequence numbers.
 *
 * Compressed records are not checked: the caller decompresses them and calls `checkRecords`. A batch of more than
 * `bytesMax` bytes is rejected with MESSAGE_TOO_LARGE, even if its checksum is wrong.
 *
 * As in Kafka, an incomplete second batch is ignored (it begins at `facts.end`). Unlike Kafka, this rejects uncompressed
 * records whose offsets have gaps or a wrong order, because Java's consumer would skip records, also of later batches.
 */
export function checkBatch(
  view: DataView,
  bytes: Uint8Array,
  start: number,
  end: number,
  kernels: Kernels,
  facts: BatchFacts,
  bytesMax = Infinity,
): ErrorCode {
  const framed = batchSizeAt(view, start, end);
  if (framed === MALFORMED) return ErrorCode.CORRUPT_MESSAGE;
  if (framed === INCOMPLETE || magicOf(view, start) !== CURRENT_MAGIC) return ErrorCode.INVALID_RECORD;
  const second = batchSizeAt(view, start + framed, end);
  if (second === MALFORMED) return ErrorCode.CORRUPT_MESSAGE;
  if (second !== INCOMPLETE) return ErrorCode.INVALID_RECORD;
  if (view.getInt32(start) !== 0 || view.getInt32(start + 4) !== 0) return ErrorCode.INVALID_RECORD;
  if (framed > bytesMax) return ErrorCode.MESSAGE_TOO_LARGE;

  const sound = checkStoredBatch(view, bytes, start, end, kernels, facts);
  if (sound !== ErrorCode.NONE) return sound;
  if (facts.codec > CODEC_ZSTD || facts.isControl) return ErrorCode.INVALID_RECORD;
  if (facts.recordCount <= 0 || facts.lastOffsetDelta !== facts.recordCount - 1) return ErrorCode.INVALID_RECORD;
  if (facts.hasProducerId && facts.baseSequence < 0) return ErrorCode.INVALID_RECORD;
  if (facts.codec !== CODEC_NONE) return ErrorCode.NONE;
  const { end: recordsEnd, recordCount, baseTimestamp, records } = facts;
  const recordsAt = start + RECORDS_AT;
  const verdict = checkRecords(bytes, recordsAt, recordsEnd, recordCount, baseTimestamp, records, kernels);
  facts.applyClaimedAppendTime();
  return records.offsetsConsecutive ? verdict : ErrorCode.INVALID_RECORD;
}

/**
 * Checks length, magic and checksum of the batch of format 2 at `start`. Use it for batches that a leader has already
 * validated: those of a log, a snapshot or replication. Fills `facts`, except `facts.records`. More batches may follow
 * at `facts.end`. Returns CORRUPT_MESSAGE also for an incomplete batch; `batchSizeAt` tells the two cases apart.
 */
export function checkStoredBatch(
  view: DataView,
  bytes: Uint8Array,
  start: number,
  end: number,
  kernels: Kernels,
  facts: BatchFacts,
): ErrorCode {
  const size = batchSizeAt(view, start, end);
  if (size < RECORDS_AT || magicOf(view, start) !== CURRENT_MAGIC) return ErrorCode.CORRUPT_MESSAGE;
  if (crcOf(view, start) !== computeCrc(bytes, start, size, kernels)) return ErrorCode.CORRUPT_MESSAGE;
  readFacts(view, start, facts);
  return ErrorCode.NONE;
}

/** The bytes end before the batch does. */
export const INCOMPLETE = -1;
/** The bytes are not the beginning of a batch of any format. */
export const MALFORMED = -2;

/**
 * Returns the size in bytes of the batch (in formats 0 and 1, the message) at `start`, or INCOMPLETE or MALFORMED.
 * Checks only length and magic.
 */
export function batchSizeAt(view: DataView, start: number, end: number): number {
  if (end - start < LOG_OVERHEAD) return INCOMPLETE;
  const length = view.getInt32(start + LENGTH_AT);
  if (length < LENGTH_MIN || length > LENGTH_MAX) return MALFORMED;
  if (end - start < HEADER_UP_TO_MAGIC) return INCOMPLETE;
  const magic = magicOf(view, start);
  if (magic < 0 || magic > CURRENT_MAGIC) return MALFORMED;
  return length > end - start - LOG_OVERHEAD ? INCOMPLETE : length + LOG_OVERHEAD;
}

/** Reads the header of a batch of format 2. The caller has checked that the batch is complete. */
export function readFacts(view: DataView, start: number, facts: BatchFacts): void {
  const attributes = attributesOf(view, start);
  facts.start = start;
  facts.end = start + sizeOf(view, start);
  facts.attributes = attributes;
  facts.codec = attributes & CODEC_MASK;
  facts.isTransactional = (attributes & TRANSACTIONAL_BIT) !== 0;
  facts.isControl = (attributes & CONTROL_BIT) !== 0;
  facts.baseOffset = baseOffsetOf(view, start);
  facts.lastOffsetDelta = lastOffsetDeltaOf(view, start);
  facts.recordCount = recordCountOf(view, start);
  facts.leaderEpoch = leaderEpochOf(view, start);
  facts.maxTimestamp = maxTimestampOf(view, start);
  facts.baseTimestamp = baseTimestampOf(view, start);
  facts.producerId = producerIdOf(view, start);
  facts.hasProducerId = facts.producerId > NO_PRODUCER_ID;
  facts.producerEpoch = producerEpochOf(view, start);
  facts.baseSequence = baseSequenceOf(view, start);
}
