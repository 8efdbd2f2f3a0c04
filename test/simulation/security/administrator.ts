import { Pattern, type Acl } from '../../../src/metadata/acl_index.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { createAclsRequest, createAclsResponse } from '../../../src/protocol/schema/30_create_acls.ts';
import { deleteAclsRequest, deleteAclsResponse } from '../../../src/protocol/schema/31_delete_acls.ts';
import {
  createDelegationTokenRequest,
  createDelegationTokenResponse,
} from '../../../src/protocol/schema/38_create_delegation_token.ts';
import {
  expireDelegationTokenRequest,
  expireDelegationTokenResponse,
} from '../../../src/protocol/schema/40_expire_delegation_token.ts';
import {
  alterClientQuotasRequest,
  alterClientQuotasResponse,
} from '../../../src/protocol/schema/49_alter_client_quotas.ts';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
} from '../../../src/protocol/schema/51_alter_user_scram_credentials.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { CLUSTER, Operation, Permission, Resource } from '../../../src/security/authorizer/operations.ts';
import { SCRAM_MECHANISMS, type ScramMechanism } from '../../../src/security/scram_credential.ts';
import type { Call } from '../clients/sim_client.ts';
import type { ClientProcess, Script } from '../transactions/script.ts';
import { delegationTokenOf, passwordOf, salted } from './credentials.ts';
import { aclKey, EXISTS, quotaKey, tokenKey, userKey } from './security_truth.ts';
import { anyNode, NAMES, NEW_PREFIX, PREFIX, type Stage } from './stage.ts';
import { PRODUCER_RATE, PRODUCER_RATE_MAX, type User } from './user.ts';

const CREATE_ACLS = { request: createAclsRequest, response: createAclsResponse, version: 3 };
const DELETE_ACLS = { request: deleteAclsRequest, response: deleteAclsResponse, version: 3 };
const CREATE_TOKEN = { request: createDelegationTokenRequest, response: createDelegationTokenResponse, version: 3 };
const EXPIRE_TOKEN = { request: expireDelegationTokenRequest, response: expireDelegationTokenResponse, version: 2 };
const ALTER_QUOTAS = { request: alterClientQuotasRequest, response: alterClientQuotasResponse, version: 1 };
const ALTER_USERS = {
  request: alterUserScramCredentialsRequest,
  response: alterUserScramCredentialsResponse,
  version: 0,
};

/** Undefined for something that does not exist. */
type Value = string | undefined;

/** Changes ACLs, passwords, tokens and quotas, one at a time, and checks that the cluster keeps what it acknowledges. */
export class Administrator {
  readonly #stage: Stage;
  readonly #process: ClientProcess;
  readonly #users: readonly User[];
  /** The last acknowledged value of each key. */
  readonly #acknowledged = new Map<string, Value>();
  /** The values of changes without an outcome, which may take effect at any later time. */
  readonly #doubts = new Map<string, Value[]>();
  readonly #tokens: { readonly tokenId: string; readonly hmac: Uint8Array }[] = [];
  #passwords = 0;

  constructor(stage: Stage, process: ClientProcess, users: readonly User[]) {
    this.#stage = stage;
    this.#process = process;
    this.#users = users;
    for (const [key, value] of stage.security.latest.facts) this.#acknowledged.set(key, value);
  }

