import { constants, fstatSync, openSync, writeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { isatty, type WriteStream } from 'node:tty';

import type { Log, LogFields } from '../port/log.ts';

/**
 * Options for the log of one thread, which goes to standard error.
 *
 * Each thread writes its own lines, each with one system call. So the last lines of a dying thread are not lost in a
 * queue to another thread. A broker must not block when nobody reads its output: a line that the kernel does not accept
 * at once is dropped, and a later line reports how many were lost.
 */
export interface LogOptions {
  /** 'human': text, coloured on a terminal. 'json': one JSON object for each line, in the format of pino. */
  readonly format: 'human' | 'json';
  /** Name of the thread in each line: 'control', 'shard 1', … */
  readonly thread: string;
  readonly colour: boolean;
  /** True to erase the current terminal line before each log line, because it may hold a progress bar. */
  readonly onTerminal?: boolean;
  /** Receives each line with its line feed. The default writes to standard error. */
  readonly write?: (line: string) => void;
}

type Level = 'info' | 'warn' | 'error';

const standardError = 2;

/** Longest message or field in characters. It keeps most lines short enough for a pipe to take them in one piece. */
const textLengthMax = 1024;

/** Creates the log of the calling thread. */
export function createLog(options: LogOptions): Log {
  const write = options.write ?? createErrorOutput();
  return options.format === 'json' ? jsonLog(options.thread, write) : humanLog(options, write);
}

/** Creates the default log for standard error: text, with colours on a terminal unless `NO_COLOR` is set. */
export function logToTerminal(thread: string): Log {
  const onTerminal = terminalOfErrors() !== null;
  return createLog({ format: 'human', thread, colour: isatty(standardError) && !process.env['NO_COLOR'], onTerminal });
}

/** Returns standard error if it is a terminal that can erase a line, else null. */
export function terminalOfErrors(): WriteStream | null {
  if (!isatty(standardError) || process.env['TERM'] === 'dumb') return null;
  const terminal = process.stderr as WriteStream;
  // Without a listener, writing to a closed terminal would end the process.
  if (terminal.listenerCount('error') === 0) terminal.on('error', () => {});
  return terminal;
}

function jsonLog(thread: string, write: (line: string) => void): Log {
  // Loaded here and not at the top, because it would slow the start of every thread by 15 to 30 ms.
  const { pino } = createRequire(import.meta.url)('pino') as typeof import('pino');
  const logger = pino(
    { base: { pid: process.pid, thread } },
    { write: (line: string) => write(withoutControls(line)) },
  );
  const say =
    (level: Level) =>
    (message: string, fields?: LogFields): void =>
      logger[level](fields === undefined ? {} : shortened(fields), shorten(message));
  return { info: say('info'), warn: say('warn'), error: say('error') };
}

/** Escapes the control characters that JSON leaves as they are, but a terminal may act on. */
function withoutControls(line: string): string {
  return line.replace(/[\p{Cf}\p{Zl}\p{Zp}\u007f-\u009f]/gu, (character) => {
    let text = '';
    for (let unit = 0; unit < character.length; unit++) {
      text += `\\u${character.charCodeAt(unit).toString(16).padStart(4, '0')}`;
    }
    return text;
  });
}

const labels: Readonly<Record<Level, string>> = { info: 'INFO ', warn: 'WARN ', error: 'ERROR' };
const colours: Readonly<Record<Level, string>> = { info: '\u001b[32m', warn: '\u001b[33m', error: '\u001b[31m' };
const faint = '\u001b[2m';
const plain = '\u001b[0m';
const eraseLine = '\r\u001b[2K';

function humanLog(options: LogOptions, write: (line: string) => void): Log {
  const paint = (colour: string, text: string): string => (options.colour ? colour + text + plain : text);
  const say =
    (level: Level) =>
    (message: string, fields?: LogFields): void => {
      const erased = options.onTerminal === true ? eraseLine : '';
      const head = `${erased}${paint(faint, timeOf(new Date()))} ${paint(colours[level], labels[level])} ${options.thread}: `;
      const tail = fields === undefined ? '' : fieldsOf(fields);
      write(`${head}${visible(shorten(message))}${tail === '' ? '' : paint(faint, tail)}\n`);
    };
  return { info: say('info'), warn: say('warn'), error: say('error') };
}

function timeOf(now: Date): string {
  const two = (value: number): string => String(value).padStart(2, '0');
  const day = `${now.getFullYear()}-${two(now.getMonth() + 1)}-${two(now.getDate())}`;
  const time = `${two(now.getHours())}:${two(now.getMinutes())}:${two(now.getSeconds())}`;
  return `${day} ${time}.${String(now.getMilliseconds()).padStart(3, '0')}`;
}

function fieldsOf(fields: LogFields): string {
  let text = '';
  for (const [name, value] of Object.entries(fields)) {
    text += ` ${visible(name)}=`;
    text += typeof value === 'string' ? quoted(shorten(value)) : String(value);
  }
  return text;
}

/** The text `null` gets quotes, so that a user of that name differs from no user. */
function quoted(text: string): string {
  return /^[\w.:/@+-]+$/.test(text) && text !== 'null' ? text : `"${visible(text.replace(/["\\]/g, '\\$&'))}"`;
}

/** Control characters, line separators, invisible characters, marks that reorder text, and lone surrogates. */
const unsafe = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu;

/** Escapes characters by which text from outside could move the terminal's cursor or fake a log line. */
function visible(text: string): string {
  return text.replace(unsafe, (character) => `\\u{${(character.codePointAt(0) as number).toString(16)}}`);
}

function shorten(text: string): string {
  return text.length <= textLengthMax ? text : `${text.slice(0, textLengthMax)}… (${text.length} characters)`;
}

function shortened(fields: LogFields): LogFields {
  const all: Record<string, string | number | boolean | null> = {};
  for (const [name, value] of Object.entries(fields)) all[name] = typeof value === 'string' ? shorten(value) : value;
  return all;
}

function createErrorOutput(): (line: string) => void {
  const descriptor = openErrorOutput();
  let lost = 0;
  let torn = false;
  return (line) => {
    const notice = lost === 0 ? '' : `(${lost} log lines were lost because standard error could not be written)\n`;
    const bytes = Buffer.from(`${torn ? '\n' : ''}${notice}${line}`);
    try {
      const written = writeSync(descriptor, bytes);
      torn = written < bytes.length;
      lost = torn ? lost + 1 : 0;
    } catch {
      lost++;
    }
  };
}

/**
 * Opens standard error again in non-blocking mode, if it is a pipe or a terminal, and returns the descriptor. The
 * original descriptor stays as it is, because other processes may share it and do not expect it to change.
 *
 * Returns the original descriptor for files, which do not block, for sockets, which cannot be opened again, and on
 * systems without /proc.
 */
function openErrorOutput(): number {
  try {
    const kind = fstatSync(standardError);
    if (!kind.isFIFO() && !kind.isCharacterDevice()) return standardError;
    return openSync(`/proc/self/fd/${standardError}`, constants.O_WRONLY | constants.O_NONBLOCK | constants.O_NOCTTY);
  } catch {
    return standardError;
  }
}
