import { uuidOfRandomBytes } from '../../../src/base/uuid.ts';
import { Pattern } from '../../../src/metadata/acl_index.ts';
import { metadataRecord } from '../../../src/metadata/metadata_record.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { accessControlEntryRecord } from '../../../src/protocol/schema/metadata/access_control_entry_record.ts';
import { CLUSTER, Operation, Permission, Resource } from '../../../src/security/authorizer/operations.ts';
import { SCRAM_MECHANISMS, scramCredentialRecord } from '../../../src/security/scram_credential.ts';
import { drawQuorum } from '../cluster_run.ts';
import { drawNetworkOptions } from '../options.ts';
import { simDigests } from '../ports/sim_digests.ts';
import { clientPort, controllerPort, roomySettings } from '../product.ts';
import type { SeededRandom } from '../random.ts';
import type { SimNode } from '../sim_node.ts';
import { drawReplication } from '../suites/brokers.ts';
import { salted } from './credentials.ts';
import { AUTHORITY } from './login_connection.ts';
import { PREFIX, USERS } from './stage.ts';

/** How long a node uses the keys of an issuer that is away. */
export const KEYS_AGE_MS_MAX = 3000;
/** No token expires in a run, however its clocks jump. */
const TOKEN_MS = 1e12;

export type SecurityOptions = ReturnType<typeof drawOptions>;

export function drawOptions(random: SeededRandom) {
  const voterCount = random.pick([1, 3, 3, 3]);
  return {
    voterCount,
    /** A voter must keep its disk, so only a cluster with other nodes can lose one. */
    losesDisk: voterCount === 1 && random.chance(0.6),
    hasIssuer: random.chance(0.3),
    allowsWithoutAcl: random.chance(0.3),
    sessionMs: random.pick([2000, 4000, Infinity]),
    nodeMechanism: random.pick(SCRAM_MECHANISMS).name,
    durationMs: random.between(2500, 7000),
    isBrisk: random.chance(0.7),
    settings: {
      ...roomySettings,
      shards: random.between(1, 2),
      ...(random.chance(0.7) && { metadataSnapshotBytes: 700, metadataSegmentBytes: 700, metadataRetentionBytes: 0 }),
    },
    lines: [
      ...drawQuorum(random),
      ...drawReplication(random, false),
      'replica.fetch.wait.max.ms=500',
      'broker.heartbeat.interval.ms=500',
      `broker.session.timeout.ms=${random.pick([3000, 6000])}`,
      'offsets.topic.num.partitions=1',
    ],
    network: drawNetworkOptions(random),
  };
}

/** Returns the lines that secure all listeners of a node. */
export function securityLines({ host: { name }, config }: SimNode, options: SecurityOptions): string[] {
  const { nodeMechanism, sessionMs, hasIssuer } = options;
  const module = 'org.apache.kafka.common.security';
  const scram = `${module}.scram.ScramLoginModule required username="node" password="node";`;
  const mechanisms = SCRAM_MECHANISMS.map((mechanism) => mechanism.name);
  const oauth = [
    'sasl.oauthbearer.jwks.endpoint.url=https://issuer.test/keys',
    'sasl.oauthbearer.jwks.endpoint.refresh.ms=1000',
    'sasl.oauthbearer.expected.issuer=issuer',
    'sasl.oauthbearer.expected.audience=kafka',
    `millrace.sasl.oauthbearer.keys.max.age.ms=${KEYS_AGE_MS_MAX}`,
  ];
  return [
    `listeners=BROKER://:${clientPort}${config.roles.includes('controller') ? `,CONTROLLER://:${controllerPort}` : ''}`,
    `advertised.listeners=BROKER://${name}:${clientPort}`,
    'listener.security.protocol.map=BROKER:SASL_SSL,CONTROLLER:SASL_SSL',
    'inter.broker.listener.name=BROKER',
    'ssl.keystore.type=PEM',
    `ssl.keystore.key=key of ${name}`,
    `ssl.keystore.certificate.chain=CN=${name}|${AUTHORITY}|${name}`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.certificates=${AUTHORITY}`,
    `sasl.enabled.mechanisms=${mechanisms.join()}${hasIssuer ? ',OAUTHBEARER' : ''}`,
    `sasl.mechanism.inter.broker.protocol=${nodeMechanism}`,
    `sasl.mechanism.controller.protocol=${nodeMechanism}`,
    ...['broker', 'controller'].map(
      (one) => `listener.name.${one}.${nodeMechanism.toLowerCase()}.sasl.jaas.config=${scram}`,
    ),
    ...(hasIssuer ? oauth : []),
    `connections.max.reauth.ms=${sessionMs === Infinity ? 0 : sessionMs}`,
    'delegation.token.secret.key=key of the tokens',
    `delegation.token.expiry.time.ms=${TOKEN_MS}`,
    `delegation.token.max.lifetime.ms=${TOKEN_MS}`,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:node;User:admin',
    `allow.everyone.if.no.acl.found=${options.allowsWithoutAcl}`,
  ];
}

/** Returns the first users, whose passwords are their names, and the first ACLs. That of `app` never changes. */
export function firstRecords(): MetadataRecord[] {
  const users = ['node', 'admin', 'app', ...USERS].flatMap((user) =>
    SCRAM_MECHANISMS.map((mechanism) => scramCredentialRecord(simDigests, user, salted(mechanism, user))),
  );
  const grants = [
    ['app', Operation.All, Resource.Topic, 'topic-'],
    ['alice', Operation.All, Resource.Topic, PREFIX],
    ['bob', Operation.Write, Resource.Topic, PREFIX],
    ['*', Operation.Read, Resource.Group, PREFIX],
    ['*', Operation.Describe, Resource.Cluster, CLUSTER],
  ] as const;
  const acls = grants.map(([user, operation, resourceType, resourceName], at) =>
    metadataRecord(accessControlEntryRecord, 0, {
      id: uuidOfRandomBytes(new Uint8Array(16).fill(at + 1)),
      resourceType,
      resourceName,
      patternType: resourceName === CLUSTER ? Pattern.Literal : Pattern.Prefixed,
      principal: `User:${user}`,
      host: '*',
      operation,
      permissionType: Permission.Allow,
    }),
  );
  return [...users, ...acls];
}