  *work(pauseMsMax: number): Script {
    const { random } = this.#stage.world;
    while (!this.#stage.isCalm) {
      const user = random.pick(this.#users);
      const mechanism = random.pick(SCRAM_MECHANISMS);
      const dice = random.between(0, 12);
      if (dice < 6) yield* this.#changeAcl(user);
      else if (dice < 8) yield* this.#setPassword(user, mechanism);
      else if (dice < 9) yield* this.#removePassword(user, mechanism);
      else if (dice < 11) yield* this.#changeQuota(user);
      else yield* this.#changeToken(user, mechanism);
      yield* this.#process.sleep(random.between(0, pauseMsMax));
    }
  }

  /** Gives a password to each user that has none. */
  *admitAll(): Script {
    for (const user of this.#users) {
      while (user.validCredential(null) === undefined) yield* this.#setPassword(user, SCRAM_MECHANISMS[0]!);
    }
  }

  /** Compares the committed metadata with what was acknowledged. `MetadataTruth` compares that with every thread. */
  check(): void {
    const { world, security } = this.#stage;
    for (const [key, value] of this.#acknowledged) {
      const found = security.latest.facts.get(key);
      if (found === value || this.#doubts.get(key)?.includes(found)) continue;
      world.violate('I10 an acknowledged change of security is lost', `${key} is ${found} instead of ${value}`);
    }
  }

  *#changeAcl(user: User): Script {
    const { world, security } = this.#stage;
    const present = security.latest.acls.filter(({ principal }) => principal !== 'User:app');
    if (world.random.between(0, 11) >= present.length) {
      const acl = this.#drawAcl(user);
      const creations = [{ ...acl, resourcePatternType: acl.patternType }];
      return yield* this.#change(aclKey(acl), EXISTS, CREATE_ACLS, { creations }, ({ results }) => results[0]);
    }
    const acl = world.random.pick(present);
    const filter = {
      resourceTypeFilter: acl.resourceType,
      resourceNameFilter: acl.resourceName,
      patternTypeFilter: acl.patternType,
      principalFilter: acl.principal,
      hostFilter: acl.host,
      operation: acl.operation,
      permissionType: acl.permissionType,
    };
    yield* this.#change(aclKey(acl), undefined, DELETE_ACLS, { filters: [filter] }, (all) => all.filterResults[0]);
  }

  #drawAcl(user: User): Acl {
    const { random } = this.#stage.world;
    const { All, Read, Write, Create, Describe } = Operation;
    const [resourceType, resourceName, operations] = random.pick<[Resource, string, Operation[]]>([
      [Resource.Topic, random.pick(NAMES), [All, Read, Write, Describe]],
      [Resource.Topic, PREFIX, [All, All, Read, Write, Create]],
      [Resource.Topic, random.pick([PREFIX, NEW_PREFIX]), [All, Read, Write, Create]],
      [Resource.Group, random.pick([...NAMES, PREFIX, '*']), [All, Read]],
      [Resource.Cluster, CLUSTER, [Create, Describe, Describe]],
    ]);
    return {
      resourceType,
      resourceName,
      patternType: resourceName.endsWith('-') ? Pattern.Prefixed : Pattern.Literal,
      principal: random.chance(0.4) ? 'User:*' : `User:${user.user}`,
      host: random.chance(0.8) ? '*' : random.pick(this.#users).address,
      operation: random.pick(operations),
      permissionType: random.chance(0.75) ? Permission.Allow : Permission.Deny,
    };
  }

  *#setPassword({ user, credentials }: User, mechanism: ScramMechanism): Script {
    const password = `password ${++this.#passwords}`;
    credentials.push(passwordOf(user, mechanism, password));
    const upsertions = [{ ...salted(mechanism, password), name: user, mechanism: mechanism.type }];
    const body = { deletions: [], upsertions };
    yield* this.#change(userKey(user, mechanism.type), password, ALTER_USERS, body, ({ results }) => results[0]);
  }

  *#removePassword({ user }: User, { type }: ScramMechanism): Script {
    const body = { deletions: [{ name: user, mechanism: type }], upsertions: [] };
    yield* this.#change(userKey(user, type), undefined, ALTER_USERS, body, ({ results }) => results[0]);
  }

  *#changeQuota({ user }: User): Script {
    const { random } = this.#stage.world;
    const [key, value] = random.pick<[string, number]>([
      [PRODUCER_RATE, random.between(500, PRODUCER_RATE_MAX)],
      [PRODUCER_RATE, random.between(500, PRODUCER_RATE_MAX)],
      ['consumer_byte_rate', random.between(200, 2000)],
      ['controller_mutation_rate', random.pick([0.2, 5])],
    ]);
    const remove = random.chance(0.3);
    const entries = [{ entity: [{ entityType: 'user', entityName: user }], ops: [{ key, value, remove }] }];
    const body = { entries, validateOnly: false };
    const wanted = remove ? undefined : String(value);
    yield* this.#change(quotaKey(user, key), wanted, ALTER_QUOTAS, body, (response) => response.entries[0]);
  }

  *#changeToken({ user, credentials }: User, mechanism: ScramMechanism): Script {
    const process = this.#process;
    const ended = this.#stage.world.random.chance(0.4) ? this.#tokens.shift() : undefined;
    if (ended !== undefined) {
      const body = { hmac: ended.hmac, expiryTimePeriodMs: -1n };
      return yield* this.#change(tokenKey(ended.tokenId), undefined, EXPIRE_TOKEN, body, (response) => response);
    }
    const body = {
      ownerPrincipalType: 'User',
      ownerPrincipalName: user,
      renewers: [{ principalType: 'User', principalName: 'admin' }],
      maxLifetimeMs: -1n,
    };
    const token = yield* process.ask(anyNode(this.#stage).host.name, CREATE_TOKEN, body);
    if (token?.errorCode !== ErrorCode.NONE) return;
    this.#tokens.push(token);
    credentials.push(delegationTokenOf(token.tokenId, mechanism, token.hmac));
    this.#acknowledge(tokenKey(token.tokenId), EXISTS);
  }

  *#change<Q extends Fields, R extends Fields>(
    key: string,
    value: Value,
    call: Call<Q, R>,
    body: Encodable<Message<Q>>,
    resultOf: (response: Decoded<Message<R>>) => { readonly errorCode: number } | undefined,
  ): Script {
    const process = this.#process;
    const response = yield* process.ask(anyNode(this.#stage).host.name, call, body);
    if (response !== null && resultOf(response)?.errorCode === ErrorCode.NONE) return this.#acknowledge(key, value);
    this.#doubts.set(key, [...(this.#doubts.get(key) ?? []), value]);
    yield* process.sleep(50);
  }

  #acknowledge(key: string, value: Value): void {
    this.#stage.count(`${key.split(' ')[0]} ${value === undefined ? 'removed' : 'set'}`);
    this.#acknowledged.set(key, value);
    this.check();
  }
}
