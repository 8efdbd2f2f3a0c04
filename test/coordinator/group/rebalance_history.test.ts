import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { GROUP, GroupMachine, subscription, TOPIC } from '../machine.ts';

const HOST = '/10.0.0.1';

test('the log says which group rebalanced, why, because of which member, and for how long', () => {
  const groups = new GroupMachine();
  const first = groups.oneMember();
  const reason = `need to re-join with the given member-id: ${first}`;
  const second = groups.joinTwice({ reason });
  groups.pass(2_000);
  groups.join({ memberId: first });
  groups.sync({ memberId: first, generationId: 2 });
  const { message, fields } = groups.lines.at(-1)!;
  equal(message, 'a group was rebalanced');
  deepEqual(fields, {
    group: GROUP,
    // The reason of the client would only repeat its id.
    reason: 'a member joined',
    member: second.answer!.memberId,
    host: HOST,
    generation: 2,
    members: 2,
    tookMs: 2_000,
  });
});

test('the log repeats at most 255 characters of the reason given by a client', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  groups.join({ memberId, reason: 'r'.repeat(30_000) });
  groups.sync({ memberId, generationId: 2 });
  equal(groups.lines.at(-1)!.fields['reason'], `the leader asked for it: ${'r'.repeat(252)}...`);
});

test('while a rebalance waits for a busy member, the log names the member, and again when it is removed', () => {
  const groups = new GroupMachine();
  const busy = groups.joinTwice({ sessionTimeoutMs: 100_000 }).answer!.memberId;
  groups.sync({ memberId: busy });
  const newcomer = groups.joinTwice();
  const before = groups.lines.length;
  groups.pass(9_999);
  equal(groups.lines.length, before);
  groups.pass(1);
  const names = `${busy} from ${HOST}`;
  const { message, fields } = groups.lines.at(-1)!;
  match(message, /waits for members/);
  deepEqual(fields, { group: GROUP, members: 1, names, removedInSeconds: 50 });
  equal(newcomer.answer, null);
  groups.pass(50_000);
  equal(newcomer.answer!.errorCode, 0);
  const removed = groups.lines.at(-1)!;
  match(removed.message, /raise max\.poll\.interval\.ms/);
  deepEqual(removed.fields, { group: GROUP, members: 1, names });
});

test('the log names a client that was told its id and does not join with it', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  const { memberId: promised } = groups.join({ sessionTimeoutMs: 30_000 }).answer!;
  groups.join({ memberId });
  groups.pass(10_000);
  equal(groups.lines.at(-1)!.fields['names'], `${promised} from an unknown host`);
});

test('a group that keeps rebalancing is named with the member behind it, whatever reasons its client gives', () => {
  const groups = new GroupMachine();
  const memberId = groups.oneMember();
  for (let generationId = 2; generationId <= 12; generationId++) {
    const protocols = [{ name: 'range', metadata: subscription(TOPIC) }];
    groups.join({ memberId, protocols, reason: `metadata has changed to version ${generationId}` });
    groups.sync({ memberId, generationId });
  }
  const { level, fields } = groups.lines.at(-1)!;
  equal(level, 'warn');
  deepEqual(fields, {
    group: GROUP,
    rebalances: 12,
    withinMinutes: 10,
    mostOften: 'the leader asked for it: metadata has changed to version 12',
    times: 11,
    member: memberId,
    host: HOST,
  });
});
