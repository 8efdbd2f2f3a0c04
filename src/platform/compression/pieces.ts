import type { Transform } from 'node:stream';

import { CodecFailure } from '../../port/codecs.ts';
import type { BlockDecompression, Blocks } from './blocks.ts';
import { malformed, tooLarge } from './output.ts';

/** Receives a piece of output, which is valid until the call returns. The result says whether it wants more. */
export type TakePiece = (piece: Uint8Array) => boolean | Promise<boolean>;

/** A thread handles about this much output between two other events. Checking it takes 3 ms at most. */
export const PIECE_BYTES = 256 * 1024;
/** What even an empty piece costs, in bytes of output. */
const PIECE_COST_BYTES = 256;

export const nextEvent = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

/** Wraps `take`, so that the event loop gets a turn after each `PIECE_BYTES`. */
export function pacing(take: TakePiece): TakePiece {
  let bytes = 0;
  return async (piece) => {
    bytes += piece.length + PIECE_COST_BYTES;
    if (!(await take(piece))) return false;
    if (bytes < PIECE_BYTES) return true;
    bytes = 0;
    await nextEvent();
    return true;
  };
}

/** Passes on each block of LZ4 or snappy. Other batches use the same memory in between, so each block starts anew. */
export async function takeAll(
  decoding: Blocks,
  blocks: BlockDecompression,
  take: TakePiece,
): Promise<CodecFailure | null> {
  for (;;) {
    blocks.start();
    const step = decoding.next();
    if (step.done === true) return step.value;
    if (!(await (step.value.length > 2 * PIECE_BYTES ? takeSlices(step.value, take) : take(step.value)))) {
      decoding.return(null);
      return null;
    }
  }
}

/** Passes on a large block in several pieces. It is copied, because other batches use its memory in between. */
async function takeSlices(block: Uint8Array, take: TakePiece): Promise<boolean> {
  const copy = block.slice();
  let isWanted = true;
  for (let at = 0; at < copy.length && isWanted; at += PIECE_BYTES) {
    isWanted = await take(copy.subarray(at, at + PIECE_BYTES));
  }
  // Frees the memory at once, without waiting for the garbage collector.
  copy.buffer.transfer(0);
  return isWanted;
}

/** Passes on the output of streams of `node:zlib`, up to `bytesMax` in all. They decompress in libuv's thread pool. */
export class StreamPieces {
  /** Bytes of output so far. */
  length = 0;
  readonly #name: string;
  readonly #bytesMax: number;
  readonly #take: TakePiece;

  /** @param name of the codec, for messages */
  constructor(name: string, bytesMax: number, take: TakePiece) {
    this.#name = name;
    this.#bytesMax = bytesMax;
    this.#take = take;
  }

  /**
   * Writes `inputs` to the stream and ends it. Returns whether `take` wants more. The inputs are copied, because the
   * thread pool may still read them after an early end.
   */
  async drain(stream: Transform, inputs: readonly Uint8Array[]): Promise<boolean | CodecFailure> {
    for (const input of inputs) stream.write(Buffer.from(input));
    const pieces = (stream.end() as AsyncIterable<Buffer>)[Symbol.asyncIterator]();
    try {
      for (;;) {
        // Only errors of the stream mean bad input. One of `take` is a bug.
        const step = await pieces.next().catch((error: Error) => malformed(`${this.#name}: ${error.message}`));
        if (step instanceof CodecFailure) return step;
        if (step.done === true) return true;
        if ((this.length += step.value.length) > this.#bytesMax) return tooLarge(this.#bytesMax);
        if (!(await this.#take(step.value))) return false;
        free(step.value);
      }
    } finally {
      stream.destroy();
    }
  }
}

/**
 * Frees a piece that has its memory to itself. A stream allocates each piece anew, and the garbage collector would let
 * tens of MiB of them pile up in each thread.
 */
function free({ buffer, length }: Buffer): void {
  if (length >= PIECE_BYTES && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}
