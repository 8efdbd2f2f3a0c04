import { visibleJson, visibleText } from '../../base/visible_text.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { recoverQuorum, refuseRecovery, refuseRejoining, rejoinQuorum } from './repair/recovery.ts';
import { readSurvivor, readWithoutLogs, type Survivor } from './repair/survivor.ts';
import { readMetaProperties } from '../../log-dirs/meta_properties.ts';
import { completeReplacement } from '../../log-dirs/metadata_replacement.ts';
import type { StoragePorts } from '../../log-dirs/storage_ports.ts';
import type { Output } from '../common/output.ts';
import { complainOf } from '../common/complaints.ts';
import { askForYes } from '../common/confirmation.ts';
import type { FormatMachine } from '../format/format_command.ts';
import type { AskVoters } from './other_voters.ts';
import type { RepairRequest } from './repair_arguments.ts';
import { nextSteps, planOf, planText } from './repair_text.ts';
import { loadConfigOfFiles, type Surroundings } from '../common/start_options.ts';

/** Executes `millrace quorum recover` or `millrace quorum rejoin`. Returns the exit code. */
export async function repairCommand(
  asked: RepairRequest,
  surroundings: Surroundings,
  output: Output,
  machine: () => FormatMachine,
  askVoters: AskVoters,
): Promise<number> {
  const resolved = loadConfigOfFiles(asked.start, surroundings);
  // Without its start file, the configs of the node are incomplete, and warnings about them would mislead.
  const isComplete = typeof resolved === 'string' || asked.start.file !== null;
  complainOf(isComplete ? resolved : { ...resolved, warnings: [] }, output);
  if (typeof resolved === 'string' || resolved.node === null) return 1;
  const { ports, ...holder } = machine();
  const path = resolved.node.storage.metadataDirectory;
  // The lock would create a directory whose name is mistyped.
  if (readMetaProperties(ports, path) === null) {
    return refused(`${path} is not the log directory of a node; name that with --config or --data-dir`, output);
  }
  const held = await holder.hold([path]);
  if (typeof held === 'string') return refused(held, output);
  const exitCode = await repair(asked, resolved.node, ports, output, askVoters);
  held.release();
  return exitCode;
}

async function repair(
  asked: RepairRequest,
  config: NodeConfig,
  ports: StoragePorts,
  output: Output,
  askVoters: AskVoters,
): Promise<number> {
  const { metadataDirectory, partitionsMax } = config.storage;
  const interrupted = completeReplacement(ports.disk, metadataDirectory);
  if (interrupted !== null) return refused(interrupted.toString(), output);
  const isRecovery = asked.command === 'recover';
  const found = readSurvivor(ports, metadataDirectory, partitionsMax);
  const own = typeof found === 'string' && !isRecovery ? readWithoutLogs(ports, metadataDirectory) : found;
  if (typeof own === 'string') return refused(own, output);
  if (typeof found === 'string') {
    output.complain(`warning: the metadata is shown as empty, because it cannot be read: ${found}\n`);
  }
  const source = asked.from === null ? own : readSurvivor(ports, asked.from, partitionsMax);
  if (typeof source === 'string') return refused(source, output);
  const plan = planOf(asked.command, own, source);
  const isText = asked.output === 'text';
  const end = (exitCode: number, keptPath: string | null = null, steps: readonly string[] = []): number => {
    const result = { ...plan, changed: keptPath !== null, keptPath, nextSteps: steps };
    if (!isText) output.say(`${visibleJson(JSON.stringify(result, null, 2))}\n`);
    return exitCode;
  };
  if (isText) output.say(planText(plan));
  // This is no reason to refuse: the cluster may have got other voters since, or have been recovered on another node.
  if (!isRecovery && own.metadata.voterIds.length === 1 && own.metadata.voterIds[0] === own.nodeId) {
    output.complain(
      `warning: node ${own.nodeId} knows no voter but itself. Unless another node leads the cluster now, it will wait ` +
        'for ever for a copy of the metadata; see millrace quorum recover --help\n',
    );
  }
  if (asked.isDryRun) return end(0);
  const refusal = isRecovery
    ? (refuseRecovery(config, own, source) ?? (await findLeader(config, own, source, askVoters)))
    : refuseRejoining(ports, config, own);
  if (refusal !== null) return end(refused(refusal, output));
  if (!asked.isConfirmed) {
    // Standard output is for the result.
    if (!isText) output.complain(planText(plan));
    const question = isRecovery ? `Make node ${own.nodeId} the only voter?` : 'Give up this metadata?';
    if (!(await askForYes(question, output))) return end(refused('nothing was changed', output));
  }
  const outcome = isRecovery ? recoverQuorum(ports, config, own, source) : rejoinQuorum(ports, config, own);
  if (typeof outcome === 'string') return end(refused(`${outcome}; you can run the command again`, output));
  const steps = nextSteps(asked.command, config, own, source);
  const numbered = steps.map((step, index) => `  ${index + 1}. ${step}\n`).join('');
  if (isText) output.say(`\nDone. The former files are in ${outcome.keptPath}.\n\n${numbered}`);
  return end(0, outcome.keptPath, steps);
}

/** Returns an error message if the other voters may have a leader. The recovered node would depose it, and end their nodes. */
async function findLeader(
  { quorum }: NodeConfig,
  { nodeId, clusterId }: Survivor,
  { metadata, image }: Survivor,
  askVoters: AskVoters,
): Promise<string | null> {
  const named = metadata.quorum.voters.map(({ id, endpoints }) => ({ id, address: endpoints[0] }));
  const registered = [...image.cluster.controllers.values()].map(({ id, endpoints }) => ({
    id,
    address: endpoints[0],
  }));
  // Without a start file, only their registrations tell where the voters of the configuration are.
  const configured = quorum.hasStaticVoters ? quorum.voters : registered;
  const others = (metadata.quorum.kraftVersion > 0 ? named : configured).filter(({ id }) => id !== nodeId);
  const servers = others.flatMap(({ address }) => address ?? []);
  if (servers.length === 0) return null;
  const status = await askVoters(servers);
  if (status.uncertain !== undefined) {
    return `the voter at ${visibleText(status.uncertain)} runs, and this command cannot ask it whether the cluster has a leader; stop all nodes first, or block that address if the node is not yours`;
  }
  // A leader may hide its cluster id, because that question needs more rights.
  if ((status.clusterId ?? clusterId) !== clusterId || typeof status.leaderId !== 'number') return null;
  return `node ${status.leaderId} runs and leads this cluster; if it has the wrong metadata, stop all nodes first`;
}

function refused(sentence: string, output: Output): number {
  output.complain(`millrace: ${sentence}\n`);
  return 1;
}
