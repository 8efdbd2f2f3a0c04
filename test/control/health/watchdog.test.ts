import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Watchdog } from '../../../src/control/health/watchdog.ts';
import { stageNames, StageReader, stageStride, StageWriter } from '../../../src/shared-memory/stages.ts';

function watchedShard(exitMs = Infinity) {
  const memory = new SharedArrayBuffer(2 * stageStride);
  const [shard, stages] = [new StageWriter(memory, 1), new StageReader(memory)];
  const lines: unknown[] = [];
  const exits: string[] = [];
  const write = (_: string, fields?: object): void => void lines.push(fields);
  const watchdog = new Watchdog({
    threads: [1],
    stages,
    progressOf: () => (stages.stage === 'asleep' ? null : stages.turn),
    log: { info: write, warn: write, error: write },
    exitMs,
    exit: (message) => exits.push(message),
  });
  let nowMs = 0;
  const lookAfter = (intervals: number[], mayExit = true): void => {
    for (const interval of intervals) watchdog.look((nowMs += interval), mayExit);
  };
  shard.enter(stageNames.indexOf('sockets'));
  lookAfter([0]);
  return { shard, watchdog, lines, exits, lookAfter };
}

test('a thread that takes no turn for a second is logged once, with its stage and its request', () => {
  const { shard, watchdog, lines, lookAfter } = watchedShard();
  shard.beginRequest(0, 11);
  lookAfter([500]);
  assert.equal(lines.length, 0);
  lookAfter([500, 500, 500]);
  assert.deepEqual(watchdog.findings, [{ stuckMs: 2000, times: 1 }]);
  shard.countTurn();
  lookAfter([500]);
  assert.deepEqual(lines, [
    { thread: 'shard 1', stage: 'sockets', request: 'Produce v11', stuckMs: 1000 },
    { thread: 'shard 1', stuckMs: 2000 },
  ]);
  assert.deepEqual(watchdog.findings, [{ stuckMs: 0, times: 1 }]);
});

test('neither sleep nor a pause of the whole process counts', () => {
  const { shard, watchdog, lines, exits, lookAfter } = watchedShard(2000);
  lookAfter([60_000, 1, 1, 60_000, 1200, 1]);
  shard.enter(stageNames.indexOf('asleep'));
  lookAfter([1000, 1000, 1000, 1000]);
  assert.deepEqual([lines, exits], [[], []]);
  assert.equal(watchdog.absentMs, 120_002);
});

test('the limit ends the node once, and not while the thread may block', () => {
  const { exits, lookAfter } = watchedShard(3000);
  lookAfter([1000, 1000]);
  lookAfter([1000], false);
  assert.equal(exits.length, 0);
  lookAfter([1000, 1000]);
  assert.equal(exits.length, 1);
  assert.match(exits[0]!, /"shard 1" has taken no turn for 4000 ms \(stage: sockets, request: none\)/);
});
