import { ByteWriter } from '../../base/bytes.ts';
import type { Codecs } from '../../port/codecs.ts';
import type { Kernels } from '../../port/kernels.ts';
import { RECORDS_AT, sizeOf } from '../../protocol/record_batch.ts';
import { RecordBatchWriter } from '../../protocol/record_batch_writer.ts';
import { DeliveryState, LETTER_HEADERS } from '../../protocol/share_partition.ts';
import type { Ledger } from './ledger.ts';
import { visitRecords, type LogPiece } from './log_piece.ts';

/** The dead letter of one record (KIP-1191). It has a key or a value only if the group copies them. */
export interface Letter {
  readonly offset: number;
  readonly deliveryCount: number;
  readonly isRejected: boolean;
  key: Uint8Array | null;
  value: Uint8Array | null;
}

export interface LetterSource {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

/** Returns the first letters that are due from an offset on, without copies. */
export function dueLetters({ spans }: Ledger, fromOffset = 0): Letter[] {
  const letters: Letter[] = [];
  for (const { state, isStored, firstOffset, lastOffset, deliveryCount, isRejected } of spans.all) {
    if (state !== DeliveryState.archiving || !isStored) continue;
    for (let offset = Math.max(firstOffset, fromOffset); offset <= lastOffset; offset++) {
      if (letters.push({ offset, deliveryCount, isRejected, key: null, value: null }) === LETTERS_MAX) return letters;
    }
  }
  return letters;
}

/** Gives the letters copies of those of their records that the piece has. */
export function copyRecords(letters: readonly Letter[], piece: LogPiece, codecs: Codecs): void {
  const byOffset = new Map(letters.map((letter) => [letter.offset, letter]));
  for (let at = 0; at < piece.length; at += sizeOf(piece.view, at)) {
    visitRecords(piece, at, codecs, ({ offset, bytes, keyStart, keyEnd, valueStart, valueEnd }) => {
      const letter = byOffset.get(offset);
      if (letter === undefined) return;
      letter.key = keyStart < 0 ? null : new Uint8Array(bytes.subarray(keyStart, keyEnd));
      letter.value = valueStart < 0 ? null : new Uint8Array(bytes.subarray(valueStart, valueEnd));
    });
  }
}

/** Writes a batch with as many of the letters as fit into `bytesMax`, but at least one. Returns it with their number. */
export function letterBatch(
  letters: readonly Letter[],
  source: LetterSource,
  bytesMax: number,
  wallMs: number,
  kernels: Kernels,
): { readonly batch: Uint8Array; readonly count: number } {
  const newWriter = (): ByteWriter => new ByteWriter((text) => kernels.encodeText(text));
  const [writer, headers, batches] = [newWriter(), newWriter(), new RecordBatchWriter()];
  batches.begin(writer, { baseOffset: 0, leaderEpoch: -1, baseTimestamp: wallMs });
  let count = 0;
  for (const letter of letters) {
    const { key, value } = letter;
    writeHeaders(headers.clear(), letter, source, kernels);
    const bytes = FRAMING_BYTES_MAX + (key?.length ?? 0) + (value?.length ?? 0) + headers.position;
    if (writer.position > RECORDS_AT && writer.position + bytes > bytesMax) break;
    batches.beginRecord(wallMs, key?.length ?? -1, value?.length ?? -1, headers.position);
    if (key !== null) writer.raw(key);
    writer.varint(value?.length ?? -1);
    if (value !== null) writer.raw(value);
    writer.raw(headers.written());
    count++;
  }
  batches.end(kernels);
  return { batch: writer.copyWritten(), count };
}

function writeHeaders(writer: ByteWriter, letter: Letter, source: LetterSource, kernels: Kernels): void {
  const headers = [
    [LETTER_HEADERS.topic, source.topic],
    [LETTER_HEADERS.partition, source.partition],
    [LETTER_HEADERS.offset, letter.offset],
    [LETTER_HEADERS.group, source.groupId],
    [LETTER_HEADERS.deliveryCount, letter.deliveryCount],
    [LETTER_HEADERS.message, letter.isRejected ? REJECTED : EXHAUSTED],
  ];
  writer.varint(headers.length);
  for (const text of headers.flat()) {
    const bytes = kernels.encodeText(String(text));
    writer.varint(bytes.length);
    writer.raw(bytes);
  }
}

/** Programs compare these two texts, so they are those that Apache Kafka sends. */
const REJECTED = 'Offset rejected by client.';
const EXHAUSTED = 'Offset delivery count exceeded the threshold.';
const LETTERS_MAX = 500;
/** The lengths, deltas and attributes of a record. */
const FRAMING_BYTES_MAX = 24;
