import { visibleText } from '../../base/visible_text.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { KeepingConfig } from './repair/kept_retention.ts';
import { membershipOf, namesVoters } from './repair/recovery.ts';
import { addedConfigs, addedTopics } from './repair/recovery_records.ts';
import type { SurvivingLog, Survivor } from './repair/survivor.ts';
import type { RepairRequest } from './repair_arguments.ts';

/** The names of these fields are those of the JSON output. */
interface LogFacts {
  readonly epoch: number;
  readonly endOffset: number;
  /** The end offset that the log had before it was damaged. Null if it is sound. */
  readonly endOffsetBeforeDamage: number | null;
  /** In ISO 8601. Null if the log is empty. */
  readonly lastRecordTime: string | null;
  readonly voters: readonly number[];
}

interface SurvivorFacts {
  readonly nodeId: number;
  readonly clusterId: string;
  readonly directory: string;
  readonly metadata: LogFacts & { readonly brokers: readonly number[]; readonly topics: readonly string[] };
  readonly membership: (LogFacts & { readonly members: readonly number[] }) | null;
}

/** What a node has, and what the command would make of it. */
export interface RepairPlan {
  readonly command: RepairRequest['command'];
  readonly node: SurvivorFacts;
  /** Null without `--from`. */
  readonly from: SurvivorFacts | null;
  /** Topics of `node` that `from` lacks, and that stay. */
  readonly addedTopics: readonly string[];
  /** Configs that topics get, because `from` might remove records that `node` keeps. */
  readonly addedConfigs: readonly KeepingConfig[];
}

const NAMES_MAX = 20;

const RECOVERY_RISKS = `What the cluster has decided after that record is lost: topics, partitions, reassignments, configs, users, members and
tokens. Brokers keep the partitions that this metadata does not assign to them, in directories named *-stray, but do not
serve them. Topics that were deleted since then come back empty. Records that only lost disks had are gone.
Groups lose their offsets in the lost topics. If you bring such a topic back, reset its groups, or they can skip records.
ACLs, users, passwords and tokens that were withdrawn since then work again, so check them before clients connect.
A retention that was raised since then is short again, and deletes records. Until you have checked the configs, start each
broker with -o log.initial.task.delay.ms=86400000 -o log.cleaner.enable=false. That stops retention for a day, and compaction.

So compare all nodes that have survived, also brokers, with --dry-run, and recover only the best one. It has the highest
epoch, and among those the highest end offset. Leave out nodes that were formatted or restored from a backup after the loss,
and those that have followed them: their epochs can be higher although they lack topics.
`;

const REJOINING_RISKS = `The node gives up this metadata, and copies that of the leader at its next start. If the leader lacks one of these topics,
its directories here are renamed to *-stray and are not served. To keep such topics, use millrace quorum recover --from.
`;

const REVIEW_CONFIGS =
  'Give the listed configs the values that you want, or their topics can fill the disks. Do not just remove them: the defaults may keep fewer records.';
const REJOIN_ONLY_VOTER =
  'If another node was the only voter and still has its disk, run millrace quorum rejoin there before it starts again. Otherwise it leads a second cluster, unless this node runs and answers it at that start.';

export function planOf(command: RepairPlan['command'], own: Survivor, source: Survivor): RepairPlan {
  const added = addedTopics(source, own).map(({ name }) => name);
  return {
    command,
    node: factsOf(own),
    from: source === own ? null : factsOf(source),
    addedTopics: added.toSorted(),
    addedConfigs: addedConfigs(source, own),
  };
}

export function planText({ command, node, from, addedTopics: added, addedConfigs: configs }: RepairPlan): string {
  const parts = [survivorText(node)];
  if (from !== null) parts.push(`This replaces it:\n\n${survivorText(from)}`);
  if (added.length > 0) parts.push(`These topics of node ${node.nodeId} are added: ${namesText(added)}\n`);
  if (configs.length > 0) parts.push(configsText(configs));
  return [...parts, command === 'recover' ? RECOVERY_RISKS : REJOINING_RISKS].join('\n');
}

