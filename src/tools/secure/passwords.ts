import { readdirSync } from 'node:fs';
import { rejectionOf } from '../../admin/admin_error.ts';
import { sendCredentialChanges } from '../../admin/credential_changes.ts';
import { visibleText } from '../../base/visible_text.ts';
import { addressText, type Address } from '../../config/address.ts';
import { NODE_MECHANISM } from '../../config/secure_config.ts';
import { passwordMistake, passwordWarnings } from '../../config/slips.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import {
  describeUserScramCredentialsRequest,
  describeUserScramCredentialsResponse,
} from '../../protocol/schema/50_describe_user_scram_credentials.ts';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
} from '../../protocol/schema/51_alter_user_scram_credentials.ts';
import { saltAnew, type SaltedPassword } from '../../security/scram_credential.ts';
import type { ClientOptions } from '../common/client_arguments.ts';
import type { ClientSettings } from '../common/client_settings.ts';
import { commandPorts } from '../common/command_ports.ts';
import { printResult } from '../common/command_result.ts';
import { Connection } from '../common/connection.ts';
import { NoResponse, REFUSED, SECURE_WITHOUT_CLUSTER } from '../common/no_response.ts';
import type { Output } from '../common/output.ts';
import { readTextFile } from '../common/text_file.ts';
import { diagnosed } from '../common/tls_probe.ts';

/** Passwords by the names of their users. */
type Passwords = ReadonlyMap<string, string>;

/** Executes `millrace admin set-passwords`. Returns the exit code. */
export function setPasswordsFrom(
  directory: string,
  keptUser: string | undefined,
  client: ClientOptions,
  output: Output,
): Promise<number> {
  return printResult(client, output, async (settings) => {
    const passwords = readPasswords(directory);
    if (typeof passwords === 'string') return passwords;
    const users = [...passwords.keys()];
    const text = users
      .map((user) => `The password of ${visibleText(user)} is set${user === keptUser ? ', unless it had one' : ''}.\n`)
      .join('');
    const warnings = [...passwords].flatMap(([user, password]) => passwordWarnings(user, password));
    const problem = await setPasswords(settings, passwords, keptUser);
    return problem ?? { text, note: '', warnings, facts: { users }, exitCode: 0 };
  });
}

/**
 * Reads one password from each file, as Kubernetes and Docker mount secrets. Names that begin with a dot are left out, and so is
 * a line end after the password. Returns an error message unless all files can be used.
 */
export function readPasswords(directory: string): Passwords | string {
  let names: string[];
  try {
    names = readdirSync(directory).filter((name) => !name.startsWith('.'));
  } catch (error) {
    return `Cannot read the directory ${directory}: ${(error as NodeJS.ErrnoException).code}`;
  }
  const passwords = new Map<string, string>();
  for (const name of names.toSorted()) {
    const file = readTextFile(`${directory}/${name}`);
    if (typeof file === 'string') return file;
    const password = file.text.replace(/\r?\n$/, '');
    if (!/^[^\r\n]+$/.test(password)) return `${file.path} must contain a password, on one line`;
    const mistake = passwordMistake(password);
    if (mistake !== null) return `The password in ${file.path} ${mistake}`;
    passwords.set(name, password);
  }
  return passwords.size > 0 ? passwords : `${directory} has no files. Each user needs one, with its password.`;
}

/**
 * Sets passwords for all SCRAM mechanisms, at the first server that can. Returns why they are not all set, or null.
 *
 * @param keptUser gets its password only if it has none
 */
export async function setPasswords(
  settings: ClientSettings,
  passwords: Passwords,
  keptUser?: string,
): Promise<string | null> {
  using opened = new DisposableStack();
  const failures: Failure[] = [];
  // `admin reset` logs in as a node, and takes no client properties.
  const takesProperties = settings.link.login?.mechanism !== NODE_MECHANISM;
  for (const server of settings.servers) {
    const connection = await connect(server, settings, opened);
    const problem = connection instanceof Connection ? await alterUsers(connection, passwords, keptUser) : connection;
    if (problem === null) return null;
    const { reason, advice } = explain(problem, takesProperties);
    failures.push({ reason: `${addressText(server)} ${reason}`, advice });
  }
  // The addresses are in doubt only if no server has given a better clue.
  const clue = failures.findLast(({ advice }) => advice !== CHECK_ADDRESS && advice !== CHECK_NODE) ?? failures.at(-1)!;
  return failures.map(({ reason }) => reason).join('; ') + clue.advice;
}

