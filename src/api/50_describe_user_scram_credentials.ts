import type { ScramImage } from '../metadata/security_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
  type DescribeUserScramCredentialsRequest,
} from '../protocol/schema/50_describe_user_scram_credentials.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { SCRAM_MECHANISMS } from '../security/scram_credential.ts';
import { missingPermission } from './cluster_permission.ts';
import { clusterDenial } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { listOf, respondInSteps, responseSteps } from './stepped_response.ts';

/**
 * DescribeUserScramCredentials (50), versions 0 to 0: KIP-554.
 *
 * Runs on the receiving shard, in steps. Shows mechanisms and iterations, but neither salts nor keys.
 *
 *     served by  this shard alone
 *     bound      the frame, the number of users
 *     errors     CLUSTER_AUTHORIZATION_FAILED RESOURCE_NOT_FOUND DUPLICATE_RESOURCE
 */
export const describeUserScramCredentialsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(describeUserScramCredentialsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeUserScramCredentials request');
    const users = body.users ?? [];
    const errorCode = clusterDenial(request, host, Operation.Describe);
    if (errorCode === ErrorCode.NONE) return host.inSteps(request, describe(users, request, host));
    const denial = { errorCode, errorMessage: missingPermission(request.apiKey) };
    const results = listOf(users.length, (at) => ({ user: users[at]!.name, ...denial, credentialInfos: [] }));
    respondInSteps(request, host, describeUserScramCredentialsResponse, { ...denial, results });
  },
};

/** @param asked none for all users */
function* describe(
  asked: NonNullable<DescribeUserScramCredentialsRequest['users']>,
  request: Request,
  host: ApiHost,
): Generator<void, void> {
  const { scram } = host.image;
  const isRepeated = new Map<string, boolean>();
  for (const [at, { name }] of (asked.length > 0 ? asked : [...scram.credentials()]).entries()) {
    if (at % USERS_A_STEP === USERS_A_STEP - 1) yield;
    if (request.isAbandoned) return;
    isRepeated.set(name, asked.length > 0 && isRepeated.has(name));
  }
  const users = [...isRepeated.keys()];
  const results = listOf(users.length, (at) => {
    const user = users[at]!;
    return { user, ...(isRepeated.get(user) === true ? REPEATED : credentialsOf(user, scram)) };
  });
  yield* responseSteps(request, host, describeUserScramCredentialsResponse, { ...DONE, results });
}

function credentialsOf(user: string, scram: ScramImage) {
  const credentials = SCRAM_MECHANISMS.flatMap(({ type }) => scram.of(type, user) ?? []);
  const credentialInfos = credentials.map(({ mechanism, iterations }) => ({ mechanism, iterations }));
  return { ...(credentials.length > 0 ? DONE : NOT_FOUND), credentialInfos };
}

const DONE = { errorCode: ErrorCode.NONE, errorMessage: null };
const NOT_FOUND = { errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage: 'The user has no SCRAM credential.' };
const REPEATED = {
  errorCode: ErrorCode.DUPLICATE_RESOURCE,
  errorMessage: 'The request names the user more than once.',
  credentialInfos: [],
};
const USERS_A_STEP = 4096;
