import { viewOf } from '../base/bytes.ts';
import { FRAME_LENGTH_BYTES } from '../protocol/framing.ts';

/**
 * Divides the bytes of one connection into frames. Each frame gets memory of its own. Short ones are copied there
 * from the landing buffer, which all connections of a thread share. The rest of a long one is received in place.
 */
export class ReceivedFrames {
  readonly #landing: Uint8Array;
  readonly #bytesMax: number;
  readonly #newMemory: (bytes: number) => Uint8Array;
  readonly #lengthField = new Uint8Array(FRAME_LENGTH_BYTES);
  #lengthFieldBytes = 0;
  /** The frame that is being received. Null while its length is not known. */
  #frame: Uint8Array | null = null;
  #frameBytes = 0;
  #isInPlace = false;

  /** @param newMemory returns the memory for a frame of this length */
  constructor(landing: Uint8Array, bytesMax: number, newMemory: (bytes: number) => Uint8Array) {
    this.#landing = landing;
    this.#bytesMax = bytesMax;
    this.#newMemory = newMemory;
  }

  /** Whether the length that was not allowed begins like a TLS alert, with which TLS servers answer plain text. */
  get isTlsAlert(): boolean {
    return this.#lengthField[0] === TLS_ALERT;
  }

  /** Says how much of an incomplete frame has arrived. Null between frames. */
  get progress(): string | null {
    return this.#frame === null ? null : `${this.#frameBytes} of ${this.#frame.length} bytes`;
  }

  /** Returns the memory for the next bytes. */
  destination(): Uint8Array {
    const missing = this.#frame === null ? 0 : this.#frame.length - this.#frameBytes;
    this.#isInPlace = missing > COPIED_BYTES_MAX;
    return this.#isInPlace ? this.#frame!.subarray(this.#frameBytes) : this.#landing;
  }

  /**
   * Takes the `length` bytes at the start of the last destination, and passes on each frame that is complete, until
   * `take` returns false. Returns false if a frame has a length that is not allowed. The connection must then be
   * closed.
   */
  received(length: number, take: (frame: Uint8Array) => boolean): boolean {
    if (this.#isInPlace) {
      this.#frameBytes += length;
      this.#takeIfComplete(take);
      return true;
    }
    let at = 0;
    while (at < length) {
      if (this.#frame === null) {
        this.#lengthField[this.#lengthFieldBytes++] = this.#landing[at++]!;
        if (this.#lengthFieldBytes === FRAME_LENGTH_BYTES && !this.#begin()) return false;
        continue;
      }
      const bytes = Math.min(length - at, this.#frame.length - this.#frameBytes);
      this.#frame.set(this.#landing.subarray(at, at + bytes), this.#frameBytes);
      this.#frameBytes += bytes;
      at += bytes;
      if (!this.#takeIfComplete(take)) return true;
    }
    return true;
  }

  #begin(): boolean {
    const length = viewOf(this.#lengthField).getInt32(0);
    if (length < FRAME_BYTES_MIN || length > this.#bytesMax) return false;
    // The operating system provides the pages of a large array only when they are written. So a node that declares a
    // length and sends nothing costs no memory.
    const memory = this.#newMemory(FRAME_LENGTH_BYTES + length);
    // The frame gets the alignment that it has behind its length field in the landing buffer. Otherwise V8 would copy
    // shared memory byte by byte.
    this.#frame = memory.subarray(FRAME_LENGTH_BYTES);
    this.#frameBytes = 0;
    this.#lengthFieldBytes = 0;
    return true;
  }

  /** Returns false if the receiver wants no more frames. */
  #takeIfComplete(take: (frame: Uint8Array) => boolean): boolean {
    const frame = this.#frame!;
    if (this.#frameBytes < frame.length) return true;
    this.#frame = null;
    return take(frame);
  }
}

/** Bytes of the correlation id, with which every response begins. Requests are longer. */
const FRAME_BYTES_MIN = 4;
const TLS_ALERT = 0x15;
/** A rest of at most this length goes through the landing buffer, so that one read can also bring later frames. */
const COPIED_BYTES_MAX = 1024;
