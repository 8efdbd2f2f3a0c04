import { textKeyOf } from '../../base/seeded_map.ts';
import { textBytes } from '../memory_budget.ts';
import { TimelineMap, type Changed, type Timeline } from '../timeline.ts';
import { offsetBytes, type CommittedOffsets, type OffsetEntry, type OffsetFacts } from './committed_offsets.ts';
import { objectBytes, type GroupAccount } from './group_budget.ts';
import { partitionKey } from './group_records.ts';

interface PendingOffset extends OffsetEntry {
  readonly producerId: number;
  readonly group: string;
  /** True if a later record of the log has taken effect for the partition. This offset then never does. */
  isOvertaken: boolean;
}

/**
 * By partition with topic. The offsets of a partition are in the order of the log, with one for each producer. The overtaken ones
 * come first. A list changes in place, because a copy would stay in memory for each record that waits for the followers.
 */
type GroupOffsets = TimelineMap<string, PendingOffset[]>;
/** The offsets of a transaction, by partition with topic and group. */
type ProducerOffsets = TimelineMap<string, PendingOffset>;

/**
 * Offsets that were committed inside transactions which have not ended. They take effect when the transaction is
 * committed. Until then, the present offsets of the same partitions do not expire (KIP-98, KIP-447).
 *
 * Of all offsets that take effect for a partition, the one whose record is last in the log counts, wherever the markers
 * are. Compaction keeps the same one.
 */
export class TransactionalOffsets {
  readonly #timeline: Timeline;
  readonly #committed: CommittedOffsets;
  readonly #byGroup: TimelineMap<string, GroupOffsets>;
  /** By the text key of the producer id, which a client can choose if transactions are not verified. */
  readonly #byProducer: TimelineMap<string, ProducerOffsets>;
  readonly #charge: Changed<string, PendingOffset>;

