import { viewOf } from '../../base/bytes.ts';
import { SeededSet } from '../../base/seeded_map.ts';
import { batchIsLegacy, batchLastOffset, batchMaxTimestamp, isPlausibleHeader } from '../../log/batch_header.ts';
import type { Decompressor } from '../../log/decompressor.ts';
import { producerIdAt, toProducerId, type ProducerId } from '../../log/producer_id.ts';
import { visitTimestamps, visitTimestampsInPieces, type TimestampVisitor } from '../../log/records_by_time.ts';
import * as batch from '../../protocol/record_batch.ts';
import type { StoredBatches } from '../../log/stored_batches.ts';

/** How far a search for the first unread record has come. */
export interface Unread {
  /** Nothing before this offset is left to read. */
  readonly offset: number;
  /** Of the record at `offset`, or -1 if it cannot be told. Null if the search must go on at `offset`. */
  readonly timestamp: number | null;
}

/**
 * Finds the first record at or after `from` that a consumer must process. Markers, records of aborted transactions and the
 * gaps of compaction are passed.
 */
export async function firstUnread(
  { bytes, aborted }: StoredBatches,
  from: number,
  codecs: Decompressor,
): Promise<Unread> {
  const view = viewOf(bytes);
  const upcoming = aborted.toSorted((one, other) => other.firstOffset - one.firstOffset);
  const aborting = new SeededSet<ProducerId>();
  let offset = from;
  for (let at = 0; isPlausibleHeader(view, at, bytes.length - at, bytes.length - at, 0); at += batch.sizeOf(view, at)) {
    const lastOffset = batchLastOffset(view, at);
    if (lastOffset < offset) continue;
    let isPassed = false;
    if (!batchIsLegacy(view, at)) {
      while ((upcoming.at(-1)?.firstOffset ?? Infinity) <= lastOffset) {
        aborting.add(toProducerId(BigInt(upcoming.pop()!.producerId)));
      }
      const producerId = producerIdAt(view, at + batch.PRODUCER_ID_AT);
      // A producer has one transaction at a time, so its next marker is the one that aborts.
      if (batch.isControl(view, at)) aborting.delete(producerId);
      const isAborted = batch.isTransactional(view, at) && aborting.has(producerId);
      isPassed = batch.isControl(view, at) || isAborted || batch.recordCountOf(view, at) === 0;
    }
    const found = isPassed ? null : await recordIn(bytes.subarray(at, at + batch.sizeOf(view, at)), offset, codecs);
    if (found !== null) return found;
    offset = lastOffset + 1;
  }
  return { offset, timestamp: null };
}

/** Returns the first record of a batch at or after `from`, or null if compaction has left none. */
async function recordIn(bytes: Uint8Array, from: number, codecs: Decompressor): Promise<Unread | null> {
  const view = viewOf(bytes);
  if (batch.magicOf(view, 0) === 0) return { offset: from, timestamp: -1 };
  const inHeader = batchIsLegacy(view, 0) ? null : recordInHeader(view, from);
  if (inHeader !== null) return inHeader;
  let found: Unread | null = null;
  const visit: TimestampVisitor = (offset, timestamp) => {
    if (offset >= from) found = { offset, timestamp };
    return found === null;
  };
  let problem = visitTimestamps(bytes, codecs, Infinity, visit);
  if (problem === 'not at once') {
    problem = await new Promise((done) => visitTimestampsInPieces(bytes, codecs, Infinity, visit, () => true, done));
  }
  return found ?? (problem === null ? null : { offset: from, timestamp: -1 });
}

/** Most commits are at the beginning of a batch that has all its records. It need not be decompressed then. */
function recordInHeader(view: DataView, from: number): Unread | null {
  const isWhole = batch.recordCountOf(view, 0) === batch.lastOffsetDeltaOf(view, 0) + 1;
  if (!isWhole || batch.hasDeleteHorizon(view, 0)) return null;
  const baseOffset = batch.baseOffsetOf(view, 0);
  const offset = Math.max(from, baseOffset);
  if (batch.isLogAppendTime(view, 0)) return { offset, timestamp: batchMaxTimestamp(view, 0) };
  return offset === baseOffset ? { offset, timestamp: batch.baseTimestampOf(view, 0) } : null;
}
