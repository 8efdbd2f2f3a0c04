import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STOP_ACCEPTING, STOP_CLOSE, STOP_DRAIN } from '../../src/calls/thread_messages.ts';
import { ShardStop } from '../../src/shard/shard_stop.ts';

test('a stop waits for clients without polling, and not longer than five seconds', () => {
  const done: string[] = [];
  const drains: boolean[] = [];
  let isDrained = false;
  let logsClosed = (): void => assert.fail('the logs are not being closed');
  const stop = new ShardStop({
    isMovingConnections: false,
    isCreatingLogs: false,
    stopAccepting: () => done.push('accepting stopped'),
    stopReading: () => done.push('reading stopped'),
    drain: (isLate) => {
      drains.push(isLate);
      return isDrained || isLate;
    },
    closeLogs: (closed) => (logsClosed = closed),
    phaseDone: (correlation, isLast) => done.push(`${correlation}${isLast ? ' was the last' : ''}`),
  });
  stop.begin(STOP_ACCEPTING, 1, 0);
  stop.continue(0);
  assert.deepEqual(done.splice(0), ['accepting stopped', '1']);

  stop.begin(STOP_DRAIN, 2, 1000);
  stop.continue(1000);
  assert.equal(stop.nextMs, 6000, 'if nothing happens, no turn is needed before');
  stop.continue(2000);
  stop.continue(6000);
  assert.deepEqual(drains, [false, false, true]);
  assert.deepEqual(done.splice(0), ['reading stopped', '2']);
  assert.equal(stop.nextMs, Infinity);

  isDrained = true;
  stop.begin(STOP_CLOSE, 3, 6000);
  stop.continue(6000);
  assert.deepEqual([done.length, stop.isUnderWay, stop.nextMs], [0, true, Infinity]);
  logsClosed();
  assert.deepEqual(done, ['3 was the last']);
});
