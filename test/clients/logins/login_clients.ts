/** The clients whose logins are tested, what each of them has, and how their programs are started. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { MECHANISM_CLASSES } from '../../../src/config/sasl_classes.ts';
import { clientsDirectory } from '../../processes/kafka_release.ts';
import {
  answers,
  javaOptions,
  javascript,
  javascriptNode,
  python,
  skipJavascript,
  skipKafkaPython,
  skipKafkaTools,
  skipKcat,
  skipPython,
} from '../runtimes.ts';
import type { Login } from './order.ts';

export interface LoginClient {
  readonly name: string;
  /** Value for `{ skip }`: the reason to skip, or false. */
  readonly skip: string | false;
  /** Mechanisms that the client does not have. */
  readonly lacks: readonly Login['mechanism'][];
  /** The reason to leave out GSSAPI on this machine, or false. */
  readonly skipKerberos?: string | false;
  /** Whether the client logs in again on the same connection before its session ends (KIP-368). */
  readonly renews: boolean;
  /** Whether the client tells of a wrong password only by a timeout, after half a minute. */
  readonly hidesRefusal?: boolean;
  /** The program and its first arguments. Null for kcat, which takes one login at a time. */
  readonly command: readonly string[] | null;
}

const here = import.meta.dirname;
const advice = 'run test/clients/prepare.sh';
const goLogins = join(clientsDirectory, 'go_logins');
const skipGo: string | false = existsSync(goLogins) ? false : `${goLogins} does not exist: ${advice}`;
const skipImport = (name: string): string | false =>
  answers(python, '-c', `import ${name}`) ? false : `Python has no ${name}: ${advice}`;
const skipKerberos = skipImport('gssapi');

const inGo = (name: string) => ({ name, skip: skipGo, command: [goLogins, name] });
const inPython = (name: string) => ({ name, command: [python, join(here, 'python_logins.py'), name] });
const inNode = (name: string, file: string) => ({
  name,
  skip: false as const,
  command: [process.execPath, join(here, file)],
});

export const loginClients: readonly LoginClient[] = [
  {
    name: 'java',
    skip: skipKafkaTools,
    lacks: [],
    renews: true,
    command: ['java', ...javaOptions, 'JavaLogins'],
  },
  // The wheels of the binding are built without Kerberos.
  { ...inPython('librdkafka'), skip: skipPython, lacks: ['GSSAPI'], renews: true },
  { ...inPython('kafka-python'), skip: skipKafkaPython, lacks: [], skipKerberos, renews: true },
  { ...inPython('aiokafka'), skip: skipImport('aiokafka'), lacks: [], skipKerberos, renews: false },
  { ...inGo('franz-go'), lacks: [], renews: true },
  { ...inGo('sarama'), lacks: [], renews: true },
  { ...inGo('kafka-go'), lacks: ['OAUTHBEARER', 'GSSAPI'], renews: false },
  { ...inNode('kafkajs', 'kafkajs_logins.ts'), lacks: ['GSSAPI'], renews: true },
  { ...inNode('platformatic', 'platformatic_logins.ts'), lacks: ['GSSAPI'], renews: true },
  {
    name: 'confluent-kafka-javascript',
    skip: skipJavascript,
    lacks: [],
    renews: true,
    hidesRefusal: true,
    // Each client that connects or waits for a record occupies a thread of the pool.
    command: ['UV_THREADPOOL_SIZE=32', javascriptNode, join(here, 'confluent_javascript_logins.cjs'), javascript],
  },
  // Debian's librdkafka cannot ask an issuer for a token.
  { name: 'kcat', skip: skipKcat, lacks: ['OAUTHBEARER'], renews: false, command: null },
];

function commonProperties({ name, bootstrap, protocol, mechanism }: Login): Record<string, string> {
  return {
    'client.id': name,
    'bootstrap.servers': bootstrap,
    'security.protocol': protocol,
    ...(mechanism !== '' && { 'sasl.mechanism': mechanism }),
  };
}

export function librdkafkaProperties(login: Login): Record<string, string> {
  const { ca, certificate, key, mechanism, user, password, tokenUrl } = login;
  return {
    ...commonProperties(login),
    ...(ca !== '' && { 'ssl.ca.location': ca }),
    ...(key !== '' && { 'ssl.certificate.location': certificate, 'ssl.key.location': key }),
    ...(/PLAIN|SCRAM/.test(mechanism) && { 'sasl.username': user, 'sasl.password': password }),
    ...(mechanism === 'OAUTHBEARER' && {
      'sasl.oauthbearer.method': 'oidc',
      'sasl.oauthbearer.token.endpoint.url': tokenUrl,
      'sasl.oauthbearer.client.id': user,
      'sasl.oauthbearer.client.secret': password,
    }),
    // The cache has a ticket, so the client need not run kinit.
    ...(mechanism === 'GSSAPI' && { 'sasl.kerberos.min.time.before.relogin': '0' }),
  };
}

export function javaProperties(login: Login): Record<string, string> {
  const { ca, certificate, key, mechanism, user, password, tokenUrl, keytab, realm } = login;
  const options =
    mechanism === 'GSSAPI'
      ? `useKeyTab=true keyTab="${keytab}" principal="${user}@${realm}" serviceName=kafka`
      : mechanism === 'OAUTHBEARER'
        ? `clientId="${user}" clientSecret="${password}"`
        : `username="${user}" password="${password}"`;
  return {
    ...commonProperties(login),
    ...(ca !== '' && { 'ssl.truststore.type': 'PEM', 'ssl.truststore.location': ca }),
    ...(key !== '' && {
      'ssl.keystore.type': 'PEM',
      'ssl.keystore.key': readFileSync(key, 'utf8'),
      'ssl.keystore.certificate.chain': readFileSync(certificate, 'utf8'),
    }),
    ...(mechanism !== '' && {
      'sasl.jaas.config': `${MECHANISM_CLASSES.get(mechanism)!.loginModules[0]!} required ${options};`,
    }),
    ...(mechanism === 'OAUTHBEARER' && {
      'sasl.login.callback.handler.class':
        'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
      'sasl.oauthbearer.token.endpoint.url': tokenUrl,
    }),
  };
}
