import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Peers } from '../../../src/client/peers.ts';
import { VoterProcesses } from '../../../src/control/quorum/cloned_voter.ts';

/** Returns what the check reports if its questions have these outcomes. */
function identify(awaitsCredentials: boolean, ...outcomes: object[]): unknown[] {
  const peers = {
    nextMs: Infinity,
    setAddress: () => {},
    abandon: () => {},
    send: (_id: number, _api: unknown, _body: unknown, answered: (outcome?: object) => void) =>
      answered(outcomes.shift()),
  };
  const clock = { monotonicMs: () => 0, schedule: () => assert.fail('nothing waits') };
  const found: unknown[] = [];
  const processes = new VoterProcesses(peers as unknown as Peers, clock, 'cluster');
  processes.identify(2, { host: 'voter', port: 9093 }, 1000, (id) => found.push(id), { awaitsCredentials });
  return found;
}

test('a voter that lacks a token asks for its original until it has one', () => {
  const original = { response: { nodeId: 2, clusterId: 'cluster', instanceId: 'original' } };
  const noToken = { failure: 'timed-out', awaitedCredentials: true };
  assert.deepEqual(identify(true, noToken, noToken, original), ['original']);
  assert.deepEqual(identify(true, noToken, { failure: 'timed-out' }, original), [null]);
  assert.deepEqual(identify(false, noToken, original), [null]);
});
