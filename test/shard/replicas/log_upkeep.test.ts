import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogUpkeep } from '../../../src/shard/replicas/log_upkeep.ts';
import { resolveNode } from '../../config/sources.ts';
import { batchAt, FollowingShard } from './following_shard.ts';

/** Returns a follower of an idle partition, whose disk refuses the leader's log start 3. `pass` runs its upkeep. */
function refusingFollower() {
  const shard = new FollowingShard();
  const { leader, machine, replica } = shard;
  const upkeep = new LogUpkeep(resolveNode('').storage, machine.clock, shard.log, {
    all: () => [replica].values(),
    isOurs: () => true,
    mayRemoveRecords: () => false,
    needsSpace: () => false,
    openLogs: () => assert.fail(),
    fail: (_, failure) => assert.fail(failure.toString()),
  });
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      machine.clock.defer(() => upkeep.tick(machine.clock.monotonicMs()));
      shard.stallsAfter(1);
    }
  };
  leader.batches = [0, 2].map((at) => batchAt(at, 1));
  leader.highWatermark = 4;
  shard.catchUp();
  const effect = { kind: 'error', code: 'EMFILE' } as const;
  machine.storage.faults.arm({ operations: ['open'], path: '.start', times: Infinity, effect });
  leader.logStartOffset = 3;
  pass(10);
  assert.equal(replica.log!.logStartOffset, 0);
  return { shard, pass };
}

test('a follower reports a log start that its disk refuses, and raises it when it can', () => {
  const { shard, pass } = refusingFollower();
  const { leader, machine, log, stalls } = shard;
  const lines = log.lines.filter(({ message }) => message.startsWith('cannot remove records that the leader'));
  assert.deepEqual([lines.length, lines[0]?.fields['first'], stalls.lasting.length], [1, 'orders-3', 1]);
  assert.match(String(lines[0]!.fields['why']), /EMFILE/);
  machine.storage.faults.disarm();
  pass(4);
  const { topics } = leader.requests.findLast((request) => request.topics.length > 0)!;
  assert.deepEqual([topics[0]!.partitions[0]!.logStartOffset, stalls.lasting], [3, []]);
});

test('a refused log start is no longer a stall if the next leader still has the records', () => {
  const { shard, pass } = refusingFollower();
  assert.equal(shard.stalls.lasting.length, 1);
  shard.leader.logStartOffset = 0;
  shard.follow(2);
  pass(4);
  assert.deepEqual([shard.replica.log!.logStartOffset, shard.stalls.lasting], [0, []]);
});
