import type { Arena } from '../../shared-memory/arena.ts';
import type { FrameAdmission } from './frame_admission.ts';

/**
 * Cuts the bytes of one connection into frames. Each frame is stored contiguously in the arena.
 *
 *     between frames ──4 bytes──► little is missing ──► (copied from the landing buffer) ──► complete
 *                          └────► much is missing   ──► (received in place)              ──► complete
 *
 * Between frames, bytes are read into the landing buffer, which all connections of the shard share. Complete frames are
 * copied out of it, and so is the beginning of an incomplete one. If much of that frame is missing, the rest is
 * received directly in its place. If little is missing, it goes through the landing buffer too, because the same system
 * call can then bring the frames behind it.
 *
 * Memory is allocated for what has arrived, rounded up to a page, and never for what a frame only announces.
 *
 * Shared memory is copied fast only if source and destination have the same alignment: 16 KiB take 0.7 µs then,
 * otherwise 3.6 to 10 µs. A frame therefore begins up to seven bytes after its place, aligned as in the landing buffer.
 * The rest of a small frame is received at an offset in the landing buffer that has the same alignment as the frame's
 * end.
 */
export class FrameReceiver {
  readonly #arena: Arena;
  readonly #admission: FrameAdmission;
  readonly #sink: FrameSink;
  /** A longer frame is reported as `badSize`. */
  frameBytesMax: number;

  /** Number of bytes received of an incomplete frame size, up to three. */
  #sizeBytes = 0;
  #size = 0;

  /** Place of the incomplete frame, or -1 between frames. */
  #place = -1;
  /** Bytes between the place and the frame. `#declared` and `#filled` include them. */
  #shift = 0;
  #declared = 0;
  #filled = 0;
  /** Offset in the landing buffer for the next bytes. */
  #landingAt = 0;
  #inPlace = false;
  #landing = true;

  /** When the frame last made progress, and how many of its bytes had arrived by then. */
  markedMs = 0;
  #markedBytes = 0;
  /** Set by `FrameAdmission`. */
  waiting = false;
  /** True if the connection has sent a complete frame before. */
  proven = false;

  constructor(arena: Arena, admission: FrameAdmission, sink: FrameSink, frameBytesMax: number) {
    this.#arena = arena;
    this.#admission = admission;
    this.#sink = sink;
    this.frameBytesMax = frameBytesMax;
  }

  /** Bytes that the incomplete frame lacks; 0 between frames and within a frame size. */
  get missing(): number {
    return this.#place < 0 ? 0 : this.#declared - this.#filled;
  }

  /** Bytes received since the last call of `mark`. */
  get bytesSinceMark(): number {
    return this.#place < 0 ? 0 : this.#filled - this.#markedBytes;
  }

  /** Starts a new measurement of progress. */
  mark(nowMs: number): void {
    this.markedMs = nowMs;
    this.#markedBytes = this.#place < 0 ? 0 : this.#filled;
  }

  /** True if there is an incomplete frame with memory of its own. */
  get holdsMemory(): boolean {
    return this.#place >= 0;
  }

  /** The memory of the incomplete frame. */
  get heldBytes(): number {
    return this.#place < 0 ? 0 : this.#arena.writable(this.#place);
  }

  get isBetweenFrames(): boolean {
    return this.#place < 0 && this.#sizeBytes === 0;
  }

