/** The figures that the release gate guards besides the work per CPU-second. For all of them, less is better. */
import { valuesOf, type LoadRowResult, type RowResult, type StateRowResult, type TargetResult } from './result.ts';

export interface Cost {
  readonly name: string;
  readonly values: readonly number[];
  /** What the values are divided by, from the same run. Empty if there is nothing to compare them with. */
  readonly reference: readonly number[];
  /** Memory varies less than time, and does not depend on the speed of the processor. */
  readonly isMemory: boolean;
}

/** The guarded figures of each state row. */
const FIGURES: Readonly<Record<string, RegExp>> = {
  start: /^CPU$/,
  rest: /^resident memory$/,
  memory: /^resident memory$/,
  'partitions-5000': /^CPU of both$/,
  'partitions-20000': /^CPU of both$/,
  replication: /^CPU for 1 GB/,
};

export function guardedCosts(row: RowResult): Cost[] {
  return row.kind === 'state' ? costsOfState(row) : costsOfShards(row);
}

function costsOfState({ name: row, targets }: StateRowResult): Cost[] {
  const limit = targets.find(({ name }) => name === 'limit');
  const guarded = targets[0]?.figures.filter(({ name }) => FIGURES[row]?.test(name)) ?? [];
  return guarded.map(({ name, unit, values }) => ({
    name,
    values,
    reference: limit?.figures.find((figure) => figure.name === name)?.values ?? [],
    isMemory: unit === 'MiB',
  }));
}

/** Compares the CPU time of a request on several shards with that on one. */
function costsOfShards({ targets }: LoadRowResult): Cost[] {
  const microseconds = (target: TargetResult): number[] =>
    valuesOf(target, 'requestsPerCpuSecond').map((requests) => 1e6 / requests);
  return targets
    .filter(({ name }) => name.endsWith(' shards'))
    .map((target) => ({
      name: target.name,
      values: microseconds(target),
      reference: microseconds(targets[0]!),
      isMemory: false,
    }));
}
