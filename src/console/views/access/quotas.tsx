import type { VNode } from 'preact';

import { quotaWarnings } from '../../../admin/access_warnings.ts';
import type { Quota, QuotaChange, QuotaEntity } from '../../../admin/shapes/quotas.ts';
import { parseSize, SIZE_FORMS } from '../../../base/figures.ts';
import { Change } from '../../parts/change.tsx';
import type { CommandLine } from '../../parts/command.tsx';
import { Opens } from '../../parts/dialog.tsx';
import { Choice, Field, useForm } from '../../parts/fields.tsx';
import { Empty, Warnings } from '../../parts/layout.tsx';
import { type Column, List } from '../../parts/table.tsx';
import { byteRate, type Format, Name, percent, rate } from '../../parts/text.tsx';
import { send } from '../../state/api.ts';

type Part = keyof QuotaEntity;

const PARTS: Readonly<Record<Part, { title: string; option: string }>> = {
  user: { title: 'User', option: 'user' },
  clientId: { title: 'Client id', option: 'client-id' },
  ip: { title: 'IP address', option: 'ip' },
};
const LIMITS: Readonly<Record<string, { title: string; unit: string; format: Format }>> = {
  producer_byte_rate: { title: 'Produce', unit: 'Bytes a second, such as 500000 or 10MiB', format: byteRate },
  consumer_byte_rate: { title: 'Consume', unit: 'Bytes a second, such as 500000 or 10MiB', format: byteRate },
  request_percentage: {
    title: 'Request time',
    unit: 'Percent of one thread',
    format: (value) => (typeof value === 'number' ? `${value}%` : percent(value)),
  },
  controller_mutation_rate: { title: 'Partition changes', unit: 'Partitions a second', format: rate },
  connection_creation_rate: { title: 'New connections', unit: 'Connections a second', format: rate },
};

export function Quotas(): VNode {
  return (
    <List
      label="quotas"
      path="/quotas"
      columns={COLUMNS}
      tools={
        <Opens look="primary" dialog={<SetQuota />}>
          Set quota
        </Opens>
      }
      empty={
        <Empty title="No quotas">Set one to limit what a user, a client id or an address may use of each broker.</Empty>
      }
    />
  );
}

const COLUMNS: Column<Quota>[] = [
  { title: 'For', cell: ({ entity }) => <Entity of={entity} /> },
  ...Object.entries(LIMITS).map(([key, { title, format }]) => ({
    title,
    isFigure: true,
    cell: ({ limits }: Quota) => (limits[key] === Number.MAX_VALUE ? 'unlimited' : format(limits[key])),
  })),
  {
    title: '',
    cell: (quota) => (
      <>
        <Opens dialog={<SetQuota old={quota} />}>Edit</Opens>
        <Opens look="danger" dialog={<DeleteQuota {...quota} />}>
          Delete
        </Opens>
      </>
    ),
  },
];

function Entity({ of }: { of: QuotaEntity }): VNode {
  return (
    <div>
      {partsOf(of).map(([part, name]) => (
        <p>
          <span class="muted">{PARTS[part].title}</span> {name === null ? <i>(default)</i> : <Name of={name} />}
        </p>
      ))}
    </div>
  );
}

function SetQuota({ old }: { old?: Quota }): VNode {
  const [who, bindWho] = useForm({ parts: 'user', user: '', clientId: '', ip: '' });
  const [texts, bind] = useForm(
    Object.fromEntries(Object.keys(LIMITS).map((key) => [key, String(old?.limits[key] ?? '')])),
  );
  const parts = who.parts.split(' ') as Part[];
  const entity: QuotaEntity = old?.entity ?? Object.fromEntries(parts.map((part) => [part, who[part].trim() || null]));
  const keys = Object.keys(LIMITS).filter((key) => (key === 'connection_creation_rate') === 'ip' in entity);
  const given = keys.filter((key) => texts[key].trim() !== '');
  function run(): Promise<unknown> {
    if (given.length === 0) throw new Error('Fill in at least one limit');
    const wrong = given.find((key) => limitIn(key, texts[key]) === null);
    if (wrong) throw new Error(`${LIMITS[wrong].title} must be ${isOfBytes(wrong) ? SIZE_FORMS : 'a number'}`);
    return change({ entity, limits: Object.fromEntries(given.map((key) => [key, limitIn(key, texts[key])])) });
  }
  return (
    <Change
      title="Set a quota"
      verb="Save"
      command={{
        verb: 'quota set',
        operands: given.map((key) => `${key}=${limitIn(key, texts[key]) ?? texts[key]}`),
        options: optionsOf(entity),
      }}
      run={run}
      done="Saved the quota"
    >
      {old ? (
        <Entity of={entity} />
      ) : (
        <div class="columns">
          <Choice
            label="For"
            options={{
              user: 'A user',
              clientId: 'A client id',
              'user clientId': "A user's client id",
              ip: 'An IP address',
            }}
            {...bindWho('parts')}
          />
          {parts.map((part) => (
            <Field label={PARTS[part].title} hint="If empty, the default for all" {...bindWho(part)} />
          ))}
        </div>
      )}
      <div class="columns pairs">
        {keys.map((key) => (
          <Field label={LIMITS[key].title} hint={LIMITS[key].unit} required={old && key in old.limits} {...bind(key)} />
        ))}
      </div>
      {old && <p class="muted">To lift a limit, use “Delete” in the list.</p>}
      <Warnings of={quotaWarnings(entity)} />
    </Change>
  );
}

const isOfBytes = (key: string): boolean => key.endsWith('_byte_rate');

/** Returns null if the text is no value of the limit. */
function limitIn(key: string, text: string): number | null {
  // A stored rate can be larger than any size, and the dialog sends it back.
  if (isOfBytes(key) && !/^\d+$/.test(text)) return parseSize(text.trim().replace(/\/s$/, ''));
  const value = Number(key === 'request_percentage' ? text.trim().replace(/%$/, '') : text);
  return Number.isFinite(value) ? value : null;
}

function DeleteQuota({ entity, limits }: Quota): VNode {
  const [{ chosen }, bind] = useForm({ chosen: '' });
  const keys = chosen ? [chosen] : Object.keys(limits);
  const titles = Object.fromEntries(Object.keys(limits).map((key) => [key, LIMITS[key].title]));
  return (
    <Change
      title="Delete a quota"
      verb="Delete"
      isDestructive
      command={{ verb: 'quota delete', operands: keys, options: optionsOf(entity) }}
      run={() => change({ entity, limits: Object.fromEntries(keys.map((key) => [key, null])) })}
      done="Deleted the quota"
    >
      <Entity of={entity} />
      <Choice label="Limit" options={{ '': 'All', ...titles }} {...bind('chosen')} />
    </Change>
  );
}

function change(quota: QuotaChange): Promise<unknown> {
  return send('PATCH', '/quotas', quota);
}

function partsOf(entity: QuotaEntity): [Part, string | null][] {
  return Object.entries(entity) as [Part, string | null][];
}

function optionsOf(entity: QuotaEntity): CommandLine['options'] {
  return Object.fromEntries(
    partsOf(entity).map(([part, name]) => [`${name === null ? 'default-' : ''}${PARTS[part].option}`, name ?? true]),
  );
}
