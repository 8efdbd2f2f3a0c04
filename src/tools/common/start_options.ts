import type { MachineFacts } from '../../config/build_node_config.ts';
import { imageRootOf, mountedFileOf } from '../../config/image.ts';
import type { ConfigEntry } from '../../config/origin.ts';
import { resolveWithFormerRetention } from '../../config/former_retention.ts';
import { resolveConfig, type ConfigSources, type ResolvedConfig } from '../../config/resolve.ts';
import { UnreadableFile, type SecretSource } from '../../config/secrets.ts';
import { NODE_FILE } from '../../config/secure_config.ts';
import { metadataDirectoryOf } from '../../config/secure_option.ts';
import { readText, readTextFile } from './text_file.ts';

/** The part of a node's configuration that comes from the command line. */
export interface StartOptions {
  /** Path of the configuration file. */
  readonly file: string | null;
  readonly port: number | null;
  readonly host: string | null;
  /** `--override`, and options such as `--shards` that set a key. Later entries have priority. */
  readonly entries: readonly ConfigEntry[];
  /** `--force-bootstrap`: whether a node with seeds forms a new cluster at once. */
  readonly isForced?: boolean;
}

/** Facts about the process's environment on which a configuration depends. */
export interface Surroundings {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly machine: MachineFacts;
}

/**
 * Reads the configuration file and merges all sources. Returns an error message if the file cannot be read. For `isForStart`,
 * see `resolveWithFormerRetention`.
 */
export function loadConfig(
  options: StartOptions,
  surroundings: Surroundings,
  { isForStart = true } = {},
): ResolvedConfig | string {
  const sources = readSources(options, surroundings);
  return typeof sources === 'string'
    ? sources
    : withSecureAdvice(resolveWithFormerRetention(sources, isForStart), sources);
}

function readSources(options: StartOptions, { environment, machine }: Surroundings): ConfigSources | string {
  let file: { readonly path: string; readonly text: string } | null = null;
  const path = options.file ?? mountedFileOf(imageRootOf(environment), { readText });
  if (path !== null) {
    const read = readTextFile(path);
    if (typeof read === 'string') return read;
    file = read;
  }
  return {
    file,
    environment,
    commandLine: options.entries,
    port: options.port,
    host: options.host,
    secrets: secretsOf(environment),
    machine,
  };
}

/**
 * Works like `loadConfig`, for a command that only handles the files of a stopped node. Such a command has no `--secure`, so
 * configs that need that option must not stop it. It applies no retention, so a damaged note of that must not stop it either.
 */
export function loadConfigOfFiles(options: StartOptions, surroundings: Surroundings): ResolvedConfig | string {
  const sources = readSources(options, surroundings);
  if (typeof sources === 'string') return sources;
  const resolved = resolveConfig({ ...sources, ignoredKeys: NEED_SECURE });
  if (resolved.node !== null) return resolved;
  // The listeners of a secure node are valid only with the configs that the option derives.
  const secured = resolveConfig({ ...sources, commandLine: [SECURE, ...options.entries], ignoredKeys: NEED_SECURE });
  return secured.node === null ? withSecureAdvice(resolved, sources) : secured;
}

/** Without `--secure`, the listeners of a secure node cause errors that ask for key stores, Kerberos and plain text. */
function withSecureAdvice(resolved: ResolvedConfig, { secrets }: ConfigSources): ResolvedConfig {
  const { node, values, errors } = resolved;
  if (node !== null || values.boolean('millrace.secure')) return resolved;
  const directory = metadataDirectoryOf((name) => values.setting(name).text);
  if (secrets.readText(`${directory}/${NODE_FILE}`) instanceof UnreadableFile) return resolved;
  return { ...resolved, errors: [WAS_SECURE, ...errors] };
}

export function secretsOf(environment: Surroundings['environment']): SecretSource {
  return { variable: (name) => environment[name], readText };
}

const WAS_SECURE =
  'this node has run with millrace.secure, and lacks it now, which can cause the other errors; start it with --secure and ' +
  'its seeds, or for another command set MILLRACE_SECURE=true and MILLRACE_SEEDS';
const NEED_SECURE = ['millrace.admin.password', 'millrace.certificate.hosts', 'millrace.cluster.second.secret'];
const SECURE: ConfigEntry = {
  name: 'millrace.secure',
  text: 'true',
  isSecret: false,
  origin: { kind: 'command line', place: '--secure' },
};
