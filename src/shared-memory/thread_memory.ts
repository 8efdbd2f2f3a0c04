import { assert } from '../base/assert.ts';
import type { Threads } from '../port/threads.ts';
import { Channel } from './channel.ts';
import type { ChannelHandler } from './channel.ts';
import { ConnectionLimits } from './connection_limits.ts';
import { CounterBlock } from './counters.ts';
import { DiskThrottles } from './disk_throttles.ts';
import { Doorbell } from './doorbell.ts';
import { FollowerContacts } from './follower_contacts.ts';
import { FollowerTable } from './follower_table.ts';
import { IndexTailReader, IndexTailWriter } from './index_tail.ts';
import type { SharedGeometry, SharedMemory } from './layout.ts';
import { ListenerFacts } from './listener_facts.ts';
import { LogDirectoryStates } from './log_directory_states.ts';
import { Notices } from './notices.ts';
import { PartitionColumns } from './partition_columns.ts';
import { PartitionTable } from './partition_table.ts';
import { MarkerCounts } from './marker_counts.ts';
import { QuotaBuckets } from './quota_buckets.ts';
import { ReplicationRates } from './replication_rates.ts';
import { RequestCountBlock } from './request_counts.ts';
import { RequestTimes } from './request_times.ts';
import { ringStride } from './ring.ts';
import type { RingPlace } from './ring.ts';
import { SegmentListReader } from './segment_lists.ts';
import { StageWriter } from './stages.ts';
import { StopFlag } from './stop_flag.ts';
import { TokenBuckets } from './token_buckets.ts';

/** Returns the location of the ring that carries messages from thread `from` to thread `to`. */
export function ringPlace(memory: SharedMemory, from: number, to: number): RingPlace {
  const { ringBytes, shards } = memory.geometry;
  assert(from !== to && from <= shards && to <= shards, 'a ring connects two different threads');
  return { memory: memory.rings, start: (from * (shards + 1) + to) * ringStride(ringBytes), ringBytes };
}

/** One thread's view of the shared memory. A shard also creates the `Arena` and the `SegmentHeap` that it owns. */
export class ThreadMemory {
  readonly geometry: SharedGeometry;
  readonly self: number;
  readonly stop: StopFlag;
  readonly stage: StageWriter;
  readonly doorbell: Doorbell;
  readonly notices: Notices;
  readonly table: PartitionTable;
  readonly columns: PartitionColumns;
  readonly followers: FollowerTable;
  readonly followerContacts: FollowerContacts;
  readonly segments: SegmentListReader;
  readonly indexTails: IndexTailReader;
  readonly logDirectories: LogDirectoryStates;
  readonly diskThrottles: DiskThrottles;
  readonly connections: ConnectionLimits;
  readonly tokens: TokenBuckets;
  readonly quotaBuckets: QuotaBuckets;
  readonly markerCounts: MarkerCounts;
  readonly replicationRates: ReplicationRates;
  readonly counters: CounterBlock;
  readonly requestCounts: RequestCountBlock;
  readonly requestTimes: RequestTimes;
  readonly listenerFacts: ListenerFacts;
  /** The arenas of all shards, indexed by thread number − 1. Any thread may read and patch frames that it was sent. */
  readonly arenaBytes: readonly Uint8Array<SharedArrayBuffer>[];
  readonly arenaViews: readonly DataView<SharedArrayBuffer>[];
  readonly trafficBlocks: readonly SharedArrayBuffer[];
  readonly #indexTails: Int32Array<SharedArrayBuffer>;
  readonly #channels: readonly Channel[];
  readonly #channelOf: readonly (Channel | null)[];
  /** Channel with which the next `drain` starts. It rotates, so that no peer is always served last. */
  #firstDrained = 0;

