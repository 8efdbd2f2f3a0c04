import { assert } from '../base/assert.ts';
import { ByteWriter } from '../base/bytes.ts';
import type { Deadline, Deadlines } from '../base/deadlines.ts';
import type { Marker } from '../log/transaction_marker.ts';
import type { AppendSink } from '../partition/append_queue.ts';
import type { Clock } from '../port/clock.ts';
import type { Kernels } from '../port/kernels.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { RECORDS_AT } from '../protocol/record_batch.ts';
import { RecordBatchWriter, type BatchHeader } from '../protocol/record_batch_writer.ts';
import type { PartitionStalls, StallMessages } from './coordinator_stalls.ts';
import type { CoordinatorState, PrunableLog, RecordSink, Settled, TransactionalProducer } from './coordinator_state.ts';
import { EncodedRecords } from './encoded_records.ts';
import type { Change, Timeline } from './timeline.ts';

/**
 * The leader of the coordinator's log partition, as far as the coordinator needs it. It appends with acks=all. If it
 * rejects an append at once, `sink` hears that before the call returns. If it rejects one later, it also rejects all that
 * it has taken since.
 */
export interface CoordinatorLeader extends PrunableLog {
  /** `max.message.bytes` of the topic. */
  readonly batchBytesMax: number;
  readonly leaderEpoch: number;
  /** The memory of `batch` must not change until `sink` has the outcome. */
  append(batch: ByteWriter, sink: AppendSink, ref: number): void;
  appendMarker(marker: Marker, sink: AppendSink, ref: number): void;
  beginVerification(producerId: bigint, producerEpoch: number, addsPartitions: boolean): number;
  /** Returns the error that a transactional batch of this producer must get now, or NONE. */
  checkTransactional(producerId: bigint, producerEpoch: number, guard: number): ErrorCode;
}

/** The memory of the batches that wait for their outcome, over all writers of one kind in a shard. */
export interface Backlog {
  bytes: number;
  readonly bytesMax: number;
}

export interface RecordWriterOptions<Record> {
  readonly backlog: Backlog;
  readonly stalls: PartitionStalls;
  readonly messages: StallMessages;
  readonly leader: CoordinatorLeader;
  readonly clock: Clock;
  readonly kernels: Kernels;
  readonly deadlines: Deadlines;
  readonly timeline: Timeline;
  /** Returns the state, which is created after its writer. */
  readonly state: () => Pick<CoordinatorState<Record>, 'format' | 'replay' | 'replayTransactionEnd'>;
  readonly commitTimeoutMs: number;
  /** Called when the writer has new records. A turn must follow, in which `flush` is called. */
  readonly needsFlush: (writer: { flush(): void }) => void;
}

class Batch {
  /** Null for a marker, whose batch the leader builds. */
  readonly memory: ByteWriter | null;
  readonly timestamp: number;
  recordCount = 0;
  readonly changes: Change[] = [];
  /** The writes that still wait, and those that want the final outcome. */
  readonly settled: Settled[] = [];
  readonly ended: Settled[] = [];
  /** Time at which writes that still wait for this batch get an error. The batch can be committed even later. */
  expiresMs = Infinity;
  /** What the batch adds to the backlog. */
  bytes = 0;
  /** Null until the leader has answered. */
  outcome: ErrorCode | null = null;
  isReverted = false;

  constructor(memory: ByteWriter | null, timestamp: number) {
    this.memory = memory;
    this.timestamp = timestamp;
  }
}

/**
 * Writes the records of a coordinator in batches, usually one per turn. Each write learns the outcome of its records:
 * committed, rejected, or still unknown after `commitTimeoutMs`. Batches are committed in the order of their replay.
 *
 * A batch stays in memory until its outcome is known, and that takes for ever while a follower is dead and no controller
 * removes it from the ISR. So new batches are rejected while the backlog is full.
 */
export class RecordWriter<Record> implements RecordSink<Record>, AppendSink {
  readonly #options: RecordWriterOptions<Record>;
  readonly #batches = new RecordBatchWriter();
  readonly #encoded: EncodedRecords;
  readonly #expiry: Deadline;
  /** The batches that are replayed, and neither committed nor reverted, oldest first. */
  readonly #replayed: Batch[] = [];
  /** Number of batches at the end of `#replayed` that the leader has not got yet. */
  #unappended = 0;
  /** Number of batches at the start of `#replayed` whose writes have timed out. */
  #overdue = 0;
  /** The last batch, while it takes more records. */
  #open: Batch | null = null;
  /** The batches that the leader has not answered, by their reference. */
  readonly #appended: (Batch | null)[] = [];
  /** References of answered batches. They are used again, because leaders store references in 32 bits. */
  readonly #freeRefs: number[] = [];
  #spareMemory: ByteWriter | null = null;
  /** This writer's part of the backlog. */
  #backlogBytes = 0;
  #writtenBytes = 0;
  /** The error for all writes once the writer is closed. */
  #closure: ErrorCode = ErrorCode.NONE;

