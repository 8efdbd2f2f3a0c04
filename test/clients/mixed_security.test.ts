/**
 * A node of Millrace and one of Apache Kafka start from the same configs: SASL_SSL between the brokers, certificates
 * between the controllers, and ACLs. Both are voters, so nothing is committed unless they hear each other.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { createHash, createHmac, pbkdf2Sync, randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { apiTable } from '../../src/api/table.ts';
import { Pattern } from '../../src/metadata/acl_index.ts';
import { ApiKey, type ApiName } from '../../src/protocol/api_keys.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { Operation, Permission, Resource } from '../../src/security/authorizer/operations.ts';
import { madeUp, messagesOf, NAMES, type Struct } from '../api/made_up_requests.ts';
import { valuesOf } from '../api/node_with_acls.ts';
import { brokerKind, temporaryDirectory } from '../processes/broker_process.ts';
import { eventLimitMs, hangLimitMs } from '../processes/hang_limit.ts';
import { askOnce, askPatiently, errorsIn } from '../processes/patient_requests.ts';
import { RawConnection } from '../processes/raw_connection.ts';
import { recordBatch } from '../processes/record_batch.ts';
import { WireClient } from '../processes/wire_client.ts';
import { WireProducer } from '../processes/wire_transactions.ts';
import { MixedCluster } from './mixed_cluster.ts';
import { runToolWell, skipKafkaTools } from './runtimes.ts';

const limited = { timeout: hangLimitMs };
const skip = brokerKind === 'kafka' ? 'these tests start both brokers' : skipKafkaTools;
const ids = { millrace: 1, kafka: 2 } as const;
const directions = [
  ['millrace', 'kafka'],
  ['kafka', 'millrace'],
] as const;
/** Of all stores and users. */
const PASSWORD = 'only-for-tests';
const MECHANISM = { name: 'SCRAM-SHA-512', number: 2, iterations: 4096 };

interface Login {
  readonly name: string;
  readonly password: string;
  readonly isToken?: boolean;
}

