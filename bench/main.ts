/**
 * `npm run bench`: measures how fast this broker is, and checks that it has not become slower. It runs the rows of
 * `rows.ts` against the broker, the machine's own limit and, if one is named, another broker. The result is a table on
 * the terminal, and a JSON file and an HTML page in bench/results/. Options run one of the gates instead.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, release, tmpdir, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { defaultShards } from '../src/config/build_node_config.ts';
import { git } from './base_tree.ts';
import { baselineCosts, baselineRows, compareWithBaseline, type Baseline } from './baseline.ts';
import { runCountGate } from './count_gate.ts';
import type { BrokerAddress } from './load/session.ts';
import { runMatrix } from './matrix.ts';
import { TIME_LIMITS } from './measure/pairs.ts';
import { Progress } from './progress.ts';
import { renderPage } from './report/page.ts';
import { renderTable } from './report/table.ts';
import { RESULT_FORMAT, type BenchResult, type RowResult } from './result.ts';
import { benchRows, fullRows, quickRows, type BenchRow, type LoadRow } from './rows.ts';
import { runTimeGate } from './time_gate.ts';

const USAGE = `Usage: npm run bench -- [options]

Measures this broker and, for comparison, the machine's own limit: a bare Node program that moves the same bytes.

What to measure
  (no option)              every row, in about half an hour; writes a table, and a JSON file and an HTML page to bench/results/
  --only PATTERN           only rows whose name matches this regular expression
  --full                   also the row queues, and every combination of batch size, partitions, connections, acks and
                           compression; takes hours
  --seconds N (2)          length of each run
  --repetitions N (3)      runs of each row
  --difference PERCENT (5) smallest difference you care about; if noise could hide it, the result is "inconclusive"
  --directory DIR (${tmpdir()})  directory for the data of the run

This broker
  --shards N               number of shards; default: the broker's own choice for this machine
  --override KEY=VALUE     a setting of the broker; may be repeated

Comparisons
  --against HOST:PORT      run the same load against another broker, too
  --pid PID                process id of that broker, to measure its CPU time and memory
  --against-kafka DIR      start Apache Kafka from the unpacked release in DIR and run the same load against it
  --warm-up SECONDS (60)   load on the other broker before it is measured, so that its JVM has compiled the code
  --compare FILE           show an earlier result (JSON file) next to this one

Gates: exit with code 1 and name what got worse
  --counts                 compare exact counts per request with the limits in bench/limits.json
  --write-limits           with --counts: write new limits from the counts of this run
  --quick                  about a minute: compare the CPU time of four rows with an earlier commit, in pairs of runs
  --base COMMIT            with --quick: the commit to compare with
  --pairs N (7)            with --quick: pairs of runs for each row
  --others CORES (${TIME_LIMITS.othersMax})     with --quick: if other programs use more cores than this, the result is "inconclusive"
  --gate                   compare every row with bench/baseline.json; needs a quiet machine; meant for releases
  --update-baseline        measure the rows and write their ratios and costs to bench/baseline.json

Rows: ${benchRows.map((row) => row.name).join(', ')}`;

const RESULTS = fileURLToPath(new URL('./results/', import.meta.url));
const BASELINE = fileURLToPath(new URL('./baseline.json', import.meta.url));

const text = (value: string) => ({ type: 'string', default: value }) as const;
const flag = { type: 'boolean', default: false } as const;
const progress = new Progress(process.stderr);
// Exit normally on these signals, so that exit handlers stop the brokers of the bench.
for (const signal of ['SIGHUP', 'SIGTERM'] as const) process.once(signal, () => process.exit(1));

try {
  const { values: options } = parseArgs({
    options: {
      only: text(''),
      full: flag,
      seconds: text('2'),
      repetitions: text('3'),
      difference: text('5'),
      shards: { type: 'string' },
      override: { type: 'string', multiple: true, default: [] },
      against: { type: 'string' },
      pid: { type: 'string' },
      'against-kafka': { type: 'string' },
      'warm-up': text('60'),
      compare: { type: 'string' },
      directory: text(tmpdir()),
      counts: flag,
      'write-limits': flag,
      quick: flag,
      base: { type: 'string' },
      pairs: text('7'),
      others: text(String(TIME_LIMITS.othersMax)),
      gate: flag,
      'update-baseline': flag,
      help: { type: 'boolean', short: 'h', default: false },
    },
  });
  if (options.help) console.log(USAGE);
  else if (options.counts) process.exitCode = await runCountGate(options.directory, options['write-limits']);
  else if (options.quick) {
    const rows = options.only === '' ? quickRows : matching(benchRows, options.only).filter(isPairable);
    if (rows.length === 0) throw new Error(`--only ${options.only} matches no row that --quick can measure`);
    const { directory, base } = options;
    const gate = { rows, directory, base, pairs: number(options.pairs), othersMax: number(options.others) };
    process.exitCode = await runTimeGate(gate, progress);
  } else {
    if (options.gate && readBaseline() === null) {
      throw new Error('bench/baseline.json does not exist; create it with --update-baseline');
    }
    // A mistake in these must not show only after a long run.
    const earlier = options.compare === undefined ? null : readEarlier(options.compare);
    const difference = number(options.difference) / 100;
    if (number(options.repetitions) < 1) throw new Error('--repetitions must be at least 1');
    const measureRows = (chosen: readonly BenchRow[]): Promise<RowResult[]> =>
      runMatrix(
        {
          rows: chosen,
          directory: options.directory,
          seconds: number(options.seconds),
          repetitions: number(options.repetitions),
          shards: options.shards === undefined ? defaultShards(availableParallelism()) : number(options.shards),
          overrides: options.override,
          against: options.against === undefined ? null : addressOf(options.against),
          pid: options.pid === undefined ? null : number(options.pid),
          kafka: options['against-kafka'] ?? null,
          warmUp: number(options['warm-up']),
        },
        progress,
      );
    const rows = await measureRows(matching(options.full ? fullRows() : benchRows, options.only));
    progress.clear();
    report(describe(withEarlier(rows, earlier), difference));
    if (options.gate) process.exitCode = (await gateAgainstBaseline(rows, measureRows)) || process.exitCode;
    if (options['update-baseline']) writeBaseline(rows);
  }
} catch (error) {
  progress.clear();
  console.error(`bench: ${(error as Error).message}`);
  process.exitCode = 1;
}

function matching(rows: readonly BenchRow[], pattern: string): BenchRow[] {
  const found = rows.filter((row) => new RegExp(pattern).test(row.name));
  if (found.length === 0) throw new Error(`no row matches --only ${pattern}`);
  return found;
}

/** True if a row can run in pairs: it uses a single broker and is judged by CPU time. */
function isPairable(row: BenchRow): row is LoadRow {
  return row.kind === 'load' && !row.acrossShards && row.workload !== 'paced';
}

