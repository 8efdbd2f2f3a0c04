import type { Transform } from 'node:stream';

import { nextEvent, PIECE_BYTES, type TakePiece } from './pieces.ts';

/** Compresses records that arrive in pieces. */
export interface PieceEncoder {
  /** Bytes of the result so far. */
  readonly length: number;
  /** The caller may use the memory of the piece again when the promise is fulfilled. */
  add(piece: Uint8Array): Promise<void>;
  finish(): Promise<Uint8Array>;
  /** Frees the memory, whether or not the result is complete. */
  close(): void;
}

/** A format of independent blocks between a header and a trailer, as LZ4 and snappy have. */
export interface BlockFraming {
  readonly header: Uint8Array;
  readonly trailer: Uint8Array;
  /** Bytes of content in each block. */
  readonly blockBytes: number;
  /** Returns the parts of one block, in order. */
  block(plain: Uint8Array): readonly Uint8Array[];
}

/** Writes blocks, or the records as they are if there is no framing. */
export class Encoder implements PieceEncoder {
  length = 0;
  readonly #framing: BlockFraming | null;
  readonly #parts: Uint8Array[] = [];

  constructor(framing: BlockFraming | null) {
    this.#framing = framing;
    if (framing !== null) this.#push(framing.header);
  }

  /** Compresses all of `plain` at once. */
  static encode(framing: BlockFraming, plain: Uint8Array): Uint8Array {
    const encoder = new Encoder(framing);
    encoder.#add(plain);
    return encoder.#result();
  }

  add(piece: Uint8Array): Promise<void> {
    const parts = this.#parts;
    const first = parts.length;
    this.#add(piece);
    // Records that are stored as they are still lie in the caller's memory.
    for (let at = first; at < parts.length; at++) {
      if (parts[at]!.buffer === piece.buffer) parts[at] = new Uint8Array(parts[at]!);
    }
    return nextEvent();
  }

  finish(): Promise<Uint8Array> {
    return Promise.resolve(this.#result());
  }

  close(): void {}

  #add(plain: Uint8Array): void {
    const framing = this.#framing;
    if (framing === null) return this.#push(plain);
    for (let at = 0; at < plain.length; at += framing.blockBytes) {
      for (const part of framing.block(plain.subarray(at, at + framing.blockBytes))) this.#push(part);
    }
  }

  #push(part: Uint8Array): void {
    this.#parts.push(part);
    this.length += part.length;
  }

  #result(): Uint8Array {
    if (this.#framing !== null) this.#push(this.#framing.trailer);
    return new Uint8Array(Buffer.concat(this.#parts));
  }
}

/** Compresses with a stream of `node:zlib`, in libuv's thread pool. High levels take too long for a shard. */
export function zlibEncoder(stream: Transform): PieceEncoder {
  const parts: Uint8Array[] = [];
  let length = 0;
  stream.on('data', (part: Uint8Array) => {
    parts.push(part);
    length += part.length;
  });
  return {
    get length() {
      return length;
    },
    add: (piece) => new Promise((resolve) => void stream.write(piece, () => resolve())),
    finish: () => new Promise((resolve) => void stream.once('end', () => resolve(Buffer.concat(parts))).end()),
    close: () => void stream.destroy(),
  };
}

/**
 * Gives an encoder copies of about `PIECE_BYTES`, however large the pieces of the decoder are. `flush` passes on the
 * rest. Both end with false as soon as `goesOn` does. All copies use the same memory, which `close` frees at once.
 */
export function gathering(
  encoder: PieceEncoder,
  goesOn: () => boolean,
): { readonly take: TakePiece; readonly flush: () => Promise<boolean>; readonly close: () => void } {
  let memory = new Uint8Array(0);
  let bytes = 0;
  const flush = async (): Promise<boolean> => {
    const all = memory.subarray(0, bytes);
    bytes = 0;
    for (let at = 0; at < all.length && goesOn(); at += PIECE_BYTES) {
      await encoder.add(all.subarray(at, at + PIECE_BYTES));
    }
    return goesOn();
  };
  const take: TakePiece = (piece) => {
    const end = bytes + piece.length;
    if (end > memory.length) memory = new Uint8Array(memory.buffer.transfer(Math.max(end, 2 * bytes)));
    memory.set(piece, bytes);
    bytes = end;
    return bytes < PIECE_BYTES || flush();
  };
  return { take, flush, close: () => void memory.buffer.transfer(0) };
}
