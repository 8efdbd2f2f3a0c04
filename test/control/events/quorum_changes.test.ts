import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { QuorumChanges, type SeenQuorum } from '../../../src/control/events/quorum_changes.ts';

const nodes = (...ids: number[]) => ids.map((id) => ({ id }));

test('a new leader of a quorum has the fate of the last one as its cause, and voters are named', () => {
  const quorum: SeenQuorum = {
    leadership: { leaderId: 1, epoch: 1 },
    committedVoters: nodes(1, 2),
    consensus: { unreachable: nodes(1) },
  };
  const changes = new QuorumChanges('q', quorum);
  const after = (changed: Partial<SeenQuorum>, stopping = -1): string[] => {
    const found: string[] = [];
    Object.assign(quorum, changed);
    changes.look(
      ({ kind, cause }) => found.push(`${kind}: ${cause}`),
      (id) => id === stopping,
    );
    return found;
  };
  deepEqual(after({}), ['leader: this node has started, and has found or elected a leader']);
  deepEqual(after({}), []);
  const silent = 'the leader, node 1, does not respond';
  deepEqual(after({ leadership: { leaderId: -1, epoch: 1 } }), [`leader: ${silent}`]);
  deepEqual(after({ leadership: { leaderId: 2, epoch: 2 } }), [`epoch: ${silent}`, `leader: ${silent}`]);
  deepEqual(after({ leadership: { leaderId: -1, epoch: 2 } }, 2), ['leader: the leader, node 2, is stopping']);
  deepEqual(after({ committedVoters: nodes(3, 1) }), [
    'member: the leader has made node 3 a voter; the leader has taken the vote of node 2',
  ]);
});
