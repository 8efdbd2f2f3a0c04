import { deepEqual, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { planShrink } from '../../../src/tools/cluster/shrink_plan.ts';
import { run } from '../../cli/run_command.ts';

const { ACTIVE, JOINING, LEAVING, LOST } = MemberState;

function membersAt(hosts: readonly (readonly [string, MemberState])[]) {
  const rest = { directoryId: ZERO_UUID, isController: true, isBroker: true, joinedMs: 0, progress: null, liveness: 0 };
  const nodes = hosts.map(([host, state], nodeId) => ({ nodeId, state, address: { host, port: 9093 }, ...rest }));
  return { nodes, otherNodes: [] };
}

test('only nodes with the higher ordinals leave, whatever their ids', () => {
  const members = membersAt([
    ['k-10.pods', ACTIVE],
    ['k-1.pods', ACTIVE],
    ['K-2.pods', LOST],
    ['k-3.pods', LEAVING],
    ['k-4.pods', JOINING],
    ['k-0.pods', LOST],
    ['k-5.pods.elsewhere', ACTIVE],
    ['k-b-6.pods', ACTIVE],
  ]);
  const plan = planShrink(members, { hosts: 'k-{ordinal}.pods', count: 2 });
  ok(typeof plan !== 'string');
  const ids = [plan.surplus, plan.untold].map((nodes) => nodes.map(({ nodeId }) => nodeId).join());
  deepEqual([...ids, plan.stayingBrokers], ['0,2,3,4', '0,2', 3]);
});

test('a pattern that fits no member is an error, and not a cluster that is small enough', () => {
  const plan = planShrink(membersAt([['k-7.pods', ACTIVE]]), { hosts: 'k{ordinal}.pods', count: 3 });
  match(JSON.stringify(plan), /No member has a host like k\{ordinal\}.pods. Their hosts are k-7.pods/);
});

test('a broker that is no member does not pass for one that has left', () => {
  const [member, formatted] = membersAt([
    ['k-0', ACTIVE],
    ['k-1', ACTIVE],
  ]).nodes;
  const planFor = (count: number) =>
    planShrink({ nodes: [member!], otherNodes: [formatted!] }, { hosts: 'k-{ordinal}', count });
  match(JSON.stringify(planFor(1)), /Node 1 at k-1 has not joined by seeds/);
  deepEqual(planFor(2), { surplus: [], untold: [], stayingBrokers: 2 });
});

test('wrong arguments are named', async () => {
  for (const [hosts, count, reason] of [
    ['k-0', '3', /must contain \{ordinal\} once/],
    ['k-{ordinal}', '0', /at least 1/],
  ] as const) {
    const { request, complained } = await run(['cluster', 'shrink', '-b', 'none', '--hosts', hosts, '--to', count]);
    match(complained, reason);
    deepEqual(request, { kind: 'end', exitCode: 2 });
  }
});
