import type { LogFailure } from '../../log/log_failure.ts';
import { ReadResult, type ReadStatus } from '../../log/read_position.ts';
import type { AbortedTransaction } from '../../log/transaction_index.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { sizeOf } from '../../protocol/record_batch.ts';
import type { RowSnapshot } from '../../shared-memory/partition_table.ts';
import { mayStillRead } from './fetch_permissions.ts';
import { COMPARING_TOOL, type FetchPlan } from './fetch_plan.ts';
import {
  avoidsEmptyBatches,
  dropEmptyBatches,
  inOrderOfBatches,
  needsOrder,
  skipsBatches,
  wouldSkipRecord,
} from './client_needs.ts';
import { MemoryShortage } from './memory_shortage.ts';
import type { ApiHost } from '../host.ts';
import { errorOfRead } from '../leader_check.ts';
import { HEADROOM, TAILROOM, takePiece } from '../record_pieces.ts';
import type { Request, ResponsePiece } from '../request.ts';

/** Called when all records for a fetch have been read into the request's pieces. */
export type FetchRead = (request: Request, plan: FetchPlan, host: ApiHost) => void;

/**
 * Reads the records for a fetch, partition by partition. Each piece of memory has space in front of the records and
 * behind them for the rest of the response. What the page cache does not have is read by the disk's pool, whose
 * callbacks continue the work.
 */
export class FetchReading {
  readonly #row: RowSnapshot;
  readonly #result = new ReadResult();
  readonly #shortage = new MemoryShortage();
  readonly #done: FetchRead;
  /** The sum of `abortedBytes` over all fetches that are still being read. Any number of them can wait for the disk. */
  #abortedBytes = 0;

  /**
   * @param row snapshots go here. It is shared with the evaluation, because reading the same row again is cheap.
   */
  constructor(row: RowSnapshot, done: FetchRead) {
    this.#row = row;
    this.#done = done;
  }

  /** Reads what an evaluation of the plan found. Reads nothing if there is no memory or no quota for it. */
  begin(request: Request, plan: FetchPlan, host: ApiHost): void {
    const space = plan.isWithheld ? 0 : plan.spaceIn(host.responses);
    if (space > 0) this.#shortage.end();
    else if (!plan.isWithheld && plan.availableBytes() > 0) this.#shortage.note(host);
    plan.cursor = plan.isIncremental ? 0 : takeCursor(request, plan);
    plan.skips = 0;
    plan.rereads = 0;
    plan.isInGap = false;
    plan.bytesLeft = Math.min(plan.maxBytes, space);
    plan.spaceMin = space / 2;
    plan.abortedBytes = 0;
    plan.isFirst = space > 0;
    this.#readRemaining(request, plan, host);
  }

  /** Reads the remaining partitions. If one needs the disk, its callback continues. */
  #readRemaining(request: Request, plan: FetchPlan, host: ApiHost): void {
    while (plan.cursor < plan.partitionCount) {
      const at = plan.cursor;
      if (!plan.isFirst) {
        const memoryLeft = this.#memoryLeft(plan, host);
        if (memoryLeft <= 0) {
          if (!plan.isIncremental) leaveCursor(request, plan, at);
          break;
        }
        plan.bytesLeft = Math.min(plan.bytesLeft, memoryLeft);
      }
      if (plan.available[at]! > 0 && (plan.bytesLeft > 0 || plan.isFirst)) {
        // The next fetch tells the client why.
        if (plan.wasDelayed && !mayStillRead(plan, at, request, host)) break;
        if (!this.#read(request, plan, at, host)) return;
        this.#dropIfEmpty(request, plan, at, host);
      }
      plan.cursor++;
    }
    if (plan.isCutByQuota && !plan.isIncremental) leaveCursor(request, plan, endOfRead(plan));
    if (wouldSkipRecord(plan)) {
      // The log has changed during the read, unless the loop has stopped for lack of memory, quota or a right.
      if (plan.cursor > 0 && plan.rereads++ < REREADS_MAX) {
        plan.cursor = 0;
        return this.#readRemaining(request, plan, host);
      }
      plan.errorCode[0] = ErrorCode.NOT_LEADER_OR_FOLLOWER;
    }
    this.#abortedBytes -= plan.abortedBytes;
    this.#done(request, plan, host);
  }

