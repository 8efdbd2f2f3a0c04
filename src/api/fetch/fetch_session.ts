import { shortKeyOf } from '../../base/seeded_map.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { TopicImage } from '../../metadata/topic_image.ts';
import type { TopicIndex } from '../../metadata/topic_index.ts';
import { IdlePartitions } from './idle_partitions.ts';

/** A topic of a session: as the client identified it, and as the node knows it now. */
export class SessionTopic {
  readonly key: string;
  /** The id that the client sent, from version 13 on. */
  readonly idWords = new Int32Array(4);
  /** The name that the client sent, before version 13. Later the last known name of the id. */
  nameBytes: Uint8Array = NO_BYTES;
  image: TopicImage | null = null;
  /** Error for the topic's partitions while `image` is null. */
  missing: ErrorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  /** By the `shortKeyOf` of their index, because a session also keeps partitions that do not exist. */
  readonly partitions = new Map<number, SessionPartition>();

  constructor(key: string) {
    this.key = key;
  }

  /** Looks the topic up again, because topics can be created and deleted during a session. */
  resolve(index: TopicIndex, usesTopicIds: boolean): void {
    const [a, b, c, d] = this.idWords as unknown as readonly [number, number, number, number];
    this.image = usesTopicIds ? index.byId(a, b, c, d) : index.byName(this.nameBytes, 0, this.nameBytes.length);
    if (!usesTopicIds) return;
    if (this.image !== null) this.nameBytes = this.image.nameBytes;
    else if (this.nameBytes.length === 0) this.missing = ErrorCode.UNKNOWN_TOPIC_ID;
    else {
      // The id was known before. Its name may now belong to another topic.
      const isTaken = index.byName(this.nameBytes, 0, this.nameBytes.length) !== null;
      this.missing = isTaken ? ErrorCode.INCONSISTENT_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    }
  }
}

/** What a session remembers of a partition: what the client wants, and what the last response said. */
export class SessionPartition {
  readonly session: FetchSession;
  readonly topic: SessionTopic;
  readonly partitionIndex: number;
  leaderEpoch = -1;
  fetchOffset = 0;
  lastFetchedEpoch = -1;
  /** Start of the follower's log; -1 for consumers. */
  followerStart = -1;
  /** True from the request that names the partition until the owner has heard of it. For followers. */
  isNamed = true;
  maxBytes = 0;
  highWatermark = -1;
  logStartOffset = -1;
  /** Slot of a partition that is idle; -1 for the others. */
  idleSlot = -1;
  /** The neighbours in the session's reading order, or among the idle partitions of the slot. */
  previous: SessionPartition | null = null;
  next: SessionPartition | null = null;

  constructor(session: FetchSession, topic: SessionTopic, partitionIndex: number) {
    this.session = session;
    this.topic = topic;
    this.partitionIndex = partitionIndex;
  }

  /** Remembers what the response says of the partition. Returns whether an incremental response must include it. */
  noteResponse(errorCode: number, highWatermark: number, logStartOffset: number, recordsBytes: number): boolean {
    const isNews = highWatermark !== this.highWatermark || logStartOffset !== this.logStartOffset;
    // Forgets the high watermark after an error, so that the next response includes the partition.
    this.highWatermark = errorCode === ErrorCode.NONE ? highWatermark : -1;
    this.logStartOffset = logStartOffset;
    return isNews || recordsBytes > 0 || errorCode !== ErrorCode.NONE;
  }
}

/**
 * A fetch session (KIP-227) remembers the partitions that a consumer or follower fetches. Requests then only state
 * changes, and responses carry only news. It belongs to the shard that created it.
 *
 * Partitions are kept in reading order. One that gave records moves to the end, so that a full response does not starve
 * the others. Idle ones are left out until they change.
 */
export class FetchSession {
  readonly id: number;
  readonly usesTopicIds: boolean;
  /** True for a follower's session. Only a larger or older one of a follower can evict it. */
  readonly isPrivileged: boolean;
  readonly createdMs: number;
  /** Who has created the session. For all others it does not exist. */
  principal = '';
  /** True once it has left the cache. A fetch of it may still be under way. */
  hasEnded = false;
  onEnd: (() => void) | null = null;
  lastUsedMs: number;
  /** When `noteChangelogContacts` last visited the idle partitions. */
  contactSecond = -1;
  /** Session epoch that the next request must state. */
  epoch = 1;
  /** Number of partitions, with the idle ones. */
  size = 0;
  idleCount = 0;
  /** Approximate size in the heap. */
  bytes = 0;
  /** The first partition that is not idle. */
  first: SessionPartition | null = null;
  readonly #idle: IdlePartitions<SessionPartition>;
  #last: SessionPartition | null = null;
  #readCommitted = false;
  #replicaEpoch = -1;
  readonly #topics = new Map<string, SessionTopic>();

  /** @param idle the idle partitions of all sessions of the shard */
  constructor(
    id: number,
    usesTopicIds: boolean,
    isPrivileged: boolean,
    nowMs: number,
    idle = new IdlePartitions<SessionPartition>(),
  ) {
    this.id = id;
    this.#idle = idle;
    this.usesTopicIds = usesTopicIds;
    this.isPrivileged = isPrivileged;
    this.createdMs = nowMs;
    this.lastUsedMs = nowMs;
  }

  get topics(): Iterable<SessionTopic> {
    return this.#topics.values();
  }

