import { setImmediate } from 'node:timers/promises';
import { AdminError } from '../../admin/admin_error.ts';
import { partitionName } from '../../admin/partitions.ts';
import type { FetchedRecords, ReadRange } from '../../admin/records/fetched_records.ts';
import { growingWriter } from '../../admin/records/record_bytes.ts';
import { writeError } from '../common/file_errors.ts';
import { afterGrace } from './grace.ts';
import type { WriteRecord } from './record_formats.ts';
import type { OutputStream } from './streams.ts';

/** Writes records to standard output, and waits until the system has taken them. */
export class RecordPrinter {
  /** Aborts after Ctrl-C, after the last record that is wanted, or when the output is closed. */
  readonly ended: AbortSignal;
  /** Whether standard output has stopped taking records. */
  isCutOff = false;
  readonly #end = new AbortController();
  readonly #stream: OutputStream;
  readonly #format: WriteRecord;
  readonly #writer = growingWriter(2 * CHUNK_BYTES);
  readonly #isInPeriod: (timeMs: number) => boolean;
  #wanted: number;
  /** Stays rejected after a failure, because the system reports a lost write only once. */
  #synced = Promise.resolve();
  /** Whether records were written since the last call of `sync`. */
  #needsSync = false;
  #isGraceOver = false;
  #abandonWrite = (): void => {};

  constructor(
    stream: OutputStream,
    format: WriteRecord,
    wanted: number,
    interruption: AbortSignal,
    isInPeriod: (timeMs: number) => boolean,
  ) {
    this.ended = AbortSignal.any([interruption, this.#end.signal]);
    // The callback of the write gets the error too.
    this.#stream = stream.on('error', () => {});
    this.#format = format;
    this.#wanted = wanted;
    this.#isInPeriod = isInPeriod;
    afterGrace(interruption, LAST_WAIT_MS, () => {
      this.#isGraceOver = true;
      this.#abandonWrite();
    });
  }

  /**
   * Prints records until they end or `signal` aborts, which it must do with `ended`.
   *
   * @param written is called whenever all records before the offset of the range are written out
   */
  async print(records: FetchedRecords, signal: AbortSignal, written: (range: ReadRange) => void): Promise<void> {
    for (let hasMore = true; hasMore && !signal.aborted;) {
      try {
        hasMore = this.#fill(records);
      } finally {
        // The records in front of a damaged batch are written too.
        const isWritten = await this.#writeChunk();
        this.#needsSync ||= this.#writer.position > 0;
        if (isWritten) written(records.range);
        else this.isCutOff = true;
        if (!isWritten || this.#wanted === 0) this.#end.abort();
      }
      // Otherwise each sync on a slow disk would take longer than the last.
      await this.#synced;
    }
  }

  /** Waits until all that was written is on disk, if the output is a file. */
  sync(): Promise<void> {
    if (!this.#needsSync) return this.#synced;
    this.#needsSync = false;
    return (this.#synced = this.#synced.then(() =>
      this.#stream.sync?.().catch((error: Error) => Promise.reject(cannotWrite(error))),
    ));
  }

  /** Returns false at the end of the records. */
  #fill(records: FetchedRecords): boolean {
    const writer = this.#writer.clear();
    const chunkBytes = this.#stream.isTTY ? TERMINAL_BYTES : CHUNK_BYTES;
    while (this.#wanted > 0 && writer.position < chunkBytes) {
      if (!records.next()) return false;
      if (!this.#isInPeriod(records.timestamp)) continue;
      this.#add(records);
      this.#wanted--;
    }
    return true;
  }

  /** Formats the current record into the chunk. That fails if its JSON exceeds the longest string. */
  #add(records: FetchedRecords): void {
    const { position } = this.#writer;
    try {
      this.#format(this.#writer, records);
    } catch (error) {
      this.#writer.position = position;
      // `next` has moved the range past this record, and a group would commit that offset.
      records.range.offset = records.offset;
      const what = `partition ${partitionName(records.range)}: the record at offset ${records.offset}`;
      const why = (error as Error).message;
      throw new AdminError('invalid', `${what} cannot be printed in this format (${why}); choose another with -f`);
    }
  }

  async #writeChunk(): Promise<boolean> {
    const chunk = this.#writer.written();
    if (!this.#stream.isTTY) return this.#write(chunk);
    // Node writes to a terminal synchronously, so Ctrl-C and heartbeats need turns of the event loop in between.
    for (let at = 0; at < chunk.length; at += TERMINAL_BYTES) {
      if (this.#isGraceOver || !(await this.#write(chunk.subarray(at, at + TERMINAL_BYTES)))) return false;
      await setImmediate();
    }
    return true;
  }

  /** Returns false if the reader has gone, as `head` does, or still does not read some time after Ctrl-C. */
  #write(bytes: Uint8Array): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.#abandonWrite = () => {
        resolve(false);
        this.#stream.destroy();
      };
      this.#stream.write(bytes, (error?: NodeJS.ErrnoException | null) => {
        if (!error || error.code === 'EPIPE' || error.code === 'ECONNRESET') resolve(!error);
        else reject(cannotWrite(error));
      });
    });
  }
}

const cannotWrite = (error: Error): AdminError => writeError('standard output', error);

/** What a pipe holds on Linux. */
const CHUNK_BYTES = 64 * 1024;
/** On a slow line, a whole chunk would block for longer than a request may take. */
const TERMINAL_BYTES = 2048;
const LAST_WAIT_MS = 1000;
