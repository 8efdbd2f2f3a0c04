import { JAVA_VARIABLES, withoutSecurityOptions, type Variables } from '../base/java_options.ts';
import { IMAGE_VARIABLE } from './image.ts';
import type { ConfigEntry } from './origin.ts';
import type { Findings } from './problems.ts';
import { UnreadableFile, type SecretSource } from './secrets.ts';

/** Variables of Kafka's official image and start scripts that are no configuration keys. Prefixes end in `_`. */
const scriptVariables = [
  'KAFKA_HEAP_OPTS',
  'KAFKA_OPTS',
  'KAFKA_JVM_',
  'KAFKA_LOG4J_',
  'KAFKA_JMX_',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_TOOLS_LOG4J_LOGLEVEL',
  'KAFKA_VERSION',
  'KAFKA_DEBUG',
];

/**
 * Reads configuration keys from environment variables, named as in Kafka's official image. `KAFKA_X_Y` sets `x.y` and
 * `MILLRACE_X_Y` sets `millrace.x.y`. One underscore stands for a dot, two for an underscore, three for a dash.
 */
export function readEnvironment(variables: Variables): ConfigEntry[] {
  const entries: ConfigEntry[] = [];
  for (const [variable, text] of setByUser(variables)) {
    if (isScriptVariable(variable)) continue;
    if (variable.startsWith('KAFKA_') && variable.length > 6) {
      const name = keyOf(variable.slice(6));
      entries.push({ name, text, isSecret: false, origin: { kind: 'environment', place: variable } });
    } else if (variable.startsWith('MILLRACE_') && variable.length > 9) {
      const name = `millrace.${keyOf(variable.slice(9))}`;
      entries.push({ name, text, isSecret: false, origin: { kind: 'environment', place: variable } });
    }
  }
  return entries;
}

