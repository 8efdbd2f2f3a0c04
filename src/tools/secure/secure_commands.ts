import { visibleText } from '../../base/visible_text.ts';
import type { Link } from '../../client/link.ts';
import { addressText } from '../../config/address.ts';
import { ADMINISTRATOR, NODE_MECHANISM } from '../../config/secure_config.ts';
import { metadataDirectoryOf } from '../../config/secure_option.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { pinOf } from '../../platform/tls/chains.ts';
import { certificatesIn, type CertificateFiles } from '../../platform/tls/node_credentials.ts';
import {
  alterUserScramCredentialsRequest,
  alterUserScramCredentialsResponse,
} from '../../protocol/schema/51_alter_user_scram_credentials.ts';
import { certificateFilesIn } from '../../secure/certificate_files.ts';
import { externalClient } from '../../security/sasl/external.ts';
import { newPassword, saltAnew } from '../../security/scram_credential.ts';
import type { ClientSettings } from '../common/client_settings.ts';
import { commandPorts } from '../common/command_ports.ts';
import { FAILED, printResult } from '../common/command_result.ts';
import { Connection } from '../common/connection.ts';
import { NoResponse } from '../common/no_response.ts';
import type { Output } from '../common/output.ts';
import { startOptionsOf } from '../common/start_arguments.ts';
import { loadConfig, type Surroundings } from '../common/start_options.ts';
import { writtenServersOf } from './written_servers.ts';

/** The options of both commands, as commander returns them. */
export interface SecureOptions {
  readonly config?: string;
  readonly dataDir?: string;
  readonly bootstrapServer?: string;
  readonly output: 'text' | 'json';
}

/** Executes `millrace ca show`. Returns the exit code. */
export function showAuthority(options: SecureOptions, surroundings: Surroundings, output: Output): number {
  const files = filesOf(options, surroundings);
  if (typeof files === 'string') {
    output.complain(`millrace: ${visibleText(files)}\n`);
    return FAILED;
  }
  const { trusted } = files.read()!;
  const authorities = certificatesIn(trusted).map((one) => ({
    certificate: String(one),
    pin: pinOf(one),
    expiresMs: one.validToDate.getTime(),
  }));
  output.say(options.output === 'json' ? `${JSON.stringify({ authorities })}\n` : trusted);
  return 0;
}

/** Executes `millrace admin reset`. It logs in as the node whose files it reads. Returns the exit code. */
export function resetAdministrator(
  options: SecureOptions,
  surroundings: Surroundings,
  output: Output,
): Promise<number> {
  const resolved = loadConfig(startOptionsOf(options), surroundings);
  const servers = options.bootstrapServer ?? (typeof resolved === 'string' ? null : writtenServersOf(resolved.values));
  return printResult({ servers, commandConfig: null, output: options.output }, output, async (settings) => {
    const files = filesOf(options, surroundings);
    if (typeof files === 'string') return files;
    if (servers === null) return NO_ADDRESS;
    const password = newPassword(createEntropy());
    const problem = await setPassword({ ...settings, link: linkOfNode(files) }, password);
    const note = `This is the new password of the user ${ADMINISTRATOR}. It is not shown again.\n`;
    return problem ?? { text: `${password}\n`, note, facts: { user: ADMINISTRATOR, password }, exitCode: 0 };
  });
}

/** Returns why the password is not set, or null. */
async function setPassword(settings: ClientSettings, password: string): Promise<string | null> {
  using opened = new DisposableStack();
  const problems: string[] = [];
  for (const server of settings.servers) {
    const connection = await Connection.open(server, settings, opened);
    const problem = connection instanceof NoResponse ? connection.bareReason : await alterUser(connection, password);
    if (problem === null) return null;
    problems.push(`${addressText(server)} ${problem}`);
  }
  return `${problems.join('; ')} (--bootstrap-server must name a listener for clients of this cluster)`;
}

async function alterUser(connection: Connection, password: string): Promise<string | null> {
  const ports = { digests: createDigests(), entropy: createEntropy(), kernels: commandPorts().kernels };
  // A request can change only one credential of a user.
  for (const { mechanism, ...salted } of saltAnew(ports, password)) {
    const upsertions = [{ name: ADMINISTRATOR, mechanism: mechanism.type, ...salted }];
    const response = await connection.ask(ALTER_USERS, () => ({ deletions: [], upsertions }));
    if (response instanceof NoResponse) return response.bareReason;
    const failed = response.results.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) return `says: ${failed.errorMessage ?? `error ${failed.errorCode}`}`;
  }
  return null;
}

function linkOfNode({ nodePath, authorityPath }: CertificateFiles): Link {
  return {
    tls: {
      keys: { path: nodePath, type: 'PEM', password: null, keyPassword: null },
      trust: { path: authorityPath, type: 'PEM', password: null },
      clientAuth: 'none',
      checksHostName: true,
      pins: [],
      protocols: ['TLSv1.2', 'TLSv1.3'],
      cipherSuites: [],
    },
    login: { mechanism: NODE_MECHANISM, begin: externalClient() },
  };
}

/** Returns the files of the node if they can be read, and otherwise an error message. */
function filesOf(options: SecureOptions, surroundings: Surroundings): CertificateFiles | string {
  const resolved = loadConfig(startOptionsOf(options), surroundings);
  if (typeof resolved === 'string') return resolved;
  // The node may have got `--secure` and its seeds on its command line, so errors in the rest do not count.
  const files = certificateFilesIn(metadataDirectoryOf((name) => resolved.values.setting(name).text));
  if (files.read() !== null) return files;
  return (
    `cannot read ${files.nodePath} and ${files.authorityPath}. Run this as the user of a node that has started with ` +
    '--secure, and name its directory with --data-dir or --config.'
  );
}

const NO_ADDRESS =
  'the address of the node is not known. Add --bootstrap-server HOST:PORT, or --config with a file that sets listeners.';
const ALTER_USERS = { request: alterUserScramCredentialsRequest, response: alterUserScramCredentialsResponse };