  /** Even a few bytes take a whole block. Other responses may also have taken memory while the disk was busy. */
  #memoryLeft(plan: FetchPlan, host: ApiHost): number {
    const space = plan.spaceIn(host.responses);
    return space > plan.spaceMin ? space - this.#abortedBytes : 0;
  }

  /** Returns false if the disk was asked, or if other requests get a turn. A callback then calls `#readRemaining`. */
  #read(request: Request, plan: FetchPlan, at: number, host: ApiHost): boolean {
    if (plan.skips > SKIPS_MAX) return this.#pause(request, plan, at, host);
    const slot = plan.slot[at]!;
    const row = this.#row;
    if (!this.#isAsEvaluated(plan, at, host, row)) return true;
    const position = plan.positions[at]!;
    const offset = plan.fetchOffset[at]!;
    const hint = host.readPosition(request, slot, offset);
    const located = host.reader.locate(row, offset, hint, position);
    if (located === 'later') {
      request.parts++;
      host.reader.locateLater(row, offset, position, (status) => {
        // If nothing was found, `position` still belongs to an earlier fetch.
        if (status === 'found') hint.copyFrom(position);
        this.#continue(request, plan, at, status, host);
      });
      return false;
    }
    if (located !== 'found') return this.#readFailed(plan, at, located, host.reader.failure);
    const end = plan.endIn(row);
    // Updates the offsets, so that they are at least as new as the records.
    plan.highWatermark[at] = row.highWatermark;
    plan.lastStableOffset[at] = row.lastStableOffset;
    const bytesAhead = host.reader.bytesAhead(row, position);
    const wanted = this.#space(plan, at, position.batchBytes, bytesAhead);
    if (wanted === 0) return true;
    // The size of the first batch is unknown if the reader was at the high watermark. The batch fits if all bytes ahead
    // do. But a range ends at the high watermark, and a follower that never got further could not join the ISR.
    const getsEverything = wanted === bytesAhead && end <= row.highWatermark;
    const suitsKernel = wanted >= host.responses.sentFileBytesMin && !request.origin.isEncrypted;
    const isSentFromFile = suitsKernel && (position.batchBytes > 0 || getsEverything);
    if (isSentFromFile && this.#takeRange(request, plan, at, wanted, host)) return true;
    const space = wanted < bytesAhead ? withoutExcess(wanted, position.batchBytes) : wanted;
    const piece = takePiece(space, host);
    plan.piece[at] = request.pieces.length;
    request.pieces.push(piece);
    const result = this.#result;
    const read = host.reader.read(row, position, end, piece, HEADROOM, space, result);
    if (read === 'later') {
      const later = new ReadResult();
      request.parts++;
      host.reader.readLater(row, position, end, piece, HEADROOM, space, later, () => {
        const isWhole = later.status !== 'found' || this.#takeRead(request, plan, at, piece, later, host);
        if (later.status === 'failed') hint.clear();
        if (later.status !== 'found') this.#readFailed(plan, at, later.status, later.failure);
        this.#dropIfEmpty(request, plan, at, host);
        this.#continue(request, plan, isWhole ? at + 1 : at, 'found', host);
      });
      return false;
    }
    // The hint may come from a damaged header, and would then not fit the repaired log either.
    if (read === 'failed') hint.clear();
    if (read !== 'found') return this.#readFailed(plan, at, read, result.failure);
    return this.#takeRead(request, plan, at, piece, result, host) || this.#read(request, plan, at, host);
  }

  #pause(request: Request, plan: FetchPlan, at: number, host: ApiHost): false {
    plan.skips = 0;
    request.parts++;
    host.clock.defer(() => this.#continue(request, plan, at, 'found', host));
    return false;
  }

  /** Continues after a pause or the disk's callback. The connection may have closed meanwhile. */
  #continue(request: Request, plan: FetchPlan, cursor: number, status: ReadStatus, host: ApiHost): void {
    request.parts--;
    if (request.isAbandoned) {
      this.#abortedBytes -= plan.abortedBytes;
      return host.returned(request);
    }
    plan.wasDelayed = true;
    plan.cursor = cursor;
    if (plan.isFirst) {
      // Check the memory again, because all fetches that wait for the disk have counted on the same free bytes.
      const space = plan.spaceIn(host.responses);
      plan.bytesLeft = Math.min(plan.bytesLeft, space);
      plan.isFirst = space > 0;
    }
    if (status !== 'found' && status !== 'later') {
      this.#readFailed(plan, cursor, status, host.reader.failure);
      plan.cursor++;
    }
    this.#readRemaining(request, plan, host);
  }

  /** Lets the kernel send the records from their file. Returns false if they must be read. */
  #takeRange(request: Request, plan: FetchPlan, at: number, space: number, host: ApiHost): boolean {
    if (omitsEmptyBatches(plan, at, host)) return false;
    const row = this.#row;
    const result = this.#result;
    const range = host.reader.range(row, plan.positions[at]!, plan.endIn(row), space, result);
    if (range === null) return false;
    if (plan.readCommitted && !this.#collectAborted(plan, at, result.next.offset, host)) {
      range.release();
      return true;
    }
    if (needsOrder(plan, at)) {
      range.release();
      plan.aborted.delete(at);
      return false;
    }
    const piece = host.responses.take(HEADROOM);
    piece.start = HEADROOM;
    piece.end = HEADROOM;
    piece.range = range;
    plan.piece[at] = request.pieces.length;
    request.pieces.push(piece);
    host.readPosition(request, row.slot, plan.fetchOffset[at]!).copyFrom(result.next);
    this.#charge(plan, at, range.bytes);
    return true;
  }

  /**
   * Takes what was read, unless the log was truncated or its files were replaced meanwhile. Returns false if the
   * partition must be read again: with space for all of the response's first batch, or behind batches without records.
   */
  #takeRead(
    request: Request,
    plan: FetchPlan,
    at: number,
    piece: ResponsePiece,
    result: ReadResult,
    host: ApiHost,
  ): boolean {
    const row = this.#row;
    const slot = plan.slot[at]!;
    const position = plan.positions[at]!;
    const isThere = host.table.snapshot(slot, row);
    if (!isThere || row.rowEpoch !== position.rowEpoch || row.readEpoch !== position.readEpoch) return true;
    const { view, start } = piece;
    const hasMore = !result.isPartial && result.next.offset < plan.endIn(row);
    if (hasMore && skipsBatches(plan, view, start, start + result.bytes)) {
      const askedOffset = plan.skippedFrom.get(at) ?? plan.fetchOffset[at]!;
      // kafka-go asks for one partition, and would go back to offset 1 after a response with only emptied batches.
      if (plan.skips < SKIPS_MAX || (plan.partitionCount === 1 && request.origin.hasEnded !== true)) {
        plan.skips++;
        plan.skippedFrom.set(at, askedOffset);
        plan.fetchOffset[at] = result.next.offset;
        return this.#giveBack(request, plan, at, host);
      }
      // kafkajs will ask for the same offset again. No record lies in between, so that fetch can go on from here.
      const hint = host.readPosition(request, slot, askedOffset);
      hint.copyFrom(position);
      hint.offset = askedOffset;
      // One batch tells other clients where to continue. It has no record that a transaction could have aborted.
      return this.#accept(plan, at, piece, dropEmptyBatches(piece, result.bytes));
    }
    if (plan.readCommitted && !result.isPartial && !this.#collectAborted(plan, at, result.next.offset, host)) {
      return true;
    }
    if (needsOrder(plan, at)) {
      plan.aborted.set(at, inOrderOfBatches(plan.aborted.get(at)!, view, start, start + result.bytes));
    }
    if (!result.isPartial && omitsEmptyBatches(plan, at, host)) result.bytes = dropEmptyBatches(piece, result.bytes);
    // Its size was not known before, and the read brought more than the client accepts.
    const limit = this.#limit(plan, at);
    if (plan.isFirst && !result.isPartial && result.bytes > limit) {
      const bytes = batchesWithin(piece, result.bytes, limit);
      if (bytes < result.bytes) {
        // If the client comes back to the same records, their checksums are checked.
        host.readPosition(request, slot, plan.fetchOffset[at]!).clear();
        return this.#accept(plan, at, piece, bytes);
      }
    }
    // The position behind the records, or, after a partial read, the size of the batch.
    host.readPosition(request, slot, plan.fetchOffset[at]!).copyFrom(result.next);
    if (result.isPartial) {
      if (!plan.isFirst || result.next.batchBytes <= position.batchBytes) return true;
      return this.#giveBack(request, plan, at, host);
    }
    return this.#accept(plan, at, piece, result.bytes);
  }

  /** Drops the piece of the last read. */
  #giveBack(request: Request, plan: FetchPlan, at: number, host: ApiHost): false {
    plan.piece[at] = -1;
    host.responses.giveBack(request.pieces.pop()!);
    return false;
  }

  /** No limit counts a read without records, so many of them could otherwise take any amount of memory. */
  #dropIfEmpty(request: Request, plan: FetchPlan, at: number, host: ApiHost): void {
    if (plan.piece[at]! >= 0 && request.pieces[plan.piece[at]!]!.length === 0) this.#giveBack(request, plan, at, host);
  }

  /** Returns false if the records must not be used. */
  #collectAborted(plan: FetchPlan, at: number, endOffset: number, host: ApiHost): boolean {
    const row = this.#row;
    if (row.abortedTransactions === 0) return true;
    const aborted: AbortedTransaction[] = [];
    const collected = host.abortedTransactions.collect(row, plan.fetchOffset[at]!, endOffset, aborted);
    if (collected === 'failed') this.#readFailed(plan, at, 'failed', host.abortedTransactions.failure);
    else if (collected === 'found' && aborted.length > 0) plan.aborted.set(at, aborted);
    return collected === 'found';
  }

  #accept(plan: FetchPlan, at: number, piece: ResponsePiece, bytes: number): true {
    piece.end = piece.start + bytes;
    this.#charge(plan, at, bytes);
    return true;
  }

  /** Counts a partition against the limit of the response. Thousands of aborted transactions can span one small batch. */
  #charge(plan: FetchPlan, at: number, recordBytes: number): void {
    const abortedBytes = ABORTED_BYTES * (plan.aborted.get(at)?.length ?? 0);
    plan.abortedBytes += abortedBytes;
    this.#abortedBytes += abortedBytes;
    plan.bytesLeft -= recordBytes + abortedBytes;
    if (recordBytes > 0) plan.isFirst = false;
  }

  /** Answers the partition without records. The client asks again, unless the records are lost. */
  #readFailed(plan: FetchPlan, at: number, status: ReadStatus, failure: LogFailure | null): boolean {
    // If two replicas have the same damage and told each other to try again, neither repair would ever end.
    const isFinal = failure?.kind === 'repair' && plan.replicaId === COMPARING_TOOL;
    if (status === 'failed') plan.errorCode[at] = isFinal ? ErrorCode.CORRUPT_MESSAGE : errorOfRead(failure);
    if (status === 'outOfRange') plan.errorCode[at] = ErrorCode.OFFSET_OUT_OF_RANGE;
    if (status === 'atEnd') plan.isInGap = true;
    return true;
  }

  /**
   * Whether the row still has the replica and the leader epoch that the evaluation has checked. Under a later leader, the log
   * may have other records in front of the fetch offset. A follower that appended the rest would never notice that.
   */
  #isAsEvaluated(plan: FetchPlan, at: number, host: ApiHost, row: RowSnapshot): boolean {
    if (!host.table.snapshot(plan.slot[at]!, row)) return false;
    return row.rowEpoch === plan.rowEpoch[at] && row.leaderEpoch === plan.rowLeaderEpoch[at];
  }

  /**
   * Returns how many bytes to read: at most what is left of the partition's limit, of the response's limit and in the
   * log.
   */
  #space(plan: FetchPlan, at: number, batchBytes: number, bytesAhead: number): number {
    const limit = this.#limit(plan, at);
    const space = Math.min(limit, bytesAhead);
    if (!plan.isFirst) return space >= batchBytes ? space : 0;
    // If the batch size is unknown, the first bytes of the batch will state it.
    return Math.max(space, batchBytes > 0 ? batchBytes : Math.min(bytesAhead, FIRST_READ_BYTES));
  }

  /** The most that the client accepts of this partition. Only the first batch of a response may exceed it. */
  #limit(plan: FetchPlan, at: number): number {
    return Math.min(Math.max(plan.maxBytesOf[at]!, 0), Math.max(plan.bytesLeft, 0));
  }
}

