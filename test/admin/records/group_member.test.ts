import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { GroupMember } from '../../../src/admin/records/group_member.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';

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

/** Returns a member whose coordinator gives these error codes in turn. The signal aborts with the first. */
function memberWith(errorCodes: ErrorCode[]): { member: GroupMember; signal: AbortSignal } {
  const interruption = new AbortController();
  const cluster = Object.assign(Object.create(ClusterClient.prototype) as ClusterClient, {
    options: { requestTimeoutMs: 100, clock: { monotonicMs: () => 0 } },
    pause() {},
    learn() {},
    fork: (): ClusterClient => cluster,
    [Symbol.dispose]() {},
    metadata: () => ({ topics: [] }),
    metadataAt: () => ({ topics: [] }),
    askAny: () => ({ coordinators: [{ errorCode: 0, nodeId: 1 }] }),
    ask() {
      interruption.abort();
      return { errorCode: errorCodes.shift(), memberId: 'm', topics: [] };
    },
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
