import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import type { LogFields } from '../../../src/port/log.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { GROUP, GroupMachine } from '../machine.ts';

const origin = { group: GROUP, client: 'client', host: '/10.0.0.1' };

test('if a client can only join after a change of its configs, the log names the config', () => {
  const groups = new GroupMachine({ membersMax: 1 });
  const refusedFor = (body: Parameters<typeof groups.join>[0], errorCode: ErrorCode, setting: RegExp): LogFields => {
    equal(groups.join(body).answer!.errorCode, errorCode);
    const { level, message, fields } = groups.lines.at(-1)!;
    equal(level, 'warn');
    match(message, setting);
    return fields;
  };
  const { INVALID_SESSION_TIMEOUT, GROUP_MAX_SIZE_REACHED, INCONSISTENT_GROUP_PROTOCOL } = ErrorCode;
  const limits = /group\.min\.session\.timeout\.ms/;
  const sessionTimeoutMs = 1_000;
  deepEqual(refusedFor({ sessionTimeoutMs }, INVALID_SESSION_TIMEOUT, limits), { ...origin, sessionTimeoutMs });
  const memberId = groups.oneMember();
  deepEqual(refusedFor({}, GROUP_MAX_SIZE_REACHED, /group\.max\.size/), origin);
  const protocols = [{ name: 'other', metadata: new Uint8Array(0) }];
  const strategy = /partition\.assignment\.strategy/;
  const fields = refusedFor({ memberId, protocolType: 'connect', protocols }, INCONSISTENT_GROUP_PROTOCOL, strategy);
  deepEqual(fields, { ...origin, strategies: 'other', ofMembers: 'range' });
});

test('offsets of a client that is not a member are refused while the group has members, with one line a minute', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  const commit = (): void => {
    const { topics } = groups.commit({ 0: 5 }, { generationIdOrMemberEpoch: -1 }).answer!;
    equal(topics[0]!.partitions[0]!.errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  };
  const before = groups.lines.length;
  for (let second = 0; second < 60; second += 5) {
    commit();
    groups.pass(5_000);
    groups.heartbeat(memberId);
  }
  const { message, fields } = groups.lines.at(-1)!;
  match(message, /use another group\.id/);
  deepEqual(fields, { ...origin, members: 1 });
  equal(groups.lines.length, before + 1);
  commit();
  equal(groups.lines.length, before + 2);
});

test('the log names both consumers that use the same group.instance.id', () => {
  const groups = new GroupMachine();
  const { memberId: formerMember } = groups.join({ groupInstanceId: 'pod-0' }).answer!;
  const { memberId: member } = groups.join({ groupInstanceId: 'pod-0' }).answer!;
  const { host } = origin;
  const taken = groups.lines.find(({ message }) => message.includes('group.instance.id'))!;
  deepEqual(taken.fields, { group: GROUP, instance: 'pod-0', member, host, formerMember, formerHost: host });
});
