import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../src/admin/admin_error.ts';
import { deleteUser, setPassword } from '../../src/admin/users.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';

const retrying = (work: () => unknown): unknown => work();

test('a password that was typed in another encoding is not stored', async () => {
  await rejects(setPassword(null as never, 'alice', Buffer.from('äöü', 'latin1').toString()), /UTF-8/);
});

test('a placeholder is not stored as a password', async () => {
  for (const password of ['${PASSWORD}', '"${A}"', '${A} ', '${A:-${B}}', '$${A}', '\\${A}']) {
    await rejects(setPassword(null as never, 'alice', password), /nothing has replaced/);
  }
  await rejects(setPassword(null as never, 'alice', '""'), /must not be empty/);
});

test('a doubtful name or password is stored with a warning', async () => {
  const warningsOf = async (name: string, password: string): Promise<string> => {
    const responses = [[], [{ errorCode: 0 }]];
    const cluster = { askAny: () => ({ errorCode: 0, results: responses.shift() }) };
    return (await setPassword(cluster as never, name, password)).warnings.join();
  };
  match(await warningsOf('alice', '$PASSWORD'), /looks like a variable/);
  match(await warningsOf('User:alice', 'secret'), /is a part of the name/);
  equal(await warningsOf('alice', 'secret'), '');
});

test('a mechanism that a new password adds gets as many iterations as the other', async () => {
  const responses = [
    [{ errorCode: 0, user: 'alice', credentialInfos: [{ mechanism: 1, iterations: 8192 }] }],
    [{ errorCode: 0 }],
  ];
  const cluster = { askAny: () => ({ errorCode: 0, results: responses.shift() }) };
  const { credentials } = await setPassword(cluster as never, 'alice', 'secret');
  deepEqual(
    credentials.map(({ iterations }) => iterations),
    [8192, 8192],
  );
});

test('a new password does not bring back a deleted user', async () => {
  const cluster = { askAny: () => ({ errorCode: 0, results: [] }) };
  await rejects(setPassword(cluster as never, 'alice', 'secret', { mustExist: true }), /alice does not exist/);
});

test('under a controller of Kafka, a change that stops between the mechanisms says how to finish it', async () => {
  const responses = [
    [],
    [{ errorCode: ErrorCode.DUPLICATE_RESOURCE }],
    [{ errorCode: 0 }],
    [{ errorCode: ErrorCode.REQUEST_TIMED_OUT }],
  ];
  const cluster = { askAny: () => ({ errorCode: 0, results: responses.shift() }) };
  await rejects(setPassword(cluster as never, 'alice', 'secret'), /only one mechanism.*set-password/);
});

test('under a controller of Kafka, a user with only the weaker credential is deleted', async () => {
  const missing = { errorCode: ErrorCode.RESOURCE_NOT_FOUND };
  const results = [{ errorCode: 0, credentialInfos: [] }, missing, missing, { errorCode: 0 }, missing];
  const cluster = { retrying, askAny: () => ({ errorCode: 0, results: [results.shift()] }) };
  await deleteUser(cluster as never, 'alice');
  deepEqual(results, []);
});

test('a deletion fails if the broker keeps the user', async () => {
  const cluster = { retrying, askAny: () => ({ errorCode: 0, results: [{ errorCode: 0, credentialInfos: [] }] }) };
  await rejects(deleteUser(cluster as never, 'alice'), /still admits user alice/);
});

test('a failed check says that the deletion was accepted', async () => {
  const done = { errorCode: 0, results: [{ errorCode: 0, credentialInfos: [] }] };
  const responses = [done, done];
  const askAny = () => responses.shift() ?? Promise.reject(new AdminError('unavailable', 'the login has failed'));
  await rejects(deleteUser({ retrying, askAny } as never, 'alice'), /was accepted.*the login has failed/);
});