/** Returns what the administrator must do after the command. */
export function nextSteps(
  command: RepairPlan['command'],
  { quorum, joining }: NodeConfig,
  own: Survivor,
  source: Survivor,
): string[] {
  if (command === 'rejoin') return ['Start this node.'];
  const settings = namesVoters(source)
    ? 'In the start files of all nodes, replace controller.quorum.voters by controller.quorum.bootstrap.servers, with the addresses but without the ids.'
    : 'In the start files of all nodes, leave only this node in controller.quorum.voters, and in no other one the role of a controller.';
  const hasMembers = membershipOf(own, source) !== null;
  // A start file cannot have both seeds and that key.
  const hasSeeds = joining !== null || hasMembers;
  const votes = hasMembers
    ? 'Remove each lost node with millrace leave --node ID.'
    : 'Give other controllers their votes with millrace cluster voters add, unless they join by themselves.';
  // A node without a vote may know no voters. The only voter needs no other vote, so it leads if nobody answers it.
  const { voterIds } = source.metadata;
  const mayLeadAlone = voterIds.length <= 1 && voterIds[0] !== own.nodeId;
  return [
    ...(mayLeadAlone ? [REJOIN_ONLY_VOTER] : []),
    ...(quorum.hasStaticVoters || (source.metadata.quorum.kraftVersion === 0 && !hasSeeds) ? [settings] : []),
    'Start this node, and then all others, with this version of Millrace or a later one. Keep retention and compaction off until you have checked the configs.',
    'Start the other controllers one at a time, and check that each follows this node. If they cannot reach it, they can lead a second cluster together.',
    'Partitions get leaders when their replicas are back. millrace cluster status says how to go on without lost ones.',
    'If a node stops because it has newer metadata, run millrace quorum rejoin there, and start it again.',
    ...(namesVoters(source) || hasMembers ? [votes] : []),
    ...(addedConfigs(source, own).length > 0 ? [REVIEW_CONFIGS] : []),
  ];
}

function factsOf({ nodeId, clusterId, dataDirectory, metadata, image, membership, members }: Survivor): SurvivorFacts {
  const topics = [...image.topics()].map(({ name }) => name).toSorted();
  return {
    nodeId,
    clusterId,
    directory: dataDirectory,
    metadata: { ...logFactsOf(metadata), brokers: sorted(image.cluster.brokers.keys()), topics },
    membership: membership && { ...logFactsOf(membership), members: sorted(members.nodes.keys()) },
  };
}

function logFactsOf({ lastEpoch, endOffset, syncedOffset, lastTimestampMs, voterIds }: SurvivingLog): LogFacts {
  const lastRecordTime = lastTimestampMs < 0 ? null : new Date(lastTimestampMs).toJSON();
  const endOffsetBeforeDamage = syncedOffset > endOffset ? syncedOffset : null;
  return { epoch: lastEpoch, endOffset, endOffsetBeforeDamage, lastRecordTime, voters: sorted(voterIds) };
}

function survivorText({ nodeId, clusterId, directory, metadata, membership }: SurvivorFacts): string {
  const rows = [
    ['epoch', metadata.epoch],
    ['end offset', endText(metadata)],
    ['last record', metadata.lastRecordTime ?? 'none'],
    ['voters', namesText(metadata.voters)],
    ['brokers', namesText(metadata.brokers)],
    ['topics', namesText(metadata.topics)],
  ] as [string, string | number][];
  if (membership !== null) {
    const { members, epoch } = membership;
    rows.push(['members', `${namesText(members)} (their log: epoch ${epoch}, end offset ${endText(membership)})`]);
  }
  const lines = rows.map(([name, value]) => `  ${name.padEnd(13)}${value}\n`);
  return `${visibleText(`Node ${nodeId} of cluster ${clusterId} has this metadata in ${directory}:`)}\n\n${lines.join('')}`;
}

/** Names all topics, because a second run would no longer find the difference. */
function configsText(configs: readonly KeepingConfig[]): string {
  const lines = [...Map.groupBy(configs, ({ name, value }) => `${name}=${value}`)].map(
    ([config, ofTopics]) =>
      `  ${config}  for ${visibleText(
        ofTopics
          .map(({ topic }) => topic)
          .toSorted()
          .join(', '),
      )}\n`,
  );
  return `The two logs differ in retention. These topics get configs that keep the records of both:\n\n${lines.join('')}`;
}

function endText({ endOffset, endOffsetBeforeDamage: before }: LogFacts): string {
  return before === null ? `${endOffset}` : `${endOffset} (damaged: it had ${before})`;
}

function namesText(names: readonly (string | number)[]): string {
  const rest = names.length > NAMES_MAX ? `, and ${names.length - NAMES_MAX} more (-o json lists all)` : '';
  return names.length === 0 ? 'none' : visibleText(names.slice(0, NAMES_MAX).join(', ')) + rest;
}

const sorted = (ids: Iterable<number>): number[] => [...ids].toSorted((a, b) => a - b);
