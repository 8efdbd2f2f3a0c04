import { readdirSync, readFileSync } from 'node:fs';
import type { ApiName } from '../../src/protocol/api_keys.ts';
import { ErrorCode, type ErrorName } from '../../src/protocol/errors.ts';

const folder = new URL('../../src/api/', import.meta.url);

/** The facts that the first comment of a handler's file states about its API. */
export interface Datasheet {
  readonly file: string;
  readonly name: ApiName;
  readonly key: number;
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly servedBy: string;
  readonly bound: string;
  /** The errors for well-formed requests, or for parts of them. */
  readonly errors: readonly ErrorName[];
  /** Empty if nothing is missing. */
  readonly notDoneYet: string;
  /** Source text of the file, and for Produce also of the files with the rest of its handler. */
  readonly source: string;
}

const PARTS: Readonly<Record<string, readonly string[]>> = {
  '00_produce.ts': ['produce/produce_distribution.ts', 'produce/produce_outcomes.ts'],
  '78_share_fetch.ts': ['share/share_exchange.ts'],
  '79_share_acknowledge.ts': ['share/share_exchange.ts'],
};

const HEAD = /^(\w+) \((\d+)\), versions (\d+) to (\d+)/;

/** The datasheets of all files named by an API key, by the name of the API. */
export const datasheets: ReadonlyMap<string, Datasheet> = new Map(
  readdirSync(folder)
    .filter((file) => /^\d+_.*\.ts$/.test(file))
    .map(read)
    .toSorted((one, other) => one.key - other.key)
    .map((sheet) => [sheet.name, sheet]),
);

function read(file: string): Datasheet {
  const source = readFileSync(new URL(file, folder), 'utf8');
  const comment = /\/\*\*\n([^]*?)\n \*\/\n/.exec(source)?.[1] ?? '';
  const lines = comment.split('\n').map((line) => line.replace(/^ \* ?/, ''));
  const head = HEAD.exec(lines[0]!);
  if (head === null) throw new Error(`${file} does not begin with a datasheet`);
  const prose = lines.join(' ');
  const listedErrors = listed(file, lines, 'errors');
  const errors = listedErrors.startsWith('of its own') ? [] : listedErrors.split(' ');
  for (const name of errors) if (!(name in ErrorCode)) throw new Error(`${file}: ${name} is not an error code`);
  return {
    file,
    name: head[1] as ApiName,
    key: Number(head[2]),
    minVersion: Number(head[3]),
    maxVersion: Number(head[4]),
    servedBy: listed(file, lines, 'served by'),
    bound: listed(file, lines, 'bound'),
    errors: errors as ErrorName[],
    notDoneYet: /Not done yet: (.*?)\.(?: |$)/.exec(prose)?.[1] ?? '',
    source: [source, ...(PARTS[file] ?? []).map((part) => readFileSync(new URL(part, folder), 'utf8'))].join('\n'),
  };
}

/** Returns the text behind a word in the list at the end of the comment, including its continuation lines. */
function listed(file: string, lines: readonly string[], word: string): string {
  const at = lines.findIndex((line) => line.startsWith(`    ${word} `));
  if (at < 0) throw new Error(`${file}: the datasheet lacks: ${word}`);
  const more = lines.slice(at + 1);
  const end = more.findIndex((line) => !/^ {10}/.test(line));
  const texts = [lines[at]!.slice(4 + word.length), ...more.slice(0, end < 0 ? more.length : end)];
  return texts.map((text) => text.trim()).join(' ');
}
