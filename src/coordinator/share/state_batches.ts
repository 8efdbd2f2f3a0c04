import type { StateBatch } from '../../protocol/share_partition.ts';

/**
 * Returns the batches after a change: ascending, without overlaps, and without offsets below `startOffset`.
 *
 * Where batches overlap, the higher delivery count wins, and then the higher state. So the order of changes does not matter,
 * and a write that comes late or twice does no harm. Apache Kafka loads the same log by the same rule.
 *
 * @param known a result of this function
 * @param added in any order
 */
export function combine(known: readonly StateBatch[], added: readonly StateBatch[], startOffset: number): StateBatch[] {
  const kept = known.slice(firstIndex(known, ({ lastOffset }) => lastOffset >= startOffset));
  if (kept.length > 0 && kept[0]!.firstOffset < startOffset) kept[0] = { ...kept[0]!, firstOffset: startOffset };
  const changes = ordered(added);
  if (changes.length === 0) return kept;
  // Only the batches that the changes touch are merged. To merge 50,000 anew for each record would block the shard.
  const from = firstIndex(kept, ({ lastOffset }) => lastOffset >= changes[0]!.firstOffset - 1);
  const beyond = firstIndex(kept, ({ firstOffset }) => firstOffset - 1 > changes.at(-1)!.lastOffset);
  const to = Math.max(from, beyond);
  return kept.slice(0, from).concat(overlay(kept.slice(from, to), changes, startOffset), kept.slice(to));
}

/** Returns the index of the first batch that passes the test, or the length. All later batches must pass it too. */
function firstIndex(batches: readonly StateBatch[], passes: (batch: StateBatch) => boolean): number {
  let [low, high] = [0, batches.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(batches[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}

function ordered(batches: readonly StateBatch[]): readonly StateBatch[] {
  if (batches.length <= 1) return batches;
  const half = batches.length >> 1;
  return overlay(ordered(batches.slice(0, half)), ordered(batches.slice(half)), 0);
}

/** Merges two lists that are each ascending and without overlaps. */
function overlay(left: readonly StateBatch[], right: readonly StateBatch[], startOffset: number): StateBatch[] {
  const merged: StateBatch[] = [];
  let [inLeft, inRight] = [0, 0];
  for (let offset = startOffset; ;) {
    while (isBehind(left[inLeft], offset)) inLeft++;
    while (isBehind(right[inRight], offset)) inRight++;
    const [one, other] = [left[inLeft], right[inRight]];
    if (one === undefined && other === undefined) return merged;
    const firstOffset = Math.max(offset, Math.min(one?.firstOffset ?? Infinity, other?.firstOffset ?? Infinity));
    const lastOffset = Math.min(lastAlike(one, firstOffset), lastAlike(other, firstOffset));
    const covers = (batch: StateBatch | undefined): batch is StateBatch =>
      batch !== undefined && batch.firstOffset <= firstOffset;
    const winner = covers(one) && !(covers(other) && compare(other, one) > 0) ? one : other!;
    append(merged, winner, firstOffset, lastOffset);
    offset = lastOffset + 1;
  }
}

/** Whether the batch has no offset from `offset` on. */
function isBehind(batch: StateBatch | undefined, offset: number): boolean {
  return batch !== undefined && batch.lastOffset < Math.max(offset, batch.firstOffset);
}

/** Returns the last offset for which the batch says the same as for `offset`, which may lie in front of it. */
function lastAlike(batch: StateBatch | undefined, offset: number): number {
  if (batch === undefined) return Infinity;
  return batch.firstOffset > offset ? batch.firstOffset - 1 : batch.lastOffset;
}

function append(merged: StateBatch[], like: StateBatch, firstOffset: number, lastOffset: number): void {
  const previous = merged.at(-1);
  const continues = previous?.lastOffset === firstOffset - 1 && compare(previous, like) === 0;
  const { deliveryState, deliveryCount } = like;
  merged.push({
    firstOffset: continues ? merged.pop()!.firstOffset : firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount,
  });
}

function compare(one: StateBatch, other: StateBatch): number {
  return one.deliveryCount - other.deliveryCount || one.deliveryState - other.deliveryState;
}