  constructor(timeline: Timeline, committed: CommittedOffsets, account: GroupAccount) {
    this.#timeline = timeline;
    this.#committed = committed;
    this.#charge = (_place, old, now) => account.addPending(bytesOf(now) - bytesOf(old));
    const sign = (old: unknown): number => (old === undefined ? 1 : -1);
    this.#byGroup = new TimelineMap(timeline, (group, old) =>
      account.addPending(sign(old) * (3 * objectBytes.map + textBytes(group))),
    );
    this.#byProducer = new TimelineMap(timeline, (_id, old) => account.addPending(sign(old) * 2 * objectBytes.map));
  }

  /** Whether an open transaction may still change what the group has committed for the partition. */
  has(group: string, topic: string, partition: number): boolean {
    return this.#byGroup.get(group)?.get(partitionKey(topic, partition)) !== undefined;
  }

  /** Like `has`, but a transaction also counts while its marker is not committed. Clients read the old offset then. */
  isUnstable(group: string, topic: string, partition: number): boolean {
    if (this.has(group, topic, partition)) return true;
    return this.#byGroup.committed(group)?.committed(partitionKey(topic, partition)) !== undefined;
  }

  /** Returns the pending offset of the partition whose record is last in the log. */
  newest(group: string, topic: string, partition: number): OffsetFacts | undefined {
    return this.#pending(group, partitionKey(topic, partition)).at(-1)?.facts;
  }

  /** Returns the pending offset of the partition whose record is first in the log. */
  oldest(group: string, topic: string, partition: number): OffsetFacts | undefined {
    return this.#pending(group, partitionKey(topic, partition))[0]?.facts;
  }

  countOf(producerId: number): number {
    return this.#byProducer.get(textKeyOf(producerId))?.size ?? 0;
  }

  hasGroup(group: string): boolean {
    return this.#byGroup.get(group) !== undefined;
  }

  /** Yields the groups with offsets in open transactions. */
  *groups(): Iterable<string> {
    for (const [group] of this.#byGroup.entries()) yield group;
  }

  /** Yields the last pending offset of each partition of the group. Offsets may change between two results. */
  *of(group: string): Iterable<OffsetEntry> {
    for (const [, offsets] of this.#byGroup.get(group)?.entries() ?? []) yield offsets.at(-1)!;
  }

  add(producerId: number, group: string, topic: string, partition: number, facts: OffsetFacts): void {
    const key = partitionKey(topic, partition);
    const place = `${key}/${group}`;
    const producer = textKeyOf(producerId);
    const former = this.#byProducer.get(producer)?.get(place);
    if (former !== undefined) this.#drop(former);
    const offset = { producerId, group, topic, partition, facts, isOvertaken: false };
    let own = this.#byProducer.get(producer);
    if (own === undefined) this.#byProducer.set(producer, (own = new TimelineMap(this.#timeline, this.#charge)));
    own.set(place, offset);
    let ofGroup = this.#byGroup.get(group);
    if (ofGroup === undefined) this.#byGroup.set(group, (ofGroup = new TimelineMap(this.#timeline)));
    const offsets = ofGroup.get(key);
    if (offsets === undefined) return ofGroup.set(key, [offset]);
    offsets.push(offset);
    this.#onRevert(() => offsets.pop());
  }

  /** Notes that an offset was committed for the partition outside a transaction. */
  overtake(group: string, topic: string, partition: number): void {
    if (!this.hasGroup(group)) return;
    const offsets = this.#pending(group, partitionKey(topic, partition));
    this.#overtakeBefore(offsets, offsets.length);
  }

  /** Removes the pending offsets of a partition. Their transactions stay open. */
  remove(group: string, topic: string, partition: number): void {
    if (!this.has(group, topic, partition)) return;
    for (const offset of this.#pending(group, partitionKey(topic, partition)).toReversed()) this.#drop(offset);
  }

  end(producerId: number, isCommit: boolean): void {
    for (const [, offset] of this.#byProducer.get(textKeyOf(producerId))?.entries() ?? []) {
      const { group, topic, partition, facts } = offset;
      if (isCommit && !offset.isOvertaken) {
        this.#committed.put(group, topic, partition, { ...facts, isTransactional: true });
        const offsets = this.#pending(group, partitionKey(topic, partition));
        this.#overtakeBefore(offsets, offsets.indexOf(offset));
      }
      this.#drop(offset);
    }
  }

  #pending(group: string, key: string): readonly PendingOffset[] {
    return this.#byGroup.get(group)?.get(key) ?? [];
  }

  #overtakeBefore(offsets: readonly PendingOffset[], end: number): void {
    let start = end;
    while (start > 0 && !offsets[start - 1]!.isOvertaken) offsets[--start]!.isOvertaken = true;
    if (start === end) return;
    this.#onRevert(() => {
      for (let at = start; at < end; at++) offsets[at]!.isOvertaken = false;
    });
  }

  #drop(offset: PendingOffset): void {
    const { producerId, group, topic, partition } = offset;
    const key = partitionKey(topic, partition);
    const own = this.#byProducer.get(textKeyOf(producerId))!;
    own.delete(`${key}/${group}`);
    if (own.size === 0) this.#byProducer.delete(textKeyOf(producerId));
    const ofGroup = this.#byGroup.get(group)!;
    const offsets = ofGroup.get(key)!;
    if (offsets.length > 1) {
      const at = offsets.lastIndexOf(offset);
      offsets.splice(at, 1);
      return this.#onRevert(() => offsets.splice(at, 0, offset));
    }
    ofGroup.delete(key);
    if (ofGroup.size === 0) this.#byGroup.delete(group);
  }

  /** The newest change is reverted first, so `revert` finds a list as its own change has left it. */
  #onRevert(revert: () => void): void {
    this.#timeline.add({ commit() {}, revert });
  }
}

/** Returns the memory of a pending offset with its keys. */
export function pendingBytes(group: string, topic: string, metadata: string): number {
  return offsetBytes(metadata) + objectBytes.pending + 2 * textBytes(group) + 3 * textBytes(topic);
}

function bytesOf(offset: PendingOffset | undefined): number {
  return offset === undefined ? 0 : pendingBytes(offset.group, offset.topic, offset.facts.metadata);
}