describe('a secured cluster of both kinds', { skip }, () => {
  let stores: string;
  let ca: string;
  let cluster: MixedCluster;
  const admin: Login = { name: 'admin', password: PASSWORD };

  before(async () => {
    stores = temporaryDirectory();
    ca = await makeStores(stores);
    const members = {
      [ids.millrace]: { kind: 'millrace', roles: 'broker,controller' },
      [ids.kafka]: { kind: 'kafka', roles: 'broker,controller' },
    } as const;
    const users = ['admin', 'broker'].map((name) => `${MECHANISM.name}=[name=${name},password=${PASSWORD}]`);
    cluster = await MixedCluster.start(members, securedSettings(stores), false, users);
  }, limited);

  after(async () => {
    await cluster[Symbol.asyncDispose]();
    rmSync(stores, { recursive: true });
  });

  /** Waits until the broker knows the user, and returns a connection on which it has logged in. */
  function connect(id: number, login: Login): Promise<WireClient> {
    return eventually(`${login.name} logs in to node ${id}`, async () => {
      const client = new WireClient(await RawConnection.openWithTls(cluster.portOf(id), { ca }));
      if (await logIn(client, login)) return client;
      client[Symbol.dispose]();
      return null;
    });
  }

  for (const [kind, other] of directions) {
    test(`${other} replicates what ${kind} leads, with the markers of its own coordinator`, limited, async () => {
      using leader = await connect(ids[kind], admin);
      using follower = await connect(ids[other], admin);
      const topic = `led-by-${kind}`;
      await askWell(leader, 'CreateTopics', newTopic(topic, [ids[kind], ids[other]]));
      await untilInSync(leader, topic);
      equal(await leader.logEndOffset(topic, 0), 0);
      let attempt = 0;
      const transactionalId = await eventually(`${other} coordinates`, async () => {
        const key = `${topic}-${attempt++}`;
        const found = await askWell(follower, 'FindCoordinator', { keyType: 1, coordinatorKeys: [key] });
        return valuesOf(found['coordinators'], 'nodeId')[0] === ids[other] ? key : null;
      });
      // The leader adds the partition to the transaction, by a request to the other broker.
      const producer = new WireProducer(transactionalId, true);
      const roles = { coordinator: askPatiently(follower), leader: askPatiently(leader) };
      await producer.init(roles);
      for (const commits of [true, false]) {
        await producer.send(roles, topic, 'value');
        await producer.end(roles, commits);
      }
      await eventually('both markers are committed', async () => (await leader.logEndOffset(topic, 0)) === 4);
      deepEqual(cluster.recordsOf(ids[other], topic, 0), cluster.recordsOf(ids[kind], topic, 0));
    });
  }

  for (const [kind, other] of directions) {
    test(`${other} forwards to a controller of ${kind}, and both honour what it decides`, limited, async () => {
      await cluster.whileLedBy(kind, async (attempt) => {
        const user = { name: `${kind}-${attempt}`, password: PASSWORD };
        using manager = await connect(ids[other], admin);
        for (const each of Object.keys(ids)) await untilInSync(manager, `led-by-${each}`);
        await askWell(manager, 'AlterUserScramCredentials', newUser(user));

        using client = await connect(ids[other], user);
        const denied = await ask(client, 'CreateTopics', newTopic(user.name, [ids[other]]));
        deepEqual(errorsIn(denied), [ErrorCode.TOPIC_AUTHORIZATION_FAILED]);
        await cluster.node(ids[kind]).line((line) => /denied/i.test(line) && line.includes(`User:${user.name}`));

        using atMillrace = await connect(ids.millrace, admin);
        using unentitled = await connect(ids.millrace, user);
        const unknownClass = clusterWide('metric.reporters', 'x');
        const refused = await ask(atMillrace, 'IncrementalAlterConfigs', unknownClass);
        match(String(valuesOf(refused['responses'], 'errorMessage')), /Broker 2 \(Apache Kafka\) refuses/);
        const notAsked = await ask(unentitled, 'IncrementalAlterConfigs', unknownClass);
        deepEqual(errorsIn(notAsked), [ErrorCode.CLUSTER_AUTHORIZATION_FAILED]);
        await askWell(
          atMillrace,
          'IncrementalAlterConfigs',
          clusterWide('num.io.threads', kind === 'kafka' ? '9' : '10'),
        );

        await askWell(manager, 'CreateAcls', ownTopics(user));
        await askWell(manager, 'AlterClientQuotas', tinyQuota(user));
        const created = await askWell(client, 'CreateDelegationToken', NEW_TOKEN);
        equal(created['principalName'], user.name);
        const password = Buffer.from(created['hmac'] as Uint8Array).toString('base64');
        const token = { name: created['tokenId'] as string, password, isToken: true };

        for (const id of Object.values(ids)) {
          const topic = `${user.name}-on-${id}`;
          await askWell(client, 'CreateTopics', newTopic(topic, [id]));
          using byPassword = await connect(id, user);
          await untilInSync(byPassword, topic, 1);
          equal(await byPassword.logEndOffset(topic, 0), 0);
          const foreign = await byPassword.produce('led-by-kafka', 0, recordBatch(['value']));
          equal(foreign.errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED);

          using byToken = await connect(id, token);
          const another = await ask(byToken, 'CreateDelegationToken', NEW_TOKEN);
          deepEqual(errorsIn(another), [ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED]);
          const { part, throttleTimeMs } = await byToken.produceThrottled(topic, 0, recordBatch(['x'.repeat(500_000)]));
          equal(part.errorCode, ErrorCode.NONE);
          ok(throttleTimeMs > 0, `node ${id} holds the token to the quota of its owner`);
        }
      });
    });
  }
});

function securedSettings(stores: string): Record<string, string | number> {
  return {
    'listener.security.protocol.map': 'BROKER:SASL_SSL,CONTROLLER:SSL',
    'inter.broker.listener.name': 'BROKER',
    'ssl.keystore.location': join(stores, 'node.p12'),
    'ssl.keystore.type': 'PKCS12',
    'ssl.keystore.password': PASSWORD,
    'ssl.truststore.location': join(stores, 'trust.jks'),
    'ssl.truststore.password': PASSWORD,
    'listener.name.controller.ssl.client.auth': 'required',
    'ssl.principal.mapping.rules': 'RULE:^CN=([^,]+),O=Tests$/$1/L,DEFAULT',
    'sasl.enabled.mechanisms': MECHANISM.name,
    'sasl.mechanism.inter.broker.protocol': MECHANISM.name,
    'listener.name.broker.scram-sha-512.sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="broker" password="${PASSWORD}";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:node;User:broker;User:admin',
    'num.io.threads': 8,
    'delegation.token.secret.key': PASSWORD,
    'transaction.state.log.num.partitions': 2,
    'transaction.state.log.replication.factor': 2,
    'transaction.state.log.min.isr': 1,
    'broker.session.timeout.ms': 6000,
    'broker.heartbeat.interval.ms': 500,
  };
}

/** Lets keytool make a key store and a trust store. Returns the certificate of the authority, as PEM. */
async function makeStores(directory: string): Promise<string> {
  const keytool = (file: string, command: string, input = ''): Promise<string> => {
    const store = ['-keystore', join(directory, file), '-storepass', PASSWORD];
    return runToolWell('keytool', ['-J-XX:TieredStopAtLevel=1', ...command.split(' '), ...store], { input });
  };
  await keytool('node.p12', '-genkeypair -keyalg EC -alias ca -dname CN=Authority -ext bc:c');
  await keytool(
    'node.p12',
    '-genkeypair -keyalg EC -alias node -dname CN=Node,O=Tests -ext san=ip:127.0.0.1 -signer ca',
  );
  const ca = await keytool('node.p12', '-exportcert -rfc -alias ca');
  await Promise.all([
    keytool('node.p12', '-delete -alias ca'),
    keytool('trust.jks', '-importcert -noprompt -storetype JKS -alias ca', ca),
  ]);
  return ca;
}

