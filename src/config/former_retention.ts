/**
 * Keeps a node that is started without its start file from deleting records by the default retention. Such a start is
 * allowed, because a single node needs no file. So each start with a file notes the values that keep more than the defaults,
 * and that note takes the place of a missing file. `log-dirs/retention_note.ts` writes it.
 */
import { findNodeKey } from './keys.ts';
import type { NodeConfig } from './node_config.ts';
import { BrokenProperties, readProperties } from './properties.ts';
import { findWritten } from './replica_defaults.ts';
import { resolveConfig, type ConfigSources, type ResolvedConfig } from './resolve.ts';
import { AGE_KEYS } from './retention_keys.ts';
import { UnreadableFile } from './secrets.ts';

export const RETENTION_FILE = 'millrace-retention.properties';
/** The last line of a note. It shows that the note is whole. */
const LAST_LINE = '# From the last start file of this node. These values apply if it starts without one.';
const LONG_MAX = '9223372036854775807';
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

/** Each returns the text of its key if the value keeps more than `byDefault` does, and otherwise null. */
const OTHER_KEYS: Readonly<Record<string, (config: NodeConfig, byDefault: number) => string | null>> = {
  'log.cleanup.policy': ({ topics: { config } }) =>
    config.cleanupPolicy.includes('delete') ? null : config.cleanupPolicy.join(),
  'log.cleaner.enable': ({ storage }) => (storage.cleaner.isEnabled ? null : 'false'),
  'log.cleaner.threads': ({ storage }) => (storage.cleaner.threads > 0 ? null : '0'),
  'log.cleaner.min.compaction.lag.ms': ({ topics }, byDefault) => ifLonger(topics.config.minCompactionLagMs, byDefault),
  'log.cleaner.delete.retention.ms': ({ topics }, byDefault) => ifLonger(topics.config.deleteRetentionMs, byDefault),
  // A group that has lost its offsets can skip records.
  'offsets.retention.minutes': ({ groups }, byDefault) => ifLonger(groups.retentionMs / MINUTE_MS, byDefault),
};

/**
 * Like `resolveConfig`, but with the note of the last start file if the sources have no start file.
 *
 * @param isForStart false for a command that deletes no records. A damaged note is only a warning for it.
 */
export function resolveWithFormerRetention(sources: ConfigSources, isForStart = true): ResolvedConfig {
  const bare = resolveConfig(sources);
  if (bare.node === null || bare.node.hasStartFile) return bare;
  const { storage, commandArguments } = bare.node;
  const path = retentionNotePath(storage.metadataDirectory);
  const text = sources.secrets.readText(path);
  if (text instanceof UnreadableFile && text.code === 'ENOENT') return bare;
  // With these errors, the node is new or will refuse its directory, so the note does not matter.
  // Any other error may be gone when the directory is opened.
  const meta = sources.secrets.readText(`${storage.metadataDirectory}/meta.properties`);
  if (meta instanceof UnreadableFile && ['ENOENT', 'ENOTDIR', 'EACCES'].includes(meta.code)) return bare;
  const remedy = `start the node with its start file, or remove ${path} to use the default retention`;
  if (text instanceof UnreadableFile || !isWhole(text, path)) {
    const why = text instanceof UnreadableFile ? `cannot be read (${text.code})` : 'is damaged';
    const problem = `the note of the retention of the last start file ${why}; ${remedy}`;
    if (isForStart) return { ...bare, node: null, errors: [problem] };
    return { ...bare, warnings: [...bare.warnings, problem] };
  }
  const whole = resolveConfig({ ...sources, file: { path, text } });
  // The note can keep less than this start would without it: its `log.retention.ms` wins against the default or a variable in hours.
  const isShorter = whole.node !== null && retentionMsOf(whole.node) < retentionMsOf(bare.node);
  const noted = isShorter ? resolveConfig({ ...sources, file: { path, text: withoutAge(text) } }) : whole;
  if (noted.node === null) return noted;
  const overridden = ageKeysOf(noted.node)
    .slice(1)
    .map(([name]) => name);
  const kept = noted.node.written.filter(({ name, place }) => place.startsWith(path) && !overridden.includes(name));
  const values = kept.map(({ name, text: value }) => `${name}=${value}`).join(', ');
  const now = sources.file === null ? 'has none now' : `${sources.file.path} has no configs now`;
  const warning = `this node has run with a start file, and ${now}; it keeps only ${values}; ${remedy}`;
  return {
    ...noted,
    node: { ...noted.node, hasStartFile: false, commandArguments },
    warnings: kept.length > 0 ? [...noted.warnings, warning] : noted.warnings,
  };
}

