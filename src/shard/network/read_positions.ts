import { ReadPosition } from '../../log/read_position.ts';

/**
 * Positions at which the reads of one connection ended, because the next reads usually continue there. Keeps a few for
 * each partition, since several consumers may share a connection. With very many partitions the oldest are dropped.
 */
export class ReadPositions {
  readonly #bySlot = new Map<number, ReadPosition[]>();
  readonly #budget: PositionBudget;

  constructor(budget: PositionBudget) {
    this.#budget = budget;
  }

  /**
   * Returns the position for this offset in the row's log. If there is none, returns one that may be overwritten.
   *
   * If two reads have ended at this offset, only one position is kept. When the client comes back to the same records,
   * because they were damaged, there must be none: records that are looked up are checked.
   */
  of(slot: number, offset: number): ReadPosition {
    let positions = this.#bySlot.get(slot);
    if (positions === undefined) {
      if (this.#bySlot.size >= PARTITIONS_MAX) this.#bySlot.delete(this.#bySlot.keys().next().value!);
      else this.#countPartition();
      positions = [];
      this.#bySlot.set(slot, positions);
    }
    let known: ReadPosition | null = null;
    for (const position of positions) {
      if (position.offset !== offset) continue;
      if (known === null) known = position;
      else {
        known.isLookedUp ||= position.isLookedUp;
        position.clear();
      }
    }
    if (known !== null) return known;
    for (const position of positions) if (position.offset < 0) return position;
    const free = positions.length < POSITIONS_MAX ? new ReadPosition() : positions.shift()!;
    free.clear();
    positions.push(free);
    return free;
  }

  /** Forgets all positions. Later reads look their offsets up. */
  clear(): void {
    this.#budget.freePartitions += this.#bySlot.size;
    this.#budget.holders.delete(this);
    this.#bySlot.clear();
  }

  #countPartition(): void {
    const budget = this.#budget;
    if (budget.freePartitions === 0) budget.holders.values().next().value!.clear();
    budget.freePartitions--;
    budget.holders.add(this);
  }
}

/** Limits the positions of all connections of a shard. When it is used up, the oldest holder loses its positions. */
export class PositionBudget {
  /** Each takes 300 to 600 bytes. */
  freePartitions = 256 * 1024;
  readonly holders = new Set<ReadPositions>();
}

const PARTITIONS_MAX = 4096;
/** Positions kept for each partition. */
const POSITIONS_MAX = 4;
