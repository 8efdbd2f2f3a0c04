import { runsOf } from '../../base/runs.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { fetchRequest, fetchResponse, type FetchResponse } from '../../protocol/schema/01_fetch.ts';
import { accepted, AdminError, rejectionOf } from '../admin_error.ts';
import type { ClusterClient } from '../cluster_client.ts';
import { epochsBefore } from '../offset_epochs.ts';
import { offsetsAt } from '../offsets.ts';
import { checkSameTopic, checkSameTopicsAt, existingTopics, partitionName, type TopicMetadata } from '../partitions.ts';
import { cutOf, cutWarning, deletionWarning, enterEpoch } from '../read_position.ts';
import { FetchedRecords, type FetchedPartition, type ReadRange } from './fetched_records.ts';

export type FetchedEnds = Pick<FetchedPartition, 'lastStableOffset' | 'highWatermark'>;

export interface ReaderOptions {
  /** The topics for which the ranges were chosen. The reader fails if one has been replaced since. */
  readonly topics?: readonly Pick<TopicMetadata, 'name' | 'topicId'>[];
  /** Whether records of open and aborted transactions are read too. */
  readonly readsUncommitted?: boolean;
  /** The size of a response, which only a single batch can exceed. 8 MiB by default. */
  readonly fetchBytes?: number;
  /** The largest batch after decompression. 128 MiB by default. */
  readonly unpackedBytesMax?: number;
  /** How long a partition may be unavailable. The request timeout by default. */
  readonly patienceMs?: number;
  /** How many partitions each topic had when the ranges were chosen. Further ones are read too, from their start and without end. */
  readonly followsBeyond?: ReadonlyMap<string, number> | undefined;
  /** Ends the reading. */
  readonly signal?: AbortSignal;
  /** Is told of records that were deleted before they were read, were lost afterwards, or are withheld. */
  readonly warn?: (sentence: string) => void;
  /** Is told at once when a range goes back to a cut or skips deleted records, even while the caller reads another range. */
  readonly moved?: (range: ReadRange) => void;
  /** Is told the ends of a partition in each response. If it returns true, the range is yielded even without records. */
  readonly sawEnds?: ((range: ReadRange, ends: FetchedEnds) => boolean) | undefined;
  /** Is told before the reader waits out a throttle time. It can throw to end the reading. */
  readonly throttled?: (throttleMs: number) => void;
}

/**
 * Reads ranges of partitions from their leaders, over connections of its own. It holds at most one response of each
 * leader, so a slow caller slows the fetches down.
 *
 *     using reader = new RecordReader(cluster, ranges);
 *     for await (const records of reader) while (records.next()) …
 *
 * Records that the caller leaves unread are fetched again.
 */
export class RecordReader implements Disposable {
  readonly #cluster: ClusterClient;
  readonly #options: ReaderOptions;
  /** One that gets records moves to the end, because a broker fills its response from the front. */
  readonly #ranges: Set<ReadRange>;
  #hasPaused = false;
  readonly #topicIds = new Map<string, TopicMetadata['topicId']>();
  readonly #partitions = new Map<string, TopicMetadata['partitions'][number]>();
  readonly #busyLeaders = new Set<number>();
  /** The leader of each range's last attempt, or -1. Only its response counts, because another log can have other records. */
  readonly #lastAsked = new Map<ReadRange, number>();
  /** The time that the failed attempts since the last success have taken. */
  readonly #failedMs = new Map<ReadRange, number>();
  /** The ranges that have got records from this reader. */
  readonly #begun = new Set<ReadRange>();
  readonly #ready: FetchedRecords[] = [];
  /** By leader: the responses in a row that a quota has left empty. */
  readonly #withheld = new Map<number, number>();
  #metadataDueMs = -Infinity;
  #failure: Error | null = null;
  #wake = (): void => {};
  readonly #close = (): void => this[Symbol.dispose]();

