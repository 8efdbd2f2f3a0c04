import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { Stalls } from '../../../src/base/stalls.ts';
import { nodeCall } from '../../../src/calls/call_header.ts';
import type { Executor } from '../../../src/calls/executor.ts';
import { stallsExecutor } from '../../../src/calls/stall_description.ts';
import { Call } from '../../../src/calls/table.ts';
import { CONTROL, ThreadCalls } from '../../../src/calls/thread_calls.ts';
import { routeTo } from '../../../src/client/node_links.ts';
import { Peers } from '../../../src/client/peers.ts';
import { StallSurvey } from '../../../src/control/status/stall_survey.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import {
  describeStallsRequest,
  describeStallsResponse,
  type DescribeStallsResponse,
} from '../../../src/protocol/schema/millrace/20009_describe_stalls.ts';
import { plainLinks } from '../../client/links.ts';
import { Internet } from '../../simulation/ports/internet.ts';
import { SimClock, WallTime } from '../../simulation/ports/sim_clock.ts';
import { simKernels as kernels } from '../../simulation/ports/sim_kernels.ts';
import { SimNetwork } from '../../simulation/ports/sim_network.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';
import { World } from '../../simulation/ports/world.ts';

test('a survey has the stalls of control and of each shard, names a shard that hangs, and asks it only once', () => {
  const world = new World(1);
  const thread = new SimThread(world, 'control');
  const clock = new SimClock(thread, new WallTime(world));
  const network = new SimNetwork(new Internet(world).host('node'), thread);
  const [ofControl, ofShard] = [new Stalls({ warn: () => {} }, clock), new Stalls({ warn: () => {} }, clock)];
  const callsOf = (executor: Executor): ThreadCalls =>
    new ThreadCalls({ self: 0, channels: [null], kernels, execute: dispatchTo([executor]), wake: () => {} });
  const shard = callsOf(stallsExecutor(ofShard, 7, () => clock.monotonicMs()));
  let callsToBlocked = 0;
  const survey = new StallSurvey({
    ports: { network, clock, kernels },
    config: { nodeId: 7, shards: 2 },
    stalls: ofControl,
    links: plainLinks(),
    ask: (to, ...call) => {
      if (to === 1) shard.ask(0, ...call);
      else callsToBlocked++;
    },
    nodes: () => [],
    condition: () => ({ nodeId: 7, ailment: '', metadataEnd: 1, appliedEnd: 1, doubtsMetadata: false }),
  });
  ofControl.report('a', 'control waits', { partitions: 3 }, 'transaction-too-large');
  for (let index = 0; index < 102; index++) ofShard.report(`b${index}`, 'the shard waits');
  world.runFor(6000);

  const control = callsOf(survey.executor);
  const responses: DescribeStallsResponse[] = [];
  for (const ofAllNodes of [false, true, true, false]) {
    control.ask(
      CONTROL,
      nodeCall(Call.DescribeStalls),
      (writer) => codecOf(describeStallsRequest).encode(writer, 0, { ofAllNodes }),
      (reader) => responses.push(codecOf(describeStallsResponse).decode(reader!, 0)!),
    );
    world.runFor(1500);
  }
  world.runFor(3000);
  assert.equal(responses.length, 4);
  assert.equal(callsToBlocked, 1);
  for (const { stalls, omitted, silentNodes } of responses) {
    assert.deepEqual([stalls.length, omitted, silentNodes], [102, 2, []]);
    assert.deepEqual(stalls[0]!.fields, [{ name: 'partitions', value: '3' }]);
    assert.deepEqual(
      [stalls[0]!.kind, stalls[1]!.kind, stalls[101]!.kind],
      ['transaction-too-large', 'other', 'other'],
    );
    assert.equal(stalls[1]!.message, 'the shard waits');
    assert.match(stalls[101]!.message, /a shard does not respond/);
    assert.deepEqual(stalls[101]!.fields, [{ name: 'shard', value: '2' }]);
  }
});

test('a node that runs at the address of a lost one does not answer for it', ({ mock }) => {
  const world = new World(1);
  const thread = new SimThread(world, 'control');
  const clock = new SimClock(thread, new WallTime(world));
  const network = new SimNetwork(new Internet(world).host('node'), thread);
  const stall = { nodeId: 4, message: 'it waits', fields: [], durationMs: 6000 };
  const response = { errorCode: 0, nodeId: 4, stalls: [stall], omitted: 0, silentNodes: [] };
  mock.method(Peers.prototype, 'send', (...call: unknown[]) => (call[3] as (outcome: object) => void)({ response }));
  const route = routeTo(plainLinks(), { host: 'other', port: 9093 }, true);
  const survey = new StallSurvey({
    ports: { network, clock, kernels },
    config: { nodeId: 7, shards: 0 },
    stalls: new Stalls({ warn: () => {} }, clock),
    links: plainLinks(),
    ask: () => {},
    nodes: () => [1, 4].map((nodeId) => ({ nodeId, route })),
    condition: () => ({ nodeId: 7, ailment: '', metadataEnd: 1, appliedEnd: 1, doubtsMetadata: false }),
  });

  const responses: DescribeStallsResponse[] = [];
  const execute = dispatchTo([survey.executor]);
  new ThreadCalls({ self: 0, channels: [null], kernels, execute, wake: () => {} }).ask(
    CONTROL,
    nodeCall(Call.DescribeStalls),
    (writer) => codecOf(describeStallsRequest).encode(writer, 0, { ofAllNodes: true }),
    (reader) => responses.push(codecOf(describeStallsResponse).decode(reader!, 0)!),
  );
  world.runFor(3000);
  assert.deepEqual([responses[0]!.stalls, responses[0]!.silentNodes], [[{ ...stall, kind: '' }], [1]]);
});
