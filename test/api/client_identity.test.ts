import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { CONTROLLER_LISTENER, frameOf, SmallShard } from '../shard/small_shard.ts';
import { Call } from '../../src/calls/table.ts';

test('a forwarded request names its client, and goes on to another node unless it came to a controller', () => {
  for (const [listener, forwarding] of [
    [1, 'repeatedly'],
    [CONTROLLER_LISTENER, 'never'],
  ] as const) {
    const shard = new SmallShard();
    const socket = shard.connect(listener);
    socket.deliver(frameOf(Call.DescribeQuorum.request, 2, 1, { topics: [] }));
    shard.settle();
    const [call] = shard.calls;
    equal(call!.forwarding, forwarding);
    deepEqual(call!.client, {
      principal: 'User:ANONYMOUS',
      isByToken: false,
      clientId: 'test',
      address: socket.remoteAddress,
      listener,
      arrivalMs: shard.nowMs,
    });
  }
});

test('a long client id is cut in the calls that one request makes for each name, and whole in a JoinGroup', () => {
  const clientId = 'c'.repeat(30_000);
  const lengths: number[] = [];
  const shard = new SmallShard({ execute: (call) => lengths.push(call.client!.clientId.length) });
  const groups = { groups: ['a', 'b'], includeAuthorizedOperations: false };
  shard.connect().deliver(frameOf(Call.DescribeGroups.request, 5, 1, groups, clientId));
  shard.settle();
  const join = { groupId: 'g', sessionTimeoutMs: 10_000, memberId: '', protocolType: 'consumer', protocols: [] };
  shard.connect().deliver(frameOf(Call.JoinGroup.request, 5, 1, join, clientId));
  shard.settle();
  deepEqual(lengths, [255, 255, 30_000]);
});
