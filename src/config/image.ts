/**
 * What differs in the container image, which takes the variables and mounts of Apache Kafka's image. The rules are a part of
 * the configuration, and not of the entry point, so that every command in a container sees what its node sees.
 */
import { parseAddress } from './address.ts';
import { listenerHost, type ListenerOptions } from './default_listeners.ts';
import { parseEndpoint } from './listeners.ts';
import type { NodeConfig } from './node_config.ts';
import type { ConfigEntry, ConfigOrigin } from './origin.ts';
import type { Findings } from './problems.ts';
import { BrokenProperties, readProperties } from './properties.ts';
import { UnreadableFile, type SecretSource } from './secrets.ts';
import { warnOfLostEscape } from './slips.ts';

/** The image sets this variable to `/`. Another directory makes a process outside a container behave like one in it. */
export const IMAGE_VARIABLE = 'MILLRACE_IMAGE_ROOT';

/** The id that Kafka's image gives to every cluster without `CLUSTER_ID`. Nodes of both images must agree on it. */
export const IMAGE_CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw';

type Files = Pick<SecretSource, 'readText'>;

/** Returns what goes in front of the image's absolute paths, which is '' in a container. Returns null outside the image. */
export function imageRootOf(environment: Readonly<Record<string, string | undefined>>): string | null {
  const root = environment[IMAGE_VARIABLE] ?? '';
  return root === '' ? null : root.replace(/\/+$/, '');
}

/** Returns the path of the start file that is mounted into the image, or null. An unreadable file is returned too, so that the start fails. */
export function mountedFileOf(root: string | null, files: Files): string | null {
  if (root === null) return null;
  const path = root + MOUNTED_FILE;
  return exists(path, files) ? path : null;
}

export const MOUNTED_FILE = '/mnt/shared/config/server.properties';

/**
 * Refuses a file in place of the defaults of Kafka's image. Kafka reads it only if no variable sets a key, so both using and
 * ignoring it could change the logins or the retention. Also refuses the usual file of `kafka-server-start.sh`.
 */
export function checkDefaultFile(root: string, files: Files, findings: Findings): void {
  const ofScript = `${root}/etc/kafka/server.properties`;
  if (exists(ofScript, files)) {
    findings.errors.push(`this image does not read ${ofScript} by itself; name it with --config, or remove it`);
  }
  const path = `${root}/etc/kafka/docker/server.properties`;
  if (!exists(path, files)) return;
  findings.errors.push(
    `this image does not read ${path}; if a KAFKA_* variable sets a key, remove the file, because Kafka ignored it too; ` +
      'otherwise mount it in /mnt/shared/config',
  );
}

/** Returns the entries of variables as Kafka's image means them. It writes each `KAFKA_` variable into a start file. */
export function asLinesOfFile(variables: readonly ConfigEntry[], findings: Findings): readonly ConfigEntry[] {
  return variables.flatMap((entry) => {
    if (/^(?:advertised\.)?listeners$/.test(entry.name) && entry.text === '') return [];
    if (!entry.origin.place.startsWith('KAFKA_') || !entry.text.includes('\\')) return entry;
    const read = readProperties(`key=${entry.text}`, entry.origin.place);
    // A value that would fall apart in a file stays whole.
    if (read instanceof BrokenProperties || read.entries.length > 1) return entry;
    warnOfLostEscape(entry.name, entry.text, entry.origin.place, findings);
    return { ...entry, text: read.entries[0]!.text };
  });
}

const ORIGIN: ConfigOrigin = { kind: 'environment', place: 'default of the image' };

/** Whether the node has the image's own listeners, because no file or variable names any. */
export function hasImageListeners({ written }: Pick<NodeConfig, 'written'>): boolean {
  return written.some(({ name, place }) => name === 'listeners' && place === ORIGIN.place);
}

/** Sets `log.dirs` in `merged`, unless a directory is chosen. */
export function addImageDirectory(root: string, files: Files, merged: Map<string, ConfigEntry>): void {
  if (merged.has('log.dirs') || merged.has('log.dir')) return;
  const own = `${root}/var/lib/kafka/data`;
  // The defaults of Kafka's image. Ours has no such directories, so one that exists is a volume that somebody has mounted.
  const ofKafka = [`${root}/tmp/kafka-logs`, `${root}/tmp/kraft-combined-logs`];
  const directory =
    [own, ...ofKafka].find((path) => exists(`${path}/meta.properties`, files)) ??
    ofKafka.find((path) => exists(path, files));
  set(merged, 'log.dirs', directory ?? own, ORIGIN);
}

/**
 * Refuses a listener of the start file that Apache Kafka's image would leave closed. Unless the variable for `listeners` is set,
 * that image takes the names and ports of its listeners from the variable for `advertised.listeners`.
 */