  /**
   * Returns the memory for the next bytes. A frame that waits for memory is not written to directly, because its memory
   * may be released at any time. A read that is still under way goes to the landing buffer and is copied.
   */
  destination(): Uint8Array {
    if (this.#inPlace && this.#place >= 0 && !this.waiting) {
      const from = this.#place + this.#filled;
      const space = Math.min(this.#arena.writable(this.#place) - this.#filled, this.#declared - this.#filled);
      if (space > 0) {
        this.#landing = false;
        return this.#arena.bytes.subarray(from, from + space);
      }
    }
    this.#landing = true;
    this.#landingAt = this.#place < 0 ? 0 : this.#filled % WORD_BYTES;
    return this.#arena.landingFrom[this.#landingAt]!;
  }

  /** Consumes the `length` bytes at the start of the destination before it returns. */
  received(length: number, nowMs: number): void {
    if (this.#landing) this.#consumeLanding(length, nowMs);
    else {
      this.#filled += length;
      if (this.#filled === this.#declared) this.#complete();
    }
    if (this.#place >= 0 && this.#inPlace && !this.#takeSpace()) this.#admission.wait(this);
  }

  /** Releases the memory of the incomplete frame, because the connection has closed. */
  release(): void {
    this.#admission.leave(this);
    if (this.#place < 0) return;
    this.#arena.release(this.#place);
    this.#place = -1;
  }

  /** Takes memory that the admission has granted. Returns false if there is none after all. */
  resumed(): boolean {
    return this.#place < 0 || !this.#inPlace || this.#takeSpace();
  }

  /** Called by the admission: pauses reading until `resume`. */
  pause(): void {
    this.#sink.pauseForMemory();
  }

  resume(): void {
    this.#sink.resumeForMemory();
  }

  /** True if reading is paused for a reason other than memory for this frame. */
  get isHeldBack(): boolean {
    return this.#sink.isHeldBack;
  }

  /** True if reading is paused for queued requests, a throttle time or a stop, and not for lack of memory. */
  get isPausedWithoutShortage(): boolean {
    return this.#sink.isPausedWithoutShortage;
  }

  /** Closes the connection. A waiting frame's memory is released at once, because no read is writing to it. */
  evict(why: string): void {
    if (this.waiting) this.release();
    this.#sink.broken(why);
  }

  #consumeLanding(length: number, nowMs: number): void {
    const landing = this.#arena.landing;
    let at = this.#landingAt;
    const end = at + length;
    if (this.#place >= 0) {
      const rest = Math.min(this.#declared - this.#filled, length);
      if (!this.#copy(at, rest)) return this.#sink.broken(NO_MEMORY);
      at += rest;
      if (this.#filled === this.#declared) this.#complete();
    }
    while (at < end) {
      while (this.#sizeBytes < 4 && at < end) {
        this.#size = (this.#size << 8) | landing[at++]!;
        this.#sizeBytes++;
      }
      // A frame has begun even if only a part of its size has arrived.
      if (this.#sizeBytes < 4) return this.#admission.enter(this, nowMs);
      const size = this.#size;
      this.#sizeBytes = 0;
      this.#size = 0;
      this.#admission.leave(this);
      if (size < 0 || size > this.frameBytesMax) {
        const received = landing.subarray(this.#landingAt);
        return this.#sink.badSize(size, received, length, landing.subarray(at, end));
      }
      const here = end - at;
      if (size <= here) {
        const shift = at % WORD_BYTES;
        const place = this.#arena.allocate(shift + size);
        if (place < 0) return this.#sink.broken(NO_MEMORY);
        this.#arena.bytes.copyWithin(place + shift, at, at + size);
        this.#sink.copied(size);
        this.proven = true;
        this.#sink.frame(place + shift, size);
        at += size;
        continue;
      }
      return this.#beginIncomplete(size, at, here, nowMs);
    }
  }

  #beginIncomplete(declared: number, at: number, here: number, nowMs: number): void {
    const shift = at % WORD_BYTES;
    const place = this.#arena.reserve(shift + declared, shift + here);
    if (place < 0) return this.#sink.broken(NO_MEMORY);
    this.#place = place;
    this.#shift = shift;
    this.#declared = shift + declared;
    this.#filled = shift;
    this.#inPlace = declared - here > IN_PLACE_BYTES_MIN || this.#arena.writable(place) < this.#declared;
    if (!this.#copy(at, here)) return this.#sink.broken(NO_MEMORY);
    this.#admission.enter(this, nowMs);
  }

  /**
   * Copies bytes from the landing buffer to the end of the frame, and extends the frame's memory as needed. Returns
   * false if there is no memory.
   */
  #copy(from: number, length: number): boolean {
    this.#sink.copied(length);
    for (const end = from + length; from < end;) {
      const space = this.#arena.writable(this.#place) - this.#filled;
      if (space === 0) {
        if (!this.#extend()) return false;
        continue;
      }
      const bytes = Math.min(space, end - from);
      this.#arena.bytes.copyWithin(this.#place + this.#filled, from, from + bytes);
      this.#filled += bytes;
      from += bytes;
    }
    return true;
  }

  /** Extends the frame's memory if it is full. The arena about doubles it. */
  #takeSpace(): boolean {
    if (this.#arena.writable(this.#place) > this.#filled) return true;
    return this.#admission.mayGrow(this) && this.#extend();
  }

  #extend(): boolean {
    const place = this.#arena.extend(this.#place, this.#filled);
    if (place < 0) return false;
    this.#place = place;
    return true;
  }

  #complete(): void {
    const place = this.#place;
    this.#place = -1;
    this.#inPlace = false;
    this.#arena.complete(place, this.#declared);
    this.#admission.leave(this);
    this.proven = true;
    this.#sink.frame(place + this.#shift, this.#declared - this.#shift);
  }
}

/** Receives the frames of a connection. */
export interface FrameSink {
  /** Takes a complete frame, without its size field. The sink must release the memory with `Arena.releaseFrom`. */
  frame(start: number, length: number): void;
  /**
   * Reports an invalid frame size. `landing[0, length)` are the bytes that came with it, to guess what the client
   * speaks. `head` is what has arrived of the frame itself.
   */
  badSize(size: number, landing: Uint8Array, length: number, head: Uint8Array): void;
  /** Counts bytes copied out of the landing buffer. */
  copied(bytes: number): void;
  /** Closes the connection. */
  broken(why: string): void;
  /** True if reading is paused for a reason other than memory for the incomplete frame. */
  readonly isHeldBack: boolean;
  readonly isPausedWithoutShortage: boolean;
  pauseForMemory(): void;
  resumeForMemory(): void;
}

const WORD_BYTES = 8;
/** If less than this is missing, copying is cheaper than a system call of its own. */
const IN_PLACE_BYTES_MIN = 16 * 1024;
const NO_MEMORY = 'no memory for its frame';
