import { LogProducers } from '../../../src/log/log_producers.ts';
import { PartitionLog } from '../../../src/log/partition_log.ts';
import { ReplicaRoles } from '../../../src/shard/replicas/replica_roles.ts';
import type { MetadataTruth } from '../checkers/metadata_truth.ts';
import { replaceMethod } from '../planted/planted_bug.ts';
import type { SimThread } from '../ports/sim_thread.ts';
import type { World } from '../ports/world.ts';
import { decodeBatch, type Batch, type TextRecord } from './batches.ts';
import { UNCLEAN } from './topics.ts';

/** The batches of one producer in one partition, up to a marker. */
export interface Stretch {
  readonly first: Batch;
  /** When the first batch was committed. */
  readonly sinceMs: number;
  outcome: 'open' | 'commit' | 'abort';
}

export interface CommittedRecord extends TextRecord {
  readonly offset: number;
  /** All records of a batch have the same. */
  readonly timestamp: number;
  /** Null outside a transaction. */
  readonly stretch: Stretch | null;
}

export const isVisible = ({ stretch }: CommittedRecord): boolean => stretch === null || stretch.outcome === 'commit';

/** Everything that was ever below the high watermark of a partition. Retention and compaction take nothing from it. */
export class CommittedLog {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly records: CommittedRecord[] = [];
  /** By producer id. */
  readonly open = new Map<number, Stretch>();
  endOffset = 0;
  readonly #epochs = new Map<number, number>();

  constructor(topic: string, topicId: string, partition: number) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
  }

  get name(): string {
    return `${this.topic}-${this.partition}`;
  }

  /** Returns false for records of an epoch that the partition has already left behind. */
  add(batch: Batch, nowMs: number): boolean {
    const { producerId, producerEpoch, marker, isTransactional } = batch;
    this.endOffset = batch.nextOffset;
    let stretch = this.open.get(producerId) ?? null;
    if (marker !== null) {
      if (stretch !== null) stretch.outcome = marker;
      this.open.delete(producerId);
    } else if (isTransactional && stretch === null) {
      stretch = { first: batch, sinceMs: nowMs, outcome: 'open' };
      this.open.set(producerId, stretch);
    }
    for (const record of batch.records) this.records.push({ ...record, timestamp: batch.maxTimestamp, stretch });
    const latestEpoch = this.#epochs.get(producerId) ?? -1;
    this.#epochs.set(producerId, Math.max(latestEpoch, producerEpoch));
    return marker !== null || producerEpoch >= latestEpoch;
  }
}

interface Replica {
  readonly node: string;
  readonly topicId: string;
  readonly partition: number;
  /** The last batch that the node has put at each offset, in any of its processes. */
  readonly staged: Map<number, Batch>;
}

/** Builds the committed log of each partition from the batches that replicas stage and the watermarks that they publish. */
export class CommittedLogs {
  /** Called with each batch that a leader stages. */
  appended: (log: CommittedLog, batch: Batch, node: string) => void = () => {};
  /** Called with each batch, when the first node counts it as committed. */
  committed: (log: CommittedLog, batch: Batch, node: string) => void = () => {};
  readonly #world: World;
  readonly #truth: MetadataTruth;
  readonly #logs = new Map<string, CommittedLog>();
  readonly #replicas = new Map<string, Replica>();
  readonly #owners = new WeakMap<PartitionLog | LogProducers, Replica>();

  constructor(world: World, truth: MetadataTruth) {
    this.#world = world;
    this.#truth = truth;
  }

  /** With those of deleted topics. */
  all(): CommittedLog[] {
    return [...this.#logs.values()];
  }

  /** Returns null for a topic that was deleted before anybody asked. */
  of(topicId: string, partition: number): CommittedLog | null {
    const key = `${topicId} ${partition}`;
    const topic = this.#logs.has(key) ? undefined : this.#truth.image.topicById(topicId);
    if (topic !== undefined) this.#logs.set(key, new CommittedLog(topic.name, topicId, partition));
    return this.#logs.get(key) ?? null;
  }

  /** Watches all nodes. The returned function ends that. */
  watch(): () => void {
    const owners = this.#owners;
    const served = this.#served.bind(this);
    const staged = this.#staged.bind(this);
    const published = this.#published.bind(this);
    const ends = [
      replaceMethod(
        ReplicaRoles.prototype,
        'serve',
        (original) =>
          function (this: ReplicaRoles, replica) {
            if (replica.identity.topic !== UNCLEAN) served(replica.identity, replica.log!);
            original.call(this, replica);
          },
      ),
      // A truncation gives a log new producers.
      replaceMethod(
        PartitionLog.prototype,
        'stage',
        (original) =>
          function (this: PartitionLog, ...batches) {
            const replica = owners.get(this);
            if (replica !== undefined) owners.set(this.producers, replica);
            original.apply(this, batches);
          },
      ),
      replaceMethod(
        LogProducers.prototype,
        'stage',
        (original) =>
          function (this: LogProducers, view, at) {
            const replica = owners.get(this);
            if (replica !== undefined) staged(replica, decodeBatch(view, at));
            original.call(this, view, at);
          },
      ),
      replaceMethod(
        PartitionLog.prototype,
        'lastStableOffset',
        (original) =>
          function (this: PartitionLog, highWatermark) {
            published(owners.get(this), highWatermark);
            return original.call(this, highWatermark);
          },
      ),
    ];
    return () => ends.forEach((end) => end());
  }

  #served({ topicId, partition }: Pick<Replica, 'topicId' | 'partition'>, log: PartitionLog): void {
    const node = (this.#world.currentThread as SimThread).name.replace(/#.*/, '');
    const key = `${node} ${topicId} ${partition}`;
    const replica = this.#replicas.get(key) ?? { node, topicId, partition, staged: new Map() };
    this.#replicas.set(key, replica);
    this.#owners.set(log, replica);
  }

  #staged({ node, topicId, partition, staged }: Replica, batch: Batch): void {
    staged.set(batch.baseOffset, batch);
    const isLeader = `node-${this.#truth.partition(topicId, partition)?.leader}` === node;
    if (isLeader) this.appended(this.of(topicId, partition)!, batch, node);
  }

  #published(replica: Replica | undefined, highWatermark: number): void {
    const log = replica === undefined ? null : this.of(replica.topicId, replica.partition);
    if (replica === undefined || log === null) return;
    while (log.endOffset < highWatermark) {
      const batch = replica.staged.get(log.endOffset);
      if (batch === undefined) throw new Error(`${replica.node} never had offset ${log.endOffset} of ${log.name}`);
      const { baseOffset, producerId, producerEpoch, marker, records } = batch;
      const place = `${log.name} at ${baseOffset}, producer ${producerId} in epoch ${producerEpoch}`;
      this.#world.note(() => `committed: ${place}: ${marker ?? JSON.stringify(records.map(({ value }) => value))}`);
      if (!log.add(batch, this.#world.nowMs)) this.#world.violate('I7 a fenced producer has written', place);
      this.committed(log, batch, replica.node);
    }
  }
}
