/** Runs one node with TLS, SCRAM and ACLs: of this broker or of Apache Kafka, which read the same start file. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePort } from '../free_port.ts';
import { begin, metadataFrame, readMetadata, refuse, sized } from '../load/frames.ts';
import { exchange, negotiate, type BrokerAddress } from '../load/session.ts';
import { WireReader } from '../load/wire.ts';
import type { ControllerProgram } from '../quorum_of_three.ts';
import { checkCreateUser, createUserFrame, MECHANISM, SecuredClient, USER } from './client.ts';

const START_LIMIT_MS = 90_000;
const POLL_MS = 100;
const CREATE_ACLS = 30;
const ACLS_TOGETHER = 1000;
const TOPIC = 2;
const PATTERN = { literal: 3, prefixed: 4 };
const OPERATION = { read: 3, write: 4 };
const PERMISSION = { deny: 2, allow: 3 };
const UNKNOWN_TOPIC_OR_PARTITION = 3;
const TOPIC_AUTHORIZATION_FAILED = 29;

export interface SecuredNode {
  readonly pid: number;
  /** A listener without security, whose clients are super users. It only prepares the runs. */
  readonly plain: BrokerAddress;
  readonly securedPort: number;
}

/** Returns a new P-256 key and its self-signed certificate as one PEM text. */
export function createKeyStore(): string {
  const options = 'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -keyout -';
  return execFileSync('openssl', options.split(' '), { encoding: 'utf8', stdio: 'pipe' });
}

/** Calls `work` with a new node that has the bench's user and `acls` ACLs, and ends the node afterwards. */
export async function withSecuredNode<Result>(
  program: ControllerProgram,
  parent: string,
  acls: number,
  work: (node: SecuredNode) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(join(parent, 'secured-'));
  const [port, securedPort, controllerPort] = [await freePort(), await freePort(), await freePort()];
  const startFile = join(directory, 'server.properties');
  writeFileSync(join(directory, 'keys.pem'), createKeyStore(), { mode: 0o600 });
  writeFileSync(startFile, configuration(directory, port, securedPort, controllerPort));
  program.format(startFile);
  const [command, ...options] = program.command(startFile);
  const child = spawn(command, options, { stdio: 'ignore', env: { MILLRACE_HTTP_LISTENER: '', ...process.env } });
  const ended = once(child, 'exit');
  const kill = () => child.kill('SIGKILL');
  process.once('exit', kill);
  const untilMs = performance.now() + START_LIMIT_MS;
  const retry = async (attempt: () => Promise<unknown>): Promise<unknown> => {
    for (; ; await sleep(POLL_MS)) {
      if (child.exitCode !== null) throw new Error(`the secured node has ended with code ${child.exitCode}`);
      try {
        return await attempt();
      } catch (error) {
        if (performance.now() > untilMs) throw error;
      }
    }
  };
  try {
    const plain = { host: '127.0.0.1', port };
    await retry(() => negotiate(plain));
    checkCreateUser(await exchange(plain, createUserFrame()));
    for (let left = acls; left > 0; left -= ACLS_TOGETHER) {
      checkCreateAcls(await exchange(plain, createAclsFrame(left, Math.min(left, ACLS_TOGETHER))));
    }
    await retry(() => checkRights(securedPort));
    return await work({ pid: child.pid!, plain, securedPort });
  } finally {
    process.off('exit', kill);
    kill();
    await ended;
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Throws unless the user may use the topics of the bench and no others. So the ACLs are loaded, and they decide. */
async function checkRights(port: number): Promise<void> {
  const client = await SecuredClient.open({ port, logsIn: true });
  try {
    const expected = { 'bench-absent': UNKNOWN_TOPIC_OR_PARTITION, forbidden: TOPIC_AUTHORIZATION_FAILED };
    for (const [topic, code] of Object.entries(expected)) {
      const { error } = readMetadata(await client.ask(metadataFrame(0, topic)));
      if (error !== code) throw new Error(`Metadata for the topic ${topic} has error code ${error} instead of ${code}`);
    }
  } finally {
    client.socket.destroy();
  }
}

/**
 * Creates the ACLs with the numbers from `highest` down. Numbers 2 and 1 come last, and let the user of the bench read and
 * write. The others give ten ACLs to each of many users, half of them for prefixes. One in ten denies.
 */
function createAclsFrame(highest: number, count: number): Buffer {
  const writer = begin(CREATE_ACLS, 3, 0).unsignedVarint(count + 1);
  for (let number = highest; number > highest - count; number--) {
    const isOwn = number <= 2;
    const user = isOwn ? USER : `team-${Math.floor(number / 10)}`;
    writer.int8(TOPIC).compactString(isOwn ? 'bench-' : `${user}-topic-${number % 10}`);
    writer.int8(isOwn || number % 10 < 5 ? PATTERN.prefixed : PATTERN.literal);
    writer.compactString(`User:${user}`).compactString('*');
    writer.int8(number % 2 === 0 ? OPERATION.read : OPERATION.write);
    writer.int8(number % 10 === 0 ? PERMISSION.deny : PERMISSION.allow).noTags();
  }
  return sized(writer.noTags());
}

function checkCreateAcls(response: Buffer): void {
  const reader = new WireReader(response, 8);
  reader.skipTags();
  reader.int32();
  for (let left = reader.unsignedVarint() - 1; left > 0; left--) {
    refuse('CreateAcls', reader.int16(), reader.compactString());
    reader.skipTags();
  }
}

function configuration(directory: string, port: number, securedPort: number, controllerPort: number): string {
  const forClients = `PLAINTEXT://127.0.0.1:${port},SASL_SSL://127.0.0.1:${securedPort}`;
  const loginModule = 'org.apache.kafka.common.security.scram.ScramLoginModule';
  return [
    'process.roles=broker,controller',
    'node.id=1',
    `controller.quorum.voters=1@127.0.0.1:${controllerPort}`,
    'controller.listener.names=CONTROLLER',
    `listeners=${forClients},CONTROLLER://127.0.0.1:${controllerPort}`,
    `advertised.listeners=${forClients}`,
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
    `log.dirs=${join(directory, 'data')}`,
    'log.segment.delete.delay.ms=1',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${join(directory, 'keys.pem')}`,
    `sasl.enabled.mechanisms=${MECHANISM}`,
    `listener.name.sasl_ssl.${MECHANISM.toLowerCase()}.sasl.jaas.config=${loginModule} required;`,
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
    '',
  ].join('\n');
}
