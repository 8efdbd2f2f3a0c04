import { deepEqual, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import type { TopicMetadata } from '../../../src/admin/partitions.ts';
import { trailText } from '../../../src/admin/read_position.ts';
import { GroupMember } from '../../../src/admin/records/group_member.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { OffsetCommitRequest } from '../../../src/protocol/schema/08_offset_commit.ts';

test('commits are not taken from a coordinator that still has the former topic', async () => {
  let idAtCoordinator = 'former';
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
    pause: () => (idAtCoordinator = 'new'),
    learn() {},
    metadata: () => ({ topics: [{ name: 't', topicId: 'new' }] }),
    metadataAt: () => ({ topics: [{ name: 't', topicId: idAtCoordinator }] }),
    askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask() {
      const partitions = [{ partitionIndex: 0, errorCode: 0, committedOffset: idAtCoordinator === 'new' ? -1 : 20 }];
      return { errorCode: 0, topics: [{ name: 't', partitions }] };
    },
  });
  deepEqual(await new GroupMember(cluster, 'g', [], 100).committed([{ topic: 't', partition: 0 }]), [null]);
});

function clusterWith(respond: (request: never) => object): ClusterClient {
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
    pause() {},
    learn() {},
    fork: (): ClusterClient => cluster,
    [Symbol.dispose]() {},
    versionsOf: () => ({ highest: () => 10 }),
    metadata: () => ({ topics: [] }),
    metadataAt: () => ({ topics: [] }),
    askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask: (_nodeId: number, _api: unknown, request: never) => respond(request),
  });
  return cluster;
}

/** Returns a member whose coordinator gives these error codes in turn. The signal aborts with the first. */
function memberWith(errorCodes: ErrorCode[]): { member: GroupMember; signal: AbortSignal } {
  const interruption = new AbortController();
  const cluster = clusterWith(() => {
    interruption.abort();
    return { errorCode: errorCodes.shift(), memberId: 'm', topics: [] };
  });
  return { member: new GroupMember(cluster, 'g', [], 100), signal: interruption.signal };
}

test('a member leaves although its coordinator moves', async () => {
  const errorCodes = [ErrorCode.MEMBER_ID_REQUIRED, ErrorCode.NOT_COORDINATOR, ErrorCode.NONE];
  const { member, signal } = memberWith(errorCodes);
  await member.join(signal);
  await member.leave();
  deepEqual(errorCodes, []);
});

test('a member that has run out of time tries only once to leave', async () => {
  const errorCodes = [ErrorCode.MEMBER_ID_REQUIRED, ErrorCode.NOT_COORDINATOR, ErrorCode.NONE];
  const { member, signal } = memberWith(errorCodes);
  await member.join(signal);
  await member.leave(0);
  await member.leave();
  deepEqual(errorCodes, [ErrorCode.NONE]);
});

test('Ctrl-C ends the wait for committed offsets', async () => {
  const { member, signal } = memberWith([ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.NONE]);
  deepEqual(await member.committed([], signal), null);
});

test('one request fetches the offsets', async () => {
  const errorCodes = [ErrorCode.NONE, ErrorCode.NONE];
  await memberWith(errorCodes).member.committed([]);
  deepEqual(errorCodes, [ErrorCode.NONE]);
});

const TOPIC = { name: 't', partitions: [{}, {}] } as TopicMetadata;

test('metadata that is too long loses the epochs first, and then the partition count with one warning', async () => {
  const trail = [{ epoch: 0, endOffset: 1 }];
  for (const fitting of [trailText(trail, 2), trailText([], 2), '']) {
    const stored: string[] = [];
    const cluster = clusterWith(({ topics }: OffsetCommitRequest) => {
      const metadata = topics[0]!.partitions[0]!.committedMetadata!;
      const fits = metadata.length <= fitting.length;
      if (fits) stored.push(metadata);
      return { topics: [{ partitions: [{ errorCode: fits ? ErrorCode.NONE : ErrorCode.OFFSET_METADATA_TOO_LARGE }] }] };
    });
    let warnings = 0;
    const member = new GroupMember(cluster, 'g', [TOPIC], 100, { warn: () => warnings++ });
    await member.join(AbortSignal.abort());
    member.mark({ topic: 't', partition: 0, offset: 2, trail });
    await Promise.all([member.commit(), member.commit()]);
    deepEqual([stored, warnings], [[fitting, fitting], fitting === '' ? 1 : 0]);
  }
});

