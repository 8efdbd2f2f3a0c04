import type { RecordWalker } from '../../protocol/records.ts';
import { LETTER_HEADERS } from '../../protocol/share_partition.ts';
import { isTopicName } from '../partitions.ts';
import type { FetchedRecords } from '../records/fetched_records.ts';
import type { Header } from '../records/outgoing_batch.ts';
import type { TopicPartition } from '../shapes/topics.ts';

export interface Content {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly Header[];
}

/** A record of a dead-letter topic (KIP-1191). */
export interface DeadLetter {
  /** Its place in the dead-letter topic. */
  readonly partition: number;
  readonly offset: number;
  /** The record that has failed. Null if the headers do not name one. */
  readonly source: (TopicPartition & { readonly offset: number; readonly groupId: string }) | null;
  /** Null if the letter is empty. A copy lacks the headers of its record. */
  readonly copy: Content | null;
}

/** Reads the current record as a letter, which shares no memory with it. */
export function letterOf(record: FetchedRecords): DeadLetter {
  const { key, value, headers } = contentOf(record);
  const texts = new Map(headers.map((one) => [decoder.decode(one.key), one.value && decoder.decode(one.value)]));
  const textOf = (field: keyof typeof LETTER_HEADERS): string => texts.get(LETTER_HEADERS[field]) ?? '';
  const [topic, groupId, partition, offset] = [textOf('topic'), textOf('group'), textOf('partition'), textOf('offset')];
  const isReadable = isTopicName(topic) && groupId !== '' && /^\d{1,9}$/.test(partition) && /^\d{1,15}$/.test(offset);
  const own = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);
  return {
    partition: record.range.partition,
    offset: record.offset,
    source: isReadable ? { topic, groupId, partition: Number(partition), offset: Number(offset) } : null,
    copy: key === null && value === null ? null : { key: own(key), value: own(value), headers: [] },
  };
}

/** Returns views of the parts of the current record. It uses up the walk through its headers. */
export function contentOf(record: RecordWalker): Content {
  const part = (start: number, end: number): Uint8Array | null =>
    start < 0 ? null : record.bytes.subarray(start, end);
  const headers: Header[] = [];
  while (record.nextHeader()) {
    const key = record.bytes.subarray(record.headerKeyStart, record.headerKeyEnd);
    headers.push({ key, value: part(record.headerValueStart, record.headerValueEnd) });
  }
  return { key: part(record.keyStart, record.keyEnd), value: part(record.valueStart, record.valueEnd), headers };
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
