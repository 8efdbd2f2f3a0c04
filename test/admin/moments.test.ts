import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { parseDuration, parseMoment, portableMoment } from '../../src/admin/moments.ts';

const NOW = Date.UTC(2026, 2, 1, 12);

test('a date for another machine names its time zone', () => {
  equal(portableMoment(' 2026-03-01 14:30:00.5'), new Date(2026, 2, 1, 14, 30, 0, 500).toISOString());
  deepEqual(['2026-03-01 14:30+09:00', '2h ago', ''].map(portableMoment), ['2026-03-01T05:30:00Z', '2h ago', '']);
});

test('a duration needs a unit', () => {
  deepEqual(['0', '500ms', '1.5s', '1h30m', '3 min 20 s'].map(parseDuration), [0, 500, 1500, 5_400_000, 200_000]);
  for (const text of ['', '5', '-5s', '1M', '1h30', '1month', '99999999999999d']) {
    equal(parseDuration(text), null, text);
  }
});

test('a moment is a date, a time ago or milliseconds, and never negative', () => {
  for (const text of [
    '1h',
    '-1h',
    '60m ago',
    '2026-03-01T11:00Z',
    '2026-03-01 12:00:00.000+01:00',
    `${NOW - 3_600_000}`,
  ]) {
    equal(parseMoment(text, NOW), NOW - 3_600_000, text);
  }
  equal(parseMoment('2026-03-01', NOW), new Date(2026, 2, 1).getTime());
  equal(parseMoment('1969-12-31T23:59:59.999Z', NOW), 0);
});

test('a date without separators is not taken for milliseconds', () => {
  for (const text of ['202603011430', '20260301143000']) equal(parseMoment(text, NOW), null, text);
});

test('what could be taken for another moment is refused', () => {
  for (const text of ['', '2026', '1772366400', '2026-02-30', '2026-03-01T25:00', '03/01/2026', '-1']) {
    equal(parseMoment(text, NOW), null, text);
  }
});
