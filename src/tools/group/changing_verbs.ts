import type { Command } from 'commander';
import { AdminError, beforeChange } from '../../admin/admin_error.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import {
  committedOffsets,
  currentOffsets,
  deleteOffsets,
  mayHideOffsets,
  pendingWarnings,
  setOffsets,
} from '../../admin/group_offsets.ts';
import { partitionsOfChoices, planReset, isRepartitionTopic } from '../../admin/group_reset.ts';
import { checkCommits, deleteGroup, existingGroup, findGroup, stillInUse, groupWarnings } from '../../admin/groups.ts';
import { groupPhrase } from '../../admin/member_words.ts';
import { checkSameTopics, existingTopics, partitionName } from '../../admin/partitions.ts';
import type { ResetPlan, ResetRequest } from '../../admin/shapes/groups.ts';
import { letterTopicWarnings } from '../../admin/shares/share_configs.ts';
import { countText } from '../../base/figures.ts';
import { visibleText } from '../../base/visible_text.ts';
import { moment, numberList, single, wholeNumber } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { addYesOption, withCluster, type Report, type Session } from '../common/cluster_command.ts';
import { warningText } from '../common/command_result.ts';
import { addConfigOptions, changeConfigs, configsOf, type ConfigOptions } from '../common/config_command.ts';
import type { CommandContext } from '../common/entry.ts';
import { listing, type Column } from '../common/listing.ts';

type Topics = NonNullable<ResetRequest['topics']>;

