import { assert } from '../base/assert.ts';
import { arenaBytesMax, pageBytes } from './arena.ts';
import { limitsBytes } from './connection_limits.ts';
import { counterBlockBytes } from './counters.ts';
import { doorbellStride } from './doorbell.ts';
import { indexTailStride } from './index_tail.ts';
import { listenerFactsBytes } from './listener_facts.ts';
import { logDirectoryStatesBytes } from './log_directory_states.ts';
import { noticesBytes } from './notices.ts';
import { contactBlockBytes } from './follower_contacts.ts';
import { followerBlockBytes } from './follower_table.ts';
import { idListsBytes, partitionColumnsBytes } from './partition_columns.ts';
import { rowStride } from './partition_table.ts';
import { markerCountsBytes } from './marker_counts.ts';
import { quotaBucketsBytes } from './quota_buckets.ts';
import { replicationRatesBytes } from './replication_rates.ts';
import { requestCountBlockBytes } from './request_counts.ts';
import { requestTimesBytes } from './request_times.ts';
import { ringPayloadMaxOf, ringStride } from './ring.ts';
import { stageStride } from './stages.ts';
import { stopFlagBytes } from './stop_flag.ts';
import { tokenBucketStride } from './token_buckets.ts';
import { topicTrafficBytes } from './topic_traffic.ts';

/**
 * Sizes of all shared structures. Each structure is allocated at its maximum size at startup, because pages that nobody
 * touches cost no memory.
 */
export interface SharedGeometry {
  /** Number of shards, at most 63. Shards are threads 1 to `shards`; thread 0 is control. */
  readonly shards: number;
  /**
   * Number of slots. Each partition of the cluster takes one, and so does each future log on this node. A slot has a
   * row in the partition table and an entry in the partition columns.
   */
  readonly partitionsMax: number;
  /** Number of logs that this node can have open. Each has an index tail and a block in the follower table. */
  readonly logsMax: number;
  /** Data bytes of one ring, which carries messages in one direction between two threads. A power of two. */
  readonly ringBytes: number;
  /**
   * Longest payload of a message. With its header it takes at most a third of the ring. Longer data is sent as a
   * reference.
   */
  readonly ringPayloadMax: number;
  /** Address space of one shard's arena. It must hold the landing buffer and several long frames. */
  readonly arenaBytes: number;
  /** Bytes of one arena that may be in use at once: `queued.max.request.bytes` divided by the number of shards. */
  readonly arenaBudgetBytes: number;
  /** Bytes of one shard's heap for segment lists. */
  readonly segmentHeapBytes: number;
  /**
   * Entries in the table of connected client addresses. A power of two, at least twice the expected number of
   * connections.
   */
  readonly addressEntries: number;
  readonly listenersMax: number;
  readonly tokenBuckets: number;
  /** Sets of eight buckets in each region of the table of client quotas. */
  readonly quotaSets: number;
  readonly logDirectories: number;
}

/**
 * The buffers that control passes to every thread. A structured clone of this object shares them and copies nothing.
 *
 * | buffer | content | file |
 * | --- | --- | --- |
 * | stop | the stop flag | stop_flag.ts |
 * | stages | what each thread is doing | stages.ts |
 * | doorbells | one word per thread | doorbell.ts |
 * | rings | one ring per ordered pair of threads | ring.ts |
 * | notices | one set of changed partitions per thread | notices.ts |
 * | rows | state of each local replica | partition_table.ts |
 * | followers, indexTails | what else open logs need | follower_table.ts, index_tail.ts |
 * | followerContacts | when followers have fetched changelogs | follower_contacts.ts |
 * | partitionColumns, idLists | metadata of each partition of the cluster | partition_columns.ts, id_lists.ts |
 * | segmentHeaps, arenas | one per shard, indexed by thread number − 1 | segment_lists.ts, arena.ts |
 * | logDirectories | state and write rate limit of each log directory | log_directory_states.ts, disk_throttles.ts |
 * | limits, tokenBuckets | limits that apply to all shards together | connection_limits.ts, token_buckets.ts |
 * | quotaBuckets | what clients have used of their quotas | quota_buckets.ts |
 * | markerCounts | how many markers of transactions the leaders have got | marker_counts.ts |
 * | replicationRates | how fast throttled partitions are replicated | replication_rates.ts |
 * | counters, requestCounts | one block per thread | counters.ts, request_counts.ts |
 * | requestTimes, topicTraffic | one block per shard | request_times.ts, topic_traffic.ts |
 * | listenerFacts | logins and certificates of each listener | listener_facts.ts |
 */
