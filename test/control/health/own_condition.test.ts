import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeConfig } from '../../../src/config/node_config.ts';
import type { Foundation } from '../../../src/control/foundation.ts';
import { OwnCondition } from '../../../src/control/health/own_condition.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';

const idsTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

/** Node 1 leads. By default the voters are 1 to 3, and node 4 is a controller without a vote. */
function conditionOf(
  nodeId: number,
  votersTarget: number,
  {
    voters = 3,
    members = 4,
    former = 0,
    seeds = 3,
    stalls = {},
    diskBusySinceMs = Infinity,
    directoryId = 'old',
    role = 'controller',
    listeners = [{ isController: true }],
    memberVote = { id: 3, directoryId: 'old' },
    observers = [] as object[],
    memberFetchMs = 0,
    hasExpired = false,
    isShutOut = false,
    refusing = null as number[] | null,
  } = {},
): OwnCondition {
  const files = {
    kraftVersion: 1,
    self: { id: nodeId, directoryId },
    voters: idsTo(voters).map((id) => ({ id, directoryId: 'old' })),
  };
  const progress = [{ replica: memberVote, lastFetchMs: memberFetchMs }];
  const member = {
    isLed: true,
    currentMs: 0,
    diskBusySinceMs,
    isRefusedBy: (id: number) => refusing?.includes(id),
    consensus: {
      unreachable: [{ id: 2 }],
      isCaughtUp: true,
      replicaStates: nodeId === 1 ? { observers, voters: progress } : null,
    },
    leadership: { leaderId: 1 },
    files,
  };
  const nodes = new Map(
    idsTo(members).map((id) => [id, { nodeId: id, isController: true, state: MemberState.ACTIVE }]),
  );
  const ofMembers = { ...files, voters: files.voters.map((vote) => (vote.id === 3 ? memberVote : vote)) };
  const foundation = {
    metadata: {
      member,
      log: files,
      image: { cluster: { brokers: new Map([[nodeId, { isFenced: false }]]) } },
      opening: new Set(),
      recovering: new Set(),
    },
    stalls,
    directories: {},
    localReplicas: { hosted: new Map() },
    membershipGroup: { member: { ...member, files: ofMembers }, image: { nodes, formerNodes: { size: former } } },
    memory: { ofControl: { logDirectories: { count: 0 } } },
  };
  return new OwnCondition(
    {
      nodeId,
      roles: [role],
      listeners,
      quorum: { votersTarget },
      joining: { seeds: idsTo(seeds) },
    } as unknown as NodeConfig,
    foundation as unknown as Foundation,
    { phase: () => (refusing === null ? 'ready' : 'awaiting quorum'), isDecommissioning: () => false },
    { hasExpired },
    { isShutOut },
  );
}

function ailmentOf(
  nodeId: number,
  votersTarget: number,
  options: Parameters<typeof conditionOf>[2] & { nowMs?: number } = {},
): string {
  return conditionOf(nodeId, votersTarget, options).ailment(options.nowMs ?? 0);
}

test('a start that waits for the quorum says if TLS or a login is the cause', () => {
  const reasonWith = (refusing: number[]): string => conditionOf(1, 3, { refusing }).describe().started.reason;
  match(reasonWith([]), /; no response from node 2$/);
  match(reasonWith([2]), /; no response from node 2; TLS/);
});

test('a node whose certificate has expired is not ready', () => {
  equal(conditionOf(1, 3).describe().ready.isOk, true);
  match(conditionOf(1, 3, { hasExpired: true }).describe().ready.reason, /certificate of this node has expired/);
});

test('a node that its clock has shut out is not ready', () => {
  match(conditionOf(1, 3, { isShutOut: true }).describe().ready.reason, /jump of the clock/);
});

test('a restart waits for a vote only if the leader means to give it', () => {
  equal(ailmentOf(1, 5), 'waits for node 4 to become a voter');
  equal(ailmentOf(1, 3), '');
  equal(ailmentOf(2, 5), '');
});

