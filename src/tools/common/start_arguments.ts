import type { ConfigEntry } from '../../config/origin.ts';
import type { StartOptions } from './start_options.ts';
import { WrongArgument } from './wrong_argument.ts';

/** The options of `millrace start` as commander returns them. */
export interface ParsedStartOptions {
  readonly config?: string;
  readonly port?: number;
  readonly host?: string;
  readonly dataDir?: string;
  readonly shards?: number;
  readonly seeds?: string;
  readonly secure?: boolean;
  readonly forceBootstrap?: boolean;
  readonly yes?: boolean;
  readonly override?: readonly ConfigEntry[];
}

export function parsePort(text: string): number | WrongArgument {
  const port = Number(text);
  if (!/^\d{1,5}$/.test(text) || port > 65_535) return new WrongArgument('It must be a number from 0 to 65535.');
  return port;
}

export function parseShards(text: string): number | WrongArgument {
  const shards = Number(text);
  if (!/^\d{1,2}$/.test(text) || shards < 1) return new WrongArgument('It must be a number from 1 to 62.');
  return shards;
}

export function addOverride(text: string, before: readonly ConfigEntry[] = []): readonly ConfigEntry[] | WrongArgument {
  const equals = text.indexOf('=');
  if (equals < 1) return new WrongArgument('It must be key=value.');
  return [...before, entry(text.slice(0, equals).trim(), text.slice(equals + 1), '--override')];
}

/** @param file the argument of `millrace start FILE` */
export function startOptionsOf(options: ParsedStartOptions, file?: string): StartOptions {
  const entries: ConfigEntry[] = [];
  if (options.dataDir !== undefined) entries.push(entry('log.dirs', options.dataDir, '--data-dir'));
  if (options.shards !== undefined) entries.push(entry('millrace.shards', String(options.shards), '--shards'));
  if (options.seeds !== undefined) entries.push(entry('millrace.seeds', options.seeds, '--seeds'));
  entries.push(...(options.override ?? []));
  // This comes last, so that an override left in a script cannot open the node.
  if (options.secure === true) entries.push(entry('millrace.secure', 'true', '--secure'));
  return {
    file: options.config ?? file ?? null,
    port: options.port ?? null,
    host: options.host ?? null,
    entries,
    ...(options.forceBootstrap === true && { isForced: true }),
  };
}

function entry(name: string, text: string, place: string): ConfigEntry {
  return { name, text, isSecret: false, origin: { kind: 'command line', place } };
}
