import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { apiTable, type ApiEntry } from '../../src/api/table.ts';
import { APIS, isOwnApi, type Api } from '../../src/protocol/api_keys.ts';
import { datasheets } from './datasheets.ts';

const page = new URL('../../docs/protocol.md', import.meta.url);

/** Set by `npm run docs:protocol`, which writes the tables again. */
const isWriting = process.env['MILLRACE_WRITE_DOCS'] === '1';

test('the tables in docs/protocol.md match the program', () => {
  const served = APIS.flatMap((api) => {
    const entry = apiTable.get(api.key);
    return entry === undefined ? [] : [servedRow(api, entry)];
  });
  const others = APIS.filter(({ key }) => !apiTable.has(key));
  const own = [...apiTable.values()].filter(({ key }) => isOwnApi(key));
  equal(served.length + own.length, apiTable.size);
  const before = readFileSync(page, 'utf8');
  let after = withTable(
    before,
    'served',
    'key | API | served | of Kafka | takes effect | order | permissions | not done yet',
    served,
  );
  deepEqual(others, [], 'docs/differences.md says that every request is served');
  after = withTable(
    after,
    'own',
    'key | API | on listeners for clients | permissions | not done yet',
    own.map(({ key, name, onClients, permissions }) =>
      [key, name, onClients ? 'yes' : 'no', permissions.join(', '), datasheets.get(name)!.notDoneYet].join(' | '),
    ),
  );
  const bounds = [...apiTable.values()].map(({ name }) => {
    const { bound, errors } = datasheets.get(name)!;
    return `${name} | ${bound} | ${errors.join(', ') || 'of its own'}`;
  });
  after = withTable(after, 'bounds', 'API | bound | errors', bounds);
  if (isWriting) writeFileSync(page, after);
  else equal(before, after);
});

function withTable(text: string, title: string, head: string, rows: readonly string[]): string {
  const begin = `<!-- ${title}: begin -->`;
  const from = text.indexOf(begin);
  const to = text.indexOf(`<!-- ${title}: end -->`);
  ok(from >= 0 && to > from, `${title} has its place in the page`);
  const rule = head.replaceAll(/[^|]+/g, ' --- ').trim();
  const table = [head, rule, ...rows].map((row) => `| ${row} |`).join('\n');
  return `${text.slice(0, from + begin.length)}\n\n${table}\n\n${text.slice(to)}`;
}

function servedRow({ key, name, minVersion, maxStableVersion }: Api, entry: ApiEntry): string {
  const columns = [
    key,
    name,
    versions(entry.minVersion, entry.maxVersion),
    versions(minVersion, maxStableVersion),
    entry.executes,
    entry.order,
    entry.permissions.join(', '),
    datasheets.get(name)!.notDoneYet,
  ];
  return columns.join(' | ');
}

function versions(first: number, last: number): string {
  return first === last ? String(first) : `${first}–${last}`;
}