test('a restart waits for the seeds with which the quorum can spare a voter', () => {
  const two = { voters: 2, members: 2 };
  match(ailmentOf(1, 3, { voters: 1, members: 1 }), /^waits for more seeds/);
  match(ailmentOf(1, 3, two), /^waits for more seeds/);
  equal(ailmentOf(2, 3, two), '');
  equal(ailmentOf(1, 3, { ...two, former: 1 }), '');
  equal(ailmentOf(1, 3, { ...two, seeds: 2 }), '');
  equal(ailmentOf(1, 1, { voters: 1, members: 2 }), '');
  equal(ailmentOf(1, 3, { voters: 3, members: 1 }), '');
  equal(ailmentOf(1, 5, { voters: 3, members: 3, seeds: 5 }), '');
});

test('a restart waits for a node that seems caught up, but has stopped fetching', () => {
  equal(ailmentOf(2, 3, { nowMs: 4000 }), '');
  match(ailmentOf(2, 3, { nowMs: 4001 }), /has not caught up/);
});

test('a restart waits for a leader whose sync hangs', () => {
  equal(ailmentOf(1, 3, { diskBusySinceMs: -4000 }), '');
  match(ailmentOf(1, 3, { diskBusySinceMs: -4001 }), /waits for the disk/);
});

test('a restart waits while one of several voters has no listener for controllers', () => {
  match(ailmentOf(2, 3, { listeners: [] }), /^cannot vote, because it has no listener for controllers/);
  equal(ailmentOf(1, 1, { voters: 1, members: 1, listeners: [] }), '');
});

test('a restart waits while a vote among the members belongs to a lost disk', () => {
  match(ailmentOf(2, 3, { memberVote: { id: 3, directoryId: 'lost' } }), /^misses the vote of node 3/);
});

test('a lost vote among the members is a stall, unless the node that sees it is out of touch', () => {
  const seen: unknown[] = [];
  const stalls = { report: (_: string, __: string, fields: object) => seen.push(fields), clear: () => seen.push(null) };
  const condition = conditionOf(2, 3, { stalls, memberVote: { id: 3, directoryId: 'lost' } });
  condition.reportLostVote(0);
  condition.reportLostVote(4001);
  conditionOf(2, 3, { stalls }).reportLostVote(0);
  deepEqual(seen, [{ node: 3 }, null, null]);
});

test('a restart waits for a voter among the members that has no vote on the metadata, unless its disk follows', () => {
  const memberVote = { id: 4, directoryId: 'old' };
  const ailmentWith = (directoryId: string, lastFetchMs: number): string =>
    ailmentOf(1, 3, { memberVote, observers: [{ replica: { id: 4, directoryId }, lastFetchMs }] });
  equal(ailmentWith('old', -4000), '');
  match(ailmentWith('old', -4001), /^misses the vote of node 4/);
  match(ailmentWith('new', 0), /'millrace leave --node 4'$/);
  equal(ailmentOf(2, 3, { memberVote }), '');
});

test('a restart waits for a node that follows, but cannot use its vote', () => {
  match(ailmentOf(3, 3, { directoryId: 'new' }), /^cannot vote, because its vote belongs to another disk/);
  match(ailmentOf(3, 3, { role: 'broker' }), /^is a voter .* cannot vote, because it is no controller.*millrace leave/);
  equal(ailmentOf(4, 3, { directoryId: 'new' }), '');
  equal(ailmentOf(4, 3, { role: 'broker' }), '');
});

test('a restart waits for a voter among the members that follows only the metadata', () => {
  const memberVote = { id: 4, directoryId: 'old' };
  const observers = [{ replica: memberVote, lastFetchMs: 0 }];
  equal(ailmentOf(1, 3, { memberVote, observers, memberFetchMs: -4000 }), '');
  match(ailmentOf(1, 3, { memberVote, observers, memberFetchMs: -4001 }), /^misses the vote of node 4/);
});

test('the stall of a lost vote names its node without the fields', () => {
  const messages: string[] = [];
  const stalls = { report: (_: string, message: string) => messages.push(message) };
  conditionOf(2, 3, { stalls, memberVote: { id: 3, directoryId: 'lost' } }).reportLostVote(0);
  match(messages.join(), /leave --node 3/);
});

test('a broker does not take the vote of another disk for its own', () => {
  match(ailmentOf(3, 3, { role: 'broker', directoryId: 'new' }), /if that controller runs, keep its vote/);
});
