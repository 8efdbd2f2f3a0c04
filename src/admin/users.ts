import { passwordMistake, passwordWarnings } from '../config/slips.ts';
import { createDigests } from '../platform/digests.ts';
import { createEntropy } from '../platform/entropy.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
} from '../protocol/schema/50_describe_user_scram_credentials.ts';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
  type AlterUserScramCredentialsRequest,
} from '../protocol/schema/51_alter_user_scram_credentials.ts';
import { newSalt, saltPassword, SCRAM_MECHANISMS } from '../security/scram_credential.ts';
import { accepted, AdminError, beforeChange, orFailure, type Rejectable } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { sendCredentialChanges } from './credential_changes.ts';
import { wholePage } from './lists.ts';
import type { Page } from './shapes/common.ts';
import type { SavedUser, ScramUser, UserConditions } from './shapes/users.ts';
import { withinLimit } from './text_limit.ts';
import { nameWarnings } from './user_words.ts';

/** Returns the users that have a SCRAM credential, in the order of their names. */
export async function listUsers(cluster: ClusterClient): Promise<Page<ScramUser>> {
  // Null also stands for all users, but Apache Kafka 4.3 never responds if it denies such a request.
  return wholePage(await describe(cluster, []), ({ name }) => name);
}

export async function findUser(cluster: ClusterClient, name: string): Promise<ScramUser | null> {
  if (name === '') throw new AdminError('invalid', 'the name of a user must not be empty');
  return (await describe(cluster, [{ name: withinLimit(name, 'the name of the user') }]))[0] ?? null;
}

export async function existingUser(cluster: ClusterClient, name: string): Promise<ScramUser> {
  const user = await findUser(cluster, name);
  if (user !== null) return user;
  // Somebody who copies the name from an ACL must not conclude that the user is gone.
  const advice = /^user:/i.test(name)
    ? '; leave out the User: that ACLs put before a name'
    : ' for SCRAM; the users of PLAIN are in the login module of each node';
  throw new AdminError('not-found', `user ${name} does not exist${advice}`);
}

export function userExists(name: string): AdminError {
  return new AdminError(
    'conflict',
    `user ${name} already exists; "millrace user set-password NAME" replaces its password`,
  );
}

/**
 * Creates a user or replaces its password, for all mechanisms. A credential keeps its number of iterations.
 * The conditions are checked here too, because a controller of Apache Kafka ignores them.
 */
export async function setPassword(
  cluster: ClusterClient,
  name: string,
  password: string,
  { mustExist = false, mustBeNew = false }: UserConditions = {},
): Promise<SavedUser> {
  const mistake = passwordMistake(password);
  if (mistake !== null) throw new AdminError('invalid', `the password ${mistake}`);
  const bytes = new TextEncoder().encode(withinLimit(password, 'the password'));
  const before = await beforeChange(mustExist ? existingUser(cluster, name) : findUser(cluster, name), TO_CHANGE_USERS);
  if (mustBeNew && before !== null) throw userExists(name);
  const present = before?.credentials ?? [];
  // A guesser would use the cheapest verifier, so an added one is as strong as the others.
  const iterationsOfOthers = present.map(({ iterations }) => iterations);
  const credentials = SCRAM_MECHANISMS.map(({ name: mechanism, iterationsMin }) => ({
    mechanism,
    iterations:
      present.find((one) => one.mechanism === mechanism)?.iterations ?? Math.max(iterationsMin, ...iterationsOfOthers),
  }));
  const changes = SCRAM_MECHANISMS.map((scram, at) => ({
    ...saltPassword(createDigests(), scram, bytes, newSalt(createEntropy()), credentials[at]!.iterations),
    name,
    mechanism: scram.type,
    mustExist,
    // If the requests are separate, the first one creates the user.
    mustBeNew: mustBeNew && at === 0,
  }));
  let isSplit = false;
  try {
    const result = await sendCredentialChanges(changes, (upsertions, isAtomic) => {
      isSplit = !isAtomic;
      return alter(cluster, { upsertions, isAtomic });
    });
    if (result.errorCode === ErrorCode.DUPLICATE_RESOURCE) throw userExists(name);
    accepted(result, `the password of user ${name}`);
  } catch (error) {
    if (!isSplit || !(error instanceof AdminError) || error.kind !== 'unavailable') throw error;
    throw new AdminError(error.kind, `${error.message}; ${HALF_DONE}`, error.errorCode);
  }
  const warnings = [...(mustExist ? [] : nameWarnings(name)), ...passwordWarnings(name, password)];
  return { name, credentials, warnings };
}

