import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { mountedFileOf } from '../../src/config/image.ts';
import type { ConfigSources, ResolvedConfig } from '../../src/config/resolve.ts';
import { UnreadableFile, type SecretSource } from '../../src/config/secrets.ts';
import { findLostProtection } from '../../src/control/registration/lost_protection.ts';
import type { BrokerImage } from '../../src/metadata/cluster_image.ts';
import { fileOf, run, scratchDirectory } from '../cli/run_command.ts';
import { resolveFile } from './sources.ts';

type Variables = Readonly<Record<string, string>>;
type Files = Readonly<Record<string, string | UnreadableFile>>;

const secretsOf = (files: Files, variables: Variables = {}): SecretSource => ({
  variable: (name) => variables[name],
  readText: (path) => files[path] ?? new UnreadableFile('ENOENT'),
});

function inImage(variables: Variables, files: Files = {}, more: Partial<ConfigSources> = {}): ResolvedConfig {
  const environment = { MILLRACE_IMAGE_ROOT: '/', ...variables };
  return resolveFile('', { environment, secrets: secretsOf(files, variables), ...more });
}

function textsOf({ errors, values }: ResolvedConfig): readonly (string | null)[] {
  deepEqual(errors, []);
  return [values.setting('listeners').text, values.setting('advertised.listeners').text];
}

const VOTERS = { KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a:19093,2@b:29093', KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER' };

test('a single node serves a published port, whatever other keys are set', () => {
  const resolved = inImage({ KAFKA_NUM_PARTITIONS: '3' });
  deepEqual(textsOf(resolved), ['PLAINTEXT://:9092', 'PLAINTEXT://localhost:9092']);
  deepEqual(resolved.node!.storage.directories, ['/var/lib/kafka/data']);
  equal(resolved.warnings.join().includes('IMAGE_ROOT'), false);
  deepEqual(textsOf(inImage({}, {}, { port: 7 })), ['PLAINTEXT://:7', 'PLAINTEXT://localhost:7']);
  deepEqual(textsOf(inImage({}, {}, { host: '::1' })), ['PLAINTEXT://[::1]:9092', null]);
  deepEqual(textsOf(inImage({ MILLRACE_IMAGE_ROOT: '' })), ['PLAINTEXT://127.0.0.1:9092', null]);
});