/**
 * Returns the first partition to read for a fetch without a session. If memory or a quota has stopped the connection's last one, it goes on
 * from there. Some clients never change their order, and would otherwise get nothing of their last partitions.
 */
function takeCursor({ origin }: Request, plan: FetchPlan): number {
  const { fetchCursor = 0 } = origin;
  origin.fetchCursor = 0;
  // librdkafka rotates its partitions by itself. With the cursor too, it would get only every other one.
  if (fetchCursor === 0 || plan.slot[fetchCursor - 1] !== origin.slotBeforeCursor) return 0;
  for (let at = fetchCursor; at < plan.partitionCount; at++) if (plan.available[at]! > 0) return at;
  return 0;
}

/** Lets the connection's next fetch begin at this index. */
function leaveCursor({ origin }: Request, plan: FetchPlan, at: number): void {
  origin.fetchCursor = at;
  origin.slotBeforeCursor = at === 0 ? -1 : plan.slot[at - 1]!;
}

/** Returns the index behind the last partition that has got records. */
function endOfRead(plan: FetchPlan): number {
  let end = plan.partitionCount;
  while (end > 0 && plan.piece[end - 1]! < 0) end--;
  return end;
}

function omitsEmptyBatches(plan: FetchPlan, at: number, host: ApiHost): boolean {
  if (!avoidsEmptyBatches(plan)) return false;
  const { topic } = plan.topics[plan.topicOf[at]!]!;
  return topic !== null && host.rulesOf(topic).isCompacted;
}

