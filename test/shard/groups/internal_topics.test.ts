import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { Call } from '../../../src/calls/table.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { ALLOW_ALL } from '../../../src/security/authorizer/authorizer.ts';
import { InternalTopics } from '../../../src/shard/groups/internal_topics.ts';
import { heldCalls } from './held_calls.ts';

const CLIENT = { principal: 'User:a', isByToken: false, clientId: 'app', address: '127.0.0.1', listener: 0 };

function creator() {
  const { calls, ask } = heldCalls(Call.CreateTopics);
  const time = { nowMs: 0 };
  const topics = new InternalTopics({ ask, authorizer: ALLOW_ALL, clock: { monotonicMs: () => time.nowMs } });
  const create = (...names: string[]) =>
    topics.create(
      CLIENT,
      names.map((name) => ({ name, partitionCount: 1, replicationFactor: -1, configs: [] })),
    );
  return { calls, time, create };
}

test('a topic is asked for once at a time, as the user, and its failure is told until an attempt succeeds', () => {
  const { calls, time, create } = creator();
  create('a');
  time.nowMs += 60_000;
  equal(create('a').size, 0);
  deepEqual(
    calls.map(({ header }) => header.client),
    [CLIENT],
  );
  const answer = (errorCode: ErrorCode): void =>
    calls.shift()!.answer({ topics: [{ name: 'a', errorCode, errorMessage: 'x'.repeat(9000), configs: [] }] });
  answer(ErrorCode.INVALID_CONFIG);
  deepEqual([create('a').get('a'), calls.length], [`${'x'.repeat(397)}...`, 0]);
  time.nowMs += 3000;
  create('a');
  equal(create('a').size, 1);
  calls.shift()!.answer(null);
  time.nowMs += 3000;
  match(create('a').get('a')!, /not answered/);
  answer(ErrorCode.NOT_CONTROLLER);
  time.nowMs += 3000;
  match(create('a').get('a')!, /knows no active controller/);
  answer(ErrorCode.TOPIC_ALREADY_EXISTS);
  equal(create('a').size, 0);
});

test('calls, their topics and the remembered failures are bounded', () => {
  const { calls, create } = creator();
  const many = (group: number) => create(...Array.from({ length: 600 }, (_, at) => `${group}-${at}`));
  for (let group = 0; group < 9; group++) many(group);
  deepEqual(
    calls.map(({ body }) => body.topics.length),
    new Array(8).fill(500),
  );
  for (const call of calls.splice(0)) call.answer(null);
  many(8);
  deepEqual([many(1).size, many(0).size], [500, 0]);
});
