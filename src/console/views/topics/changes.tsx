/** The dialogs that create, enlarge, empty and delete a topic. */
import type { VNode } from 'preact';

import { portableMoment } from '../../../admin/moments.ts';
import type { CreatedTopic, DeletedRecords, NewTopic, RecordDeletion } from '../../../admin/shapes/topics.ts';
import { SKIPS_AFTER_DELETION, SKIPS_IN_NEW_PARTITIONS } from '../../../admin/topic_words.ts';
import { Change, requireAll } from '../../parts/change.tsx';
import {
  Choice,
  Field,
  momentIn,
  MomentField,
  numberIn,
  numberOption,
  PartitionsField,
  partitionsIn,
  partitionsOption,
  useForm,
} from '../../parts/fields.tsx';
import { type Column, Excerpt, figure } from '../../parts/table.tsx';
import { count, digits } from '../../parts/text.tsx';
import { remove, send, topicPath } from '../../state/api.ts';
import { linkTo } from '../../state/place.ts';

export function CreateTopic(): VNode {
  const [form, bind] = useForm({ name: '', partitions: '', replicas: '', settings: '' });
  const name = form.name.trim();
  const lines = form.settings
    .split('\n')
    .map((line) => line.trim().replace(/\s*=\s*/, '='))
    .filter(Boolean);
  const create = (dryRun: boolean): Promise<CreatedTopic> =>
    send<CreatedTopic>('POST', '/topics', {
      name,
      partitions: numberIn(form.partitions),
      replicationFactor: numberIn(form.replicas),
      configs: Object.fromEntries(lines.map((line) => settingIn(line, lines))),
      dryRun,
    } satisfies NewTopic);
  return (
    <Change
      title="Create a topic"
      verb="Create"
      command={{
        verb: 'topic create',
        operands: [name || 'NAME'],
        options: {
          partitions: numberOption(form.partitions),
          'replication-factor': numberOption(form.replicas),
          config: lines,
        },
      }}
      check={async () => (lines.length === 0 ? [] : (await create(true)).warnings)}
      run={() => create(false)}
      done={`Created topic ${name}`}
      next={linkTo('topic', { name })}
    >
      <Field label="Name" hint="Letters, digits, dots, hyphens and underscores" required {...bind('name')} />
      <div class="columns">
        <Field label="Partitions" type="number" min={1} placeholder="The cluster's default" {...bind('partitions')} />
        <Field
          label="Replication factor"
          type="number"
          min={1}
          placeholder="The cluster's default"
          {...bind('replicas')}
        />
      </div>
      <Field
        label="Settings"
        type="lines"
        hint="Optional, one on each line, such as cleanup.policy=compact"
        {...bind('settings')}
      />
    </Change>
  );
}

function settingIn(line: string, all: readonly string[]): [string, string] {
  const at = line.indexOf('=');
  if (at < 1) throw new Error(`The setting "${line}" must have the form key=value`);
  const name = line.slice(0, at);
  if (all.some((other) => other !== line && other.startsWith(`${name}=`))) {
    throw new Error(`The setting ${name} has two values. Give it once, and write a list with commas`);
  }
  return [name, line.slice(at + 1)];
}

/** The topic for which a dialog was opened. Its id spares a topic that gets the same name meanwhile. */
interface Shown {
  readonly name: string;
  readonly topicId: string;
}

export function AddPartitions({ name, topicId, present }: Shown & { present: number }): VNode {
  const [form, bind] = useForm({ total: String(present + 1) });
  return (
    <Change
      title={`Add partitions to ${name}`}
      verb="Add"
      command={{ verb: 'topic partitions', operands: [name], options: { count: numberOption(form.total) } }}
      run={() => send('POST', `${topicPath(name)}/partitions`, { count: Number(form.total), topicId })}
      done={`Topic ${name} has ${Number(form.total)} partitions`}
    >
      <p>Partitions cannot be removed again. New records of a key may go to another partition than its old ones.</p>
      <p>{SKIPS_IN_NEW_PARTITIONS}</p>
      <Field
        label="Partitions in all"
        type="number"
        min={present + 1}
        hint={`It has ${present} now`}
        required
        {...bind('total')}
      />
    </Change>
  );
}

export function DeleteTopic({ name, topicId }: Shown): VNode {
  const [{ typed }, bind] = useForm({ typed: '' });
  function run(): Promise<unknown> {
    if (typed.trim() !== name) throw new Error(`Type ${name} to delete this topic`);
    return remove(topicPath(name), { topicId });
  }
  return (
    <Change
      title={`Delete topic ${name}`}
      verb="Delete"
      isDestructive
      command={{ verb: 'topic delete', operands: [name] }}
      run={run}
      done={`Deleted topic ${name}`}
      next={linkTo('topics')}
    >
      <p>This deletes all its records, and the offsets that groups have in it. It cannot be undone.</p>
      <Field label="Type the topic's name to confirm" required {...bind('typed')} />
    </Change>
  );
}

export function DeleteRecords({ name, topicId }: Shown): VNode {
  const [form, bind] = useForm({ before: 'time', time: '', offset: '', partitions: '' });
  const partitions = partitionsIn(form.partitions);
  const ask = (before: RecordDeletion['before'], dryRun: boolean): Promise<DeletedRecords> =>
    send('POST', `${topicPath(name)}/records-delete`, { partitions, before, dryRun, topicId });
  function limit(): RecordDeletion['before'] {
    if (form.before === 'end') return 'end';
    return form.before === 'time' ? { timeMs: momentIn(form.time) } : { offset: Number(form.offset) };
  }
  const options = {
    partition: partitionsOption(form.partitions) || undefined,
    all: form.before === 'end',
    'before-time': form.before === 'time' && (portableMoment(form.time) || 'TIME'),
    'before-offset': form.before === 'offset' && (numberOption(form.offset) ?? 'OFFSET'),
  };
  return (
    <Change
      title={`Delete records of ${name}`}
      verb="Delete"
      isDestructive
      command={{ verb: 'topic records-delete', operands: [name], options }}
      preview={{
        run: () => ask(limit(), true),
        show: (effect) => <Excerpt label="partitions" rows={effect.partitions} columns={DELETION_COLUMNS} />,
      }}
      run={({ partitions: plan }) => ask({ plan }, false).then(requireAll)}
      done={`Deleted records of ${name}`}
    >
      <p>Deleted records cannot be brought back. {SKIPS_AFTER_DELETION}</p>
      <div class="columns">
        <Choice
          label="Records"
          options={{ time: 'Before a time', offset: 'Before an offset', end: 'All' }}
          {...bind('before')}
        />
        {form.before === 'time' && <MomentField {...bind('time')} />}
        {form.before === 'offset' && <Field label="Offset" type="number" min={0} required {...bind('offset')} />}
        <PartitionsField {...bind('partitions')} />
      </div>
    </Change>
  );
}

const DELETION_COLUMNS: Column<DeletedRecords['partitions'][number]>[] = [
  { title: 'Partition', cell: ({ partition }) => partition },
  figure('Starts at', 'startOffset', digits),
  figure('Will start at', 'newStartOffset', digits),
  { title: 'Offsets deleted', isFigure: true, cell: (row) => row.error ?? count(row.newStartOffset - row.startOffset) },
];
