import assert from 'node:assert/strict';
import { test } from 'node:test';
import { baselineCosts, baselineRows, compareWithBaseline, type Baseline } from '../../bench/baseline.ts';
import type { LoadRowResult, Measurement, RowResult } from '../../bench/result.ts';

function run(requests: number, p50: number, p99: number): Measurement {
  return {
    seconds: 1,
    requests,
    bytes: requests,
    records: requests,
    latencyUs: { p50, p99, p999: p99, max: p99 },
    acknowledgedUs: null,
    cpu: { user: 0.5, kernel: 0.5 },
    threads: [],
    generator: { user: 0, kernel: 0 },
    others: 0,
    stolen: 0,
    peakMemory: null,
    crossing: null,
  };
}

/** A row whose limit does 1,000 requests per CPU-second, with latencies of 100 µs and 200 µs. */
function row(own: readonly Measurement[], paced: boolean): LoadRowResult {
  const limit = [run(1000, 100, 200), run(1000, 100, 200), run(1000, 100, 200)];
  const targets = [
    { name: 'millrace', repetitions: own },
    { name: 'limit', repetitions: limit },
  ];
  return { kind: 'load', name: 'row', title: '', unit: 'requests', paced, targets };
}

const same = (requests: number, p50 = 150, p99 = 400) => [1, 2, 3].map(() => run(requests, p50, p99));
const baseline: Baseline = {
  commit: 'c',
  when: 'w',
  processors: 'other',
  rows: { row: { throughput: 0.5, own: 500, noise: 0.05, p50: 1.5, p99: 2 } },
};
const verdicts = (rows: readonly LoadRowResult[]) =>
  compareWithBaseline(rows, baseline, 'here').map(({ what, verdict }) => `${what} ${verdict}`);

test('a baseline contains ratios to the limit, and latencies of paced rows only', () => {
  assert.deepEqual(baselineRows([row(same(500), false)]), { row: { throughput: 0.5, own: 500, noise: 0 } });
  assert.deepEqual(baselineRows([row(same(500), true)]), {
    row: { throughput: 0.5, own: 500, noise: 0, p50: 1.5, p99: 2 },
  });
});

test('rows that were measured without the limit are not in the baseline', () => {
  const alone = { ...row(same(500), false), targets: [{ name: 'limit', repetitions: same(500) }] };
  assert.deepEqual(baselineRows([alone, { kind: 'state', name: 'state', title: '', targets: [] }]), {});
});

test('throughput may fall by 15 %', () => {
  assert.deepEqual(verdicts([row(same(430), false)]), []);
  assert.deepEqual(verdicts([row(same(420), false)]), ['throughput worse']);
  assert.deepEqual(verdicts([row(same(900), false)]), []);
});

test('latency may rise by 30 %', () => {
  assert.deepEqual(verdicts([row(same(500, 190, 510), true)]), []);
  assert.deepEqual(verdicts([row(same(500, 200, 400), true)]), ['p50 worse']);
  assert.deepEqual(verdicts([row(same(500, 150, 530), true)]), ['p99 worse']);
});

test('a row is inconclusive if noise could hide the difference, and worse if it fell by more than the noise', () => {
  const noisy = [run(400, 150, 400), run(480, 150, 400), run(600, 150, 400)];
  assert.deepEqual(verdicts([row(noisy, false)]), ['throughput inconclusive']);
  const far = [run(80, 150, 400), run(100, 150, 400), run(120, 150, 400)];
  assert.deepEqual(verdicts([row(far, false)]), ['throughput worse']);
});

test('the noise of the baseline counts like that of the new runs', () => {
  const unsteady = { ...baseline, rows: { row: { throughput: 0.5, own: 500, noise: 0.4 } } };
  const verdictsOf = (requests: number) =>
    compareWithBaseline([row(same(requests), false)], unsteady, 'here').map(
      ({ what, verdict }) => `${what} ${verdict}`,
    );
  assert.deepEqual(verdictsOf(400), ['throughput inconclusive']);
  assert.deepEqual(verdictsOf(290), ['throughput worse']);
});

test('on the same processors, a faster limit alone does not make a row worse', () => {
  const here = { ...baseline, processors: 'here' };
  const faster = { ...here, rows: { row: { throughput: 0.7, own: 500, noise: 0 } } };
  const held = (requests: number, against: Baseline, processors: string) =>
    compareWithBaseline([row(same(requests), false)], against, processors).map(({ verdict }) => verdict);
  assert.deepEqual(held(500, faster, 'here'), []);
  assert.deepEqual(held(500, faster, 'elsewhere'), ['worse']);
  assert.deepEqual(held(420, faster, 'here'), ['worse']);
});

test('a row that is missing in the baseline is reported', () => {
  assert.deepEqual(verdicts([{ ...row(same(500), false), name: 'new' }]), ['row unknown']);
});

function state(name: string, figure: string, unit: string, own: number, limit?: number): RowResult {
  const target = (of: string, value: number) => ({ name: of, figures: [{ name: figure, unit, values: [value] }] });
  const targets = [target('millrace', own), ...(limit === undefined ? [] : [target('limit', limit)])];
  return { kind: 'state', name, title: '', targets };
}

function costVerdicts(before: RowResult, now: RowResult, processors = 'here'): string[] {
  const written = { ...baseline, processors: 'here', costs: baselineCosts([before]) };
  return compareWithBaseline([now], written, processors).map(({ verdict }) => verdict);
}

test('a start may take 30 % longer, and more if the bare Node does too', () => {
  const start = (own: number, limit: number) => state('start', 'CPU', 'ms', own, limit);
  assert.deepEqual(costVerdicts(start(200, 80), start(255, 80)), []);
  assert.deepEqual(costVerdicts(start(200, 80), start(265, 80)), ['worse']);
  assert.deepEqual(costVerdicts(start(200, 80), start(400, 160)), []);
});

test('memory may rise by 15 %, on any processor', () => {
  const memory = (own: number) => state('memory', 'resident memory', 'MiB', own);
  assert.deepEqual(costVerdicts(memory(100), memory(114), 'elsewhere'), []);
  assert.deepEqual(costVerdicts(memory(100), memory(116), 'elsewhere'), ['worse']);
});

test('CPU time without a limit is compared on the same processors only', () => {
  const replicas = (own: number) => state('replication', 'CPU for 1 GB, 1 MiB', 's', own);
  assert.deepEqual(costVerdicts(replicas(3), replicas(4)), ['worse']);
  assert.deepEqual(costVerdicts(replicas(3), replicas(4), 'elsewhere'), ['unknown']);
});

test('several shards are compared with one', () => {
  const shards = (one: number, two: number): RowResult => ({
    ...row([], false),
    targets: [
      { name: '1 shard', repetitions: same(one) },
      { name: '2 shards', repetitions: same(two) },
    ],
  });
  assert.deepEqual(costVerdicts(shards(1000, 800), shards(500, 400)), []);
  assert.deepEqual(costVerdicts(shards(1000, 800), shards(1000, 600)), ['worse']);
});

test('one outlier among five repetitions does not hide a fall', () => {
  const runs = [400, 400, 400, 400, 900].map((requests) => run(requests, 150, 400));
  assert.deepEqual(verdicts([row(runs, false)]), ['throughput worse']);
});
