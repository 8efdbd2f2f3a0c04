import type { TopicPartitions } from '../../partition/transaction_verifier.ts';

/** The partitions of a transaction. Immutable: a larger set shares the topics that have not changed. */
export class PartitionSet {
  static readonly EMPTY = new PartitionSet([]);

  /** Sorted by name. Each has at least one partition, and its partitions are sorted too. */
  readonly topics: readonly TopicPartitions[];
  /** Number of partitions. */
  readonly size: number;
  /** Length of all topic names together. */
  readonly nameLength: number;

  private constructor(topics: readonly TopicPartitions[]) {
    this.topics = topics;
    this.size = topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
    this.nameLength = topics.reduce((sum, { name }) => sum + name.length, 0);
  }

  has(name: string, partition: number): boolean {
    const topic = this.topics[firstNotBelow(this.topics, (other) => other.name < name)];
    if (topic?.name !== name) return false;
    return topic.partitions[firstNotBelow(topic.partitions, (other) => other < partition)] === partition;
  }

  hasAll(topics: readonly TopicPartitions[]): boolean {
    return topics.every(({ name, partitions }) => partitions.every((partition) => this.has(name, partition)));
  }

  /** Returns the union with `added`, which may be in any order and repeat topics and partitions. */
  with(added: readonly TopicPartitions[]): PartitionSet {
    if (this.size === 0 && added.length === 1 && added[0]!.partitions.length === 1) {
      return new PartitionSet([{ name: added[0]!.name, partitions: added[0]!.partitions }]);
    }
    const missing = new Map<string, Set<number>>();
    for (const { name, partitions } of added) {
      for (const partition of partitions) {
        if (!this.has(name, partition)) missing.set(name, (missing.get(name) ?? new Set<number>()).add(partition));
      }
    }
    if (missing.size === 0) return this;
    // Both sorts get one long sorted run and a short rest, which takes them linear time.
    const topics = this.topics.map((topic) => {
      const more = missing.get(topic.name);
      missing.delete(topic.name);
      return more === undefined ? topic : sortedTopic(topic.name, [...topic.partitions, ...more]);
    });
    for (const [name, partitions] of missing) topics.push(sortedTopic(name, [...partitions]));
    return new PartitionSet(topics.toSorted((one, other) => (one.name < other.name ? -1 : 1)));
  }
}

function sortedTopic(name: string, partitions: readonly number[]): TopicPartitions {
  return { name, partitions: partitions.toSorted((one, other) => one - other) };
}

/** Returns the first index of a sorted array at which `isBelow` is false. */
function firstNotBelow<Element>(sorted: readonly Element[], isBelow: (element: Element) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBelow(sorted[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