const NEW_TOKEN = { ownerPrincipalType: null, ownerPrincipalName: null, renewers: [], maxLifetimeMs: -1n };

function newTopic(name: string, brokerIds: readonly number[]): Struct {
  const topic = { name, numPartitions: -1, replicationFactor: -1, assignments: [{ brokerIds }], configs: [] };
  return { topics: [topic], timeoutMs: 30_000 };
}

function newUser({ name, password }: Login): Struct {
  const { number: mechanism, iterations } = MECHANISM;
  const salt = randomBytes(16);
  const saltedPassword = pbkdf2Sync(password, salt, iterations, 64, 'sha512');
  return { deletions: [], upsertions: [{ name, mechanism, iterations, salt, saltedPassword }] };
}

function ownTopics({ name }: Login): Struct {
  const resource = { resourceType: Resource.Topic, resourceName: name, resourcePatternType: Pattern.Prefixed };
  const entry = { principal: `User:${name}`, host: '127.0.0.1', operation: Operation.All };
  return { creations: [{ ...resource, ...entry, permissionType: Permission.Allow }] };
}

function clusterWide(name: string, value: string): Struct {
  const configs = [{ name, configOperation: 0, value }];
  return { resources: [{ resourceType: 4, resourceName: '', configs }], validateOnly: false };
}

function tinyQuota({ name }: Login): Struct {
  const entity = [{ entityType: 'user', entityName: name }];
  return { entries: [{ entity, ops: [{ key: 'producer_byte_rate', value: 1000 }] }] };
}

function ask(client: WireClient, api: ApiName, given: Struct, send = askOnce): Promise<Struct> {
  const messages = messagesOf(api);
  const version = apiTable.get(ApiKey[api])!.maxVersion;
  return send(client)(messages, version, madeUp(messages.request, version, given, NAMES, new Map()));
}

/** Sends a request that must succeed, once brokers are unfenced, ACLs are loaded and coordinators have started. */
async function askWell(client: WireClient, api: ApiName, given: Struct): Promise<Struct> {
  const passing = [ErrorCode.INVALID_REPLICA_ASSIGNMENT, ErrorCode.TOPIC_AUTHORIZATION_FAILED];
  const response = await ask(client, api, given, (one) => askPatiently(one, passing));
  deepEqual(errorsIn(response), [], api);
  return response;
}

async function untilInSync(client: WireClient, topic: string, replicas = 2): Promise<void> {
  await eventually(`all replicas of ${topic} are in sync`, async () => {
    const { topics } = await client.metadata(null);
    return topics.find(({ name }) => name === topic)?.partitions[0]?.isr.length === replicas;
  });
}

async function eventually<T>(what: string, attempt: () => Promise<T | null | false>): Promise<T> {
  for (const untilMs = performance.now() + eventLimitMs; ; await sleep(50)) {
    const result = await attempt();
    if (result !== null && result !== false) return result;
    ok(performance.now() < untilMs, `waited in vain until ${what}`);
  }
}

/** Logs in with SCRAM (RFC 5802), without Millrace's code for it. Returns whether the broker has accepted the login. */
async function logIn(client: WireClient, { name, password, isToken }: Login): Promise<boolean> {
  const say = async (text: string): Promise<string | null> => {
    const response = await ask(client, 'SaslAuthenticate', { authBytes: Buffer.from(text) });
    return errorsIn(response).length > 0 ? null : Buffer.from(response['authBytes'] as Uint8Array).toString();
  };
  await askWell(client, 'SaslHandshake', { mechanism: MECHANISM.name });
  const first = `n=${name},r=${randomBytes(12).toString('hex')}${isToken === true ? ',tokenauth=true' : ''}`;
  const challenge = await say(`n,,${first}`);
  if (challenge === null) return false;
  const [, nonce, salt, iterations] = /^r=(.*),s=(.*),i=(\d+)/.exec(challenge)!;
  const salted = pbkdf2Sync(password, Buffer.from(salt!, 'base64'), Number(iterations), 64, 'sha512');
  const key = createHmac('sha512', salted).update('Client Key').digest();
  const last = `c=biws,r=${nonce}`;
  const storedKey = createHash('sha512').update(key).digest();
  const signature = createHmac('sha512', storedKey).update(`${first},${challenge},${last}`).digest();
  const proof = Buffer.from(key.map((byte, at) => byte ^ signature[at]!));
  return (await say(`${last},p=${proof.toString('base64')}`)) !== null;
}