export function retentionNotePath(directory: string): string {
  return `${directory}/${RETENTION_FILE}`;
}

/** Returns the lines of a former note that keep more than this node does. */
export function droppedRetention(former: string, config: NodeConfig): string[] {
  const { isEnabled, threads } = config.storage.cleaner;
  return former.split('\n').filter((line) => {
    const [name = '', text] = line.split('=');
    const unitMs = AGE_KEYS[name];
    if (unitMs !== undefined) return retentionMsOf(config) < (text === '-1' ? Infinity : Number(text) * unitMs);
    // Each of these two values switches the cleaner off.
    if (line === 'log.cleaner.enable=false' || line === 'log.cleaner.threads=0') return isEnabled && threads > 0;
    if (line === 'log.cleanup.policy=') return config.topics.config.cleanupPolicy.length > 0;
    const now = Object.hasOwn(OTHER_KEYS, name) ? OTHER_KEYS[name]!(config, defaultOf(name)) : text;
    return now !== text && (now === null || Number(now) < Number(text));
  });
}

/** Returns the text of the note, or null if the defaults keep as much. */
export function retentionNoteOf(config: NodeConfig): string | null {
  const others = Object.entries(OTHER_KEYS).flatMap(([name, textOf]) => {
    const text = textOf(config, defaultOf(name));
    return text === null ? [] : [`${name}=${text}`];
  });
  const lines = [...ageLines(config), ...others];
  return lines.length === 0 ? null : [...lines, LAST_LINE, ''].join('\n');
}

/** Keeps the key that was used, because the unit decides which of two retentions counts. */
function ageLines(config: NodeConfig): string[] {
  const { written, topics } = config;
  const [used, ...overridden] = ageKeysOf(config);
  if (used === undefined) return [];
  const [name, unitMs] = used;
  const { retentionMs } = topics.config;
  const othersMs = overridden.map(([other, ms]) => Number(findWritten(written, other)!.text) * ms);
  const shortestMs = Math.min(defaultOf('log.retention.hours') * HOUR_MS, ...othersMs.filter((ms) => ms >= 0));
  const text = retentionMs < 0 ? '-1' : ifLonger(retentionMs / unitMs, shortestMs / unitMs);
  return text === null ? [] : [`${name}=${text}`];
}

/** Returns those of AGE_KEYS that are set. */
function ageKeysOf({ written }: NodeConfig): [name: string, unitMs: number][] {
  return Object.entries(AGE_KEYS).filter(([name]) => findWritten(written, name) !== undefined);
}

function retentionMsOf({ topics: { config } }: NodeConfig): number {
  return config.retentionMs < 0 ? Infinity : config.retentionMs;
}

/** Removes the lines of AGE_KEYS. */
function withoutAge(note: string): string {
  return note.replaceAll(/^log\.retention\..*/gm, '');
}

function isWhole(text: string, path: string): boolean {
  const file = readProperties(text, path);
  if (file instanceof BrokenProperties || !text.includes(LAST_LINE)) return false;
  return file.entries.every(({ name }) => Object.hasOwn(AGE_KEYS, name) || Object.hasOwn(OTHER_KEYS, name));
}

function defaultOf(name: string): number {
  return Number(findNodeKey(name)!.default);
}

function ifLonger(time: number, other: number): string | null {
  if (time <= other) return null;
  return time >= Number(LONG_MAX) ? LONG_MAX : String(time);
}
