import { statSync } from 'node:fs';
import { AdminError } from '../../admin/admin_error.ts';
import { NODE_KEYS } from '../../config/keys.ts';
import { nearestName } from '../../config/nearest.ts';
import type { ConfigEntry } from '../../config/origin.ts';
import { BrokenProperties, readProperties } from '../../config/properties.ts';
import type { ClientOptions } from './client_arguments.ts';
import { SHORT_KEYS } from './client_link.ts';
import { currentProfile, existingProfilePath } from './profiles.ts';
import { readTextFile } from './text_file.ts';

export type Warn = (sentence: string) => void;

export interface ClientProperties {
  /** Later entries have priority. */
  readonly entries: readonly ConfigEntry[];
  /** Where they come from, for messages. */
  readonly sources: string;
  readonly profile: string | null;
}

/** Reads the profile, the file of `--command-config` and `-X`, in this order. Throws an `AdminError`. */
export function clientPropertiesOf(options: ClientOptions, warn: Warn): ClientProperties {
  const { commandConfig, properties = [] } = options;
  const profile = options.profile ?? (options.usesCurrentProfile && !namesCluster(options) ? currentProfile() : null);
  const ofProfile = profile === null ? [] : readProfile(profile, warn);
  const ofFile = commandConfig === null ? [] : readEntries(commandConfig);
  const origin = { kind: 'command line', place: '-X' } as const;
  const ofLine = properties.map(([name, text]) => withJavaName({ name, text, isSecret: false, origin }));
  // The file means what it means to the tools of Apache Kafka, which do not know the short keys.
  const entries = [...ofProfile, ...ofFile.filter(({ name }) => !SHORT_KEYS.includes(name)), ...ofLine];
  warnOfIgnored(entries, warn);
  if (isForLibrdkafka(ofFile)) {
    const copy = 'millrace profile create NAME --command-config FILE';
    warn(`${commandConfig} has keys of librdkafka, which --command-config ignores; a profile takes them: ${copy}`);
  }
  const sources = [profile && `profile ${profile}`, commandConfig, ofLine.length > 0 && '-X'];
  return { entries, sources: sources.filter(Boolean).join(' and '), profile };
}

/** Whether the options say where to connect. The password of the current profile must not be sent there. */
export function namesCluster({ servers, commandConfig, profile, properties = [] }: ClientOptions): boolean {
  if ((servers ?? commandConfig ?? profile) !== undefined) return true;
  return properties.some(([key]) => (JAVA_NAMES.get(key) ?? key).startsWith('bootstrap'));
}

/** Renames a key for which librdkafka has a second name. */
export function withJavaName(entry: ConfigEntry): ConfigEntry {
  return { ...entry, name: JAVA_NAMES.get(entry.name) ?? entry.name };
}

/** Whether a file names its brokers, its user or its authority only in the way of librdkafka, as one for kcat does. */
function isForLibrdkafka(entries: readonly ConfigEntry[]): boolean {
  const has = (prefix: string): boolean => entries.some(({ name }) => name.startsWith(prefix));
  return (
    (has('metadata.broker.list') && !has('bootstrap.')) ||
    (has('sasl.username') && !has('sasl.jaas.config')) ||
    (has('ssl.ca.location') && !has('ssl.truststore.'))
  );
}

export function readProfile(name: string, warn: Warn): readonly ConfigEntry[] {
  const path = existingProfilePath(name);
  const entries = readEntries(path).map(withJavaName);
  if (process.platform !== 'win32' && (statSync(path).mode & 0o077) !== 0) {
    warn(`other users have access to ${path}; make it private with chmod 600`);
  }
  return entries;
}

export function readEntries(path: string): readonly ConfigEntry[] {
  const file = readTextFile(path);
  if (typeof file === 'string') throw new AdminError('invalid', file);
  const parsed = readProperties(file.text, path);
  if (parsed instanceof BrokenProperties) throw new AdminError('invalid', parsed.message);
  return parsed.entries;
}

/**
 * A misspelled key leaves its default in effect, and the command then fails with a misleading error.
 * A file may also have keys for other programs, but `-X` is meant for this one.
 */
function warnOfIgnored(entries: readonly ConfigEntry[], warn: Warn): void {
  const shared = NODE_KEYS.map(({ name }) => name).filter((name) => /^(?:ssl|sasl|security)\./.test(name));
  const ofSecurity = ['security.protocol', 'sasl.mechanism', 'sasl.oauthbearer.header.urlencode', ...shared];
  const known = [...ofSecurity, ...SHORT_KEYS, ...GENERAL_KEYS, ...COMMIT_KEYS];
  for (const { name, origin } of entries) {
    const isInFile = origin.kind === 'file';
    if (known.includes(name) || (isInFile ? !/^s\w*\./.test(name) : name.startsWith('config.providers'))) continue;
    const nearest = nearestName(name, isInFile ? ofSecurity : known);
    const advice = JAVA_FORMS.find(([keys]) => keys.test(name))?.[1];
    if (advice !== undefined) warn(`${name} (${origin.place}) is ignored; ${advice}`);
    else if (nearest !== null) warn(`${name} (${origin.place}) is ignored; did you mean ${nearest}?`);
    else if (!isInFile) warn(`${name} (${origin.place}) is ignored, because it is no setting of the connection`);
  }
}

const JAVA_NAMES = new Map([
  ['metadata.broker.list', 'bootstrap.servers'],
  ['sasl.mechanisms', 'sasl.mechanism'],
]);
/** What to write instead of the keys of librdkafka that cannot be renamed. */
const JAVA_FORMS: readonly (readonly [RegExp, string])[] = [
  [/^ssl\.(?:key|certificate)\.location$/, 'name one file with both key and certificate in ssl.keystore.location'],
  [/^ssl\.ca\.pem$/, 'name a file with the authorities in ssl.ca.location'],
  [/^sasl\.kerberos\.(?:keytab|principal)$/, 'set useKeyTab=true, keyTab and principal in sasl.jaas.config'],
  [
    /^sasl\.oauthbearer\.(?:method|client\.id|client\.secret)$/,
    'set sasl.oauthbearer.client.credentials.client.id and sasl.oauthbearer.client.credentials.client.secret',
  ],
];
/** The keys that turn commits off in Kafka's console consumer and in kcat. */
export const COMMIT_KEYS = ['enable.auto.commit', 'enable.auto.offset.store'];
const GENERAL_KEYS = [
  'bootstrap.servers',
  'bootstrap.controllers',
  'client.id',
  'request.timeout.ms',
  'millrace.cluster.secret',
];