function number(value: string): number {
  const read = Number(value);
  if (value === '' || !Number.isFinite(read) || read < 0) throw new Error(`"${value}" is not a number of zero or more`);
  return read;
}

function addressOf(value: string): BrokerAddress {
  const colon = value.lastIndexOf(':');
  return { host: value.slice(0, colon), port: number(value.slice(colon + 1)) };
}

function readEarlier(file: string): BenchResult {
  const earlier = JSON.parse(readFileSync(file, 'utf8')) as BenchResult;
  if (earlier.format !== RESULT_FORMAT) {
    throw new Error(`${file} was written by another version of the bench and cannot be compared`);
  }
  return earlier;
}

/** Adds the results of an earlier run as one more target of the same rows. */
function withEarlier(rows: readonly RowResult[], earlier: BenchResult | null): readonly RowResult[] {
  if (earlier === null) return rows;
  return rows.map((row): RowResult => {
    const before = earlier.rows.find((other) => other.name === row.name);
    if (row.kind === 'load' && before?.kind === 'load' && before.targets.length > 0) {
      return { ...row, targets: [...row.targets, { ...before.targets[0]!, name: 'earlier' }] };
    }
    if (row.kind === 'state' && before?.kind === 'state' && before.targets.length > 0) {
      return { ...row, targets: [...row.targets, { ...before.targets[0]!, name: 'earlier' }] };
    }
    return row;
  });
}