  constructor(memory: SharedMemory, threads: Threads) {
    const { geometry } = memory;
    const { self } = threads;
    this.geometry = geometry;
    this.self = self;
    this.stop = new StopFlag(memory.stop);
    this.stage = new StageWriter(memory.stages, self);
    this.doorbell = new Doorbell(memory.doorbells, threads);
    this.notices = new Notices(memory.notices, geometry.partitionsMax, self, this.doorbell);
    this.table = new PartitionTable(memory.rows, threads.keepsLoadOrder);
    this.columns = new PartitionColumns(memory.partitionColumns, memory.idLists, geometry.partitionsMax);
    this.followers = new FollowerTable(memory.followers);
    this.followerContacts = new FollowerContacts(memory.followerContacts);
    this.segments = new SegmentListReader(memory.segmentHeaps);
    this.indexTails = new IndexTailReader(memory.indexTails);
    this.logDirectories = new LogDirectoryStates(memory.logDirectories);
    this.diskThrottles = new DiskThrottles(memory.logDirectories);
    this.connections = new ConnectionLimits(memory.limits, geometry.listenersMax, geometry.addressEntries);
    this.tokens = new TokenBuckets(memory.tokenBuckets);
    this.quotaBuckets = new QuotaBuckets(memory.quotaBuckets);
    this.markerCounts = new MarkerCounts(memory.markerCounts);
    this.replicationRates = new ReplicationRates(memory.replicationRates);
    this.counters = new CounterBlock(memory.counters, self);
    this.requestCounts = new RequestCountBlock(memory.requestCounts, self);
    this.requestTimes = new RequestTimes(memory.requestTimes);
    this.listenerFacts = new ListenerFacts(memory.listenerFacts);
    this.arenaBytes = memory.arenas;
    this.arenaViews = memory.arenas.map((arena) => new DataView(arena.buffer, arena.byteOffset, arena.length));
    this.trafficBlocks = memory.topicTraffic;
    this.#indexTails = new Int32Array(memory.indexTails);
    this.#channelOf = Array.from({ length: geometry.shards + 1 }, (_, peer) => {
      if (peer === self) return null;
      const outgoing = ringPlace(memory, self, peer);
      const incoming = ringPlace(memory, peer, self);
      return new Channel(peer, { outgoing, incoming, payloadMax: geometry.ringPayloadMax }, this.doorbell);
    });
    this.#channels = this.#channelOf.filter((channel) => channel !== null);
  }

  channel(peer: number): Channel {
    const channel = this.#channelOf[peer];
    assert(channel !== undefined && channel !== null, 'a channel connects two different threads');
    return channel;
  }

  /** Returns the writer of the index tail of a row's log. Only the owner of the row may use it. */
  indexTailWriter(slot: number): IndexTailWriter {
    return new IndexTailWriter(this.#indexTails, this.table.logNumberOf(slot));
  }

  /** Limits the next `drain` to the messages that the peers have published by now. */
  mark(): void {
    for (const channel of this.#channels) channel.mark();
  }

  /** Hands up to `budget` messages from each peer to the handler. Returns the total number of messages. */
  drain(budget: number, handler: ChannelHandler): number {
    const count = this.#channels.length;
    let drained = 0;
    for (let turn = 0; turn < count; turn++) {
      const channel = this.#channels[(this.#firstDrained + turn) % count] as Channel;
      drained += channel.drain(budget, handler);
    }
    this.#firstDrained = (this.#firstDrained + 1) % count;
    return drained;
  }

  /** Publishes the messages and notices of this turn, and wakes the sleeping threads that they are for. */
  flush(): void {
    for (const channel of this.#channels) channel.flush();
    this.notices.flush();
  }

  /**
   * True when another thread has published something that this thread has not taken yet. `Doorbell.arm` asks this
   * before the thread sleeps. Always true once the node is stopping, so that no thread goes to sleep then.
   */
  hasWork(): boolean {
    if (this.stop.isStopping()) return true;
    for (const channel of this.#channels) if (channel.hasWork()) return true;
    return this.notices.hasWork();
  }
}