/** Returns a connection to a node of a cluster, or why there is none. */
async function connect(
  server: Address,
  settings: ClientSettings,
  opened: DisposableStack,
): Promise<Connection | NoResponse | string> {
  const connection = await Connection.open(server, settings, opened);
  if (connection instanceof NoResponse) return diagnosed(connection, server, settings);
  return connection.lacksClusterFor(ApiKey.DescribeUserScramCredentials) ? SECURE_WITHOUT_CLUSTER.reason : connection;
}

interface Failure {
  readonly reason: string;
  /** Empty if the reason says what to do. */
  readonly advice: string;
}

function explain(problem: NoResponse | string, takesProperties: boolean): Failure {
  if (typeof problem === 'string') return { reason: problem, advice: '' };
  if (problem === REFUSED) return { reason: problem.reason, advice: CHECK_NODE };
  const blamesProperties = problem.reason !== problem.bareReason;
  if (blamesProperties && takesProperties) return { reason: problem.reason, advice: '' };
  return { reason: problem.bareReason, advice: problem.isSilence ? TRY_AGAIN : CHECK_ADDRESS };
}

async function alterUsers(
  connection: Connection,
  passwords: Passwords,
  keptUser?: string,
): Promise<NoResponse | string | null> {
  const ports = { digests: createDigests(), entropy: createEntropy(), kernels: commandPorts().kernels };
  for (const [name, password] of passwords) {
    const before = await connection.ask(DESCRIBE_USERS, () => ({ users: [{ name }] }));
    if (before instanceof NoResponse) return before;
    const described = before.errorCode === ErrorCode.NONE ? (before.results[0] ?? before) : before;
    const exists = described.errorCode === ErrorCode.NONE;
    if (!exists && described.errorCode !== ErrorCode.RESOURCE_NOT_FOUND) {
      const { message } = rejectionOf(described, `cannot describe ${name}`, 'Describe');
      return described.errorCode === ErrorCode.UNKNOWN_SERVER_ERROR ? `${message}; ${NAME_A_BROKER}` : message;
    }
    if (exists && name === keptUser) continue;
    const credentials = saltAnew(ports, password, before.results[0]?.credentialInfos);
    const problem = await storeCredentials(connection, name, credentials, name === keptUser);
    if (problem !== null) return problem;
  }
  return null;
}

async function storeCredentials(
  connection: Connection,
  name: string,
  credentials: readonly SaltedPassword[],
  isKept: boolean,
): Promise<NoResponse | string | null> {
  // The strongest comes first, because a kept user gets no second try.
  const all = credentials.toReversed().map((salted, at) => ({
    ...salted,
    name,
    mechanism: salted.mechanism.type,
    // The broker may have old metadata, so the controller checks again that a kept user is new.
    mustBeNew: isKept && at === 0,
  }));
  const result = await sendCredentialChanges(all, async (upsertions, isAtomic) => {
    const response = await connection.ask(ALTER_USERS, () => ({ deletions: [], upsertions, isAtomic }));
    return response instanceof NoResponse ? { errorCode: ErrorCode.NETWORK_EXCEPTION, response } : response.results[0]!;
  });
  if ('response' in result) return result.response;
  const { errorCode, errorMessage } = result;
  const isDone = errorCode === ErrorCode.NONE || (isKept && errorCode === ErrorCode.DUPLICATE_RESOURCE);
  if (isDone) return null;
  // A broker would have forwarded the request to the active controller.
  const advice = errorCode === ErrorCode.NOT_CONTROLLER ? CHECK_ADDRESS : '';
  return `says of ${name}: ${errorMessage ?? `error ${errorCode}`}${advice}`;
}

const CHECK_ADDRESS = ' (--bootstrap-server must name a listener for clients of this cluster)';
const CHECK_NODE =
  ' (the node may be stopped, or still wait for its cluster; if not, --bootstrap-server must name a listener for clients)';
const TRY_AGAIN = ' (the cluster may have no leader, and may still make the change; try again)';
const NAME_A_BROKER = "if that is a controller of Apache Kafka, give -b a broker's listener for clients";
const DESCRIBE_USERS = { request: describeUserScramCredentialsRequest, response: describeUserScramCredentialsResponse };
const ALTER_USERS = { request: alterUserScramCredentialsRequest, response: alterUserScramCredentialsResponse };
