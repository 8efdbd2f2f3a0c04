import type { Uuid } from '../base/uuid.ts';

/**
 * A topic in the image of a thread. It has only the facts that rarely change. The state of a partition is in shared
 * memory, at the partition's slot: offsets and owner in the partition table, leader and replicas in the partition
 * columns.
 */
export class TopicImage {
  readonly name: string;
  /** The name in UTF-8. Used in responses, and to find the topic without decoding the name in a request. */
  readonly nameBytes: Uint8Array;
  readonly id: Uuid;
  /** The id as four 32-bit words, most significant first. Requests are compared with it without creating a text. */
  readonly idWords: Int32Array;
  readonly isInternal: boolean;
  /** Slots by partition index; -1 for partitions that do not exist. */
  slots = noSlots;
  /**
   * The array of which `slots` is the front part. Partitions are added one at a time, so it grows by doubling. Copying
   * all slots for each new partition would take quadratic time.
   */
  #space = noSlots;
  /** Configs of the topic, without the broker's defaults. `ConfigsImage` changes this map in place. */
  readonly configs: ReadonlyMap<string, string>;

  constructor(
    name: string,
    nameBytes: Uint8Array,
    id: Uuid,
    idWords: Int32Array,
    configs: ReadonlyMap<string, string>,
  ) {
    this.name = name;
    this.nameBytes = nameBytes;
    this.id = id;
    this.idWords = idWords;
    this.configs = configs;
    this.isInternal = isCoordinatorTopic(name);
  }

  get partitionCount(): number {
    return this.slots.length;
  }

  /** Returns the slot of a partition, or -1 if it does not exist. */
  slotOf(partitionIndex: number): number {
    return partitionIndex >= 0 && partitionIndex < this.slots.length ? this.slots[partitionIndex]! : -1;
  }

  addPartition(partitionIndex: number, slot: number): void {
    if (partitionIndex >= this.slots.length) this.#grow(partitionIndex + 1);
    this.slots[partitionIndex] = slot;
  }

  #grow(count: number): void {
    if (count > this.#space.length) {
      const length = count <= EXACT_MAX ? count : Math.max(count, this.#space.length * 2);
      this.#space = new Int32Array(length).fill(-1);
      this.#space.set(this.slots);
    }
    this.slots = count === this.#space.length ? this.#space : this.#space.subarray(0, count);
  }
}

/**
 * Returns a key that is the same for topics whose metrics would have the same name, because metric names replace '.' by
 * '_'. Only one topic with each key may exist.
 */
export function collisionKey(name: string): string {
  return name.replaceAll('.', '_');
}

const noSlots = new Int32Array(0);
/**
 * Up to this length the array has exactly the needed size. V8 keeps such small arrays in its heap, and creating a view
 * of their front part would move them out of it.
 */
const EXACT_MAX = 16;

/** Stores consumer groups and their offsets. */
export const OFFSETS_TOPIC = '__consumer_offsets';
/** Stores the state of each transactional id. */
export const TRANSACTIONS_TOPIC = '__transaction_state';
/** Stores which records each share group has dealt with. */
export const SHARE_STATE_TOPIC = '__share_group_state';

/**
 * A topic in which coordinators store their state; Kafka calls it internal. The broker creates it at first use, and
 * chooses its replicas. Clients cannot write to it.
 */
export type CoordinatorTopic = typeof OFFSETS_TOPIC | typeof TRANSACTIONS_TOPIC | typeof SHARE_STATE_TOPIC;

export function isCoordinatorTopic(name: string | null): name is CoordinatorTopic {
  return name === OFFSETS_TOPIC || name === TRANSACTIONS_TOPIC || name === SHARE_STATE_TOPIC;
}