  /** Returns the topic with this id, and adds it if necessary. */
  topicOfId(a: number, b: number, c: number, d: number): SessionTopic {
    const key = `${a},${b},${c},${d}`;
    const known = this.#topics.get(key);
    if (known !== undefined) return known;
    const topic = this.#addTopic(key);
    topic.idWords[0] = a;
    topic.idWords[1] = b;
    topic.idWords[2] = c;
    topic.idWords[3] = d;
    return topic;
  }

  /** Returns the topic of this name, and adds it if necessary. */
  topicOfName(bytes: Uint8Array, start: number, end: number): SessionTopic {
    let key = '';
    // Maps each byte to one character, so that names that are not UTF-8 stay distinct.
    for (let at = start; at < end; at++) key += String.fromCharCode(bytes[at]!);
    const known = this.#topics.get(key);
    if (known !== undefined) return known;
    const topic = this.#addTopic(key);
    topic.nameBytes = new Uint8Array(end - start);
    topic.nameBytes.set(bytes.subarray(start, end));
    return topic;
  }

  /** Returns the partition, and adds it at the end if it is new or idle. */
  put(topic: SessionTopic, partitionIndex: number): SessionPartition {
    const known = topic.partitions.get(shortKeyOf(partitionIndex));
    if (known !== undefined) {
      this.wake(known);
      return known;
    }
    const partition = new SessionPartition(this, topic, partitionIndex);
    topic.partitions.set(shortKeyOf(partitionIndex), partition);
    this.size++;
    this.bytes += PARTITION_BYTES;
    this.#append(partition);
    return partition;
  }

  /** Removes a partition that the client no longer wants. */
  forget(topic: SessionTopic, partitionIndex: number): void {
    const partition = topic.partitions.get(shortKeyOf(partitionIndex));
    if (partition === undefined) return;
    topic.partitions.delete(shortKeyOf(partitionIndex));
    this.size--;
    this.bytes -= PARTITION_BYTES;
    this.wake(partition);
    this.#unlink(partition);
    // A fetch that still refers to it must not keep a chain of former neighbours in memory.
    partition.previous = null;
    partition.next = null;
  }

  /** Takes the partition out of the reading order until `wake`. */
  rest(partition: SessionPartition, slot: number): void {
    // The shard's list would keep the whole session in memory, where nothing counts it.
    if (this.hasEnded) return;
    this.#unlink(partition);
    this.#idle.add(partition, slot);
    this.idleCount++;
  }

  /** Adds the partition at the end if it is idle. */
  wake(partition: SessionPartition): void {
    if (partition.idleSlot < 0) return;
    this.#idle.remove(partition);
    this.idleCount--;
    this.#append(partition);
  }

  /**
   * Notes what each request states, and wakes all partitions if that has changed. One that is idle at its last stable offset
   * may have records behind it. And a follower that has registered again joins an ISR only once the owner knows its new epoch.
   */
  setReader(readCommitted: boolean, replicaEpoch: number): void {
    if (readCommitted === this.#readCommitted && replicaEpoch === this.#replicaEpoch) return;
    this.#readCommitted = readCommitted;
    this.#replicaEpoch = replicaEpoch;
    for (const { partitions } of this.#topics.values()) {
      for (const partition of partitions.values()) this.wake(partition);
    }
  }

  /**
   * Ends the session and forgets its partitions. A waiting fetch may still refer to the session, and would otherwise keep
   * them all in memory, where no limit counts them any more.
   */
  end(): void {
    this.hasEnded = true;
    this.onEnd?.();
    for (const topic of this.#topics.values()) {
      for (const { partitionIndex } of topic.partitions.values()) this.forget(topic, partitionIndex);
    }
    this.#topics.clear();
  }

  /** Removes the topic if it has no partitions. */
  dropIfEmpty(topic: SessionTopic): void {
    if (topic.partitions.size === 0 && this.#topics.delete(topic.key)) this.bytes -= bytesOf(topic.key);
  }

  /** Moves a partition that gave records to the end, so that the others are read first next time. */
  moveToEnd(partition: SessionPartition): void {
    // The client may have removed it while its response was written.
    const { topic, partitionIndex } = partition;
    if (partition === this.#last || topic.partitions.get(shortKeyOf(partitionIndex)) !== partition) return;
    this.#unlink(partition);
    this.#append(partition);
  }

  /** True if a request with this epoch is the next one. All others are repeated, outdated or wrong. */
  isNext(epoch: number): boolean {
    return epoch === this.epoch;
  }

  advanceEpoch(): void {
    this.epoch = this.epoch === EPOCH_MAX ? 1 : this.epoch + 1;
  }

  #addTopic(key: string): SessionTopic {
    const topic = new SessionTopic(key);
    this.#topics.set(key, topic);
    this.bytes += bytesOf(key);
    return topic;
  }

  #append(partition: SessionPartition): void {
    partition.previous = this.#last;
    partition.next = null;
    if (this.#last === null) this.first = partition;
    else this.#last.next = partition;
    this.#last = partition;
  }

  #unlink(partition: SessionPartition): void {
    const { previous, next } = partition;
    if (previous === null) this.first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
  }
}

const NO_BYTES = new Uint8Array(0);
const EPOCH_MAX = 0x7fff_ffff;
/** Approximate heap size of an entry, with its places in the maps. */
const PARTITION_BYTES = 200;
const TOPIC_BYTES = 320;
const bytesOf = (key: string): number => TOPIC_BYTES + 2 * key.length;
