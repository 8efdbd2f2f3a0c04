import { addressText } from '../../config/address.ts';
import { derivedDefaults } from '../../config/derived_defaults.ts';
import { tlsOfStart } from '../../config/dynamic_tls.ts';
import { IMAGE_VARIABLE } from '../../config/image.ts';
import { namesJaasFile } from '../../config/jaas.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { shownText } from '../../config/problems.ts';
import type { ResolvedConfig } from '../../config/resolve.ts';
import { kerberos } from '../../platform/kerberos/kerberos.ts';
import { createOAuth } from '../../platform/oauth/oauth.ts';
import { checkMechanismsOfNode } from '../../security/sasl/mechanisms.ts';
import { commandPorts } from '../common/command_ports.ts';
import type { Output } from '../common/output.ts';
import { complainOf } from '../common/complaints.ts';
import { loadConfig, type StartOptions, type Surroundings } from '../common/start_options.ts';

/** Executes `millrace config check FILE`. Ignores the keys in the environment. Returns the exit code. */
export function checkConfig(file: string, surroundings: Surroundings, output: Output): number {
  const resolved = loadConfig(
    { file, port: null, host: null, entries: [] },
    { ...surroundings, environment: withoutKeys(surroundings.environment) },
  );
  if (!isRight(resolved, output)) return 1;
  const { node } = resolved;
  complainOf({ ...resolved, warnings: warningsOfFiles(node) }, output);
  const listeners = node.listeners.map((listener) => `${listener.name} on ${addressText(listener)}`);
  output.say(
    `${file} is valid: node ${node.nodeId} (${node.roles.join(' and ')}), ${listeners.join(', ')}, ` +
      `data in ${node.storage.directories.join(', ')}\n`,
  );
  return 0;
}

/**
 * Executes `millrace config show`. The output is a valid properties file. It includes defaults that depend on the
 * machine only with `--origin` or `--all`. Returns the exit code.
 */
export function showConfig(
  options: StartOptions,
  shown: { readonly origin: boolean; readonly all: boolean },
  surroundings: Surroundings,
  output: Output,
): number {
  const resolved = loadConfig(options, surroundings, { isForStart: false });
  if (!isRight(resolved, output)) return 1;
  const derived = new Map(
    derivedDefaults(resolved.values, resolved.node, surroundings.machine).map((one) => [one.name as string, one]),
  );
  for (const { key, text, isSecret, origin } of resolved.values.all()) {
    const machines = derived.get(key.name);
    if (machines !== undefined && (shown.origin || shown.all)) {
      if (shown.origin) output.say(`# derived from ${machines.from}\n`);
      output.say(`${key.name}=${machines.text}\n`);
      continue;
    }
    if (text === null || (origin.kind === 'default' && !shown.all)) continue;
    const place = shown.origin ? `# ${origin.place}\n` : '';
    output.say(`${place}${key.name}=${escapeValue(shownText(text, isSecret))}\n`);
  }
  return 0;
}

/** These are no errors, because the file may be meant for another machine or user, which has the stores and keys. */
function warningsOfFiles(node: NodeConfig): string[] {
  const ofStores = tlsOfStart(node).flatMap((tls) => {
    // With `millrace.secure`, the start writes the stores.
    const problem = tls.isFixed ? null : commandPorts().network.checkTls(tls);
    return problem === null ? [] : `a start here would fail at the listener ${tls.listener}: ${problem}`;
  });
  const ofLogins = checkMechanismsOfNode(node, { oauth: createOAuth(), kerberos });
  return ofLogins === null ? ofStores : [...ofStores, `a start here would fail, because ${ofLogins}`];
}

function isRight(
  resolved: ResolvedConfig | string,
  output: Output,
): resolved is ResolvedConfig & { readonly node: NonNullable<ResolvedConfig['node']> } {
  complainOf(resolved, output);
  return typeof resolved !== 'string' && resolved.node !== null;
}

/**
 * Removes the variables that set configuration keys. The others stay, because the file can refer to them as secrets. So
 * does the name of a JAAS file, without which a listener with SASL may lack its login module.
 */
function withoutKeys(environment: Surroundings['environment']): Surroundings['environment'] {
  return Object.fromEntries(
    Object.entries(environment).filter(
      ([name, text]) => namesJaasFile(name, text) || name === IMAGE_VARIABLE || !/^(?:KAFKA|MILLRACE)_/.test(name),
    ),
  );
}

function escapeValue(text: string): string {
  return text.replace(/\\/g, '\\\\').replace(/\n/g, '\\n').replace(/\r/g, '\\r').replace(/^ /, '\\ ');
}
