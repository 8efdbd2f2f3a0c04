import { viewOf, type ByteReader } from '../base/bytes.ts';
import { batchIsLegacy, hasRightCrc } from '../log/batch_header.ts';
import { UNPACKED_BYTES_MAX } from '../log/decompressor.ts';
import { visitLegacyMessages } from '../log/legacy_messages.ts';
import type { LogReader } from '../log/log_reader.ts';
import { ReadPosition, ReadResult, type ReadStatus } from '../log/read_position.ts';
import type { Codecs } from '../port/codecs.ts';
import type { Kernels } from '../port/kernels.ts';
import {
  baseOffsetOf,
  baseTimestampOf,
  CODEC_NONE,
  codecOf,
  isControl,
  isTransactional,
  producerIdOf,
  recordCountOf,
  RECORDS_AT,
  sizeOf,
} from '../protocol/record_batch.ts';
import { ControlType } from '../protocol/record_batch_writer.ts';
import { RecordWalker } from '../protocol/records.ts';
import { storedRecordReader } from '../protocol/stored_record_reader.ts';
import { RowSnapshot, type PartitionTable } from '../shared-memory/partition_table.ts';
import type { CoordinatorState } from './coordinator_state.ts';
import { RecentTexts } from './recent_texts.ts';

export interface LogLoaderTools {
  readonly table: PartitionTable;
  readonly reader: LogReader;
  readonly codecs: Codecs;
  readonly kernels: Kernels;
}

/** The problem of a load whose state does not fit into the memory. */
export const TOO_LARGE = 'the state is too large';

/**
 * Replays the log of one partition into the state of a coordinator. Each event handles one piece of the log, so that
 * the thread can serve other requests in between.
 */
export class LogLoader {
  readonly #tools: LogLoaderTools;
  readonly #slot: number;
  readonly #state: CoordinatorState<unknown>;
  readonly #done: (problem: string | null) => void;
  readonly #row = new RowSnapshot();
  readonly #position = new ReadPosition();
  readonly #result = new ReadResult();
  readonly #walker = new RecordWalker();
  readonly #key: ByteReader;
  readonly #value: ByteReader;
  #memory = new Uint8Array(PIECE_BYTES);
  #view = viewOf(this.#memory);
  #nextOffset = 0;
  #records = 0;
  #isCancelled = false;

  /** @param done gets an error message, or null when the state is complete. Never called by this constructor itself. */
  constructor(
    tools: LogLoaderTools,
    slot: number,
    state: CoordinatorState<unknown>,
    done: (problem: string | null) => void,
  ) {
    const { kernels } = tools;
    const texts = new RecentTexts((bytes, start, end) => kernels.decodeText(bytes, start, end));
    const reader = (): ByteReader => storedRecordReader((bytes, start, end) => texts.decode(bytes, start, end));
    this.#tools = tools;
    this.#slot = slot;
    this.#state = state;
    this.#done = done;
    this.#key = reader();
    this.#value = reader();
    this.#locate();
  }

  /** Number of records replayed so far. */
  get records(): number {
    return this.#records;
  }

  /** Offset after the last batch that was replayed. */
  get endOffset(): number {
    return this.#nextOffset;
  }

  /** Stops loading. `done` is not called afterwards. */
  cancel(): void {
    this.#isCancelled = true;
  }

  #locate(): void {
    const { table, reader } = this.#tools;
    const row = this.#row;
    if (!table.snapshot(this.#slot, row)) return;
    this.#nextOffset = Math.max(this.#nextOffset, row.logStartOffset);
    reader.locateLater(row, this.#nextOffset, this.#position, (status) => {
      if (status === 'found') this.#read();
      else this.#end(status);
    });
  }