function describe(rows: readonly RowResult[], difference: number): BenchResult {
  const all = cpus();
  return {
    format: RESULT_FORMAT,
    when: new Date().toISOString(),
    commit: git('describe', '--always', '--dirty') ?? 'unknown',
    machine: {
      processor: all[0]?.model ?? 'unknown',
      cores: all.length,
      memory: totalmem(),
      system: `${type()} ${release()}`,
    },
    node: process.versions.node,
    difference,
    rows,
  };
}

function report(result: BenchResult): void {
  console.log(renderTable(result));
  mkdirSync(RESULTS, { recursive: true });
  const name = join(RESULTS, result.when.replaceAll(':', '-').slice(0, 19));
  writeFileSync(`${name}.json`, JSON.stringify(result, null, 1));
  writeFileSync(`${name}.html`, renderPage(result));
  console.log(`\n${name}.json\n${name}.html`);
}

/**
 * Compares the rows with the baseline. Rows that look worse are measured again, and fail only if they are worse both
 * times.
 */
async function gateAgainstBaseline(
  rows: readonly RowResult[],
  measureRows: (rows: readonly BenchRow[]) => Promise<RowResult[]>,
): Promise<number> {
  const baseline = readBaseline()!;
  console.log(`\nCompared with the baseline of ${baseline.when} (commit ${baseline.commit}):`);
  const suspects = printWorse(rows, baseline);
  if (suspects.size === 0) return 0;
  console.log('Measuring the worse rows again:');
  const again = await measureRows(benchRows.filter((row) => suspects.has(row.name)));
  progress.clear();
  const worse = printWorse(again, baseline);
  if (worse.size === 0) return 0;
  console.error(`Worse than the baseline in both measurements: ${[...worse].join(', ')}`);
  return 1;
}

function printWorse(rows: readonly RowResult[], baseline: Baseline): Set<string> {
  const findings = compareWithBaseline(rows, baseline, processors());
  for (const { row, what, verdict, said } of findings) console.log(`  ${row}, ${what}: ${verdict}: ${said}`);
  const worse = new Set(findings.filter((finding) => finding.verdict === 'worse').map((finding) => finding.row));
  if (worse.size === 0) console.log(findings.length === 0 ? '  no row is worse' : '  no row is clearly worse');
  return worse;
}

function processors(): string {
  const all = cpus();
  return `${all.length} x ${all[0]?.model ?? 'unknown'}`;
}

function readBaseline(): Baseline | null {
  return existsSync(BASELINE) ? (JSON.parse(readFileSync(BASELINE, 'utf8')) as Baseline) : null;
}

/** Writes the ratios and costs of the measured rows to the baseline and keeps those of the others. */
function writeBaseline(rows: readonly RowResult[]): void {
  const before = readBaseline();
  const known = new Set(benchRows.map((row) => row.name));
  const ofKnownRows = <Value>(byRow: Record<string, Value>): Record<string, Value> =>
    Object.fromEntries(Object.entries(byRow).filter(([name]) => known.has(name)));
  const commit = git('rev-parse', '--short=12', 'HEAD') ?? 'unknown';
  const when = new Date().toISOString().slice(0, 10);
  const baseline: Baseline = {
    commit,
    when,
    processors: processors(),
    rows: ofKnownRows({ ...before?.rows, ...baselineRows(rows) }),
    costs: ofKnownRows({ ...before?.costs, ...baselineCosts(rows) }),
  };
  writeFileSync(BASELINE, `${JSON.stringify(baseline, null, 2)}\n`);
  console.log(BASELINE);
}
