/** Names and figures, as every view writes them. */
import type { VNode } from 'preact';

import type { TopicPartitions } from '../../admin/shapes/groups.ts';
import { bytesText, countText, durationText, rateText } from '../../base/figures.ts';
import { quotedIfPadded, visibleText } from '../../base/visible_text.ts';
import { linkTo } from '../state/place.ts';

/** Text from users. Its control characters are escaped, and its direction does not affect the text around it. */
export function Name({ of }: { of: string }): VNode {
  if (of.trim() === '') return <i class="name muted">{of === '' ? '(empty)' : `"${visibleText(of)}"`}</i>;
  return <bdi class="name">{visibleText(of)}</bdi>;
}

export function TopicLink({ name }: { name: string }): VNode {
  return (
    <a href={linkTo('topic', { name })}>
      <Name of={name} />
    </a>
  );
}

export function GroupLink({ id }: { id: string }): VNode {
  return (
    <a href={linkTo('group', { id })}>
      <Name of={quotedIfPadded(id)} />
    </a>
  );
}

export function BrokerLink({ id }: { id: number }): VNode {
  return <a href={linkTo('broker', { id })}>Broker {id}</a>;
}

/** Names the partitions of the first ten topics. */
export function PartitionLinks({ of }: { of: readonly TopicPartitions[] }): VNode {
  return (
    <>
      {of.slice(0, 10).map(({ topic, partitions }) => (
        <p>
          <TopicLink name={topic} /> <Name of={partitions.join(', ')} />
        </p>
      ))}
      {of.length > 10 && <small>and {countText(of.length - 10, 'more topic')}</small>}
      {of.length === 0 && UNKNOWN}
    </>
  );
}

export const UNKNOWN = '–';

export type Format = (value: number | null | undefined) => string;

function orUnknown(format: (value: number) => string): Format {
  return (value) => (value === null || value === undefined ? UNKNOWN : format(value));
}

export const bytes = orUnknown(bytesText);
export const count = orUnknown(countText);
export const duration = orUnknown(durationText);
export const byteRate = orUnknown((value) => rateText(value, 'bytes'));
export const rate = orUnknown(rateText);
export const seconds = orUnknown((value) => durationText(value * 1000));
export const percent = orUnknown((share) => `${Math.round(share * 100)}%`);
/** For offsets and ids, which people copy. */
export const digits = orUnknown(String);
/** In the browser's time zone. Swedish writes dates as ISO 8601 does. A producer's nanoseconds are beyond every date. */
export const moment = orUnknown((timeMs) => {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `${timeMs.toPrecision(4)} ms` : date.toLocaleString('sv');
});

/** A message, which gets a capital letter unless it begins with a name, such as `orders-0` or `retention.ms`. */
export function Sentence({ of }: { of: string }): VNode {
  return (
    <span class={/^[a-z]+ /.test(of) ? 'sentence capital' : 'sentence'}>
      <Name of={of} />
    </span>
  );
}
