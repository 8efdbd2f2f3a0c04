import type { FetchedEnds } from '../../../admin/records/record_reader.ts';
import type { TopicPartition } from '../../../admin/shapes/topics.ts';
import type { Clock } from '../../../port/clock.ts';
import { heldWarning } from './spans.ts';

/** Knows the partitions of a live stream whose newest records an open transaction holds back. */
export class Holds {
  /** How often a partition has entered or left the warning. */
  changes = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #reported: Map<number, TopicPartition>;
  /** By partition: since when its last stable offset has stood below its high watermark. */
  readonly #stands = new Map<number, { readonly offset: number; readonly sinceMs: number }>();

  /** @param atStart the partitions that are held back when the stream begins */
  constructor(clock: Pick<Clock, 'monotonicMs'>, atStart: readonly TopicPartition[]) {
    this.#clock = clock;
    this.#reported = new Map(atStart.map((one) => [one.partition, one]));
  }

  /** Takes the ends that a fetch has shown. Returns true if that changes the warning. */
  readonly note = (place: TopicPartition, { lastStableOffset: offset, highWatermark }: FetchedEnds): boolean => {
    const { partition } = place;
    const nowMs = this.#clock.monotonicMs();
    const before = this.#stands.get(partition);
    const isOpen = offset >= 0 && offset < highWatermark;
    if (!isOpen) this.#stands.delete(partition);
    else if (before?.offset !== offset) this.#stands.set(partition, { offset, sinceMs: nowMs });
    const wasHeld = this.#reported.has(partition);
    const isHeld =
      isOpen && (before ? before.offset === offset && (wasHeld || nowMs - before.sinceMs >= HELD_MS) : wasHeld);
    if (isHeld === wasHeld) return false;
    if (isHeld) this.#reported.set(partition, place);
    else this.#reported.delete(partition);
    this.changes++;
    return true;
  };

  warnings(): string[] {
    const held = [...this.#reported.values()].sort((one, other) => one.partition - other.partition);
    return held.length === 0 ? [] : [heldWarning(held)];
  }
}

/** A busy transactional producer nearly always has a transaction open, so only one that lasts is worth a warning. */
const HELD_MS = 5000;