/** Returns the size of the first whole batch and of those behind it that stay within the limit. */
function batchesWithin(piece: ResponsePiece, bytes: number, limit: number): number {
  let taken = sizeOf(piece.view, piece.start);
  while (taken < bytes) {
    const next = taken + sizeOf(piece.view, piece.start + taken);
    if (next > limit) break;
    taken = next;
  }
  return taken;
}

/**
 * Returns how many of these bytes to read, so that the piece does not take twice the memory for a few bytes more. A
 * piece takes a power of two, and most clients ask for exactly such a number of bytes. The first batch must still fit.
 * At the end of a log, read all bytes instead. Otherwise the next fetch would have to read the last batch again.
 */
function withoutExcess(space: number, batchBytes: number): number {
  const block = 1 << (31 - Math.clz32(space + HEADROOM + TAILROOM));
  const fitting = block - HEADROOM - TAILROOM;
  return space <= block && block >= BLOCK_BYTES_MIN && fitting >= batchBytes ? fitting : space;
}

/** Roughly the memory of an aborted transaction, in the heap and in the response. */
const ABORTED_BYTES = 64;
/** Enough for the header of a batch, which states the batch's size. */
const FIRST_READ_BYTES = 4096;
/** Smaller pieces take a block of this size. */
const BLOCK_BYTES_MIN = 16 * 1024;
/**
 * Limits the reads of one fetch. Each skips up to a segment's end, or as many bytes as the client accepts. A fetch of a single
 * partition only pauses then, because it passes its log at most once. It stops too if its client has closed.
 */
const SKIPS_MAX = 64;
/** Compaction can replace several segments in a row, and each of them spoils the read that is under way. */
const REREADS_MAX = 8;