  constructor(options: RecordWriterOptions<Record>) {
    this.#options = options;
    this.#encoded = new EncodedRecords(options.kernels);
    this.#expiry = options.deadlines.create(() => this.#expire());
  }

  get batchBytesMax(): number {
    return this.#options.leader.batchBytesMax;
  }

  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  write(records: readonly Record[], settled: Settled, ended?: Settled): void {
    this.#wait(this.#add(records, false), settled, ended);
  }

  writeInParts(records: readonly Record[], settled: Settled): void {
    this.#wait(this.#add(records, true), settled);
  }

  afterWrites(settled: Settled): void {
    this.#wait(this.#closure, settled);
  }

  beginVerification(producerId: bigint, producerEpoch: number, addsPartitions: boolean): number {
    return this.#options.leader.beginVerification(producerId, producerEpoch, addsPartitions);
  }

  writeInTransaction({ id, epoch, guard }: TransactionalProducer, records: readonly Record[], settled: Settled): void {
    const { leader, state, kernels } = this.#options;
    const rejection = this.#flushBeforeOwnBatch() || leader.checkTransactional(id, epoch, guard);
    if (rejection !== ErrorCode.NONE || records.length === 0) return this.#wait(rejection, settled);
    this.#writtenBytes += this.#encoded.encode(state().format, records);
    if (!this.#fitAlone(0, records.length)) {
      this.#encoded.release();
      return settled(ErrorCode.MESSAGE_TOO_LARGE);
    }
    const batch = this.#begin({ producerId: id, producerEpoch: epoch, baseSequence: 0, isTransactional: true });
    this.#encoded.appendTo(this.#batches, batch.timestamp, 0, records.length);
    this.#encoded.release();
    this.#batches.end(kernels);
    batch.recordCount = records.length;
    this.#appendThenReplay(batch, null, settled, () => {
      for (const record of records) state().replay(record, Number(id));
    });
  }

  writeMarker(marker: Marker, settled: Settled): void {
    const rejection = this.#flushBeforeOwnBatch();
    if (rejection !== ErrorCode.NONE) return settled(rejection);
    this.#appendThenReplay(new Batch(null, -1), marker, settled, () =>
      this.#options.state().replayTransactionEnd?.(Number(marker.producerId), marker.isCommit),
    );
  }

  /** Appends the records of this turn. The leader writes them to its log at the end of the turn. */
  flush(): void {
    this.#endOpen();
    const isFull = this.#isBacklogFull();
    while (this.#unappended > 0) {
      const batch = this.#replayed[this.#replayed.length - this.#unappended--]!;
      this.#append(batch, null, isFull);
      // Whatever is unappended now was written in response to the rejection, and has asked for another flush.
      if (batch.isReverted) return;
    }
  }

  appended(ref: number, _at: number, errorCode: number): void {
    const batch = this.#appended[ref]!;
    this.#appended[ref] = null;
    this.#freeRefs.push(ref);
    this.#addBacklog(-batch.bytes);
    batch.outcome = errorCode as ErrorCode;
    const { memory } = batch;
    if (memory !== null) this.#spareMemory = memory.bytes.length <= MEMORY_KEPT ? memory : null;
    if (errorCode === ErrorCode.NONE) {
      // A repeated marker has the outcome of its original, which can be older than the rejected batch.
      assert(!batch.isReverted || memory === null, 'a leader commits no batch behind one that it has rejected');
      this.#commitAnswered();
    } else if (!batch.isReverted) {
      this.#reportRejection(batch.outcome);
      const index = this.#replayed.lastIndexOf(batch);
      if (index >= 0) this.#revertFrom(index, batch.outcome);
    }
  }

  /** Ends the writer, because its state is given up. Waiting writes get the error, but their batches may still be committed. */
  close(errorCode: ErrorCode): void {
    this.#closure = errorCode;
    this.#expiry.close();
    // While a sync hangs, the leader does not answer waiting writes.
    for (const settled of this.#replayed.flatMap((batch) => batch.settled.splice(0))) settled(errorCode);
    if (this.#unappended > 0) this.#revertFrom(this.#replayed.length - this.#unappended, errorCode);
  }

  /** Replays the records and adds them to batches. Does nothing if it returns an error. */
  #add(records: readonly Record[], maySplit: boolean): ErrorCode {
    if (this.#closure !== ErrorCode.NONE || records.length === 0) return this.#closure;
    this.#writtenBytes += this.#encoded.encode(this.#options.state().format, records);
    let errorCode: ErrorCode = ErrorCode.NONE;
    if (this.#fitAlone(0, records.length)) this.#addTogether(records, 0, records.length);
    else if (maySplit && records.every((_, index) => this.#fitAlone(index, index + 1))) {
      for (let index = 0; index < records.length; index++) this.#addTogether(records, index, index + 1);
    } else errorCode = ErrorCode.MESSAGE_TOO_LARGE;
    this.#encoded.release();
    return errorCode;
  }

  #fitAlone(from: number, to: number): boolean {
    return RECORDS_AT + this.#encoded.bytesInBatch(from, to, 0) <= this.batchBytesMax;
  }

  #addTogether(records: readonly Record[], from: number, to: number): void {
    const { timeline, needsFlush } = this.#options;
    const encoded = this.#encoded;
    let batch = this.#open;
    if (
      batch === null ||
      batch.memory!.position + encoded.bytesInBatch(from, to, batch.recordCount) > this.batchBytesMax
    ) {
      this.#endOpen();
      batch = this.#open = this.#begin({});
      this.#replayed.push(batch);
      if (this.#unappended++ === 0) needsFlush(this);
    }
    encoded.appendTo(this.#batches, batch.timestamp, from, to);
    batch.recordCount += to - from;
    const state = this.#options.state();
    timeline.changes = batch.changes;
    for (let index = from; index < to; index++) {
      state.replay(records[index]!, -1);
      batch.bytes += state.format.heldBytes?.(records[index]!) ?? 0;
    }
    timeline.changes = null;
  }

  /** Settles a write with `errorCode`, or else with the outcome of the last batch, which stands for all before it. */
  #wait(errorCode: ErrorCode, settled: Settled, ended?: Settled): void {
    const last = this.#replayed.at(-1);
    if (errorCode !== ErrorCode.NONE || last === undefined) {
      settled(errorCode);
      return ended?.(errorCode);
    }
    if (ended !== undefined) last.ended.push(ended);
    if (this.#overdue === this.#replayed.length) settled(ErrorCode.REQUEST_TIMED_OUT);
    else last.settled.push(settled);
  }

  /** Returns an error if a batch that is appended now would overtake others. */
  #flushBeforeOwnBatch(): ErrorCode {
    this.flush();
    return this.#closure || (this.#unappended > 0 ? ErrorCode.COORDINATOR_NOT_AVAILABLE : ErrorCode.NONE);
  }

  #appendThenReplay(batch: Batch, marker: Marker | null, settled: Settled, replay: () => void): void {
    const { timeline, needsFlush } = this.#options;
    this.#append(batch, marker, this.#isBacklogFull());
    if (batch.outcome !== null && batch.outcome !== ErrorCode.NONE) return settled(batch.outcome);
    // The leader writes in a turn.
    needsFlush(this);
    this.#replayed.push(batch);
    batch.settled.push(settled);
    timeline.changes = batch.changes;
    replay();
    timeline.changes = null;
    this.#commitAnswered();
  }

  #append(batch: Batch, marker: Marker | null, isFull: boolean): void {
    const { clock, leader, commitTimeoutMs } = this.#options;
    const ref = this.#freeRefs.pop() ?? this.#appended.length;
    this.#appended[ref] = batch;
    // The texts of the records are in memory twice: in the batch, and as strings.
    batch.bytes += 2 * (batch.memory?.bytes.length ?? 0) + Math.max(batch.recordCount, 1) * RECORD_OBJECT_BYTES;
    this.#addBacklog(batch.bytes);
    batch.expiresMs = clock.monotonicMs() + commitTimeoutMs;
    if (this.#expiry.atMs === Infinity) this.#expiry.set(batch.expiresMs);
    if (isFull) this.appended(ref, 0, ErrorCode.REQUEST_TIMED_OUT);
    else if (marker === null) leader.append(batch.memory!, this, ref);
    else leader.appendMarker(marker, this, ref);
  }

  #begin(producer: Partial<BatchHeader>): Batch {
    const { clock, kernels } = this.#options;
    const memory = this.#spareMemory?.clear() ?? new ByteWriter((text) => kernels.encodeText(text), 1024);
    const batch = new Batch(memory, clock.wallMs());
    this.#spareMemory = null;
    this.#batches.begin(memory, { baseOffset: 0, leaderEpoch: -1, baseTimestamp: batch.timestamp, ...producer });
    return batch;
  }

  #endOpen(): void {
    if (this.#open !== null) this.#batches.end(this.#options.kernels);
    this.#open = null;
  }

  #commitAnswered(): void {
    while (this.#replayed[0]?.outcome === ErrorCode.NONE) {
      const batch = this.#replayed.shift()!;
      if (this.#overdue > 0) this.#overdue--;
      if (this.#overdue === 0) this.#options.stalls.clear('write');
      for (const change of batch.changes) change.commit();
      settle(batch, ErrorCode.NONE);
    }
  }

  /** Undoes a batch and all later ones, whose records may rely on it. */
  #revertFrom(index: number, errorCode: ErrorCode): void {
    const batches = this.#replayed.splice(index);
    this.#open = null;
    this.#unappended = 0;
    this.#overdue = Math.min(this.#overdue, index);
    for (const batch of batches.toReversed()) {
      batch.isReverted = true;
      if (this.#closure === ErrorCode.NONE) for (const change of batch.changes.toReversed()) change.revert();
    }
    // The size of the first batch is not the fault of the later ones.
    const ofLater = isTooLarge(errorCode) ? ErrorCode.COORDINATOR_NOT_AVAILABLE : errorCode;
    for (const batch of batches) settle(batch, batch === batches[0] ? errorCode : ofLater);
  }

  /** Settles writes that have waited too long with an error. Their records stay in the log and may be committed. */
  #expire(): void {
    const { clock, stalls, messages } = this.#options;
    const nowMs = clock.monotonicMs();
    while (this.#overdue < this.#replayed.length - this.#unappended) {
      const batch = this.#replayed[this.#overdue]!;
      if (batch.expiresMs > nowMs) return this.#expiry.set(batch.expiresMs);
      this.#overdue++;
      stalls.report('write', messages.notReplicated);
      for (const settled of batch.settled.splice(0)) settled(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  #isBacklogFull(): boolean {
    const { bytes, bytesMax } = this.#options.backlog;
    return bytes > bytesMax && this.#backlogBytes > bytesMax * OWN_BACKLOG_SHARE;
  }

  #addBacklog(bytes: number): void {
    this.#backlogBytes += bytes;
    this.#options.backlog.bytes += bytes;
  }

  #reportRejection(errorCode: ErrorCode): void {
    const { stalls, messages } = this.#options;
    // While batches are overdue, that is the cause.
    if (this.#overdue > 0 && this.#replayed[0]!.outcome === null) return;
    if (errorCode === ErrorCode.NOT_ENOUGH_REPLICAS) stalls.rejected('write', messages.tooFewReplicas);
    else if (errorCode === ErrorCode.KAFKA_STORAGE_ERROR) stalls.rejected('write', messages.notStored);
    else if (errorCode === ErrorCode.REQUEST_TIMED_OUT) stalls.report('write', messages.notReplicated);
  }
}

/** Whether the writer reports this outcome of a write as a stall. It strikes every attempt, so callers do not log it. */
export function isWriteStall(errorCode: ErrorCode): boolean {
  const { NOT_ENOUGH_REPLICAS, KAFKA_STORAGE_ERROR, REQUEST_TIMED_OUT } = ErrorCode;
  return errorCode === NOT_ENOUGH_REPLICAS || errorCode === KAFKA_STORAGE_ERROR || errorCode === REQUEST_TIMED_OUT;
}

/** Whether records were rejected because they are larger than the topic allows. */
export function isTooLarge(errorCode: ErrorCode): boolean {
  return errorCode === ErrorCode.MESSAGE_TOO_LARGE || errorCode === ErrorCode.RECORD_LIST_TOO_LARGE;
}

function settle(batch: Batch, errorCode: ErrorCode): void {
  for (const settled of batch.settled) settled(errorCode);
  for (const ended of batch.ended) ended(errorCode);
}

const MEMORY_KEPT = 64 * 1024;
/** Memory that a record and its request hold, in addition to the bytes of the batch. */
const RECORD_OBJECT_BYTES = 500;
/** A writer may use this part of the backlog even if others have filled it. One stuck partition must not stop the rest. */
const OWN_BACKLOG_SHARE = 1 / 64;
