import { youngMap } from '../base/short_lived.ts';
import type { ProducerId } from './producer_id.ts';

/**
 * Values by their producer id, in the order in which they were added. As the key of a `Map`, a producer id is a number on
 * the heap, which V8 hashes in C++ and compares through a pointer. That took an eighth of the time of large transactions.
 * So the key is the low bits of the id, and only if those are taken, the id as text.
 */
export class ProducerMap<Value extends { readonly producerId: ProducerId }> {
  #values = new Map<number | string, Value>();
  /** Number of keys that are text. */
  #collisions = 0;

  get size(): number {
    return this.#values.size;
  }

  values(): IterableIterator<Value> {
    return this.#values.values();
  }

  get(producerId: ProducerId): Value | undefined {
    const value = this.#values.get(lowBitsOf(producerId));
    if (value !== undefined && value.producerId === producerId) return value;
    return this.#collisions === 0 ? undefined : this.#values.get(String(producerId));
  }

  /** @param value its producer must not have one yet */
  add(value: Value): void {
    const lowBits = lowBitsOf(value.producerId);
    const isTaken = this.#values.has(lowBits);
    if (isTaken) this.#collisions++;
    this.#values = youngMap(this.#values).set(isTaken ? String(value.producerId) : lowBits, value);
  }

  delete(producerId: ProducerId): void {
    const lowBits = lowBitsOf(producerId);
    const value = this.#values.get(lowBits);
    if (value !== undefined && value.producerId === producerId) this.#values.delete(lowBits);
    else if (this.#values.delete(String(producerId))) this.#collisions--;
  }
}

/** V8 stores a number of 30 bits in place on every machine. */
function lowBitsOf(producerId: ProducerId): number {
  return typeof producerId === 'number' ? producerId & 0x3fff_ffff : -1;
}
