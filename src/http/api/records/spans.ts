import { AdminError } from '../../../admin/admin_error.ts';
import { distinctNodes } from '../../../admin/brokers.ts';
import { listOffsets, type OffsetPoint } from '../../../admin/offsets.ts';
import { chosenPartitions, partitionsText } from '../../../admin/partitions.ts';
import type { RecordChoice, RecordSearch } from '../../../admin/shapes/records.ts';
import type { Sieve } from './sieve.ts';

/** The offsets `[start, end)` of a partition. */
export interface Span {
  readonly partition: number;
  start: number;
  end: number;
}

/** Returns what a request covers. `postponed` are the spans of its cursor that cannot be read now. */
export async function spansOf(
  { cluster, tally, warn }: Sieve,
  search: RecordChoice & Partial<RecordSearch>,
): Promise<{ spans: Span[]; postponed: Span[] }> {
  const { topic, fromOffset, fromTimeMs } = search;
  if (fromOffset !== undefined && fromTimeMs !== undefined) {
    throw new AdminError('invalid', 'give either fromOffset or fromTimeMs');
  }
  const given = search.cursor === undefined ? null : parseCursor(search.cursor);
  const partitions = await chosenPartitions(cluster, topic, given ? [...given.keys()] : search.partitions);
  const unavailable = new Set<number>();
  const offsetsAt = async (point: OffsetPoint): Promise<(number | null)[]> => {
    // A frozen leader costs one timeout, not one for each point.
    const asked = partitions.filter(({ partition }) => !unavailable.has(partition));
    const { offsets, missing } = await listOffsets(cluster, asked, point);
    tally.missing = distinctNodes(tally.missing, missing);
    const found = new Map<number, number | null>();
    for (const { partition, offset, error } of offsets) {
      if (error?.kind === 'unavailable') unavailable.add(partition);
      else if (error !== null) throw error;
      found.set(partition, offset);
    }
    return partitions.map(({ partition }) => found.get(partition) ?? null);
  };
  // Backwards, the place itself belongs to the span, which therefore ends one later.
  const step = search.order === 'newest' ? 1 : 0;
  const starts = await offsetsAt('earliest');
  const highWatermarks = await offsetsAt('latest');
  const ends = await offsetsAt('stable');
  const atTime = fromTimeMs === undefined || given ? null : await offsetsAt(fromTimeMs + step);
  const held = partitions.filter((_, at) => (ends[at] ?? Infinity) < (highWatermarks[at] ?? 0));
  if (held.length > 0) warn(`an open transaction holds back the newest records of ${partitionsText(held)}`);
  const omitted = given ? [] : partitions.filter(({ partition }) => unavailable.has(partition));
  if (omitted.length > 0) {
    warn(`${partitionsText(omitted)} cannot be read now, and will be left out until you start over`);
  }

  const spans = partitions.flatMap(({ partition }, at) => {
    if (unavailable.has(partition)) return [];
    const wanted = given?.get(partition) ?? { start: 0, end: Infinity };
    if (given === null) {
      const place = atTime ? (atTime[at] ?? Infinity) : fromOffset === undefined ? null : fromOffset + step;
      if (place !== null) wanted[step === 1 ? 'end' : 'start'] = place;
    } else if (wanted.start < starts[at]!) {
      warn(`the offsets below ${starts[at]} of partition ${partition} have been deleted meanwhile`);
    }
    if (given !== null && wanted.end > ends[at]!) {
      warn(
        `partition ${partition} now ends at offset ${ends[at]}, before the cursor does; start over to see all records`,
      );
    }
    const end = Math.min(wanted.end, ends[at]!);
    return { partition, start: Math.min(end, Math.max(wanted.start, starts[at]!)), end };
  });
  return { spans, postponed: [...unavailable].flatMap((partition) => given?.get(partition) ?? []) };
}

/** Returns null if no offset is left. The text needs no escapes in a URL. */
export function cursorOf(spans: readonly Span[]): string | null {
  const left = spans.filter(({ start, end }) => start < end);
  return left.map(({ partition, start, end }) => `${partition}.${start}-${end}`).join('_') || null;
}

function parseCursor(cursor: string): Map<number, Span> {
  const spans = new Map<number, Span>();
  for (const text of cursor.split('_')) {
    const [, partition, start, end] = /^(\d{1,10})\.(\d{1,16})-(\d{1,16})$/.exec(text)?.map(Number) ?? [];
    if (partition === undefined) throw new AdminError('invalid', 'the cursor must be one that a response has given');
    spans.set(partition, { partition, start: start!, end: end! });
  }
  return spans;
}
