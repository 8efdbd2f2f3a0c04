import type net from 'node:net';

/** A reader is seen to make progress whenever the kernel has taken this many bytes for it. */
const PIECE_BYTES = 32 * 1024;

/**
 * Writes with Node's public interface. A stream reports only whole writes, so a client that reads a large response
 * slowly would seem to stall. The stream therefore gets one small piece at a time.
 */
export class PiecedWriting {
  readonly #stream: net.Socket;
  readonly #written: () => void;
  readonly #pieceBytes: number;
  /** What the stream has not got yet begins at `#views[#first]`. */
  readonly #views: Uint8Array[] = [];
  #first = 0;
  #keptBytes = 0;
  #isPending = false;
  #isEnded = false;

  /** @param written is called when the kernel has taken all bytes, after `write` has returned false */
  constructor(stream: net.Socket, written: () => void, pieceBytes = PIECE_BYTES) {
    this.#pieceBytes = pieceBytes;
    this.#stream = stream;
    this.#written = written;
  }

  /** Bytes that the kernel has not taken. A piece counts until the kernel has taken all of it. */
  get pendingBytes(): number {
    return this.#keptBytes + this.#stream.writableLength;
  }

  /** Works like `Socket.write`. */
  write(views: readonly Uint8Array[], count: number): boolean {
    if (this.#isEnded) return true;
    for (let index = 0; index < count; index++) {
      this.#views.push(views[index]!);
      this.#keptBytes += views[index]!.length;
    }
    this.#feed();
    if (this.pendingBytes === 0 || !this.#stream.writable) return true;
    this.#isPending = true;
    return false;
  }

  /** Closes this side behind the pending bytes. */
  end(): void {
    this.#isEnded = true;
    this.#feed();
  }

  #feed(): void {
    const stream = this.#stream;
    while (this.#keptBytes > 0 && stream.writable && stream.writableLength === 0) this.#writePiece();
    // A busy connection may never be without pending bytes, so written views cannot wait for that.
    if (2 * this.#first >= this.#views.length) {
      this.#views.copyWithin(0, this.#first);
      this.#views.length -= this.#first;
      this.#first = 0;
    }
    if (this.#isEnded && this.#keptBytes === 0 && stream.writable) stream.end();
  }

  #writePiece(): void {
    let left = Math.min(this.#pieceBytes, this.#keptBytes);
    this.#keptBytes -= left;
    this.#stream.cork();
    while (left > 0) {
      const view = this.#views[this.#first]!;
      const part = view.subarray(0, left);
      if (part.length === view.length) this.#first++;
      else this.#views[this.#first] = view.subarray(left);
      left -= part.length;
      this.#stream.write(part, left === 0 ? this.#wrote : undefined);
    }
    this.#stream.uncork();
  }

  /** Runs after each piece, even if the kernel has taken it at once. */
  readonly #wrote = (error?: Error | null): void => {
    if (!this.#isPending || error) return;
    this.#feed();
    if (this.pendingBytes > 0 || this.#stream.destroyed || this.#stream.errored !== null) return;
    this.#isPending = false;
    this.#written();
  };
}