export interface ResetOptions extends ParsedClientOptions {
  readonly toEarliest?: boolean;
  readonly toLatest?: boolean;
  readonly toTime?: number;
  readonly toOffset?: number;
  readonly shiftBy?: number;
  readonly toGroup?: string;
  readonly topic?: Topics;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

export function addReset(noun: Command, context: CommandContext): void {
  const verb = noun
    .command('reset <group>')
    .description('move the offsets of a group without members, or create a group');
  addTargetOptions(verb).option('--to-group <group>', 'to the offsets of another group', single(String));
  addScopeOptions(verb).addHelpText('after', RESET_HELP);
  addClientOptions(addYesOption(verb)).action((id: string, options: ResetOptions) =>
    withCluster(options, context, async (cluster, session) => {
      const request = { id, to: targetOf(options), topics: options.topic };
      const plan = await beforeChange(planReset(cluster, request), 'Read on the group and on the topics');
      const text = listing(plan.offsets, PLAN_COLUMNS, '');
      const warnings = plan.members === 0 ? plan.warnings : [...plan.warnings, stillInUse(id).message];
      if (options.dryRun) return { text, facts: plan, warnings, note: 'Nothing was changed.\n' };
      if (plan.members > 0) throw stillInUse(id);
      const what = `${countText(plan.offsets.length, 'offset')} of ${groupPhrase(id)}`;
      for (const warning of warnings) session.output.complain(warningText(warning));
      await session.confirm(`Set ${what}?`, text);
      await setOffsets(cluster, plan);
      return { text: `${options.yes ? text : ''}Set ${visibleText(what)}.\n`, facts: plan };
    }),
  );
}

/** Adds the targets that a reset has for every type of group. */
export function addTargetOptions(verb: Command): Command {
  return verb
    .option('--to-earliest', 'to the first record')
    .option('--to-latest', 'to the end')
    .option('--to-time <time>', 'to the first record at or after this time', single(moment))
    .option('--to-offset <offset>', 'to this offset', single(wholeNumber(0, Number.MAX_SAFE_INTEGER)))
    .option(
      '--shift-by <offsets>',
      'forward, or back if negative',
      single(wholeNumber(Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER)),
    );
}

export function addScopeOptions(verb: Command): Command {
  return verb
    .option(
      '-t, --topic <topic>',
      'a topic, or partitions as in orders:0,2; repeatable (default: all with offsets)',
      topicChoice,
    )
    .option('--dry-run', 'only show the new offsets');
}

export function addAlter(noun: Command, context: CommandContext): void {
  const verb = noun.command('alter <group>').description('change the configs of a group, which need not exist yet');
  addConfigOptions(verb).option('--dry-run', 'only check the change').addHelpText('after', ALTER_HELP);
  addClientOptions(verb).action((group: string, options: ParsedClientOptions & ConfigOptions) =>
    withCluster(options, context, async (cluster) => {
      const { text, facts } = await changeConfigs(cluster, { group }, options);
      const warnings = [
        ...facts.warnings,
        ...(await groupWarnings(cluster, group, facts.set)),
        ...(await letterTopicWarnings(cluster, { set: configsOf(options.set ?? []) })),
      ];
      return { text, facts: { ...facts, warnings }, warnings };
    }),
  );
}

export function addDelete(noun: Command, context: CommandContext): void {
  const verb = noun
    .command('delete <groups...>')
    .description('delete groups without members, or some offsets of a group')
    .option('-t, --topic <topic>', 'delete only the offsets in this topic, or in orders:0,2; repeatable', topicChoice);
  addClientOptions(addYesOption(verb)).action((named: string[], options: ParsedClientOptions & { topic?: Topics }) =>
    withCluster(options, context, async (cluster, session) => {
      const ids = [...new Set(named)];
      if (options.topic !== undefined) {
        if (ids.length > 1) throw new AdminError('invalid', '--topic takes one group at a time');
        return deleteChosenOffsets(cluster, session, ids[0]!, options.topic);
      }
      let effect = '';
      let isPartial = false;
      for (const id of ids) {
        const { type, members } = await beforeChange(existingGroup(cluster, id), 'Delete on the group');
        if (members.length > 0) throw stillInUse(id);
        isPartial ||= await mayHideOffsets(cluster, id);
        if (type === 'share') {
          effect += `Group ${visibleText(id)} is a share group. It forgets which records it has finished.\n`;
          continue;
        }
        const offsets = await committedOffsets(cluster, id);
        effect += `Group ${visibleText(id)} has ${countText(offsets.length, 'offset')}.\n`;
        const hasState = type === 'streams' || offsets.some(({ topic }) => isRepartitionTopic(id, topic));
        if (hasState) effect += warningText(STATE_REMAINS);
        effect += (await pendingWarnings(cluster, id, offsets)).map(warningText).join('');
      }
      if (isPartial) effect += 'Any offsets in topics that you may not describe are deleted too.\n';
      await session.confirm(`Delete ${countText(ids.length, 'group')} with all offsets?`, effect);
      for (const id of ids) {
        session.print({ facts: await deleteGroup(cluster, id), text: `Deleted ${visibleText(groupPhrase(id))}.\n` });
      }
      return 0;
    }),
  );
}

export async function deleteChosenOffsets(
  cluster: ClusterClient,
  session: Pick<Session, 'confirm'>,
  id: string,
  topics: Topics,
): Promise<Report> {
  const names = topics.map(({ topic }) => topic);
  const needed = 'Delete on the group, and Read on the topics';
  const seen = await beforeChange(existingTopics(cluster, names), needed);
  const chosen = new Set(partitionsOfChoices(seen, topics).map(partitionName));
  const offsets = (await beforeChange(currentOffsets(cluster, id), needed))
    .filter((one) => chosen.has(partitionName(one)))
    .map(({ topic, partition, committed }) => ({ topic, partition, committed: String(committed) }));
  if (offsets.length === 0) {
    checkCommits(await findGroup(cluster, id, { needsMembers: false }), 'delete --topic');
    throw new AdminError('not-found', `${groupPhrase(id)} has no offsets in these partitions`);
  }
  const what = `${countText(offsets.length, 'offset')} of ${groupPhrase(id)}`;
  const pending = await pendingWarnings(cluster, id, offsets);
  await session.confirm(`Delete ${what}?`, listing(offsets, OFFSET_COLUMNS, '') + pending.map(warningText).join(''));
  await checkSameTopics(cluster, seen);
  await deleteOffsets(cluster, id, offsets);
  return { text: `Deleted ${visibleText(what)}.\n`, facts: { id, offsets } };
}

function topicChoice(text: string, before: Topics = []): Topics {
  const colon = text.indexOf(':');
  return [
    ...before,
    colon < 0 ? { topic: text } : { topic: text.slice(0, colon), partitions: numberList(text.slice(colon + 1)) },
  ];
}

export function targetsOf({
  toEarliest,
  toLatest,
  toTime,
  toOffset,
  shiftBy,
  toGroup,
}: ResetOptions): ResetRequest['to'][] {
  const targets: ResetRequest['to'][] = [];
  if (toEarliest) targets.push({ kind: 'earliest' });
  if (toLatest) targets.push({ kind: 'latest' });
  if (toTime !== undefined) targets.push({ kind: 'time', timeMs: toTime });
  if (toOffset !== undefined) targets.push({ kind: 'offset', offset: toOffset });
  if (shiftBy !== undefined) targets.push({ kind: 'shift', by: shiftBy });
  if (toGroup !== undefined) targets.push({ kind: 'group', id: toGroup });
  return targets;
}

function targetOf(options: ResetOptions): ResetRequest['to'] {
  const targets = targetsOf(options);
  if (targets.length === 1) return targets[0]!;
  throw new AdminError(
    'invalid',
    'use exactly one of --to-earliest, --to-latest, --to-time, --to-offset, --shift-by and --to-group',
  );
}

type Planned = ResetPlan['offsets'][number];

export function effectText({ committed, offset, note }: Planned): string {
  const distance = committed === null ? null : BigInt(offset) - BigInt(committed);
  let move = distance === null ? 'had no offset' : 'unchanged';
  if (distance) move = distance < 0n ? `${-distance} back` : `${distance} forward`;
  return note === null ? move : `${move} (${note})`;
}

const OFFSET_COLUMNS: readonly Column<Pick<Planned, 'topic' | 'partition' | 'committed'>>[] = [
  ['topic', ({ topic }) => topic],
  ['partition', ({ partition }) => partition],
  ['committed', ({ committed }) => committed, 'right'],
];
const PLAN_COLUMNS: readonly Column<Planned>[] = [
  ...OFFSET_COLUMNS,
  ['new', ({ offset }) => offset],
  ['end', ({ endOffset }) => endOffset],
  ['effect', effectText],
];

const ALTER_HELP = `
Members of the classic protocol ignore these configs, and bring their own.

Examples:
  millrace group alter billing --set consumer.session.timeout.ms=60000
  millrace group alter counts --set streams.num.standby.replicas=1`;

const RESET_HELP = `
The command shows the new offsets, asks, and then commits exactly those. An offset
outside a partition becomes its start or its end.

Examples:
  millrace group reset billing --to-time 2026-03-01T08:00Z --dry-run
  millrace group reset billing --topic orders:3 --shift-by 1
  millrace group reset billing-v2 --to-group billing --yes`;

const STATE_REMAINS =
  'the internal topics of the streams application stay, so records that it reads again count again; ' +
  'kafka-streams-groups.sh --delete --delete-all-internal-topics deletes them with the group';
