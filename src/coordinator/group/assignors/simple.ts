import type { Work } from '../../step_queue.ts';
import type { Partitions } from '../assigned/assignment.ts';

export interface Sharer {
  readonly id: string;
  /** The ids of the topics that it subscribes to. */
  readonly topics: readonly string[];
  /** Its last target. */
  readonly target: Partitions;
}

/**
 * Assigns the partitions of a share group (KIP-932). Topics with the same subscribers form a pool. If a pool has more partitions
 * than members, each partition gets one member. Otherwise each member gets one partition. Either way the numbers differ by
 * at most one, and as many pairs as possible stay.
 *
 * @param partitions those that may be assigned
 */
export function* simpleAssignor(
  members: readonly Sharer[],
  partitions: Partitions,
): Work<ReadonlyMap<string, Partitions>> {
  const subscribers = new Map<string, number[]>();
  for (const [at, { topics }] of members.entries()) {
    for (const topic of topics) if (subscribers.get(topic)?.push(at) === undefined) subscribers.set(topic, [at]);
    yield 1 + topics.length / 8;
  }
  const targets = members.map(() => new Map<string, number[]>());
  for (const pool of Map.groupBy(subscribers.keys(), (topic) => subscribers.get(topic)!.join()).values()) {
    const sharers = subscribers.get(pool[0]!)!;
    const places = pool.flatMap((topic) => (partitions.get(topic) ?? []).map((partition) => ({ topic, partition })));
    const indexes = new Map(places.map(({ topic, partition }, at) => [`${partition} ${topic}`, at]));
    const former: [sharer: number, place: number][] = [];
    for (const [sharer, at] of sharers.entries()) {
      for (const topic of pool) {
        for (const partition of members[at]!.target.get(topic) ?? []) {
          const place = indexes.get(`${partition} ${topic}`);
          if (place !== undefined) former.push([sharer, place]);
        }
      }
      yield 1 + pool.length / 8;
    }
    const pairs =
      places.length >= sharers.length
        ? spread(
            places.length,
            sharers.length,
            former.map(([sharer, place]) => [place, sharer]),
          ).map((sharer, place) => [sharer, place] as const)
        : spread(places.length > 0 ? sharers.length : 0, places.length, former).map(
            (place, sharer) => [sharer, place] as const,
          );
    for (const [sharer, place] of pairs) {
      const { topic, partition } = places[place]!;
      const target = targets[sharers[sharer]!]!;
      if (target.get(topic)?.push(partition) === undefined) target.set(topic, [partition]);
    }
    yield places.length / 4;
  }
  return new Map(members.map(({ id }, at) => [id, targets[at]!]));
}

/** Puts each item into a bucket, so that their sizes differ by at most one. Returns the bucket of each item. */
function spread(
  items: number,
  buckets: number,
  former: readonly (readonly [item: number, bucket: number])[],
): number[] {
  const chosen = new Array<number>(items).fill(-1);
  const sizes = new Array<number>(buckets).fill(0);
  const least = Math.floor(items / buckets);
  let larger = items % buckets;
  const put = (item: number, bucket: number): boolean => {
    const size = sizes[bucket]!;
    if (size > least || (size === least && larger === 0)) return false;
    if (size === least) larger--;
    sizes[bucket]!++;
    chosen[item] = bucket;
    return true;
  };
  for (const [item, bucket] of former) if (chosen[item] === -1) put(item, bucket);
  for (let item = 0, bucket = 0; item < items; item++) {
    // Taking turns spreads the partitions of each topic over the members.
    while (chosen[item] === -1) put(item, bucket++ % buckets);
  }
  return chosen;
}
