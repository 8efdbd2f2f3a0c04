import { visibleText } from '../../base/visible_text.ts';
import type { Link } from '../../client/link.ts';
import { ADMINISTRATOR, isStrongSecret, NODE_MECHANISM, STRONG_SECRET } from '../../config/secure_config.ts';
import { metadataDirectoryOf } from '../../config/secure_option.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { pinOf } from '../../platform/tls/chains.ts';
import { certificatesIn, type CertificateFiles } from '../../platform/tls/node_credentials.ts';
import { certificateFilesIn } from '../../secure/certificate_files.ts';
import { externalClient } from '../../security/sasl/external.ts';
import { newPassword } from '../../security/scram_credential.ts';
import { FAILED, printResult } from '../common/command_result.ts';
import type { Output } from '../common/output.ts';
import { startOptionsOf } from '../common/start_arguments.ts';
import { loadConfig, type Surroundings } from '../common/start_options.ts';
import { setPasswords } from './passwords.ts';
import { writtenServersOf } from './written_servers.ts';

/** The options of `ca show` and `admin reset`, as commander returns them. */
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
  return printAuthority(files.read()!.trusted, options, output);
}

/** Executes `millrace ca show --from-secret`, which needs no node. Returns the exit code. */
export async function deriveAuthority(
  options: SecureOptions,
  surroundings: Surroundings,
  output: Output,
): Promise<number> {
  const resolved = loadConfig(startOptionsOf(options), surroundings);
  const secrets = typeof resolved === 'string' ? [] : SECRETS.map((key) => resolved.values.textOrNull(key));
  if (typeof secrets[0] !== 'string') {
    output.complain(`millrace: ${typeof resolved === 'string' ? visibleText(resolved) : NO_SECRET}\n`);
    return FAILED;
  }
  // No node starts with such a secret, so its authority would be that of no cluster.
  const refused = secrets.findIndex((one) => one !== null && !isStrongSecret(one));
  if (refused >= 0) {
    output.complain(`millrace: ${SECRETS[refused]} ${STRONG_SECRET}\n`);
    return FAILED;
  }
  const { clusterAuthority } = await import('../../platform/tls/cluster_authority.ts');
  return printAuthority((await clusterAuthority(secrets.filter((one) => one !== null))).trusted, options, output);
}

function printAuthority(trusted: string, options: SecureOptions, output: Output): number {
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
  const files = filesOf(options, surroundings);
  if (typeof files === 'string' || servers === null) {
    output.complain(`millrace: ${typeof files === 'string' ? visibleText(files) : NO_ADDRESS}\n`);
    return Promise.resolve(FAILED);
  }
  const cipherSuites = typeof resolved === 'string' ? [] : resolved.values.list('ssl.cipher.suites');
  return printResult({ servers, commandConfig: null, output: options.output }, output, async (settings) => {
    const password = newPassword(createEntropy());
    const problem = await setPasswords(
      { ...settings, link: linkOfNode(files, cipherSuites) },
      new Map([[ADMINISTRATOR, password]]),
    );
    // A server only closes the connection on an expired certificate, which looks like a wrong address.
    if (problem !== null && (files.read()?.leftMs ?? Infinity) <= 0) return `${files.nodePath} ${HAS_EXPIRED}`;
    const note = `This is the new password of the user ${ADMINISTRATOR}. It is not shown again.\n`;
    return problem ?? { text: `${password}\n`, note, facts: { user: ADMINISTRATOR, password }, exitCode: 0 };
  });
}

function linkOfNode({ nodePath, authorityPath }: CertificateFiles, cipherSuites: readonly string[]): Link {
  return {
    tls: {
      keys: { path: nodePath, type: 'PEM', password: null, keyPassword: null },
      trust: { path: authorityPath, type: 'PEM', password: null },
      clientAuth: 'none',
      checksHostName: true,
      pins: [],
      protocols: ['TLSv1.2', 'TLSv1.3'],
      cipherSuites,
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
const HAS_EXPIRED =
  "has expired, or this machine's clock is ahead. Start the node so that it renews its certificate, or run this on another node.";
const SECRETS = ['millrace.cluster.secret', 'millrace.cluster.second.secret'] as const;
const NO_SECRET = '--from-secret needs MILLRACE_CLUSTER_SECRET, or millrace.cluster.secret in the file of --config';