/** Deletes all credentials of a user. Its ACLs and quotas stay. */
export async function deleteUser(cluster: ClusterClient, name: string): Promise<{ name: string }> {
  await beforeChange(existingUser(cluster, name), TO_CHANGE_USERS);
  // The broker may not know the newest credential yet, so each mechanism is named.
  const changes = SCRAM_MECHANISMS.toReversed().map(({ type }) => ({ name, mechanism: type }));
  const last = await sendCredentialChanges(changes, async (deletions, isAtomic) => {
    const result = await alter(cluster, { deletions, isAtomic });
    if (result.errorCode !== ErrorCode.RESOURCE_NOT_FOUND) return result;
    // Apache Kafka reports a missing credential before it notices the duplicate. The other one must still go.
    return { errorCode: isAtomic ? ErrorCode.DUPLICATE_RESOURCE : ErrorCode.NONE };
  });
  accepted(last, `user ${name}`);
  await cluster.retrying(() => checkGone(cluster, name));
  return { name };
}

/** A snapshot of Apache Kafka can lack users that the brokers have. A controller that has loaded it deletes nothing. */
async function checkGone(cluster: ClusterClient, name: string): Promise<void> {
  const user = await orFailure(findUser(cluster, name));
  if (user === null) return;
  if (user instanceof AdminError) {
    // For example, users who have deleted themselves cannot log in again.
    const message = `the deletion of user ${name} was accepted, but cannot be checked: ${user.message}`;
    throw new AdminError(user.kind, message, user.errorCode);
  }
  throw new AdminError(
    'unavailable',
    `a broker still admits user ${name}; its metadata is old, the controller has forgotten the user, or somebody has created it again. ` +
      'If nobody has, and "millrace user list" keeps showing the user, store it with "millrace admin set-passwords", and delete it again',
  );
}

/** Sends the changes of one user. */
async function alter(cluster: ClusterClient, changes: Partial<AlterUserScramCredentialsRequest>): Promise<Rejectable> {
  return (await cluster.askAny(ALTER_USERS, { deletions: [], upsertions: [], ...changes })).results[0]!;
}

async function describe(cluster: ClusterClient, users: { name: string }[]): Promise<ScramUser[]> {
  const { results } = accepted(await cluster.askAny(DESCRIBE_USERS, { users }), 'the users');
  return results
    .filter(({ errorCode }) => errorCode !== ErrorCode.RESOURCE_NOT_FOUND)
    .map((result) => ({
      name: result.user,
      credentials: accepted(result, `user ${result.user}`).credentialInfos.map(({ mechanism, iterations }) => ({
        mechanism: SCRAM_MECHANISMS.find(({ type }) => type === mechanism)?.name ?? String(mechanism),
        iterations,
      })),
    }));
}

const HALF_DONE =
  'only one mechanism may get the new password, so run "millrace user set-password NAME" if the user exists';
const DESCRIBE_USERS = { request: describeUserScramCredentialsRequest, response: describeUserScramCredentialsResponse };
const ALTER_USERS = { request: alterUserScramCredentialsRequest, response: alterUserScramCredentialsResponse };

export const TO_CHANGE_USERS = 'Alter on the cluster';
