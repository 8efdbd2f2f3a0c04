import {
  NO_PARTITIONS,
  partitionsOf,
  type CurrentAssignment,
  type HeldPartitions,
  type Partitions,
  type Reported,
} from './assignment.ts';

/** Where a member should get to. */
export interface Goal {
  readonly epoch: number;
  readonly target: Partitions;
  /** The partitions that the member keeps for now, whatever its target is. See `Confirmations`. */
  readonly unconfirmed: HeldPartitions;
  /** The partitions that were revoked before the member confirmed them, as long as it has not answered. */
  readonly dropped?: HeldPartitions;
  /** Whether the member still subscribes to a key. The target may be older than its subscription. */
  wants(key: string): boolean;
  /** Whether the member may not have a key that it wants. It then waits until that changes, or its target does. */
  isWithheld(key: string): boolean;
  /** Whether no other member stands in the way of giving this partition to the member. */
  isFree(key: string, partition: number): boolean;
}

/**
 * Takes a member one step towards its target. First it gives up what it must, in its old epoch. Then it gets the new epoch, and
 * each new partition as soon as the former holder has given that up. So no partition ever has two owners.
 *
 * Returns `current` itself if nothing changes. The result shares `assigned` with `current` if that stays the same.
 */
export function reconciled(current: CurrentAssignment, goal: Goal, reported: Reported): CurrentAssignment {
  // Dropped partitions that are wanted again return to the member. In the record they would look like any other revocation, so
  // a repeated report would free them.
  const returning = new Map([...(goal.dropped ?? [])].filter(([key]) => goal.wants(key) && !goal.isWithheld(key)));
  if (returning.size === 0) return nextStep(current, goal, reported);
  const assigned = joined(current.assigned, returning);
  const revoked = split(current.revoked, (key) => returning.get(key) ?? NOTHING).lost;
  const unconfirmed = joined(goal.unconfirmed, returning);
  return nextStep({ ...current, assigned, revoked }, { ...goal, unconfirmed }, reported);
}

function nextStep(current: CurrentAssignment, goal: Goal, reported: Reported): CurrentAssignment {
  const isRevoking = current.state === 'revoking' && mayHoldAny(reported, current.revoked);
  let keepsTooMuch = false as boolean;
  const { kept, lost } = split(current.assigned, (key) => {
    if (!goal.wants(key) || goal.isWithheld(key)) return NOTHING;
    // A member finishes one revocation before it follows a newer target.
    if (isRevoking) return current.assigned.get(key)!;
    const staying = new Set(goal.target.get(key));
    const { size } = staying;
    for (const partition of goal.unconfirmed.get(key)?.keys() ?? []) staying.add(partition);
    keepsTooMuch ||= staying.size > size;
    return staying;
  });
  if (isRevoking && lost.size === 0) return current;
  const previousEpoch = current.epoch;
  if (isRevoking || mayHoldAny(reported, lost)) {
    const revoked = isRevoking ? joined(current.revoked, lost) : lost;
    return { epoch: current.epoch, previousEpoch, state: 'revoking', assigned: kept, revoked };
  }
  if (keepsTooMuch) {
    if (lost.size === 0 && current.state !== 'revoking') return current;
    return { epoch: current.epoch, previousEpoch, state: 'waiting', assigned: kept, revoked: NO_PARTITIONS };
  }
  const gained: Growing = new Map();
  let state: CurrentAssignment['state'] = 'stable';
  for (const [key, partitions] of goal.target) {
    if (!goal.wants(key)) continue;
    const held = kept.get(key);
    const isWithheld = goal.isWithheld(key);
    for (const partition of partitions) {
      if (held?.has(partition) === true) continue;
      if (!isWithheld && goal.isFree(key, partition)) put(gained, key, partition, goal.epoch);
      else state = 'waiting';
    }
  }
  const assigned = joined(kept, gained);
  if (assigned === current.assigned && state === current.state && goal.epoch === current.epoch) return current;
  return { epoch: goal.epoch, previousEpoch, state, assigned, revoked: NO_PARTITIONS };
}

type Growing = Map<string, Map<number, number>>;

function mayHoldAny(reported: Reported, held: HeldPartitions): boolean {
  if (held.size === 0) return false;
  return reported?.some(([key, partitions]) => partitions.some((partition) => held.get(key)?.has(partition))) ?? true;
}

export function split(
  held: HeldPartitions,
  toKeep: (key: string) => { has(partition: number): boolean },
): { kept: HeldPartitions; lost: HeldPartitions } {
  const lost: Growing = new Map();
  for (const [key, epochs] of held) {
    const staying = toKeep(key);
    for (const [partition, epoch] of epochs) if (!staying.has(partition)) put(lost, key, partition, epoch);
  }
  if (lost.size === 0) return { kept: held, lost };
  const kept = new Map(held);
  for (const [key, gone] of lost) {
    const rest = [...held.get(key)!].filter(([partition]) => !gone.has(partition));
    if (rest.length === 0) kept.delete(key);
    else kept.set(key, new Map(rest));
  }
  return { kept, lost };
}

/** Returns what a member owns. A partition is the member's until it has confirmed the revocation. */
export function ownedIn({ assigned, revoked }: CurrentAssignment): Partitions {
  return partitionsOf(joined(assigned, revoked));
}

function joined(held: HeldPartitions, added: HeldPartitions): HeldPartitions {
  if (added.size === 0) return held;
  const all = new Map(held);
  for (const [key, epochs] of added) all.set(key, held.has(key) ? new Map([...held.get(key)!, ...epochs]) : epochs);
  return all;
}

function put(held: Growing, key: string, partition: number, epoch: number): void {
  const epochs = held.get(key);
  if (epochs === undefined) held.set(key, new Map([[partition, epoch]]));
  else epochs.set(partition, epoch);
}

const NOTHING: ReadonlySet<number> = new Set();