export interface SharedMemory {
  readonly geometry: SharedGeometry;
  readonly stop: SharedArrayBuffer;
  readonly stages: SharedArrayBuffer;
  readonly doorbells: SharedArrayBuffer;
  readonly rings: SharedArrayBuffer;
  readonly notices: SharedArrayBuffer;
  readonly rows: SharedArrayBuffer;
  readonly followers: SharedArrayBuffer;
  readonly followerContacts: SharedArrayBuffer;
  readonly indexTails: SharedArrayBuffer;
  readonly partitionColumns: SharedArrayBuffer;
  readonly idLists: SharedArrayBuffer;
  readonly segmentHeaps: readonly SharedArrayBuffer[];
  readonly arenas: readonly Uint8Array<SharedArrayBuffer>[];
  readonly logDirectories: SharedArrayBuffer;
  readonly limits: SharedArrayBuffer;
  readonly tokenBuckets: SharedArrayBuffer;
  readonly quotaBuckets: SharedArrayBuffer;
  readonly markerCounts: SharedArrayBuffer;
  readonly replicationRates: SharedArrayBuffer;
  readonly counters: SharedArrayBuffer;
  readonly requestCounts: SharedArrayBuffer;
  readonly requestTimes: SharedArrayBuffer;
  readonly topicTraffic: readonly SharedArrayBuffer[];
  readonly listenerFacts: SharedArrayBuffer;
}

/** The waiting bits of a row are two 32-bit words, one bit per thread. */
const threadsMax = 64;

export const mebibyte = 1024 * 1024;

/** Returns the sizes for a node of ordinary size. `overrides` are the sizes that the configuration determines. */
export function sharedGeometry(shards: number, overrides: Partial<SharedGeometry> = {}): SharedGeometry {
  const ringBytes = overrides.ringBytes ?? mebibyte;
  const partitionsMax = overrides.partitionsMax ?? 65_536;
  return {
    partitionsMax,
    logsMax: partitionsMax,
    ringPayloadMax: ringPayloadMaxOf(ringBytes),
    arenaBytes: 1024 * mebibyte,
    arenaBudgetBytes: 256 * mebibyte,
    segmentHeapBytes: 64 * mebibyte,
    addressEntries: 65_536,
    listenersMax: 64,
    tokenBuckets: 4096,
    quotaSets: 8192,
    logDirectories: 1,
    ...overrides,
    ringBytes,
    shards,
  };
}

/** @param arenas one for each shard. By default, each is allocated with a buffer of its own. */
export function allocateSharedMemory(
  geometry: SharedGeometry,
  arenas?: readonly Uint8Array<SharedArrayBuffer>[],
): SharedMemory {
  const threads = geometry.shards + 1;
  assert(geometry.shards >= 1 && threads <= threadsMax, 'there are 1 to 63 shards');
  assert(
    geometry.arenaBytes % pageBytes === 0 && geometry.arenaBytes <= arenaBytesMax,
    'an arena has whole pages and at most 4 GiB',
  );
  assert(geometry.arenaBudgetBytes <= geometry.arenaBytes, 'the budget of an arena fits into its address space');
  const shared = (bytes: number) => new SharedArrayBuffer(bytes);
  const eachShard = (bytes: number) => Array.from({ length: geometry.shards }, () => shared(bytes));
  return {
    geometry,
    stop: shared(stopFlagBytes),
    stages: shared(threads * stageStride),
    doorbells: shared(threads * doorbellStride),
    rings: shared(threads * threads * ringStride(geometry.ringBytes)),
    notices: shared(threads * noticesBytes(geometry.partitionsMax)),
    rows: shared(geometry.partitionsMax * rowStride),
    followers: shared(geometry.logsMax * followerBlockBytes),
    followerContacts: shared(geometry.logsMax * contactBlockBytes),
    indexTails: shared(geometry.logsMax * indexTailStride),
    partitionColumns: shared(partitionColumnsBytes(geometry.partitionsMax)),
    idLists: shared(idListsBytes(geometry.partitionsMax)),
    segmentHeaps: eachShard(geometry.segmentHeapBytes),
    arenas: arenas ?? eachShard(geometry.arenaBytes).map((buffer) => new Uint8Array(buffer)),
    logDirectories: shared(logDirectoryStatesBytes(geometry.logDirectories)),
    limits: shared(limitsBytes(geometry.listenersMax, geometry.addressEntries)),
    tokenBuckets: shared(geometry.tokenBuckets * tokenBucketStride),
    quotaBuckets: shared(quotaBucketsBytes(geometry.quotaSets)),
    markerCounts: shared(markerCountsBytes),
    replicationRates: shared(replicationRatesBytes),
    counters: shared(threads * counterBlockBytes),
    requestCounts: shared(threads * requestCountBlockBytes),
    requestTimes: shared(requestTimesBytes(geometry.shards)),
    topicTraffic: eachShard(topicTrafficBytes(geometry.logsMax)),
    listenerFacts: shared(listenerFactsBytes(geometry.listenersMax)),
  };
}
