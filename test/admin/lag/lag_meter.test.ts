import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { uuidOfWords } from '../../../src/base/uuid.ts';
import { LagMeter, type Lag, type LagMeterOptions } from '../../../src/admin/lag/lag_meter.ts';
import { TopicImage } from '../../../src/metadata/topic_image.ts';
import { createCodecs } from '../../../src/platform/codecs.ts';
import { FastPaths, newFastPathState } from '../../../src/platform/fast_paths.ts';
import { FakeLeader } from './fake_leader.ts';

const NOW_MS = 1_000_000;
const ago = (seconds: number): number => NOW_MS - 1000 * seconds;
const codecs = createCodecs(new FastPaths(newFastPathState(false), null), null);

/** Measures one group for each of `offsets`, each in a partition of its own unless `isShared`. */
function meterOf(leader: FakeLeader | null, isShared = false, options: Pick<LagMeterOptions<unknown>, 'limits'> = {}) {
  const topic = new TopicImage('t', new Uint8Array(), uuidOfWords(1, 2, 3, 4), new Int32Array(4), new Map());
  const time = { passedMs: 0 };
  const clock = { monotonicMs: () => time.passedMs, wallMs: () => NOW_MS + time.passedMs };
  const meter = new LagMeter({ clock, codecs, topicById: () => topic, leaderOf: () => leader, ...options });
  const lags = async (offsets: readonly number[]): Promise<Lag[]> => {
    const groups = offsets.map((offset, at) => ({
      id: `g${at}`,
      type: 'classic',
      phase: 'Empty',
      members: 0,
      generation: 0,
      row: { slot: 0, rowEpoch: 0 },
      topics: [{ topicId: topic.id, partitions: [isShared ? 0 : at], offsets: [offset] }],
    }));
    return (await meter.measure(groups)).map(({ topics }) => topics[0]!.lags[0]!);
  };
  /** Returns each lag as "records/seconds". */
  const shown = async (...offsets: number[]) =>
    (await lags(offsets)).map(({ records, seconds }) => `${records}/${seconds}`);
  return { time, lags, shown };
}

for (const isGzip of [false, true]) {
  test(`the age is that of the first unread record, also inside a batch${isGzip ? ' with gzip' : ''}`, async () => {
    const leader = new FakeLeader().append([ago(50), ago(70), ago(30)], { isGzip }).append([ago(20)], { isGzip });
    deepEqual(await meterOf(leader).shown(0, 1, 2, 3, 4), ['4/50', '3/70', '2/30', '1/20', '0/0']);
  });
}

test('a batch that must be decompressed in pieces has an age too, and the time of the append counts if it is set', async () => {
  const leader = new FakeLeader().append([ago(9), ago(8)], { isGzip: true, valueBytes: 1_200_000 });
  leader.append([ago(7), ago(6), ago(5)], { isAppendTime: true });
  deepEqual(await meterOf(leader).shown(1, 2, 3), ['4/8', '3/5', '2/5']);
});

test('markers and aborted records are not left to read, but the next transaction of their producer is', async () => {
  const leader = new FakeLeader().append([ago(9), ago(9)], { producerId: 7 }).append([ago(8)], { producerId: 8 });
  leader
    .mark(7, 0)
    .mark(8)
    .append([ago(5)], { producerId: 7 })
    .mark(7)
    .append([ago(2)], { producerId: 7 })
    .mark(7, 7);
  deepEqual(await meterOf(leader).shown(0, 3, 6, 8), ['7/8', '4/5', '0/0', '0/0']);
});

test('an open transaction is lag until it is aborted', async () => {
  const leader = new FakeLeader()
    .append([ago(9)], { producerId: 7 })
    .mark(7)
    .append([ago(4)], { producerId: 7 });
  const { shown } = meterOf(Object.assign(leader, { openFrom: 2 }));
  deepEqual(await shown(1), ['1/4']);
  leader.mark(7, 2).openFrom = Infinity;
  deepEqual(await shown(1), ['0/0']);
});

test('a long run of aborted records is passed over several rounds, without an age meanwhile', async () => {
  const leader = new FakeLeader();
  for (let batch = 0; batch < 10; batch++) leader.append([ago(9)], { producerId: 7, valueBytes: 270_000 });
  const { shown } = meterOf(leader.mark(7, 0).append([ago(3)]));
  deepEqual([await shown(0), await shown(0)], [['4/null'], ['1/3']]);
});

