/** Records as lines of JSON. Bytes that are not UTF-8 are in a member whose name ends in `Base64`, as in `millrace log dump`. */
import { isUtf8 } from 'node:buffer';
import { AdminError } from '../../admin/admin_error.ts';
import type { FetchedRecords } from '../../admin/records/fetched_records.ts';
import { headersOf, type Header } from '../../admin/records/outgoing_batch.ts';
import { bufferOf } from '../../admin/records/record_bytes.ts';
import { visibleJson } from '../../base/visible_text.ts';
import { decoded, type Encoding, type EncodingOptions } from './encodings.ts';

/** Returns the current record as a line. */
export function jsonOf(records: FetchedRecords, { keyEncoding, valueEncoding }: EncodingOptions): string {
  const { range, offset, timestamp, bytes, keyStart, keyEnd, valueStart, valueEnd } = records;
  const key = memberOf('key', keyStart < 0 ? null : bufferOf(bytes, keyStart, keyEnd), keyEncoding);
  const value = memberOf('value', valueStart < 0 ? null : bufferOf(bytes, valueStart, valueEnd), valueEncoding);
  const headers = headersOf(records).map(
    (header) =>
      `{${memberOf('key', bufferOf(header.key))},${memberOf('value', header.value && bufferOf(header.value))}}`,
  );
  const place = `"topic":"${range.topic}","partition":${range.partition},"offset":${offset}`;
  return `{${place},"timestampMs":${timestamp},${key},${value},"headers":[${headers.join(',')}]}\n`;
}

function memberOf(name: string, bytes: Buffer | null, encoding?: Encoding): string {
  if (bytes === null) return `"${name}":null`;
  if (encoding === 'hex') return `"${name}Hex":"${bytes.toString('hex')}"`;
  const isText = encoding === undefined && bytes.length <= TEXT_BYTES_MAX && isUtf8(bytes);
  return isText
    ? `"${name}":${visibleJson(JSON.stringify(bytes.toString()))}`
    : `"${name}Base64":"${bytes.toString('base64')}"`;
}

export interface JsonRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly Header[];
  readonly partition: number | null;
  readonly timestampMs: number | null;
}

/** The options that replace a member of each line. Such a member is not checked, and is returned as null. */
export interface Overrides {
  readonly key?: string;
  readonly partition?: number;
  readonly repartition?: boolean;
  /** `now` is the time at which each line is read. A pipe can stay open for longer than the topic's retention. */
  readonly timestamp?: number | 'now';
}

type Members = Readonly<Record<string, unknown>>;

/** Returns null for a blank line, and throws an `AdminError` for a wrong one. */
export function parseJsonRecord(line: Buffer, overrides: Overrides = {}): JsonRecord | null {
  const text = isUtf8(line) ? line.toString() : refuse('JSON must be in UTF-8');
  if (text.trim() === '') return null;
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    if (/^[[{]$/.test(text.trim())) refuse("each record must be on one line; use jq -c, or jq -c '.[]' for an array");
    refuse(`this is not JSON: ${(error as Error).message}`);
  }
  const record = membersOf(parsed, 'a record', RECORD_MEMBERS);
  const value = bytesOf(record, 'value');
  if (value === undefined) refuse('the record has no "value"; write "value":null for a tombstone');
  const { key, partition, repartition, timestamp } = overrides;
  return {
    key: key === undefined ? (bytesOf(record, 'key') ?? null) : null,
    value,
    headers: parseHeaders(record['headers'] ?? []),
    partition: partition === undefined && !repartition ? numberOf(record, 'partition', 0) : null,
    timestampMs: timestamp === undefined ? numberOf(record, 'timestampMs', -1) : null,
  };
}

function parseHeaders(headers: unknown): Header[] {
  if (!Array.isArray(headers)) refuse('"headers" must be a list such as [{"key":"a","value":"b"}]');
  return headers.map((one: unknown) => {
    const header = membersOf(one, 'a header', CONTENT_MEMBERS);
    return { key: bytesOf(header, 'key') ?? refuse('a header has no "key"'), value: bytesOf(header, 'value') ?? null };
  });
}

function membersOf(parsed: unknown, subject: string, allowed: readonly string[]): Members {
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    refuse(`${subject} must be an object such as {"key":"a","value":"b"}`);
  }
  const unknown = Object.keys(parsed).find((name) => !allowed.includes(name));
  if (unknown === undefined) return parsed as Members;
  return refuse(
    `${subject} cannot have "${unknown.slice(0, 100)}", only ${allowed.join(', ')}; without --json, each line is a value`,
  );
}

function bytesOf(members: Members, part: keyof typeof FORMS): Uint8Array | null | undefined {
  const [name, other] = FORMS[part].filter((form) => members[form] !== undefined);
  if (name === undefined) return undefined;
  if (other !== undefined) refuse(`"${name}" and "${other}" exclude each other`);
  const text = members[name];
  if (text === null) return null;
  // Writing a parsed object again would round its large numbers.
  if (typeof text !== 'string') refuse(`"${name}" must be a string or null; jq's tojson makes a string of any value`);
  if (name !== part) return decoded(text, name.endsWith('Hex') ? 'hex' : 'base64', `"${name}"`);
  return text.isWellFormed() ? Buffer.from(text) : refuse(`"${name}" has half of a surrogate pair`);
}

function numberOf(members: Members, name: string, min: number): number | null {
  const number = members[name] ?? null;
  if (number === null) return null;
  const isRight = typeof number === 'number' && Number.isInteger(number) && number >= min && number < 2 ** 52;
  return isRight ? number : refuse(`"${name}" must be a whole number, at least ${min} and below 2^52`);
}

function refuse(why: string): never {
  throw new AdminError('invalid', why);
}

const FORMS = { key: ['key', 'keyBase64', 'keyHex'], value: ['value', 'valueBase64', 'valueHex'] };
const CONTENT_MEMBERS = [...FORMS.key, ...FORMS.value];
const RECORD_MEMBERS = [...CONTENT_MEMBERS, 'headers', 'timestampMs', 'topic', 'partition', 'offset'];
/** Escapes can make a text six times as long, and `produce` must still take the line. */
const TEXT_BYTES_MAX = 10 * 1024 * 1024;