/** Names the variables that only affect Kafka's start scripts or Java. Those in `refused` stop the start instead. */
export function ignoredVariables(variables: Variables, refused: readonly string[]): string[] {
  return setByUser(variables).flatMap(([variable, text]) => {
    if (!isScriptVariable(variable) || refused.includes(variable)) return [];
    const unused = JAVA_VARIABLES.includes(variable) ? withoutSecurityOptions(text) : text;
    if (unused === text) return variable;
    return /[^\s"']/.test(unused) ? `${variable} (except for its JAAS file, krb5.conf and krb5.realm)` : [];
  });
}

/**
 * Resolves the image's variables for stores, such as `KAFKA_SSL_KEYSTORE_FILENAME`. If another variable or the start file sets the
 * same key, this keeps the one that Kafka's image uses, because the other may name a former trust store. Of two entries with
 * one name in the result, the later one counts.
 *
 * @param lines the entries of the start file, by key
 * @param root what goes in front of the image's paths
 */
export function withStoresOfImage(
  variables: readonly ConfigEntry[],
  lines: ReadonlyMap<string, ConfigEntry>,
  source: Pick<SecretSource, 'readText'>,
  root: string,
  findings: Findings,
): ConfigEntry[] {
  const entries = variables.filter(({ name }) => !keysOfFiles.has(name));
  for (const variable of variables) {
    const name = keysOfFiles.get(variable.name);
    if (name === undefined) continue;
    // An empty location must not win: without a trust store, a listener trusts every public authority.
    const counts = ({ text }: ConfigEntry): boolean => text.trim() !== '' || !name.endsWith('.location');
    const direct = [...entries, lines.get(name)].find((entry) => entry?.name === name && counts(entry));
    // Compose makes an empty variable of one that is not set. It names no file.
    if (variable.text === '') {
      // Kafka's image refuses to start then. Here a listener that has no other trust store refuses the empty location.
      const isNeeded = name === 'ssl.truststore.location' && prefersFile(name, variables);
      if (isNeeded && direct === undefined) entries.push({ ...variable, name });
      continue;
    }
    const ofFile = entryOfFile(name, variable, source, root);
    if (typeof ofFile === 'string') {
      findings.warnings.push(ofFile);
      continue;
    }
    const [used, ignored] = direct === undefined || prefersFile(name, variables) ? [ofFile, direct] : [direct, ofFile];
    entries.push(used);
    if (ignored === undefined || ignored.text === '' || ignored.text.trim() === used.text.trim()) continue;
    findings.warnings.push(
      `${ignored.origin.place} is ignored, because ${used.origin.place} sets ${name}; remove one of them`,
    );
  }
  return entries;
}

/** Whether the start script of Kafka's image would set this key from the file's name. */
function prefersFile(key: string, variables: readonly ConfigEntry[]): boolean {
  const textOf = (wanted: string): string => variables.find(({ name }) => name === wanted)?.text ?? '';
  if (!textOf('advertised.listeners').includes('SSL://')) return false;
  return !key.startsWith('ssl.truststore.') || /required|requested/.test(textOf('ssl.client.auth'));
}

/** Returns the entry for the key `name` that a variable with a file name stands for, or a warning if it cannot be used. */
function entryOfFile(
  name: string,
  entry: ConfigEntry,
  source: Pick<SecretSource, 'readText'>,
  root: string,
): ConfigEntry | string {
  const directory = `${root}${SECRETS_OF_IMAGE}`;
  const path = `${directory}/${entry.text}`;
  if (name.endsWith('.location')) return { ...entry, name, text: path };
  const text = source.readText(path);
  if (text instanceof UnreadableFile) {
    // The variable may hold the password instead of a file name, so its value must not reach the log.
    return `${entry.origin.place} is ignored, because the file that it names in ${directory} cannot be read (${text.code})`;
  }
  // Kafka's image writes the content into a start file, where a value ends with its line.
  return { ...entry, name, text: text.trim().split(/[\r\n]/)[0]!, isSecret: true };
}

/**
 * Says what to set in place of a key such as `ssl.keystore.filename` that is ignored, because it has the prefix of a listener
 * or is no variable. Returns null for other keys.
 *
 * @param variable how the variable for this key is spelled; null if the key does not come from one
 */
export function adviceForFileKey(name: string, variable: string | null): string | null {
  const [, prefix = '', base = ''] = /^(listener\.name\..+\.)?(ssl\.\w+\.\w+)$/.exec(name) ?? [];
  const key = keysOfFiles.get(base);
  if (key === undefined) return null;
  const isPath = key.endsWith('.location');
  const meant = variable?.replace(/[^_]+$/, isPath ? 'LOCATION' : 'PASSWORD') ?? prefix + key;
  return `set ${meant} to ${isPath ? 'the full path' : 'the password'} instead`;
}

const SECRETS_OF_IMAGE = '/etc/kafka/secrets';

/** The images of Apache and Confluent take the names of files in `SECRETS_OF_IMAGE`: of stores, and with their passwords. */
const keysOfFiles: ReadonlyMap<string, string> = new Map([
  ['ssl.keystore.filename', 'ssl.keystore.location'],
  ['ssl.keystore.credentials', 'ssl.keystore.password'],
  ['ssl.key.credentials', 'ssl.key.password'],
  ['ssl.truststore.filename', 'ssl.truststore.location'],
  ['ssl.truststore.credentials', 'ssl.truststore.password'],
]);

/** Returns the variables in the order of their names, without those that the image or Kubernetes has set. */
function setByUser(variables: Variables): [variable: string, text: string][] {
  return Object.keys(variables)
    .filter((name) => variables[name] !== undefined && name !== IMAGE_VARIABLE && !isServiceLink(name, variables))
    .sort()
    .map((name) => [name, variables[name]!]);
}

/** Whether Kubernetes has set the variable because a Service has a name such as `kafka` or `millrace-headless`. */
function isServiceLink(variable: string, variables: Variables): boolean {
  return [...variable.matchAll(SERVICE_SUFFIX)].some(
    ({ index }) => variables[`${variable.slice(0, index)}_SERVICE_HOST`] !== undefined,
  );
}

/** Matches in front of each suffix, because the names of services and ports can contain the same words. */
const SERVICE_SUFFIX =
  /(?=_(?:SERVICE_HOST|SERVICE_PORT(?:_\w+)?|PORT(?:_\d+_(?:TCP|UDP|SCTP)(?:_PROTO|_PORT|_ADDR)?)?)$)/g;

function isScriptVariable(variable: string): boolean {
  return scriptVariables.some((name) => (name.endsWith('_') ? variable.startsWith(name) : variable === name));
}

function keyOf(name: string): string {
  return name.toLowerCase().replace(/_{1,3}/g, (run) => (run.length === 1 ? '.' : run.length === 2 ? '_' : '-'));
}