test("a listener of the file that Apache Kafka's image leaves closed stops the start", () => {
  const file = {
    path: 'server.properties',
    text: 'listeners=PLAINTEXT://:1,OPEN://:2\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,OPEN:PLAINTEXT',
  };
  const errorsWith = (variables: Variables): string => inImage(variables, {}, { file }).errors.join();
  const advertised = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:1' };
  match(errorsWith(advertised), /has OPEN on port 2, which Apache Kafka's image leaves closed/);
  equal(errorsWith({ ...advertised, KAFKA_LISTENERS: 'PLAINTEXT://:1,OPEN://:2' }), '');
  equal(errorsWith({ KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:1,open://a:2' }), '');
  match(
    errorsWith({ KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:2,OPEN://a:1' }),
    /PLAINTEXT on port 1, OPEN on port 2/,
  );
  const withSeeds = { ...file, text: 'listeners=PLAINTEXT://:1,CONTROLLER://:2\nmillrace.seeds=a:2' };
  deepEqual(inImage(advertised, {}, { file: withSeeds }).errors, []);
});

test('in the image, only the mounted file may lose its protection to a variable without a warning', () => {
  const [mounted, text] = ['/mnt/shared/config/server.properties', 'ssl.client.auth=required'];
  const warns = (path: string): boolean =>
    inImage({ KAFKA_SSL_CLIENT_AUTH: 'none' }, { [mounted]: text }, { file: { path, text } }).warnings.some((warning) =>
      warning.includes('replaces ssl.client.auth'),
    );
  deepEqual([warns(mounted), warns('/own.properties')], [false, true]);
});

test('outside the image, a variable that changes the protection of the file gets a warning', () => {
  const warningsWith = (environment: Variables): string =>
    resolveFile('ssl.truststore.location=/own', { environment }).warnings.join();
  match(warningsWith({ KAFKA_SSL_TRUSTSTORE_LOCATION: '/clients' }), /replaces ssl\.truststore\.location of/);
  equal(warningsWith({ KAFKA_SSL_TRUSTSTORE_LOCATION: '/own' }), warningsWith({}));
  match(warningsWith({ KAFKA_SSL_CLIENT_AUTH: 'none' }), /adds ssl\.client\.auth to the start file/);
  equal(warningsWith({ KAFKA_SSL_TRUSTSTORE_PASSWORD: 'secret' }), warningsWith({}));
  const environment = { KAFKA_LISTENERS: 'PLAINTEXT://:1', KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH: 'none' };
  const { warnings } = resolveFile('listeners=SSL://:1\nlistener.name.SSL.ssl.client.auth=required', { environment });
  match(warnings.join(), /replaces listeners of/);
  match(warnings.join(), /replaces listener\.name\.ssl\.ssl\.client\.auth of/);
});

test('listeners follow the advertised ones, unless they are set', () => {
  const advertised = 'PLAINTEXT://a:19092, outside://[fd00::1]:9094';
  const variables = {
    KAFKA_ADVERTISED_LISTENERS: advertised,
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT',
  };
  deepEqual(textsOf(inImage(variables)), ['PLAINTEXT://:19092,OUTSIDE://:9094', advertised]);
  equal(textsOf(inImage({ ...variables, KAFKA_LISTENERS: '' }))[0], 'PLAINTEXT://:19092,OUTSIDE://:9094');
  const own = 'PLAINTEXT://:1,OUTSIDE://:2';
  equal(textsOf(inImage({ ...variables, KAFKA_LISTENERS: own }))[0], own);
  equal(textsOf(inImage({ KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://a:1' }, {}, { port: 2 }))[0], 'PLAINTEXT://:2');
  const { errors } = inImage({ KAFKA_ADVERTISED_LISTENERS: 'a:9092' });
  equal(errors.length, 1);
  match(errors[0]!, /^advertised\.listeners = a:9092 \(KAFKA_ADVERTISED_LISTENERS\) must be a list of NAME:/);
});

test('a controller listens where the others look for it', () => {
  const advertised = { KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://b:9092' };
  const listenersOf = (variables: Variables) => textsOf(inImage(variables))[0];
  equal(listenersOf({ ...VOTERS, ...advertised, KAFKA_NODE_ID: '2' }), 'PLAINTEXT://:9092,CONTROLLER://:29093');
  equal(listenersOf({ ...advertised, MILLRACE_SEEDS: 'a:7,b:7' }), 'PLAINTEXT://:9092,CONTROLLER://:7');
  deepEqual(textsOf(inImage({ MILLRACE_SEEDS: 'a:7,b:7' })), ['PLAINTEXT://:9092,CONTROLLER://:7', null]);
  deepEqual(textsOf(inImage(VOTERS)), ['PLAINTEXT://:9092,CONTROLLER://:19093', null]);
  const controller = { ...VOTERS, KAFKA_PROCESS_ROLES: 'controller', KAFKA_ADVERTISED_LISTENERS: '' };
  equal(listenersOf(controller), 'CONTROLLER://:19093');
  const broker = { ...VOTERS, KAFKA_PROCESS_ROLES: 'broker', KAFKA_NODE_ID: '3' };
  equal(listenersOf({ ...broker, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://c:1,CONTROLLER://c:2' }), 'PLAINTEXT://:1');
});

test("a volume at a default directory of Kafka's image is not left behind", () => {
  const directoryOf = (files: Files, variables: Variables = {}) => inImage(variables, files).node!.storage.directories;
  const mounted = { '/tmp/kraft-combined-logs': new UnreadableFile('EISDIR') };
  deepEqual(directoryOf(mounted), ['/tmp/kraft-combined-logs']);
  deepEqual(directoryOf({ ...mounted, '/tmp/kafka-logs/meta.properties': '' }), ['/tmp/kafka-logs']);
  deepEqual(directoryOf({ ...mounted, '/var/lib/kafka/data/meta.properties': '' }), ['/var/lib/kafka/data']);
  deepEqual(directoryOf(mounted, { KAFKA_LOG_DIR: '/own' }), ['/own']);
});

test('a mounted file that cannot be read is not taken for none', () => {
  const path = '/mnt/shared/config/server.properties';
  equal(mountedFileOf('', secretsOf({ [path]: new UnreadableFile('EACCES') })), path);
  equal(mountedFileOf('', secretsOf({})), null);
  equal(mountedFileOf(null, secretsOf({ [path]: '' })), null);
});

test("a file over the defaults of Kafka's image stops a node that has no start file", () => {
  const files = { '/etc/kafka/docker/server.properties': 'log.retention.ms=-1' };
  match(inImage({}, files, { file: null }).errors.join(), /if a KAFKA_.+ remove.+ mount it in \/mnt\/shared\/config/);
  deepEqual(inImage({}, files).errors, []);
});

test("a file for Kafka's start script stops a node that has no start file", () => {
  const files = { '/etc/kafka/server.properties': 'log.retention.ms=-1' };
  match(inImage({}, files, { file: null }).errors.join(), /name it with --config/);
  deepEqual(inImage({}, files).errors, []);
});

test('a broker that has had logins does not start with the open listeners of the image', () => {
  const refusalOf = (securityProtocol: number, variables: Variables = {}): string | null => {
    const node = inImage(variables, {}, { file: null }).node!;
    const endpoints = [{ name: 'CLIENT', host: 'a', port: 1, securityProtocol }];
    const brokers = new Map([[node.nodeId, { endpoints } as Partial<BrokerImage> as BrokerImage]]);
    return findLostProtection(node, { brokers });
  };
  match(refusalOf(3)!, /last ran with SASL_SSL on its listener CLIENT/);
  deepEqual([refusalOf(0), refusalOf(3, { KAFKA_LISTENERS: 'PLAINTEXT://:9092' })], [null, null]);
});

test("Kafka's variables are read like lines of a file", () => {
  const rackOf = (text: string) => inImage({ KAFKA_BROKER_RACK: text }).node!.rack;
  equal(rackOf('one \\\n   two\n'), 'one two');
  equal(rackOf('a\\\\b'), 'a\\b');
  equal(rackOf('a\\b\nc'), 'a\\b\nc');
  equal(rackOf('a\\ux'), 'a\\ux');
  const { values } = inImage({ MILLRACE_CLUSTER_SECRET: 'a\\b' });
  equal(values.setting('millrace.cluster.secret').text, 'a\\b');
});

test('variables can refer to secrets, within the limits of their providers', () => {
  const files = { '/run/secrets/key': 'hunter2', '/other/key': 'no' };
  const providers = {
    KAFKA_CONFIG_PROVIDERS: 'dir',
    KAFKA_CONFIG_PROVIDERS_DIR_CLASS: 'org.apache.kafka.common.config.provider.DirectoryConfigProvider',
    KAFKA_CONFIG_PROVIDERS_DIR_PARAM_ALLOWED_PATHS: '/run/secrets',
  };
  const rack = inImage({ ...providers, KAFKA_BROKER_RACK: '${dir:/run/secrets:key}' }, files).values.setting(
    'broker.rack',
  );
  deepEqual([rack.text, rack.isSecret], ['hunter2', true]);
  const refused = inImage({ ...providers, KAFKA_BROKER_RACK: '${dir:/other:key}' }, files);
  match(refused.errors.join(), /^broker\.rack \(KAFKA_BROKER_RACK\) refers to \$\{dir:\/other:key\}/);
});

test('config check reads a file as the node of the image would', async () => {
  const root = scratchDirectory();
  const file = fileOf(root, 'advertised.listeners=PLAINTEXT://a:7');
  const { said } = await run(['config', 'check', file], { MILLRACE_IMAGE_ROOT: root });
  match(said, /PLAINTEXT on \S*:7, data in .*\/var\/lib\/kafka\/data/);
});
