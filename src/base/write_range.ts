import type { ByteWriter } from './bytes.ts';

/** Writes `[start, end)` of `bytes`. A loop copies a few bytes in less time than it takes to create a view of them. */
export function writeRange(writer: ByteWriter, bytes: Uint8Array, start: number, end: number): void {
  if (end - start > LOOPED_BYTES_MAX) return writer.raw(bytes.subarray(start, end));
  const at = writer.take(end - start);
  if (at < 0) return;
  const into = writer.bytes;
  for (let from = start; from < end; from++) into[at + from - start] = bytes[from]!;
}

const LOOPED_BYTES_MAX = 96;
