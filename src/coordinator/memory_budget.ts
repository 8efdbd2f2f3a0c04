/**
 * The memory that one kind of state takes in a shard, as an estimate that errs on the high side. Clients decide how much
 * state there is, and the heap of a shard has a fixed size. So each kind rejects what would exceed its limits.
 */
export class MemoryBudget {
  usedBytes = 0;
}

/** The share of a budget that the state of one partition uses. */
export class MemoryAccount {
  readonly #budget: MemoryBudget;
  #bytes = 0;
  #isClosed = false;

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  get usedBytes(): number {
    return this.#bytes;
  }

  /** @param bytes negative if memory was freed */
  add(bytes: number): void {
    if (this.#isClosed) return;
    this.#bytes += bytes;
    this.#budget.usedBytes += bytes;
  }

  /** Returns the whole share. Outcomes of records in flight may still change the state, which no longer counts. */
  close(): void {
    this.add(-this.#bytes);
    this.#isClosed = true;
  }
}

/** Returns the memory of a string. V8 takes two bytes for each character if one of them is not in Latin-1. */
export function textBytes(text: string | null): number {
  if (text === null || text === '') return 0;
  return TEXT_HEAD_BYTES + (BEYOND_LATIN_1.test(text) ? 2 : 1) * text.length;
}

const TEXT_HEAD_BYTES = 24;
const BEYOND_LATIN_1 = /[\u0100-\uffff]/;