test('a commit covers only what was marked before its sync, and nothing if that fails', async () => {
  const stored: number[] = [];
  const cluster = clusterWith(({ topics }: OffsetCommitRequest) => {
    stored.push(topics[0]!.partitions[0]!.committedOffset);
    return { topics: [] };
  });
  const sync = async (): Promise<void> => {
    await setImmediate();
    if (stored.length > 0) throw new AdminError('invalid', 'EIO');
    member.mark({ topic: 't', partition: 0, offset: 2 });
  };
  const member = new GroupMember(cluster, 'g', [TOPIC], 100, { sync });
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 0, offset: 1 });
  await member.commit();
  await rejects(member.commit(), /cannot commit.*EIO/);
  deepEqual(stored, [1]);
});

test("the first partition count is found although another member's partition has an open transaction", async () => {
  const cluster = clusterWith(({ requireStable }: { requireStable: boolean }) => {
    const other = requireStable
      ? { errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT, metadata: '' }
      : { errorCode: 0, metadata: trailText([], 1) };
    const partitions = [
      { partitionIndex: 0, ...other },
      { partitionIndex: 1, errorCode: 0, committedOffset: -1 },
    ];
    return { errorCode: 0, topics: [{ name: 't', partitions }] };
  });
  const member = new GroupMember(cluster, 'g', [TOPIC], 100);
  const added = { topic: 't', partition: 1 };
  deepEqual([await member.committed([added]), member.isAdded(added)], [[null], true]);
});

test('a member refuses the partitions of a topic that it has not asked for', async () => {
  // Version 0, partition 0 of topic a, and no user data.
  const assignment = Buffer.from(['0000', '00000001', '000161', '00000001', '00000000', 'ffffffff'].join(''), 'hex');
  const answers = [
    { errorCode: 0, memberId: 'm', leader: 'other' },
    { errorCode: 0, assignment },
  ];
  const member = new GroupMember(
    clusterWith(() => answers.shift()!),
    'g',
    [],
    100,
  );
  await rejects(member.join(new AbortController().signal), /has assigned topic a/);
});

test('a commit leaves out the epochs only while the coordinator lacks memory', async () => {
  const { NONE, INVALID_COMMIT_OFFSET_SIZE: FULL } = ErrorCode;
  const errorCodes = [FULL, NONE, FULL, FULL];
  const sent: unknown[] = [];
  const cluster = clusterWith(({ topics }: OffsetCommitRequest) => {
    sent.push(topics[0]!.partitions[0]!.committedMetadata);
    return { topics: [{ partitions: [{ errorCode: errorCodes.shift() }] }] };
  });
  const member = new GroupMember(cluster, 'g', [TOPIC], 100);
  await member.join(AbortSignal.abort());
  const position = { topic: 't', partition: 0, offset: 2, trail: [{ epoch: 0, endOffset: 1 }] };
  member.mark(position);
  deepEqual(await member.commit(), true);
  member.mark(position);
  await rejects(member.commit(), /INVALID_COMMIT_OFFSET_SIZE/);
  const attempts = [trailText(position.trail, 2), trailText([], 2)];
  deepEqual(sent, [...attempts, ...attempts]);
});

test('a member does not take its share for complete while the coordinator is away', async () => {
  for (const backAtMs of [500, Infinity]) {
    let nowMs = 0;
    const cluster = clusterWith(() => {
      const errorCode = nowMs < backAtMs ? ErrorCode.NOT_COORDINATOR : ErrorCode.NONE;
      return { groups: [{ errorCode, groupId: 'g', groupState: 'PreparingRebalance', members: [] }] };
    });
    Object.assign(cluster, {
      versionsOf: () => ({ lists: () => true }),
      retrying: (work: () => Promise<unknown>, patienceMs = 100) => {
        nowMs += patienceMs;
        return work();
      },
    });
    const expects = new GroupMember(cluster, 'g', [], 1000).expectsAssignment(new AbortController().signal);
    if (backAtMs === Infinity) await rejects(expects, { kind: 'unavailable' });
    else deepEqual(await expects, true);
  }
});

