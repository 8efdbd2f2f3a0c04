import type { Link } from '../../client/link.ts';
import type { PeerApi } from '../../client/peer_request.ts';
import { addressText, type Address } from '../../config/address.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import { createAclsRequest, createAclsResponse } from '../../protocol/schema/30_create_acls.ts';
import {
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
} from '../../protocol/schema/50_describe_user_scram_credentials.ts';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
} from '../../protocol/schema/51_alter_user_scram_credentials.ts';
import type { Decoded, Encodable, Fields, Message } from '../../protocol/schema_language.ts';
import { newSalt, saltPassword, SCRAM_MECHANISMS, type ScramMechanism } from '../../security/scram_credential.ts';
import { Connection } from '../common/connection.ts';
import { NoResponse } from '../common/no_response.ts';
import { waitFor } from '../local-cluster/cluster_questions.ts';
import { SUPER_USER, type AclCreation } from './option_checks.ts';

/** Creates ACLs and the users of SCRAM, as an administrator would, and waits until all nodes know them. */
export async function storeUsersAndAcls(
  nodes: readonly Address[],
  link: Link,
  passwords: ReadonlyMap<string, string>,
  acls: readonly AclCreation[],
): Promise<void> {
  using opened = new DisposableStack();
  const settings = { servers: nodes, link, clientId: 'millrace-start', requestTimeoutMs: REQUEST_TIMEOUT_MS };
  const asks = await Promise.all(
    nodes.map(async (node) => askerOf(node, await Connection.open(node, settings, opened))),
  );
  const ask = asks[0]!;
  if (acls.length > 0) {
    const { results } = await ask(CREATE_ACLS, { creations: acls });
    for (const [at, result] of results.entries()) check(acls[at]!.place, result);
  }
  // The super user's last credential differs visibly from one of an earlier start. A node that has it has all before it.
  const last = SCRAM_MECHANISMS.at(-1)!;
  const iterations = last.iterationsMin + ((await iterationsAt(ask, last)) === last.iterationsMin ? 1 : 0);
  // One request may name a user only once.
  for (const mechanism of SCRAM_MECHANISMS) {
    const upsertions = [...passwords].map(([name, password]) =>
      upsertionOf(name, password, mechanism, name === SUPER_USER ? iterations : mechanism.iterationsMin),
    );
    const { results } = await ask(ALTER_USERS, { deletions: [], upsertions });
    for (const result of results) check(`The user ${result.user}`, result);
  }
  await waitFor(async () => {
    const found = await Promise.all(asks.map((one) => iterationsAt(one, last)));
    const behind = nodes.find((_, at) => found[at] !== iterations);
    return behind === undefined ? nodes : `${addressText(behind)} does not know the users yet`;
  });
}

type Ask = <Request extends Fields, Response extends Fields>(
  api: PeerApi<Request, Response>,
  body: Encodable<Message<Request>>,
) => Promise<Decoded<Message<Response>>>;

function askerOf(node: Address, connection: Connection | NoResponse): Ask {
  return async (api, body) => {
    const response = connection instanceof NoResponse ? connection : await connection.ask(api, () => body);
    if (!(response instanceof NoResponse)) return response;
    throw new Error(`The users and ACLs cannot be stored, because ${addressText(node)} ${response.reason}`);
  };
}

async function iterationsAt(ask: Ask, { type }: ScramMechanism): Promise<number | undefined> {
  const { results } = await ask(DESCRIBE_USERS, { users: [{ name: SUPER_USER }] });
  return results[0]?.credentialInfos.find(({ mechanism }) => mechanism === type)?.iterations;
}

function upsertionOf(name: string, password: string, mechanism: ScramMechanism, iterations: number) {
  const salt = newSalt(createEntropy());
  const { saltedPassword } = saltPassword(createDigests(), mechanism, Buffer.from(password), salt, iterations);
  return { name, mechanism: mechanism.type, iterations, salt, saltedPassword };
}

function check(subject: string, result: { readonly errorCode: number; readonly errorMessage: string | null }): void {
  if (result.errorCode === ErrorCode.NONE) return;
  throw new Error(`${subject} cannot be stored: ${result.errorMessage || errorName(result.errorCode)}`);
}

const CREATE_ACLS = { request: createAclsRequest, response: createAclsResponse };
const ALTER_USERS = { request: alterUserScramCredentialsRequest, response: alterUserScramCredentialsResponse };
const DESCRIBE_USERS = { request: describeUserScramCredentialsRequest, response: describeUserScramCredentialsResponse };
/** Long enough for an election on a busy machine. */
const REQUEST_TIMEOUT_MS = 30_000;
