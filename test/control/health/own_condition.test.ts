import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeConfig } from '../../../src/config/node_config.ts';
import type { Foundation } from '../../../src/control/foundation.ts';
import { OwnCondition } from '../../../src/control/health/own_condition.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';

/** Node 1 leads the voters 1 to 3, and node 4 is a controller without a vote. */
function ailmentOf(nodeId: number, votersTarget: number): string {
  const files = { kraftVersion: 1, voters: [1, 2, 3].map((id) => ({ id })) };
  const member = { isLed: true, consensus: { isCaughtUp: true }, leadership: { leaderId: 1 }, files };
  const nodes = new Map([1, 2, 3, 4].map((id) => [id, { nodeId: id, isController: true, state: MemberState.ACTIVE }]));
  const foundation = {
    metadata: { member, log: files },
    membershipGroup: { member, image: { nodes } },
    memory: { ofControl: { logDirectories: { count: 0 } } },
  };
  return new OwnCondition(
    { nodeId, roles: ['controller'], quorum: { votersTarget } } as unknown as NodeConfig,
    foundation as unknown as Foundation,
    { phase: () => 'ready', isDecommissioning: () => false },
  ).ailment();
}

test('a restart waits for a vote only if the leader means to give it', () => {
  equal(ailmentOf(1, 5), 'waits for node 4 to become a voter');
  equal(ailmentOf(1, 3), '');
  equal(ailmentOf(2, 5), '');
});