test('a member whose group was deleted may join again', async () => {
  const cluster = clusterWith(() => ({ topics: [{ partitions: [{ errorCode: ErrorCode.GROUP_ID_NOT_FOUND }] }] }));
  const member = new GroupMember(cluster, 'g', [TOPIC], 100);
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 0, offset: 2 });
  deepEqual(await member.commit(), false);
});

test('a member that its group does not list expects an assignment if it must join again', async () => {
  for (const groupState of ['Empty', 'Dead']) {
    for (const errorCode of [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.NONE]) {
      const groups = [{ errorCode: ErrorCode.NONE, groupId: 'g', groupState, members: [] }];
      const cluster = clusterWith(() => ({ errorCode, groups }));
      Object.assign(cluster, { versionsOf: () => ({ lists: (key: ApiKey) => key === ApiKey.DescribeGroups }) });
      const member = new GroupMember(cluster, 'g', [], 100);
      deepEqual(await member.expectsAssignment(new AbortController().signal), errorCode !== ErrorCode.NONE);
    }
  }
});

test('a commit for a deleted topic names it', async () => {
  const partitions = [{ partitionIndex: 1, errorCode: ErrorCode.UNKNOWN_TOPIC_ID }];
  const cluster = clusterWith(() => ({ topics: [{ name: '', topicId: 'id', partitions }] }));
  const member = new GroupMember(cluster, 'g', [{ ...TOPIC, topicId: 'id' }], 100);
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 1, offset: 2 });
  await rejects(member.commit(), /partition t-1 of group g: .*UNKNOWN_TOPIC_ID/);
});

test('an offset in an open transaction is named, with the commands that show the transaction', async () => {
  const partitions = [{ partitionIndex: 1, errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT }];
  const cluster = clusterWith(() => ({ errorCode: 0, topics: [{ name: 't', partitions }] }));
  const member = new GroupMember(cluster, 'g', [TOPIC], 0);
  await rejects(
    member.committed([{ topic: 't', partition: 1 }]),
    /t-1 .*millrace transaction list.*millrace transaction find-hanging/,
  );
});

test('a leader assigns the partitions that its coordinator knows, whatever another broker says', async () => {
  type Request = { protocols?: object[]; assignments?: object[] };
  const cluster = clusterWith(({ protocols, assignments }: Request) => {
    const members = [{ memberId: 'm', ...protocols?.[0] }];
    return { errorCode: 0, memberId: 'm', leader: 'm', protocolName: 'range', members, ...assignments?.[0] };
  });
  const viewWith = (length: number) => () => ({ topics: [{ name: 't', partitions: Array.from({ length }) }] });
  for (const elsewhere of [0, 3]) {
    Object.assign(cluster, {
      metadata: viewWith(elsewhere),
      metadataAt: viewWith(2),
      pause: () => new Promise(() => {}),
    });
    const assignment = await new GroupMember(cluster, 'g', [TOPIC], 0).join(new AbortController().signal);
    deepEqual(assignment?.partitions.length, 2);
  }
});

/** Joins where each JoinGroup and SyncGroup waits for 5 s and gets the next error code. The member has a patience of 2 s. */
function joinSlowly(errorCodes: ErrorCode[]): Promise<unknown> {
  let nowMs = 0;
  const cluster = clusterWith(async () => {
    for (let second = 0; second < 5; second++) await setImmediate();
    nowMs += 5000;
    return { errorCode: errorCodes.shift() ?? ErrorCode.GROUP_MAX_SIZE_REACHED, leader: 'other' };
  });
  const options = { requestTimeoutMs: Infinity, clock: { monotonicMs: () => nowMs } };
  Object.assign(cluster, { options, pause: () => setImmediate() });
  return new GroupMember(cluster, 'g', [], 2000).join(new AbortController().signal);
}

