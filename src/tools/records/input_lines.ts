import { AdminError } from '../../admin/admin_error.ts';

/**
 * Divides chunks of input into lines, in place and in linear time.
 *
 *     lines.add(chunk); while (lines.next()) …  lines.finish(); while (lines.next()) …
 */
export class InputLines {
  /** The current line is `bytes[start, end)`, until the next `add`. */
  bytes = Buffer.alloc(0);
  start = 0;
  end = 0;
  readonly #delimiter: Buffer | null;
  readonly #dropsReturn: boolean;
  #memory = this.bytes;
  #nextStart = 0;
  #searchedTo = 0;
  #hasLastLine = false;

  /** @param delimiter `lines` stands for LF and CRLF, and `whole` for none */
  constructor(delimiter: Buffer | 'lines' | 'whole') {
    this.#dropsReturn = delimiter === 'lines';
    this.#delimiter = delimiter === 'whole' ? null : delimiter === 'lines' ? Buffer.from('\n') : delimiter;
  }

  add(chunk: Buffer): void {
    const restBytes = this.bytes.length - this.#nextStart;
    const length = restBytes + chunk.length;
    const mustGrow = length > this.#memory.length;
    if (mustGrow) this.#memory = Buffer.allocUnsafe(2 * length);
    if (mustGrow || this.#nextStart > 0) this.bytes.copy(this.#memory, 0, this.#nextStart);
    chunk.copy(this.#memory, restBytes);
    this.bytes = this.#memory.subarray(0, length);
    this.#searchedTo -= this.#nextStart;
    this.#nextStart = 0;
  }

  /** Makes a line of what follows the last delimiter. */
  finish(): void {
    this.#hasLastLine = this.#delimiter === null || this.#nextStart < this.bytes.length;
  }

  /** Goes to the next complete line. Throws an `AdminError` as soon as a line is too long. */
  next(): boolean {
    const { bytes } = this;
    const delimiter = this.#delimiter;
    const found = delimiter === null ? -1 : indexIn(bytes, delimiter, this.#searchedTo);
    this.start = this.#nextStart;
    this.end = found < 0 ? bytes.length : found;
    if (this.end - this.start > LINE_BYTES_MAX) throw new AdminError('invalid', 'a record may have at most 64 MiB');
    if (found >= 0) {
      if (this.#dropsReturn && found > this.start && bytes[found - 1] === CARRIAGE_RETURN) this.end--;
      this.#searchedTo = this.#nextStart = found + delimiter!.length;
      return true;
    }
    this.#searchedTo = Math.max(this.start, bytes.length - (delimiter?.length ?? 0));
    const isLast = this.#hasLastLine;
    this.#hasLastLine = false;
    return isLast;
  }
}

/** Searches for a single byte by its number, for which Node has a faster call. */
export function indexIn(bytes: Buffer, wanted: Buffer, from: number): number {
  return bytes.indexOf(wanted.length === 1 ? wanted[0]! : wanted, from);
}

/** Returns why this input seems not to consist of lines, or null. */
export function doubtAboutLines(chunk: Buffer): string | null {
  if (chunk.includes(0)) return `the input has zero bytes, but is divided into lines; ${ADVICE}`;
  // The last byte may be the first half of a CRLF.
  if (chunk.includes('\n') || !chunk.subarray(0, -1).includes(CARRIAGE_RETURN)) return null;
  return "a carriage return alone does not end a record; if it should, use --delimiter '\\r'";
}

/** Passes on the input of a terminal up to a line that fills its buffer. Linux silently drops the rest of such a line. */
export async function* untilCutLine(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of chunks) {
    const start = chunk.toString('latin1').search(/(?<![^\n])[^\n]{4095}/);
    yield start < 0 ? chunk : chunk.subarray(0, start);
    if (start >= 0) throw new AdminError('invalid', 'a terminal cuts a line after 4,095 bytes; use a file or a pipe');
  }
}

/** Drops a byte order mark, and converts UTF-16 that has one to UTF-8. All other bytes pass as they are. */
export async function* asUtf8(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let head = Buffer.alloc(0);
  let convert: Conversion | undefined;
  for await (const chunk of chunks) {
    if (convert !== undefined) {
      yield convert(chunk, false);
      continue;
    }
    head = Buffer.concat([head, chunk]);
    // A line that somebody has typed must not wait for the next one.
    if (head.length < MARK_BYTES_MAX && !head.includes('\n')) continue;
    [convert, head] = conversionOf(head);
    yield convert(head, false);
    head = Buffer.alloc(0);
  }
  if (convert === undefined) [convert, head] = conversionOf(head);
  yield convert(head, true);
}

type Conversion = (chunk: Buffer, isLast: boolean) => Buffer;

/** Returns the conversion for input that begins with `head`, and the part of `head` to convert. */
function conversionOf(head: Buffer<ArrayBuffer>): [Conversion, Buffer<ArrayBuffer>] {
  const mark = head.toString('hex', 0, MARK_BYTES_MAX);
  if (mark === 'fffe0000' || mark === '0000feff') throw new AdminError('invalid', `the input is in UTF-32; ${ADVICE}`);
  if (!/^(?:fffe|feff)/.test(mark)) return [(chunk) => chunk, head.subarray(mark.startsWith('efbbbf') ? 3 : 0)];
  const decoder = new TextDecoder(mark.startsWith('fffe') ? 'utf-16le' : 'utf-16be', { fatal: true });
  let tail = '';
  const convert: Conversion = (chunk, isLast) => {
    try {
      const text = decoder.decode(chunk, { stream: !isLast });
      tail = (tail + text.slice(-3)).slice(-3);
      const isMixed = text.includes(ASCII_LINE_BREAK) || (isLast && APPENDED_LINE.test(tail));
      if (!isMixed) return Buffer.from(text);
    } catch {
      // These bytes are no UTF-16 at all.
    }
    throw new AdminError('invalid', `the input begins as UTF-16, but does not go on like that; ${ADVICE}`);
  };
  return [convert, head];
}

/** The end of a line in ASCII, read as UTF-16LE. Windows' tools append such lines to the files that PowerShell writes. */
const APPENDED_LINE = /[\u2020-\u7e7e]{2}[\u0a0d\u0a20-\u0a7e]$/;
/** CR and LF in ASCII, read in the same way. Unicode has no such character, so it counts anywhere in the input. */
const ASCII_LINE_BREAK = '\u0a0d';
const ADVICE = 'save text as UTF-8, and send binary data with --whole or --delimiter';
const LINE_BYTES_MAX = 64 * 1024 * 1024;
const MARK_BYTES_MAX = 4;
const CARRIAGE_RETURN = 0x0d;
