import { readFileSync } from 'node:fs';
import { UnreadableFile } from '../../config/secrets.ts';
import { pathSlips } from '../../config/slips.ts';
import { codeOf } from '../../platform/disk/disk_error.ts';

/** A text with the encoding in which it was stored. A byte order mark is its first character. */
export interface EncodedText {
  readonly text: string;
  readonly encoding: 'utf8' | 'latin1' | 'utf16le' | 'utf16be';
}

/** Reads a properties file. Returns an error message if it cannot be read. */
export function readTextFile(path: string): { readonly path: string; readonly text: string } | string {
  const text = readText(path);
  return text instanceof UnreadableFile ? cannotRead(path, text.code) : { path, text };
}

/** Returns the message for a file that cannot be read. */
export function cannotRead(path: string, code: string): string {
  const slips = code === 'ENOENT' ? pathSlips(path) : [];
  return [`Cannot read ${path}: ${REASONS.get(code) ?? code}`, ...slips].join('; ');
}

/** Reads a file that a person has written. The text has no byte order mark. */
export function readText(path: string): string | UnreadableFile {
  try {
    const decoded = decodeFile(readFileSync(path));
    return typeof decoded === 'string' ? new UnreadableFile(decoded) : decoded.text.replace(/^\ufeff/, '');
  } catch (error) {
    return new UnreadableFile(codeOf(error as Error));
  }
}

/**
 * Decodes a configuration file, or returns why it cannot be read. Java reads properties files as ISO 8859-1, but most are
 * written in UTF-8, and Windows PowerShell writes UTF-16. So a file is read as ISO 8859-1 only if it is neither.
 */
export function decodeFile(bytes: Buffer): EncodedText | string {
  const latin1 = bytes.toString('latin1');
  if (latin1.startsWith('\xff\xfe\0\0') || latin1.startsWith('\0\0\xfe\xff')) return `it is in UTF-32; ${SAVE_AGAIN}`;
  if (latin1.startsWith('\xff\xfe')) return decodeUtf16(bytes, 'utf16le');
  if (latin1.startsWith('\xfe\xff')) return decodeUtf16(bytes, 'utf16be');
  // Such a file is valid UTF-8, but none of its keys would be known. PowerShell's >> appends such lines to any file.
  if (ASCII_AS_UTF_16.test(latin1)) {
    return `it has text in UTF-16, but no byte order mark; ${SAVE_AGAIN}`;
  }
  try {
    return { text: new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes), encoding: 'utf8' };
  } catch {
    const isText = bytes.every((byte) => byte >= 0x20 || (byte >= 0x09 && byte <= 0x0d));
    return isText ? { text: latin1, encoding: 'latin1' } : 'it is not a text file';
  }
}

/** Returns the bytes from which `decodeFile` gets this text. */
export function encodeFile({ text, encoding }: EncodedText): Buffer {
  return encoding === 'utf16be' ? Buffer.from(text, 'utf16le').swap16() : Buffer.from(text, encoding);
}

function decodeUtf16(bytes: Buffer, encoding: 'utf16le' | 'utf16be'): EncodedText | string {
  const broken = `it begins as UTF-16, but does not go on like that; ${SAVE_AGAIN}`;
  if (bytes.length % 2 !== 0 || hasAsciiSetting(bytes, encoding)) return broken;
  const text = (encoding === 'utf16be' ? Buffer.from(bytes).swap16() : bytes).toString('utf16le');
  return text.isWellFormed() ? { text, encoding } : broken;
}

/**
 * Whether an ASCII line was appended to a UTF-16 file. It would be read as Chinese characters. Real Chinese has bytes of
 * ASCII too, but hardly ever in this order.
 */
function hasAsciiSetting(bytes: Buffer, encoding: 'utf16le' | 'utf16be'): boolean {
  const lines = bytes.toString('latin1').split(encoding === 'utf16le' ? '\n\0' : '\0\n');
  return lines.some((line) => ASCII_LINE.test(line) || ASCII_KEY.test(line));
}

const SAVE_AGAIN = 'save it as UTF-8';
const ASCII_AS_UTF_16 = /(?:[ -~]\0){4}/;
/** A whole `key=value` line, or a part of a long key. */
const ASCII_LINE = /^[a-zA-Z][\w.-]+ *[=:][ -~]*\r?\n/;
const ASCII_KEY = /[a-z]{3}\.[a-z]{2}|[a-z]{6} *[=:]/;

const REASONS: ReadonlyMap<string, string> = new Map([
  ['ENOENT', 'the file does not exist'],
  ['EACCES', 'permission denied'],
  ['EISDIR', 'it is a directory'],
]);