test('no wait for a rebalance uses up the patience for a coordinator that moves', async () => {
  await rejects(joinSlowly(Array<ErrorCode>(3).fill(ErrorCode.NOT_COORDINATOR)), /GROUP_MAX_SIZE_REACHED/);
});

test('a join ends if the coordinator cannot store, or stays away', async () => {
  await rejects(joinSlowly(Array<ErrorCode>(3).fill(ErrorCode.COORDINATOR_NOT_AVAILABLE)), /COORDINATOR_NOT_AVAILABLE/);
  const cluster = clusterWith(() => ({ errorCode: ErrorCode.NOT_COORDINATOR }));
  Object.assign(cluster, { pause: () => setImmediate() });
  await rejects(new GroupMember(cluster, 'g', [], 50).join(new AbortController().signal), /NOT_COORDINATOR/);
});

test('a join ends if a full disk fails one slow rebalance after another', async () => {
  const rebalance = [ErrorCode.NONE, ErrorCode.NOT_COORDINATOR];
  await rejects(joinSlowly([...rebalance]), /GROUP_MAX_SIZE_REACHED/);
  await rejects(joinSlowly([...rebalance, ...rebalance]), /NOT_COORDINATOR/);
});

test('a join does not wait for a coordinator that hangs', async () => {
  const cluster = clusterWith(() => setImmediate({ errorCode: ErrorCode.GROUP_MAX_SIZE_REACHED }));
  Object.assign(cluster, { metadataAt: () => Promise.reject(new AdminError('unavailable', 'it is silent')) });
  await rejects(new GroupMember(cluster, 'g', [], 0).join(new AbortController().signal), /it is silent/);
});

test('a refused session timeout names the configs of the broker', async () => {
  const cluster = clusterWith(() => ({ errorCode: ErrorCode.INVALID_SESSION_TIMEOUT }));
  const joining = new GroupMember(cluster, 'g', [], 0).join(new AbortController().signal);
  await rejects(joining, /45000 ms.*group\.max\.session\.timeout\.ms/);
});

test('heartbeats go on while a sync hangs', async () => {
  let errorCode: ErrorCode = ErrorCode.NONE;
  const cluster = clusterWith(() => ({ errorCode, memberId: 'm', leader: 'other', assignment: new Uint8Array(0) }));
  const sleepers: (() => void)[] = [];
  Object.assign(cluster, { pause: () => new Promise<void>((wake) => void sleepers.push(wake)) });
  const sync = (): Promise<void> => {
    errorCode = ErrorCode.REBALANCE_IN_PROGRESS;
    return new Promise(() => {});
  };
  const member = new GroupMember(cluster, 'g', [TOPIC], 0, { sync });
  const { revoked } = (await member.join(new AbortController().signal))!;
  member.mark({ topic: 't', partition: 0, offset: 1 });
  for (const isRevoked of [false, true]) {
    for (const wake of sleepers.splice(0)) wake();
    await setImmediate();
    deepEqual(revoked.aborted, isRevoked);
  }
});

test('a join that loses its connection while it waits says so', async () => {
  const errors = [new AdminError('unavailable', 'closed'), new AdminError('denied', 'denied')];
  const cluster = clusterWith(async () => {
    for (let second = 0; second < 3; second++) await setImmediate();
    throw errors.shift()!;
  });
  const told: string[] = [];
  Object.assign(cluster.options, { onDelay: (why: string) => told.push(why) });
  Object.assign(cluster, { pause: () => setImmediate() });
  await rejects(new GroupMember(cluster, 'g', [], 0).join(new AbortController().signal), /denied/);
  deepEqual(told, ['closed']);
});

test('a commit by name is not sent after its topic was created again', async () => {
  let commits = 0;
  let topicId = 'former';
  const cluster = clusterWith(() => {
    commits++;
    return { topics: [] };
  });
  Object.assign(cluster, {
    versionsOf: () => ({ highest: () => null }),
    metadataAt: () => ({ topics: [{ errorCode: 0, name: 't', topicId }] }),
  });
  const member = new GroupMember(cluster, 'g', [{ ...TOPIC, topicId }], 0);
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 0, offset: 1 });
  await member.commit();
  topicId = 'new';
  member.mark({ topic: 't', partition: 0, offset: 2 });
  await rejects(member.commit(), /t was deleted and created again/);
  deepEqual(commits, 1);
});

