import type { Command } from 'commander';
import type { FormatRequest } from '../../log-dirs/format_node.ts';
import { throwing } from '../common/commander_errors.ts';
import { addOverride, type ParsedStartOptions } from '../common/start_arguments.ts';

/** The options of `millrace format` as commander returns them. */
export interface ParsedFormatOptions extends ParsedStartOptions {
  readonly clusterId?: string;
  readonly ignoreFormatted?: boolean;
  readonly releaseVersion?: string;
  readonly feature?: readonly string[];
  readonly addScram?: readonly string[];
  readonly standalone?: boolean;
  readonly initialControllers?: string | boolean;
}

/** The options have the same names and letters as those of Kafka's `kafka-storage.sh format`. */
export function addFormatOptions(command: Command): Command {
  return command
    .option('-c, --config <file>', 'configuration file, such as server.properties')
    .option('-d, --data-dir <path>', 'log directory (log.dirs)')
    .option('-o, --override <key=value>', 'set one key of the configuration; can be repeated', throwing(addOverride))
    .option('-t, --cluster-id <id>', 'id of the new cluster (default: CLUSTER_ID, or a random id)')
    .option('-s, --standalone', 'create a metadata quorum with this node as its only voter')
    .option('-N, --no-initial-controllers', 'for a node that joins the controllers of a running cluster')
    .option(
      '-I, --initial-controllers <list>',
      'first voters of a new cluster, as id@host:port:directory-id,…; never for a disk that replaces a lost one',
    )
    .option('-g, --ignore-formatted', 'skip directories that are already formatted')
    .option('-r, --release-version <version>', 'initial feature levels: 4.4 (the default), 4.3, 4.3-IV0, …')
    .option('-f, --feature <name=level>', 'initial level of another feature; can be repeated', addText)
    .option(
      '-S, --add-scram <credential>',
      'create a user: SCRAM-SHA-256=[name=…,password=…]; can be repeated',
      addText,
    );
}

function addText(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}

export function formatRequestOf(options: ParsedFormatOptions): FormatRequest {
  const { clusterId, ignoreFormatted, releaseVersion, feature, addScram, standalone, initialControllers } = options;
  return {
    clusterId: clusterId ?? null,
    ignoreFormatted: ignoreFormatted === true,
    releaseVersion: releaseVersion ?? null,
    features: feature ?? [],
    addScram: addScram ?? [],
    standalone: standalone === true,
    // Commander stores --no-initial-controllers as `initialControllers: false`.
    noInitialControllers: initialControllers === false,
    initialControllers: typeof initialControllers === 'string' ? initialControllers : null,
  };
}
