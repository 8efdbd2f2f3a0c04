import { complainOf } from '../common/complaints.ts';
import type { Output } from '../common/output.ts';
import { loadConfig, type StartOptions, type Surroundings } from '../common/start_options.ts';
import type { Digests } from '../../port/digests.ts';
import {
  formatNode,
  foundsClusterUnasked,
  type FormatOutcome,
  type FormatRequest,
} from '../../log-dirs/format_node.ts';
import { directoriesOf } from '../../log-dirs/inspection.ts';
import { mechanismWarnings, nodePasswordWarnings, scramWarnings } from '../../log-dirs/scram_option.ts';
import type { StoragePorts } from '../../log-dirs/storage_ports.ts';

/** The access to the machine that formatting needs. */
export interface FormatMachine {
  readonly ports: StoragePorts & { readonly digests: Digests };
  /** Locks directories like a running node. Returns an error message if one cannot be locked. */
  hold(directories: readonly string[]): Promise<{ release(): void } | string>;
}

/** Executes `millrace format`. Returns the exit code. */
export async function formatCommand(
  asked: FormatRequest & { readonly start: StartOptions },
  surroundings: Surroundings,
  output: Output,
  machine: () => FormatMachine,
): Promise<number> {
  const resolved = loadConfig(asked.start, surroundings, { isForStart: false });
  complainOf(resolved, output);
  if (typeof resolved === 'string' || resolved.node === null) return 1;
  const { ports, ...holder } = machine();
  const held = await holder.hold(directoriesOf(resolved.node));
  if (typeof held === 'string') return refused(held, output);
  const outcome = formatNode(ports, resolved.node, asked);
  held.release();
  if (typeof outcome === 'string') return refused(outcome, output);
  output.say(lines(outcome).join(''));
  if (foundsClusterUnasked(resolved.node, asked, outcome)) output.complain(OWN_CLUSTER);
  if (asked.initialControllers !== null && outcome.formatted.includes(resolved.node.storage.metadataDirectory)) {
    output.complain(FIRST_FORMAT_ONLY);
  }
  if (asked.addScram.length > 0 && outcome.skipped.includes(resolved.node.storage.metadataDirectory)) {
    output.complain(
      'warning: --add-scram has no effect, because the directory of the metadata is formatted already; ' +
        'use millrace user create or millrace user set-password while the node runs; if the cluster has no user yet, that needs a listener without SCRAM\n',
    );
  } else {
    const warnings = [
      ...scramWarnings(asked.addScram),
      ...mechanismWarnings(asked.addScram, resolved.node),
      ...nodePasswordWarnings(asked.addScram, resolved.node),
    ];
    for (const warning of warnings) output.complain(`warning: ${warning}\n`);
  }
  return 0;
}

const OWN_CLUSTER =
  'warning: this node would start a cluster of its own. If the cluster exists already, let the node join with unformatted ' +
  'directories, or run millrace quorum rejoin if it has partitions\n';

/** A lost disk gets its old id again, and with it its vote. The start notices that only after it has voted. */
const FIRST_FORMAT_ONLY =
  'warning: --initial-controllers is only for a new cluster. If this disk replaces a lost one, empty it and format it with ' +
  '--no-initial-controllers, or it passes for the old one, and the cluster can lose records\n';

function refused(sentence: string, output: Output): number {
  output.complain(`millrace: ${sentence}\n`);
  return 1;
}

function lines({ clusterId, metadataVersion, formatted, skipped }: FormatOutcome): readonly string[] {
  const cluster = `cluster ${clusterId}`;
  if (formatted.length === 0) return [`all log directories are already formatted for ${cluster}\n`];
  return [
    ...skipped.map((path) => `skipped ${path}, which is already formatted for ${cluster}\n`),
    ...formatted.map((path) => `formatted ${path} for ${cluster}, metadata.version ${metadataVersion}\n`),
  ];
}
