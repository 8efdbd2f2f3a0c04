/** `millrace.secure` is a shorthand for configs of Kafka. This file sets them, and rejects those that would weaken them. */
import { isDecidedBySecure, isFixedBySecure } from '../base/secure_keys.ts';
import { STANDARD_AUTHORIZER } from './authorizer_config.ts';
import type { JaasFile } from './jaas.ts';
import { findNodeKey } from './keys.ts';
import { withoutListener } from './listener_keys.ts';
import { parseEndpoint } from './listeners.ts';
import type { WrittenConfig } from './node_config.ts';
import type { ConfigEntry } from './origin.ts';
import type { Findings } from './problems.ts';
import { findWritten } from './replica_defaults.ts';
import { ADMINISTRATOR, AUTHORITY_FILE, NODE_FILE, NODE_PRINCIPAL } from './secure_config.ts';

/** Returns the entry that turns the option on, or null. An invalid value is reported like that of any other key. */
export function secureEntry(merged: ReadonlyMap<string, ConfigEntry>): ConfigEntry | null {
  const entry = merged.get('millrace.secure');
  return entry?.text.trim().toLowerCase() === 'true' ? entry : null;
}

/** Whether the option is on without the seeds that it needs. It then adds none of its configs. */
export function lacksSeedsForSecure(merged: ReadonlyMap<string, ConfigEntry>): boolean {
  return secureEntry(merged) !== null && !merged.has('millrace.seeds');
}

/** Adds the configs for which `millrace.secure` stands. `merged` has its default listeners already. */
export function addSecureConfigs(
  merged: Map<string, ConfigEntry>,
  jaasFile: JaasFile | null,
  findings: Findings,
): void {
  const secure = secureEntry(merged);
  if (secure === null) return;
  const option = `millrace.secure (${secure.origin.place})`;
  if (lacksSeedsForSecure(merged)) {
    findings.errors.push(`${option} needs millrace.seeds; for a single node, name its own address, such as HOST:9093`);
    return;
  }
  for (const { name, origin } of merged.values()) {
    if (!isDecidedBySecure(withoutListener(name))) continue;
    findings.errors.push(`${name} (${origin.place}) cannot be set, because ${option} decides that; remove one of them`);
    merged.delete(name);
  }
  if (jaasFile !== null) {
    findings.errors.push(
      `${jaasFile.variable} names a JAAS file, but ${option} decides who logs in; remove one of them`,
    );
  }

  const textOf = (name: string): string | undefined => merged.get(name)?.text.trim();
  const listOf = (name: string): string[] =>
    textOf(name)
      ?.split(',')
      .map((element) => element.trim()) ?? [];
  const controllers = listOf('controller.listener.names').map((name) => name.toUpperCase());
  const own = listOf('listeners').flatMap((listener) => parseEndpoint(listener)?.name ?? []);
  const ofBrokers =
    textOf('inter.broker.listener.name')?.toUpperCase() ?? own.find((name) => !controllers.includes(name)) ?? PROTOCOL;
  const names = [...new Set([...own, ...controllers, ofBrokers])];
  for (const name of names.filter((one) => OTHER_PROTOCOLS.includes(one))) {
    findings.errors.push(
      `${option} gives each listener ${PROTOCOL}, so none can be named ${name}; call it ${PROTOCOL}`,
    );
  }
  const directory = metadataDirectoryOf((name) => textOf(name) ?? findNodeKey(name)!.default);
  const derived = {
    'listener.security.protocol.map': names.map((name) => `${name}:${PROTOCOL}`).join(','),
    'inter.broker.listener.name': ofBrokers,
    'ssl.keystore.type': 'PEM',
    'ssl.keystore.location': `${directory}/${NODE_FILE}`,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': `${directory}/${AUTHORITY_FILE}`,
    // Nodes log in with their certificates. Clients have none.
    ...Object.fromEntries(names.map((name) => [`listener.name.${name.toLowerCase()}.ssl.client.auth`, 'requested'])),
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512,SCRAM-SHA-256',
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'super.users': [NODE_PRINCIPAL, `User:${ADMINISTRATOR}`, textOf('super.users') ?? []].flat().join(';'),
  };
  const origin = { ...secure.origin, place: `derived from millrace.secure, ${secure.origin.place}` };
  for (const [name, text] of Object.entries(derived)) merged.set(name, { name, text, isSecret: false, origin });
}

/** Returns the directory with a node's certificates, without a configuration that has passed all checks. */
export function metadataDirectoryOf(
  textOf: (name: 'metadata.log.dir' | 'log.dirs' | 'log.dir') => string | null,
): string {
  return (textOf('metadata.log.dir') ?? (textOf('log.dirs') ?? textOf('log.dir')!).split(',')[0]!).trim();
}

/** Returns why `millrace.secure` forbids a change of one of these configs at run time, or null. */
export function secureProblem(written: readonly WrittenConfig[], names: readonly string[]): string | null {
  if (findWritten(written, 'millrace.secure')?.text?.trim().toLowerCase() !== 'true') return null;
  const decided = names.find((name) => isDecidedBySecure(withoutListener(name)));
  if (decided !== undefined) return `${decided} cannot be changed, because millrace.secure decides it`;
  const fixed = names.find((name) => isFixedBySecure(withoutListener(name)));
  if (fixed === undefined) return null;
  return `${fixed} cannot change at run time with millrace.secure; change the start file and restart the node`;
}

const PROTOCOL = 'SASL_SSL';
const OTHER_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT'];