test('the time to connect does not count as a rebalance', async () => {
  const errorCodes = [ErrorCode.NOT_COORDINATOR, ErrorCode.GROUP_MAX_SIZE_REACHED];
  const connected = setImmediate().then(() => setImmediate());
  const cluster = clusterWith(() => connected.then(() => ({ errorCode: errorCodes.shift() })));
  Object.assign(cluster, { versionsOf: () => connected, pause: () => setImmediate() });
  await rejects(new GroupMember(cluster, 'g', [], 0).join(new AbortController().signal), /NOT_COORDINATOR/);
});

test('a denied commit names the topic', async () => {
  const partitions = [{ partitionIndex: 1, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }];
  const cluster = clusterWith(() => ({ topics: [{ name: 't', partitions }] }));
  const member = new GroupMember(cluster, 'g', [TOPIC], 0);
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 1, offset: 2 });
  await rejects(member.commit(), /partition t-1 of group g: .*Read on the topic/);
});

test('a commit that runs out of time in its sync does not blame the group alone', async () => {
  const cluster = clusterWith(() => Promise.reject(new AdminError('unavailable', 'cancelled')));
  const member: GroupMember = new GroupMember(cluster, 'g', [TOPIC], 0, { sync: () => member.leave(0) });
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 1, offset: 2 });
  await rejects(member.commit(), /disk was too slow/);
});

test('Ctrl-C ends the wait for a connection to the coordinator', async () => {
  const fork = (): ClusterClient => {
    const connecting = Promise.withResolvers();
    connecting.promise.catch(() => {});
    const cancel = (): void => connecting.reject(new AdminError('unavailable', 'cancelled'));
    const cluster = clusterWith(() => ({}));
    return Object.assign(cluster, { fork, versionsOf: () => connecting.promise, [Symbol.dispose]: cancel });
  };
  const interruption = new AbortController();
  const joining = new GroupMember(fork(), 'g', [], 0).join(interruption.signal);
  await setImmediate();
  interruption.abort();
  deepEqual(await Promise.race([joining, setImmediate('waiting')]), null);
});

test('a commit by name leaves out only the topic that is gone', async () => {
  for (const gone of [{ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }, { topicId: 'new' }]) {
    const committed: string[] = [];
    const cluster = clusterWith((request: OffsetCommitRequest) => {
      committed.push(...request.topics.map(({ name }) => name));
      return { topics: [] };
    });
    const topics = ['t', 'u'].map((name) => ({ ...TOPIC, errorCode: 0, name, topicId: name }));
    Object.assign(cluster, {
      versionsOf: () => ({ highest: () => null }),
      metadataAt: () => ({ topics: [{ ...topics[0], ...gone }, topics[1]] }),
    });
    const member = new GroupMember(cluster, 'g', topics, 0);
    await member.join(AbortSignal.abort());
    for (const { name } of topics) member.mark({ topic: name, partition: 0, offset: 1 });
    await rejects(member.commit(), /topic t\b/);
    deepEqual(committed, ['u']);
  }
});

test('a member tries a last commit after a periodic one has failed', async () => {
  const sent: number[] = [];
  const cluster = clusterWith(({ topics }: Partial<OffsetCommitRequest>) => {
    if (topics === undefined) return { errorCode: 0, memberId: 'm', leader: 'other', assignment: new Uint8Array(0) };
    sent.push(topics[0]!.partitions[0]!.committedOffset);
    return { topics: [{ name: 'gone', partitions: [{ partitionIndex: 0, errorCode: ErrorCode.UNKNOWN_TOPIC_ID }] }] };
  });
  Object.assign(cluster, { pause: () => (sent.length === 0 ? setImmediate() : new Promise(() => {})) });
  const member = new GroupMember(cluster, 'g', [TOPIC], 100);
  const { revoked } = (await member.join(new AbortController().signal))!;
  for (const topic of ['t', 'gone']) member.mark({ topic, partition: 0, offset: 1 });
  await once(revoked, 'abort');
  member.mark({ topic: 't', partition: 0, offset: 2 });
  await rejects(member.commit(), /partition gone-0/);
  deepEqual(sent, [1, 2]);
});

