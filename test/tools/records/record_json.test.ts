import { equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { LineRecords } from '../../../src/tools/records/line_records.ts';
import { jsonLine } from '../../../src/admin/records/content_forms.ts';
import { parseJsonRecord } from '../../../src/tools/records/record_json.ts';

test('a line is refused if a part of it would be lost or changed', () => {
  const cases = {
    '{"value":': /not JSON/,
    '[': /on one line/,
    '{': /on one line/,
    '[]': /must be an object/,
    '{"key":"a"}': /no "value"/,
    '{"value":"a","id":1}': /cannot have "id"/,
    '{"value":9007199254740993}': /string or null/,
    '{"value":"a","valueHex":"61"}': /exclude each other/,
    '{"valueHex":"6"}': /is not hex/,
    '{"valueBase64":"YQ!="}': /is not base64/,
    '{"value":"\\ud800"}': /surrogate/,
    '{"value":"\xff"}': /UTF-8/,
    '{"value":"","partition":-1}': /at least 0/,
    '{"value":"","headers":[{"value":"a"}]}': /no "key"/,
  };
  for (const [line, why] of Object.entries(cases)) {
    throws(() => parseJsonRecord(Buffer.from(line, 'latin1')), why, line);
  }
});

test('an export of the console gives no time to a record that has none', () => {
  const line = jsonLine({ key: null, value: null, headers: [], timestampMs: null });
  equal(parseJsonRecord(Buffer.from(line))!.timestampMs, -1);
});

test('a member that an option replaces may be wrong', () => {
  const line = Buffer.from('{"value":"a","key":5,"partition":-1,"timestampMs":1772375400000000000}');
  equal(String(parseJsonRecord(line, { key: 'k', partition: 0, timestamp: 0 })!.value), 'a');
  throws(() => parseJsonRecord(line, { key: 'k', repartition: true }), /timestampMs/);
});

test('--timestamp now gives each line its own time', () => {
  const bytes = Buffer.from('{"value":"a","timestampMs":1}');
  const records = new LineRecords({ json: true, timestamp: 'now' });
  for (const nowMs of [5, 9]) {
    equal(records.recordOf({ bytes, start: 0, end: bytes.length } as never, nowMs)!.timestamp, nowMs);
  }
});
