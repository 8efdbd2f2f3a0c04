/** Compares counts per request with their limits in bench/limits.json. */

/** Names of the counts, in the order of the table. */
export const countedNames = [
  'systemCallsRead',
  'systemCallsWrite',
  'systemCallsSync',
  'systemCallsOther',
  'turns',
  'wakeups',
  'wakeupsSent',
  'ringMessages',
  'bytesCopied',
  'framesMoved',
  'rowRetries',
  'heapBytes',
  'views',
] as const;
export type CountedName = (typeof countedNames)[number];

export type Counts = Readonly<Record<CountedName, number>>;
/** Limits by load and count. */
export type Limits = Readonly<Record<string, Partial<Counts>>>;

export interface Breach {
  readonly load: string;
  readonly name: CountedName;
  readonly counted: number;
  /** Null if bench/limits.json has no limit for this count, which fails too. */
  readonly limit: number | null;
}

export function breaches(load: string, counts: Counts, limits: Limits): Breach[] {
  const found: Breach[] = [];
  for (const name of countedNames) {
    const limit = limits[load]?.[name] ?? null;
    if (limit === null || counts[name] > limit) found.push({ load, name, counted: counts[name], limit });
  }
  return found;
}

/** Returns the smallest value of each count, because timers and garbage collections add to some rounds only. */
export function smallest(rounds: readonly Counts[]): Counts {
  const least = (name: CountedName) => Math.min(...rounds.map((counts) => counts[name]));
  return Object.fromEntries(countedNames.map((name) => [name, least(name)])) as Counts;
}

/**
 * Returns the limit for a count. For events it is the count times `slack` (1 means exact), rounded up to hundredths.
 * Heap bytes get 50 % more, because they depend on the engine, and copied bytes get 2 % more.
 */
export function limitFor(name: CountedName, counted: number, slack: number): number {
  if (name === 'heapBytes') return Math.ceil(counted * slack * 1.5);
  if (name === 'bytesCopied') return Math.ceil(counted * 1.02);
  return Math.ceil(counted * slack * 100 + 1) / 100;
}

/** Renders the table that is printed after each run, one load per line. */
export function renderCounts(counted: ReadonlyMap<string, Counts>, limits: Limits): string {
  const names = [...counted.keys()];
  const cells = [['per request', ...names]];
  for (const name of countedNames) {
    const line = [name as string];
    for (const load of names) {
      const value = counted.get(load)![name];
      const limit = limits[load]?.[name];
      const mark = limit === undefined ? ' (no limit)' : value > limit ? ` > ${limit} !` : '';
      line.push(`${round(value)}${mark}`);
    }
    cells.push(line);
  }
  // Turned so that each load is a line, because all of them would not fit side by side.
  const turned = cells[0]!.map((_, column) => cells.map((line) => line[column]!));
  const widths = turned[0]!.map((_, column) => Math.max(...turned.map((line) => line[column]!.length)));
  return turned
    .map((line) =>
      line.map((cell, column) => (column === 0 ? cell.padEnd(widths[0]!) : cell.padStart(widths[column]!))).join('  '),
    )
    .join('\n');
}

function round(value: number): string {
  return value >= 100 ? value.toFixed(0) : value.toFixed(2);
}
