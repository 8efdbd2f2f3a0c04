import { comparePartitions } from '../../../admin/partitions.ts';
import type { FetchedEnds } from '../../../admin/records/record_reader.ts';
import type { TopicPartition } from '../../../admin/shapes/topics.ts';
import type { Clock } from '../../../port/clock.ts';
import { heldWarning } from './spans.ts';

/** The oldest open transaction of a partition. */
interface Hold {
  readonly place: TopicPartition;
  /** The last stable offset, which moves when the transaction ends. Null until a fetch has shown it. */
  readonly offset: number | null;
  /** Monotonic. −Infinity if the transaction is older than the stream. */
  readonly sinceMs: number;
  readonly isReported: boolean;
}

/** Knows the partitions of a live stream whose newest records an open transaction holds back. */
export class Holds {
  /** How often a partition has entered or left the warning. */
  changes = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By partition. */
  readonly #holds = new Map<number, Hold>();

  /** @param atStart the partitions that are held back when the stream begins */
  constructor(clock: Pick<Clock, 'monotonicMs'>, atStart: readonly TopicPartition[]) {
    this.#clock = clock;
    for (const place of atStart) {
      this.#holds.set(place.partition, { place, offset: null, sinceMs: -Infinity, isReported: true });
    }
  }

  /** Takes the ends that a fetch has shown. Returns true if that changes the warning. */
  readonly note = (place: TopicPartition, { lastStableOffset: offset, highWatermark }: FetchedEnds): boolean => {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#holds.get(place.partition);
    const isOpen = offset >= 0 && offset < highWatermark;
    const sinceMs = before?.offset === offset || before?.offset === null ? before.sinceMs : nowMs;
    const isReported = isOpen && nowMs - sinceMs >= HELD_MS;
    if (isOpen) this.#holds.set(place.partition, { place, offset, sinceMs, isReported });
    else this.#holds.delete(place.partition);
    if (isReported === (before?.isReported ?? false)) return false;
    this.changes++;
    return true;
  };

  warnings(): string[] {
    const held = [...this.#holds.values()].flatMap(({ place, isReported }) => (isReported ? place : []));
    return held.length === 0 ? [] : [heldWarning(held.sort(comparePartitions))];
  }
}

/** A busy transactional producer nearly always has a transaction open, so only one that lasts is worth a warning. */
const HELD_MS = 5000;