test('a commit that runs out of time says why its last attempt has failed', async () => {
  const reasons = ['wrong password', 'cancelled'];
  const cluster = clusterWith(() => ({}));
  const member = new GroupMember(cluster, 'g', [TOPIC], 30);
  Object.assign(cluster, {
    askAny: () => Promise.reject(new AdminError('unavailable', reasons.shift()!)),
    pause: () => member.leave(0),
  });
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 0, offset: 1 });
  await rejects(member.commit(), /read again: wrong password$/);
});

test('a failed commit says that records will be read again only if some were read', async () => {
  const partitions = [{ partitionIndex: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }];
  const cluster = clusterWith(() => ({ topics: [{ name: 't', partitions }] }));
  const member = new GroupMember(cluster, 'g', [TOPIC], 30);
  await member.join(AbortSignal.abort());
  member.mark({ topic: 't', partition: 0, offset: 0 }, { isStart: true });
  await rejects(member.commit(), /cannot commit where to begin: .* Read on the topic/);
  member.mark({ topic: 't', partition: 0, offset: 1 });
  await rejects(member.commit(), /will be read again: .* Read on the topic/);
});

test('a member leaves although another broker hangs', async () => {
  const interruption = new AbortController();
  const errorCodes = [ErrorCode.MEMBER_ID_REQUIRED, ErrorCode.NONE];
  const cluster = clusterWith(() => {
    interruption.abort();
    return { errorCode: errorCodes.shift(), memberId: 'm' };
  });
  const member = new GroupMember(cluster, 'g', [], 0);
  await member.join(interruption.signal);
  Object.assign(cluster, { askAny: () => Promise.reject(new AdminError('unavailable', 'it is silent')) });
  await member.leave(0);
  deepEqual(errorCodes, []);
});

test('a member sends nothing more to a coordinator that hangs in a heartbeat and in the last commit', async () => {
  const answers = Array<object>(2).fill({
    errorCode: 0,
    memberId: 'm',
    leader: 'other',
    assignment: new Uint8Array(0),
  });
  const cluster = clusterWith(() => answers.shift() ?? Promise.reject(new AdminError('unavailable', 'it is silent')));
  Object.assign(cluster, { pause: () => setImmediate() });
  const member = new GroupMember(cluster, 'g', [TOPIC], 0);
  const { revoked } = (await member.join(new AbortController().signal))!;
  member.mark({ topic: 't', partition: 0, offset: 1 });
  await once(revoked, 'abort');
  await rejects(member.commit(), /it is silent/);
  answers.push({ errorCode: 0 });
  await member.leave();
  deepEqual(answers.length, 1);
});

test('a member commits although another broker hangs', async () => {
  const answer = { errorCode: 0, memberId: 'm', leader: 'other', assignment: new Uint8Array(0), topics: [] };
  const cluster = Object.assign(
    clusterWith(() => answer),
    { pause: () => new Promise(() => {}) },
  );
  const member = new GroupMember(cluster, 'g', [TOPIC], 0);
  await member.join(new AbortController().signal);
  Object.assign(cluster, { askAny: () => Promise.reject(new AdminError('unavailable', 'it is silent')) });
  member.mark({ topic: 't', partition: 0, offset: 1 });
  deepEqual(await member.commit(), true);
});

test('subscribes in version 0 for kafka-go, but not with the cooperative assignor', async () => {
  const interruption = new AbortController();
  const versions: Record<string, number> = {};
  const cluster = clusterWith(({ protocols }: { protocols: { name: string; metadata: Uint8Array }[] }) => {
    for (const { name, metadata } of protocols) versions[name] = metadata[1]!;
    interruption.abort();
    return { errorCode: ErrorCode.MEMBER_ID_REQUIRED, memberId: 'm' };
  });
  await new GroupMember(cluster, 'g', [TOPIC], 0).join(interruption.signal);
  deepEqual(versions, { range: 0, roundrobin: 0, 'cooperative-sticky': 3 });
});
