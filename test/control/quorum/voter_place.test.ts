import { deepEqual, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Stalls } from '../../../src/base/stalls.ts';
import type { NodeRole } from '../../../src/config/node_config.ts';
import type { ReplicaKey } from '../../../src/consensus/replica_key.ts';
import { ailmentOfVote, VoterPlace } from '../../../src/control/quorum/voter_place.ts';
import { nodeConfig, roomySettings } from '../../simulation/product.ts';

const OTHER = { id: 2, directoryId: 'directory-of-node-2AAA' };
const SELF = { id: 1, directoryId: 'directory-of-node-1AAA' };
const LOST = { id: 1, directoryId: 'a-lost-disk-of-1-AAAAA' };

function placeOf(role: NodeRole, joinsItself = false, hasListener = true) {
  const lines: string[] = [];
  const note = (message: string, fields: object = {}): void => void lines.push(`${message}: ${JSON.stringify(fields)}`);
  const config = nodeConfig('node', roomySettings);
  const quorum = { ...config.quorum, joinsItself };
  const log = { info: note, warn: note, error: note };
  const stalls = new Stalls(log, { monotonicMs: () => 0, schedule: () => ({ cancel: () => {} }) });
  const listeners = [{ ...config.listeners[0]!, isController: hasListener }];
  const own = { roles: [role], quorum, joining: null, listeners };
  return { place: new VoterPlace(log, stalls, own, SELF), own, stalls, lines };
}

function told(role: NodeRole, voters: readonly ReplicaKey[], joinsItself = false): readonly string[] {
  const { place, lines } = placeOf(role, joinsItself);
  place.check(voters);
  place.check(voters);
  return lines;
}

test('a vote that the node cannot use is a stall until it is removed', () => {
  for (const role of ['broker', 'controller'] as const) {
    const { place, stalls } = placeOf(role);
    const stallsWith = (...voters: ReplicaKey[]): number => {
      place.check(voters);
      return stalls.lasting.length;
    };
    deepEqual([stallsWith(OTHER, LOST), stallsWith(OTHER)], [1, 0]);
  }
});

test('a node says once how to correct its place among the voters', () => {
  deepEqual(told('controller', [OTHER, SELF]), []);
  deepEqual(told('controller', [OTHER]), [
    'this controller is no voter of the metadata quorum: ' +
      '{"advice":"make it one with millrace cluster voters add 1 --listener NAME://HOST:PORT"}',
  ]);
  deepEqual(told('controller', [OTHER, LOST]), [
    'this node cannot vote, because its vote belongs to another disk; if that disk is lost, run ' +
      "'millrace cluster voters remove 1', and then 'millrace cluster voters add 1 --listener NAME://HOST:PORT': {}",
  ]);
  deepEqual(told('controller', [OTHER, LOST], true), []);
  deepEqual(told('broker', [OTHER]), []);
  deepEqual(told('broker', [OTHER, SELF]), [
    'this node is a voter of the metadata, but cannot vote, because it is no controller; ' +
      "give it that role, or remove it with 'millrace cluster voters remove 1': {}",
  ]);
});

test('a broker with the id of a controller does not ask to remove a vote that works', () => {
  match(told('broker', [OTHER, LOST]).join(), /if that controller runs, keep its vote/);
});

test('a voter without a listener for controllers is a stall, unless it is the only one', () => {
  const { place, stalls, lines } = placeOf('controller', false, false);
  place.check([OTHER, SELF]);
  deepEqual(stalls.lasting.length, 1);
  match(lines.join(), /cannot vote, because it has no listener.*--seeds/);
  place.check([SELF]);
  deepEqual(stalls.lasting.length, 0);
});

test('the stall repeats the ailment, so that the console shows only one of them, with its advice', () => {
  const { place, own, stalls } = placeOf('controller', false, false);
  place.check([OTHER, SELF]);
  deepEqual(stalls.lasting[0]!.message, `this node ${ailmentOfVote(own, SELF, [OTHER, SELF])}`);
});