export function checkListenersOfFile(merged: ReadonlyMap<string, ConfigEntry>, findings: Findings): void {
  const [listeners, advertised] = [merged.get('listeners'), merged.get('advertised.listeners')];
  if (listeners?.origin.kind !== 'file' || advertised?.origin.kind !== 'environment') return;
  // A malformed variable has an error of its own.
  if (elementsOf(advertised).some((text) => parseEndpoint(text) === null)) return;
  const controllers = elementsOf(merged.get('controller.listener.names')).map((name) => name.toUpperCase());
  if (controllers.length === 0 && merged.has('millrace.seeds')) controllers.push('CONTROLLER');
  const namesAndPortsIn = (entry: ConfigEntry): string[] =>
    elementsOf(entry)
      .flatMap((text) => parseEndpoint(text) ?? [])
      .filter(({ name }) => !controllers.includes(name))
      .map(({ name, port }) => `${name} on port ${port}`);
  const closed = namesAndPortsIn(listeners).filter((one) => !namesAndPortsIn(advertised).includes(one));
  if (closed.length === 0) return;
  findings.errors.push(
    `listeners (${listeners.origin.place}) has ${closed.join(', ')}, which Apache Kafka's image leaves closed because ` +
      `${advertised.origin.place} lacks it; remove it from the file, or open it with KAFKA_LISTENERS`,
  );
}

/**
 * Makes a node without `listeners` listen on every address, or on that of `--host`, and on the ports that it advertises.
 * Returns the options that are left for `addDefaultListeners`.
 */
export function addImageListeners(options: ListenerOptions, merged: Map<string, ConfigEntry>): ListenerOptions {
  const advertised = merged.get('advertised.listeners');
  if (merged.has('listeners') || (merged.has('millrace.seeds') && advertised === undefined)) return options;
  if (advertised !== undefined && options.port !== null) return { ...options, host: options.host ?? '0.0.0.0' };
  const listOf = (name: string): string[] => elementsOf(merged.get(name));
  const isBroker = merged.get('process.roles')?.text.includes('broker') ?? true;
  const ofClients = { name: 'PLAINTEXT', port: options.port ?? 9092 };
  // What is no endpoint is reported as an error of `advertised.listeners`.
  const named = listOf('advertised.listeners').flatMap((text) => parseEndpoint(text) ?? []);
  const controllers = listOf('controller.listener.names').map((name) => name.toUpperCase());
  const isController = merged.get('process.roles')?.text.includes('controller') ?? true;
  const endpoints: { readonly name: string; readonly port: number }[] = named.filter(
    ({ name }) => isController || !controllers.includes(name),
  );
  if (isBroker && named.length === 0) endpoints.push(ofClients);
  const controller = controllers[0] ?? (merged.has('millrace.seeds') ? 'CONTROLLER' : '');
  if (isController && controller !== '' && !endpoints.some(({ name }) => name === controller)) {
    endpoints.push({ name: controller, port: controllerPortOf(listOf) });
  }
  const host = listenerHost(options.host ?? '');
  const origin = advertised === undefined ? ORIGIN : { ...ORIGIN, place: `derived from ${advertised.origin.place}` };
  set(merged, 'listeners', endpoints.map(({ name, port }) => `${name}://${host}:${port}`).join(','), origin);
  // The name of a container means nothing to the clients of a single node, which come through a published port.
  if (advertised === undefined && isBroker && options.host === null && !CLUSTER_KEYS.some((key) => merged.has(key))) {
    set(merged, 'advertised.listeners', `PLAINTEXT://localhost:${ofClients.port}`, ORIGIN);
  }
  return { host: null, port: null };
}

const CLUSTER_KEYS = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers'];

/** Returns the port at which the other nodes look for this controller. */
function controllerPortOf(listOf: (name: string) => readonly string[]): number {
  const id = `${listOf('node.id')[0] ?? listOf('broker.id')[0] ?? '1'}@`;
  const voter = listOf('controller.quorum.voters').find((text) => text.startsWith(id));
  const address =
    voter?.slice(id.length) ?? listOf('millrace.seeds')[0] ?? listOf('controller.quorum.bootstrap.servers')[0];
  return parseAddress(address ?? '')?.port ?? 9093;
}

function elementsOf(entry: ConfigEntry | undefined): string[] {
  return entry?.text.trim().split(/\s*,\s*/) ?? [];
}

function exists(path: string, files: Files): boolean {
  const text = files.readText(path);
  return !(text instanceof UnreadableFile && text.code === 'ENOENT');
}

function set(merged: Map<string, ConfigEntry>, name: string, text: string, origin: ConfigOrigin): void {
  merged.set(name, { name, text, isSecret: false, origin });
}
