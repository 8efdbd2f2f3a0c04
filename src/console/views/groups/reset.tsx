import type { VNode } from 'preact';

import { portableMoment } from '../../../admin/moments.ts';
import type { GroupOffsets, ResetPlan, ResetRequest } from '../../../admin/shapes/groups.ts';
import { countText } from '../../../base/figures.ts';
import { Change } from '../../parts/change.tsx';
import {
  Choice,
  Field,
  momentIn,
  MomentField,
  numberOption,
  PartitionsField,
  partitionsIn,
  partitionsOption,
  useForm,
} from '../../parts/fields.tsx';
import { Notice, Warnings } from '../../parts/layout.tsx';
import { type Column, Excerpt, figure } from '../../parts/table.tsx';
import { count, digits, Name, UNKNOWN } from '../../parts/text.tsx';
import { send } from '../../state/api.ts';
import { linkTo } from '../../state/place.ts';

type Target = ResetRequest['to'];

const TARGETS: Readonly<Record<Target['kind'], string>> = {
  earliest: 'The earliest record',
  latest: 'The end',
  time: 'A time',
  offset: 'An offset',
  shift: 'A distance from where it is',
  group: 'The offsets of another group',
};

function toCommit({
  topic,
  topicId,
  partition,
  offset,
  leaderEpoch,
}: ResetPlan['offsets'][number]): GroupOffsets['offsets'][number] {
  return { topic, topicId, partition, offset, leaderEpoch };
}

/** Plans new offsets, and then commits exactly those. Without `id`, it asks for a group, which may be new. */
export function ResetOffsets(given: { id?: string; topic?: string; partition?: number }): VNode {
  const [form, bind] = useForm({
    id: given.id ?? '',
    topic: given.topic ?? '',
    partitions: String(given.partition ?? ''),
    kind: 'earliest',
    time: '',
    offset: '',
    shift: '',
    group: '',
  });
  // A pasted space would create a second group that looks like the first.
  const [id, group] = [given.id ?? form.id.trim(), form.group.trim()];
  const { topic, attached } = splitTopic(form.topic.trim());
  const chosen = attached ?? form.partitions;
  const kind = form.kind as Target['kind'];
  const partitions = partitionsIn(chosen);
  function target(): Target {
    if (kind === 'time') return { kind, timeMs: momentIn(form.time) };
    if (kind === 'offset') return { kind, offset: Number(form.offset) };
    if (kind === 'shift') return { kind, by: Number(form.shift) };
    return kind === 'group' ? { kind, id: group } : { kind };
  }
  const plan = (): Promise<ResetPlan> =>
    send('POST', '/group/reset-plan', {
      id,
      to: target(),
      topics: topic ? [{ topic, partitions }] : undefined,
    } satisfies ResetRequest);
  const values = {
    ...form,
    group,
    time: portableMoment(form.time),
    offset: numberOption(form.offset) ?? '',
    shift: numberOption(form.shift) ?? '',
  };
  const listed = partitionsOption(chosen);
  const options = {
    [kind === 'shift' ? 'shift-by' : `to-${kind}`]: kind === 'earliest' || kind === 'latest' || values[kind],
    topic: topic !== '' && (listed === '' ? topic : `${topic}:${listed}`),
  };
  const isAsked = given.id === undefined;
  return (
    <Change
      title={isAsked ? 'Set offsets of a group' : `Reset offsets of ${id}`}
      verb="Set these offsets"
      isDestructive
      command={{ verb: 'group reset', operands: [id], options }}
      // Running members keep committing, so a plan that saw members is out of date when they have stopped.
      preview={{ run: plan, show: (effect) => <Effect {...effect} />, isUnusable: ({ members }) => members > 0 }}
      run={({ offsets }) =>
        send('PUT', '/group/offsets', {
          id,
          offsets: offsets.map(toCommit),
        } satisfies GroupOffsets)
      }
      done={`Set the offsets of ${id}`}
      next={isAsked ? linkTo('group', { id }) : undefined}
    >
      {isAsked && <Field label="Group" hint="A new name creates the group" required {...bind('id')} />}
      <div class="columns">
        <Choice label="Move to" options={TARGETS} {...bind('kind')} />
        {kind === 'time' && <MomentField {...bind('time')} />}
        {kind === 'offset' && <Field label="Offset" type="number" min={0} required {...bind('offset')} />}
        {kind === 'shift' && (
          <Field label="Distance" type="number" hint="Negative to read records again" required {...bind('shift')} />
        )}
        {kind === 'group' && <Field label="Other group" required {...bind('group')} />}
      </div>
      <div class="columns">
        <Field label="Topic" placeholder="All in which it has offsets" {...bind('topic')} />
        {topic && attached === undefined && <PartitionsField {...bind('partitions')} />}
      </div>
    </Change>
  );
}

/** Reads `orders:0,2` as the command does. No topic has a colon in its name. */
function splitTopic(text: string): { topic: string; attached?: string } {
  const [, topic = text, attached] = /^(.+): *(\d+(?: *, *\d+)*)$/.exec(text) ?? [];
  return { topic, attached };
}

function Effect({ members, offsets, warnings }: ResetPlan): VNode {
  return (
    <>
      {members > 0 && (
        <Notice tone="warn">
          The group has {countText(members, 'member')}. Stop its consumers, and then show the effect again. One that is
          static or was killed remains a member until its session times out.
        </Notice>
      )}
      <Warnings of={warnings} />
      <Excerpt label="offsets" rows={offsets} columns={COLUMNS} />
    </>
  );
}

const COLUMNS: Column<ResetPlan['offsets'][number]>[] = [
  { title: 'Partition', wraps: true, cell: ({ topic, partition }) => <Name of={`${topic}-${partition}`} /> },
  { title: 'Now', isFigure: true, cell: ({ committed }) => committed ?? UNKNOWN },
  figure('New', 'offset', digits),
  {
    title: 'Effect',
    cell: (row) => (
      <>
        {effectOf(row)}
        {row.note && (
          <p class="muted">
            <Name of={row.note} />
          </p>
        )}
      </>
    ),
  },
];

function effectOf({ committed, offset, startOffset, endOffset }: ResetPlan['offsets'][number]): string {
  const old = Number(committed ?? -1);
  if (old < startOffset || old > endOffset) return `${count(endOffset - offset)} to read`;
  if (offset === old) return 'stays';
  return offset > old ? `skips ${count(offset - old)}` : `reads ${count(old - offset)} again`;
}
