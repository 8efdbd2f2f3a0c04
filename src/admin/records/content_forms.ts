/** The forms in which the console shows, takes and exports the bytes of records. A browser runs this file too. */
import { visibleJson } from '../../base/visible_text.ts';
import type { Content, TopicRecord } from '../shapes/records.ts';

/** Returns the line that `millrace produce --json` reads, without its end. */
export function jsonLine(record: Pick<TopicRecord, 'key' | 'value' | 'headers'> & Partial<TopicRecord>): string {
  const field = (name: string, content: Content | null): object => ({
    [content?.encoding === 'base64' ? `${name}Base64` : name]: content?.data ?? null,
  });
  const pair = ({ key, value }: Pick<TopicRecord, 'key' | 'value'>): object => ({
    ...field('key', key),
    ...field('value', value),
  });
  const { partition, offset, timestampMs, headers } = record;
  return visibleJson(
    JSON.stringify({
      partition,
      offset,
      timestampMs: timestampMs === null ? -1 : timestampMs,
      ...pair(record),
      headers: headers.map(pair),
    }),
  );
}

/** Whether two reads of one offset seem to be of the same record. Its topic may have been created again in between. */
export function isSameRecord(record: TopicRecord, seen: Pick<TopicRecord, 'timestampMs' | 'sizeBytes'>): boolean {
  return record.timestampMs === seen.timestampMs && record.sizeBytes === seen.sizeBytes;
}

/** Indents JSON by its tokens, so that every digit, escape and repeated key stays. Returns null for another text. */
export function indentedJson(stored: string): string | null {
  // Some writers on Windows begin with a byte order mark, which JSON does not allow.
  const text = stored.replace(/^\uFEFF/, '');
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  let isInString = false;
  const line = (): string => `\n${'  '.repeat(Math.min(depth, INDENTS_MAX))}`;
  return text.replace(/\\.|\[\s*\]|\{\s*\}|["[\]{},:]|\s+/g, (token) => {
    if (token === '"') isInString = !isInString;
    if (isInString) return token;
    if (token === '{' || token === '[') depth++;
    if (token === '{' || token === '[' || token === ',') return token + line();
    if (token !== '}' && token !== ']') return token === ':' ? ': ' : token.replace(/\s/g, '');
    depth--;
    return line() + token;
  });
}

export function bytesIn({ encoding, data }: Content): Uint8Array<ArrayBuffer> {
  return encoding === 'text' ? new TextEncoder().encode(data) : Uint8Array.from(atob(data), (one) => one.charCodeAt(0));
}

export function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}

/** Returns lines of 16 bytes, with their position and their ASCII characters. */
export function hexDump(bytes: Uint8Array): string {
  const lines = [];
  for (let at = 0; at < bytes.length; at += 16) {
    const row = bytes.subarray(at, at + 16);
    const characters = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    lines.push(`${at.toString(16).padStart(6, '0')}  ${hexOf(row).padEnd(47)}  ${characters}`);
  }
  return lines.join('\n');
}

/** Reads what a user has typed as `text`, `hex`, `base64` or `null`. Throws if it does not have that form. */
export function typedContent(text: string, form: string, subject: string): Content | null {
  if (form === 'null') return null;
  if (form === 'text') return { encoding: 'text', data: text };
  const digits = text.replace(/\s/g, '');
  if (form === 'base64') return { encoding: 'base64', data: digits };
  if (digits.length % 2 === 1 || /[^\da-f]/i.test(digits)) {
    throw new Error(`${subject} must be pairs of hexadecimal digits, such as ff 00`);
  }
  return { encoding: 'base64', data: btoa(digits.replace(/../g, (pair) => String.fromCharCode(parseInt(pair, 16)))) };
}

const INDENTS_MAX = 20;
