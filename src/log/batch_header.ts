import type { Kernels } from '../port/kernels.ts';
import {
  computeCrc,
  CRC_AT,
  CURRENT_MAGIC,
  HEADER_UP_TO_MAGIC,
  int64At,
  LAST_OFFSET_DELTA_AT,
  leaderEpochOf,
  magicOf,
  baseTimestampOf,
  hasDeleteHorizon,
  MAX_TIMESTAMP_AT,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../protocol/record_batch.ts';
import { crc32 } from './legacy_crc.ts';

/**
 * Reads the header of a stored batch of any magic. `protocol/record_batch.ts` shows the layout of magic 2. The older
 * ones are:
 *
 *     0 and 1  0 offset of the last record 8 | 8 length 4 (of what follows) | 12 crc 4 | 16 magic 1 | 17 attributes 1
 *     magic 1  18 timestamp 8 | 26 key, value
 *     magic 0  18 key, value
 *
 * The base offset of a compressed batch of magic 0 or 1 is only known after decompression, so its last offset is used
 * as the base offset too.
 */
export const legacyCrcAt = 12;
export const legacyCrcStart = 16;
const legacyAttributesAt = 17;
const legacyTimestampAt = 18;
/** Size of the largest fixed header of any magic. */
export const headerBytesMax = RECORDS_AT;

/** Returns the size of the smallest possible batch of a magic, or -1 for an unknown magic. */
export function minimumBatchBytes(magic: number): number {
  if (magic === CURRENT_MAGIC) return RECORDS_AT;
  return magic === 0 ? 26 : magic === 1 ? 34 : -1;
}

export function batchIsLegacy(view: DataView, at: number): boolean {
  return magicOf(view, at) !== CURRENT_MAGIC;
}

/** Returns whether compaction has removed all records of the batch. */
export function batchIsEmpty(view: DataView, at: number): boolean {
  return !batchIsLegacy(view, at) && recordCountOf(view, at) === 0;
}

/** Returns the offset of the last record. */
export function batchLastOffset(view: DataView, at: number): number {
  const offset = int64At(view, at);
  return batchIsLegacy(view, at) ? offset : offset + view.getInt32(at + LAST_OFFSET_DELTA_AT);
}

/** Whether the batch has a delete horizon that has passed, so that compaction may remove its tombstones or its marker. */
export function batchIsPastHorizon(view: DataView, at: number, nowMs: number): boolean {
  return !batchIsLegacy(view, at) && hasDeleteHorizon(view, at) && baseTimestampOf(view, at) <= nowMs;
}

/** Returns the largest timestamp, or -1 if there is none (magic 0). An emptied batch keeps that of its former records. */
export function batchMaxTimestamp(view: DataView, at: number): number {
  const magic = magicOf(view, at);
  if (magic === CURRENT_MAGIC) return int64At(view, at + MAX_TIMESTAMP_AT);
  return magic === 1 ? int64At(view, at + legacyTimestampAt) : -1;
}

/**
 * Whether the largest timestamp is below the base timestamp. Damage can cause that. So can compaction, and the clock of a
 * producer in a topic with log-append time.
 */
export function batchHasOddTimestamps(view: DataView, at: number): boolean {
  if (batchIsLegacy(view, at) || hasDeleteHorizon(view, at)) return false;
  return batchMaxTimestamp(view, at) < baseTimestampOf(view, at);
}

/** Returns the leader epoch, or -1 for magic 0 and 1, which have none. */
export function batchLeaderEpoch(view: DataView, at: number): number {
  return batchIsLegacy(view, at) ? -1 : leaderEpochOf(view, at);
}

/** Returns the compression codec and timestamp type of a batch of magic 0 or 1. */
export function legacyAttributes(view: DataView, at: number): number {
  return view.getUint8(at + legacyAttributesAt);
}

export function storedCrc(view: DataView, at: number): number {
  return view.getUint32(at + (batchIsLegacy(view, at) ? legacyCrcAt : CRC_AT));
}

/** Returns whether the whole batch `bytes[at, at + size)` has the right checksum. `view` covers the same memory. */
export function hasRightCrc(bytes: Uint8Array, view: DataView, at: number, size: number, kernels: Kernels): boolean {
  const crc = batchIsLegacy(view, at)
    ? crc32(bytes, at + legacyCrcStart, at + size, 0)
    : computeCrc(bytes, at, size, kernels);
  return crc === storedCrc(view, at);
}

/**
 * Returns whether the `known` bytes at `at` can be the header of a batch that begins at or above `offsetMin` and has at
 * most `bytesMax` bytes. This is the cheap check of a scan: it does not look at the records.
 */
export function isPlausibleHeader(
  view: DataView,
  at: number,
  known: number,
  bytesMax: number,
  offsetMin: number,
): boolean {
  if (known < HEADER_UP_TO_MAGIC) return false;
  const minimum = minimumBatchBytes(magicOf(view, at));
  const bytes = sizeOf(view, at);
  if (minimum < 0 || bytes < minimum || bytes > bytesMax || known < minimum) return false;
  const offset = int64At(view, at);
  if (!(offset >= offsetMin) || !Number.isSafeInteger(offset)) return false;
  return minimum !== RECORDS_AT || view.getInt32(at + LAST_OFFSET_DELTA_AT) >= 0;
}

/** Returns where the key of a message of magic 0 or 1 begins. Before the key and the value is their length as int32. */
export function legacyKeyAt(view: DataView, at: number): number {
  return at + (magicOf(view, at) === 0 ? 18 : 26);
}