test('the only round of a command passes a long run of aborted records', async () => {
  const leader = new FakeLeader();
  for (let batch = 0; batch < 20; batch++) leader.append([ago(9)], { producerId: 7, valueBytes: 270_000 });
  const limits = { reads: Infinity, bytes: Infinity, durationMs: Infinity, readsAtOnce: 1, readsPerSearch: 1024 };
  deepEqual(await meterOf(leader.mark(7, 0), false, { limits }).shown(0), ['0/0']);
});

test('what compaction has removed is not left to read', async () => {
  const leader = new FakeLeader()
    .append([null, ago(9), null])
    .append([null, null])
    .append([null, ago(4), null]);
  deepEqual(await meterOf(leader).shown(0, 2, 7), ['7/9', '2/4', '0/0']);
});

test('a marker that retention removes behind a group is no loss, but the record after it is', async () => {
  const leader = new FakeLeader().append([ago(9)], { producerId: 7 }).mark(7);
  const { lags } = meterOf(leader);
  const seen = [(await lags([1]))[0]!.removed];
  leader.append([ago(4), ago(3)]);
  for (leader.logStartOffset of [2, 2, 3, 3, 4]) seen.push((await lags([1]))[0]!.removed);
  deepEqual(seen, [0, 0, 0, 1, 1, 2]);
});

test('after retention, the lag begins at the start of the log, and the loss is told', async () => {
  const leader = new FakeLeader().append([ago(9), ago(9)]).append([ago(4)]);
  const { lags } = meterOf(leader);
  const seen = [];
  for (leader.logStartOffset of [0, 2, 3]) {
    seen.push((await lags([1])).map(({ records, seconds, removed }) => [records, seconds, removed])[0]);
  }
  deepEqual(seen, [
    [2, 9, 0],
    [1, 4, 1],
    [0, 0, 2],
  ]);
});

test('what is not known is not zero', async () => {
  const leader = new FakeLeader()
    .append([-1])
    .append([ago(-3600)])
    .append([ago(-1)])
    .append([ago(5)]);
  const { shown } = meterOf(leader);
  deepEqual(await shown(0, 1, 2, 3, 5), ['4/null', '3/null', '2/0', '1/5', 'null/null']);
  leader.isSilent = true;
  deepEqual(new Set(await shown(0, 1, 2, 3, 4)), new Set(['null/null']));
  deepEqual(await meterOf(null).shown(0), ['null/null']);
});

test('groups at one offset share a read, and a group that stands still grows older without further reads', async () => {
  const leader = new FakeLeader().append([ago(9)]).mark(7);
  const { shown, time } = meterOf(leader, true);
  deepEqual(await shown(0, 0, 1, 2), ['2/9', '2/9', '0/0', '0/0']);
  time.passedMs = 30_000;
  deepEqual(
    [await shown(0, 0, 1, 2), leader.reads],
    [
      ['2/39', '2/39', '0/0', '0/0'],
      [0, 1],
    ],
  );
  time.passedMs = 301_000;
  await shown(0, 0, 1, 2);
  deepEqual(leader.reads, [0, 1, 0]);
});

test('a round has a limit of reads and of bytes, and every lag gets its turn', async () => {
  const leader = new FakeLeader()
    .append([ago(9)])
    .append([ago(8)])
    .append([ago(7)]);
  const { lags, time } = meterOf(leader);
  const unknown = [];
  for (const offset of [0, 1, 2]) {
    time.passedMs += 5000;
    unknown.push((await lags(new Array<number>(1200).fill(offset))).filter(({ seconds }) => seconds === null).length);
  }
  deepEqual([unknown, leader.reads.length], [[700, 200, 0], 1500]);
  time.passedMs += 120_000;
  equal((await lags(new Array<number>(1200).fill(0))).filter(({ seconds }) => seconds !== null).length, 500);

  const large = new FakeLeader().append([ago(9)], { valueBytes: 1024 * 1024 });
  ok((await meterOf(large).lags(new Array<number>(40).fill(0))).every(({ records }) => records === 1));
  equal(large.reads.length, 16);
});
