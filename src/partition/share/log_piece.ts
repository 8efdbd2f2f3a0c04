import { batchIsLegacy, batchLastOffset } from '../../log/batch_header.ts';
import { UNPACKED_BYTES_MAX } from '../../log/decompressor.ts';
import type { ReadMemory } from '../../log/log_reader.ts';
import type { ReadPosition } from '../../log/read_position.ts';
import type { AbortedTransaction } from '../../log/transaction_index.ts';
import type { Codecs } from '../../port/codecs.ts';
import {
  baseOffsetOf,
  baseTimestampOf,
  CODEC_NONE,
  codecOf,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../../protocol/record_batch.ts';
import { RecordWalker } from '../../protocol/records.ts';

/** Whole batches of one segment, whose checksums are right. The memory is valid only until the receiver returns. */
export interface LogPiece extends ReadMemory {
  readonly length: number;
  /** Where the first batch lies. */
  readonly start: ReadPosition;
  /** Empty unless they were asked for. */
  readonly aborted: readonly AbortedTransaction[];
}

/** Returns the offset behind the last batch of a piece. */
export function endOffsetOf({ view, length }: LogPiece): number {
  let last = 0;
  for (let at = 0; at < length; at += sizeOf(view, at)) last = at;
  return batchLastOffset(view, last) + 1;
}

/** Calls `visit` for each record of the batch at `at`. It sees none of a batch in an old format, or one that is malformed. */
export function visitRecords(
  { bytes, view }: LogPiece,
  at: number,
  codecs: Codecs,
  visit: (record: RecordWalker) => void,
): void {
  if (batchIsLegacy(view, at)) return;
  const codec = codecOf(view, at);
  const [start, end] = [at + RECORDS_AT, at + sizeOf(view, at)];
  const plain =
    codec === CODEC_NONE ? bytes.subarray(start, end) : codecs.decompress(codec, bytes, start, end, UNPACKED_BYTES_MAX);
  if (!(plain instanceof Uint8Array)) return;
  walker.reset(plain, 0, plain.length, recordCountOf(view, at), baseOffsetOf(view, at), baseTimestampOf(view, at));
  while (walker.next()) visit(walker);
  if (codec !== CODEC_NONE) codecs.release();
}

const walker = new RecordWalker(false);