  /** @param ranges at most one for each partition */
  constructor(cluster: ClusterClient, ranges: readonly ReadRange[], options: ReaderOptions = {}) {
    this.#cluster = cluster.fork();
    this.#ranges = new Set(ranges);
    this.#options = options;
    for (const { name, topicId } of options.topics ?? []) this.#topicIds.set(name, topicId);
    options.signal?.addEventListener('abort', this.#close);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<FetchedRecords> {
    while (this.#options.signal?.aborted !== true) {
      if (this.#ready.length > 0) {
        yield this.#ready.shift()!;
        continue;
      }
      if (this.#failure !== null) throw this.#failure;
      for (const range of this.#ranges) if (range.offset >= range.endOffset) this.#ranges.delete(range);
      if (this.#ranges.size === 0) return;
      const byLeader = Map.groupBy(this.#ranges, (range) => this.#partitions.get(partitionName(range))?.leaderId ?? -1);
      for (const [leaderId, ranges] of byLeader) {
        if (!this.#busyLeaders.has(leaderId)) void this.#turn(leaderId, ranges);
      }
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  [Symbol.dispose](): void {
    this.#options.signal?.removeEventListener('abort', this.#close);
    this.#cluster[Symbol.dispose]();
  }

  /** Fetches once from a leader, or prepares the next attempt. */
  async #turn(leaderId: number, ranges: readonly ReadRange[]): Promise<void> {
    this.#busyLeaders.add(leaderId);
    const sinceMs = this.#cluster.options.clock.monotonicMs();
    const recover = (error: unknown): Promise<void> => this.#recover(leaderId, ranges, error, sinceMs);
    try {
      if (sinceMs >= this.#metadataDueMs) await this.#findLeaders();
      else await this.#fetch(leaderId, ranges).catch(recover);
    } catch (error) {
      this.#failure ??= error as Error;
    }
    this.#busyLeaders.delete(leaderId);
    this.#wake();
  }

  async #findLeaders(): Promise<void> {
    const names = Array.from(this.#ranges, ({ topic }) => topic);
    const topics = await this.#cluster.retrying(() => existingTopics(this.#cluster, names), this.#options.patienceMs);
    for (const topic of topics) {
      const { name, topicId, partitions } = topic;
      checkSameTopic(topic, this.#topicIds.get(name));
      this.#topicIds.set(name, topicId);
      for (const state of partitions) {
        const range = { topic: name, partition: state.partitionIndex, offset: 0, endOffset: Infinity };
        const isAdded = range.partition >= (this.#options.followsBeyond?.get(name) ?? Infinity);
        if (isAdded && !this.#partitions.has(partitionName(range))) this.#ranges.add(range);
        this.#partitions.set(partitionName(range), state);
      }
    }
    this.#metadataDueMs = this.#cluster.options.clock.monotonicMs() + METADATA_AGE_MS_MAX;
  }

  async #recover(leaderId: number, ranges: readonly ReadRange[], error: unknown, sinceMs: number): Promise<void> {
    // A leader may not know a new topic yet. The search for leaders finds out whether it was deleted.
    if (!(error instanceof AdminError) || (error.kind !== 'unavailable' && error.kind !== 'not-found')) throw error;
    const { clock, requestTimeoutMs } = this.#cluster.options;
    await this.#cluster.pause(RETRY_MS);
    await this.#findLeaders();
    for (const range of ranges) {
      // A fetch can hang at a former leader while later attempts succeed or fail. Only those count.
      if (this.#lastAsked.get(range) !== leaderId) continue;
      const failedMs = (this.#failedMs.get(range) ?? 0) + clock.monotonicMs() - sinceMs;
      // One attempt can use up all patience, if its leader hangs or this process is suspended.
      if (this.#failedMs.has(range) && failedMs > (this.#options.patienceMs ?? requestTimeoutMs)) throw error;
      this.#failedMs.set(range, failedMs);
    }
  }

  async #fetch(leaderId: number, ranges: readonly ReadRange[]): Promise<void> {
    for (const range of ranges) this.#lastAsked.set(range, leaderId);
    if (leaderId < 0) throw new AdminError('unavailable', `partition ${partitionName(ranges[0]!)} has no leader`);
    const { responses, throttleTimeMs } = accepted(await this.#ask(leaderId, ranges), `broker ${leaderId}`);
    // Before version 13, a fetch has names instead of ids. Its records could be those of a topic that was created again.
    const named = responses.filter(
      ({ topic, partitions }) => topic && partitions.some(({ records }) => records?.length),
    );
    const ids = new Map(named.map(({ topic }) => [topic, this.#topicIds.get(topic)]));
    if (ids.size > 0) await checkSameTopicsAt(this.#cluster, leaderId, ids);
    const names = new Map(Array.from(this.#topicIds, ([name, topicId]) => [topicId, name]));
    const asked = new Map(ranges.map((range) => [partitionName(range), range]));
    const outOfRange: ReadRange[] = [];
    let rejection: AdminError | undefined;
    for (const { topic, topicId, partitions } of responses) {
      for (const fetched of partitions) {
        const range = asked.get(`${topic || names.get(topicId)}-${fetched.partitionIndex}`)!;
        if (this.#lastAsked.get(range) !== leaderId) continue;
        if (fetched.errorCode === ErrorCode.NONE) this.#take(range, fetched);
        else if (fetched.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) outOfRange.push(range);
        else rejection ??= rejectionOf(fetched, `partition ${partitionName(range)}`, 'Read');
      }
    }
    this.#wake();
    if (throttleTimeMs > 0 && responses.length === 0) this.#noteWithheld(leaderId);
    else this.#withheld.delete(leaderId);
    if (throttleTimeMs > 0) {
      this.#options.throttled?.(throttleTimeMs);
      if (throttleTimeMs >= LONG_PAUSE_MS) this.#notePause(leaderId, throttleTimeMs);
      await this.#cluster.pause(throttleTimeMs);
    }
    if (outOfRange.length > 0) await this.#skipDeleted(leaderId, outOfRange);
    if (rejection !== undefined) throw rejection;
  }

  #notePause(leaderId: number, throttleMs: number): void {
    if (this.#hasPaused) return;
    this.#hasPaused = true;
    this.#options.warn?.(
      `broker ${leaderId} pauses this reader for ${Math.round(throttleMs / 1000)} s, because a quota of its user or client id is exceeded`,
    );
  }

  /** Apache Kafka drops a response that exceeds the quota of its whole window, however long the client has waited. */
  #noteWithheld(leaderId: number): void {
    const count = (this.#withheld.get(leaderId) ?? 0) + 1;
    this.#withheld.set(leaderId, count);
    if (count !== WITHHELD_UNTIL_WARNING) return;
    const advice = 'if that lasts, the next batch is too large for it, so raise consumer_byte_rate';
    this.#options.warn?.(`broker ${leaderId} withholds records because of a quota; ${advice}`);
  }

  #ask(leaderId: number, ranges: readonly ReadRange[]): Promise<FetchResponse> {
    const { fetchBytes: maxBytes = FETCH_BYTES, readsUncommitted = false } = this.#options;
    const topicsIn = (version: number) =>
      runsOf(ranges, ({ topic }) => topic).map((run) => ({
        topic: run[0]!.topic,
        topicId: this.#topicIds.get(run[0]!.topic)!,
        partitions: run.map((range) => ({
          partition: range.partition,
          currentLeaderEpoch: this.#partitions.get(partitionName(range))!.leaderEpoch,
          fetchOffset: range.offset,
          lastFetchedEpoch: version >= LAST_EPOCH_FROM ? (range.lastEpoch ?? -1) : -1,
          partitionMaxBytes: maxBytes >> 1,
        })),
      }));
    const body = { maxWaitMs: WAIT_MS, minBytes: 1, maxBytes, isolationLevel: readsUncommitted ? 0 : 1 };
    return this.#cluster.ask(
      leaderId,
      FETCH,
      (version) => ({ ...body, topics: topicsIn(version) }),
      WAIT_MS + TRANSFER_MS,
    );
  }

  #take(range: ReadRange, fetched: FetchedPartition): void {
    this.#failedMs.delete(range);
    if (fetched.divergingEpoch.endOffset >= 0) return this.#goBack(range, fetched);
    if (this.#options.sawEnds?.(range, fetched)) this.#yieldEmpty(range);
    if (!fetched.records?.length || !this.#ranges.delete(range)) return;
    this.#ranges.add(range);
    this.#begun.add(range);
    this.#ready.push(new FetchedRecords(range, fetched, this.#cluster.options.kernels, this.#options.unpackedBytesMax));
  }

  /** After an unclean election or a power failure, other records can get the offsets of those that were read. */
  #goBack(range: ReadRange, { divergingEpoch: shared, logStartOffset }: FetchedPartition): void {
    const cut = cutOf(range, shared);
    // The log may never reach the end of the range again, unless the loss is older than the range.
    if (range.endOffset < Infinity && this.#begun.has(range)) {
      const loss = `partition ${partitionName(range)} has lost records that were already read`;
      throw new AdminError('conflict', `${loss}, from offset ${cut.offset} on`);
    }
    this.#options.warn?.(cutWarning(partitionName(range), cut));
    [range.offset, range.lastEpoch, range.trail] = [cut.offset, cut.lastEpoch, cut.trail];
    // A commit below the start of the log could make other clients jump to the end.
    if (range.offset < logStartOffset) this.#skipTo(range, logStartOffset, shared.epoch);
    else this.#reportMove(range);
  }

  async #skipDeleted(leaderId: number, ranges: readonly ReadRange[]): Promise<void> {
    const starts = await offsetsAt(this.#cluster, ranges, 'earliest');
    const skips: (ReadRange & { range: ReadRange })[] = [];
    for (const [at, range] of ranges.entries()) {
      if (this.#lastAsked.get(range) !== leaderId) continue;
      if (range.offset < starts[at]!) skips.push({ ...range, offset: starts[at]!, range });
      // A leader that does not know the epoch sends the same error. The next fetch leaves it out.
      else if ((range.lastEpoch ?? -1) >= 0) range.lastEpoch = -1;
      else throw new AdminError('invalid', `partition ${partitionName(range)} ends before offset ${range.offset}`);
    }
    const epochs = await epochsBefore(this.#cluster, skips, true);
    for (const { range, offset } of skips) {
      // A new leader or the caller may have taken over the range meanwhile.
      if (this.#lastAsked.get(range) !== leaderId || range.offset >= offset) continue;
      this.#skipTo(range, offset, epochs.get(partitionName(range)) ?? -1);
    }
  }

  #skipTo(range: ReadRange, startOffset: number, epoch: number): void {
    this.#options.warn?.(deletionWarning(partitionName(range), range.offset, startOffset));
    enterEpoch(range, epoch);
    range.offset = startOffset;
    this.#reportMove(range);
  }

  /** Also yields the range without records, so that the console shows the warning even if none follows. */
  #reportMove(range: ReadRange): void {
    this.#options.moved?.(range);
    this.#yieldEmpty(range);
  }

  #yieldEmpty(range: ReadRange): void {
    this.#ready.push(new FetchedRecords(range, NO_RECORDS, this.#cluster.options.kernels));
  }
}

const FETCH = { request: fetchRequest, response: fetchResponse };
const NO_RECORDS = { records: new Uint8Array(0), abortedTransactions: null };
const LAST_EPOCH_FROM = 12;
const FETCH_BYTES = 8 * 1024 * 1024;
const WAIT_MS = 500;
/** A full response takes longer than the usual request timeout over a slow link. */
const TRANSFER_MS = 10_000;
const METADATA_AGE_MS_MAX = 10_000;
const LONG_PAUSE_MS = 10_000;
const WITHHELD_UNTIL_WARNING = 3;
const RETRY_MS = 100;