  #read(): void {
    if (this.#isCancelled) return;
    const { table, reader } = this.#tools;
    const row = this.#row;
    if (!table.snapshot(this.#slot, row)) return;
    const memory = { bytes: this.#memory, view: this.#view };
    const result = this.#result;
    reader.readLater(row, this.#position, row.logEndOffset, memory, 0, this.#memory.length, result, () => {
      if (this.#isCancelled) return;
      if (result.status !== 'found') return this.#end(result.status);
      if (result.isPartial) this.#makeSpace(result.next.batchBytes);
      else {
        const problem = this.#replay(result.bytes);
        if (this.#state.isTooLarge) return this.#done(TOO_LARGE);
        if (problem !== null) return this.#done(problem);
        this.#nextOffset = result.next.offset;
      }
      this.#locate();
    });
  }

  #end(status: ReadStatus): void {
    if (this.#isCancelled) return;
    if (status === 'changed') return this.#locate();
    if (status === 'atEnd') return this.#done(null);
    this.#done(
      `the log cannot be read at offset ${this.#nextOffset}: ${this.#tools.reader.failure?.toString() ?? status}`,
    );
  }

  #makeSpace(batchBytes: number): void {
    this.#memory = new Uint8Array(Math.max(batchBytes, 2 * this.#memory.length));
    this.#view = viewOf(this.#memory);
  }

  /** Replays complete batches. Returns an error message for the first unusable one, or null. */
  #replay(bytes: number): string | null {
    for (let at = 0; at < bytes; at += sizeOf(this.#view, at)) {
      const problem = this.#replayBatch(at);
      if (problem !== null) return `the batch at offset ${baseOffsetOf(this.#view, at)} ${problem}`;
    }
    return null;
  }

  #replayBatch(batch: number): string | null {
    const view = this.#view;
    const { codecs, kernels } = this.#tools;
    const size = sizeOf(view, batch);
    if (!hasRightCrc(this.#memory, view, batch, size, kernels)) return 'is damaged: its checksum is wrong';
    if (batchIsLegacy(view, batch)) return this.#replayLegacy(batch);
    const end = batch + size;
    const codec = codecOf(view, batch);
    if (codec === CODEC_NONE) return this.#replayRecords(batch, this.#memory, batch + RECORDS_AT, end);
    const plain = codecs.decompress(codec, this.#memory, batch + RECORDS_AT, end, UNPACKED_BYTES_MAX);
    if (!(plain instanceof Uint8Array)) return `cannot be decompressed: ${plain.detail}`;
    const problem = this.#replayRecords(batch, plain, 0, plain.length);
    codecs.release();
    return problem;
  }

  /** Replays a batch of magic 0 or 1, which brokers before 0.11 wrote. Compaction keeps this format. */
  #replayLegacy(batch: number): string | null {
    const view = this.#view;
    const { codecs } = this.#tools;
    let problem: string | null = null;
    const isSound = visitLegacyMessages(view, this.#memory, batch, codecs, (message) => {
      const { offset, bytes, keyStart, keyEnd, valueStart, valueEnd } = message;
      const memory = viewOf(bytes);
      const key = keyStart < 0 ? null : this.#key.reset(memory, bytes, keyStart, keyEnd);
      const value = valueStart < 0 ? null : this.#value.reset(memory, bytes, valueStart, valueEnd);
      problem = this.#replayRecord(offset, -1, key, value);
      return problem === null;
    });
    codecs.release();
    return isSound ? problem : MALFORMED_RECORDS;
  }

  /** Returns an error message if the state cannot use the record. */
  #replayRecord(offset: number, producerId: number, key: ByteReader | null, value: ByteReader | null): string | null {
    if (key === null) return `has a record without a key at offset ${offset}`;
    // One compressed batch can hold millions of records.
    if (this.#state.isTooLarge) return TOO_LARGE;
    this.#records++;
    const record = this.#state.format.read(key, value);
    if (typeof record === 'string') return `has a record at offset ${offset} that cannot be used: ${record}`;
    if (record !== null) this.#state.replay(record, producerId);
    return null;
  }

  #replayRecords(batch: number, bytes: Uint8Array, start: number, end: number): string | null {
    const view = this.#view;
    const producerId = isTransactional(view, batch) ? producerIdOf(view, batch) : -1;
    const isMarker = isControl(view, batch);
    const walker = this.#walker;
    walker.reset(
      bytes,
      start,
      end,
      recordCountOf(view, batch),
      baseOffsetOf(view, batch),
      baseTimestampOf(view, batch),
    );
    const memory = bytes === this.#memory ? view : viewOf(bytes);
    while (walker.next()) {
      const key = walker.keyStart < 0 ? null : this.#key.reset(memory, bytes, walker.keyStart, walker.keyEnd);
      if (isMarker && key !== null) {
        key.int16();
        const type = key.int16();
        const isEnd = type === ControlType.COMMIT || type === ControlType.ABORT;
        if (isEnd) this.#state.replayTransactionEnd?.(producerId, type === ControlType.COMMIT);
        continue;
      }
      const hasValue = walker.valueStart >= 0;
      const value = hasValue ? this.#value.reset(memory, bytes, walker.valueStart, walker.valueEnd) : null;
      const problem = this.#replayRecord(walker.offset, producerId, key, value);
      if (problem !== null) return problem;
    }
    return walker.failed ? MALFORMED_RECORDS : null;
  }
}

/** Number of bytes that one event reads or replays. That takes about 2 ms. */
const PIECE_BYTES = 128 * 1024;
const MALFORMED_RECORDS = 'is damaged: its records are malformed';
