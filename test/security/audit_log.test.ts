import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { LogFields } from '../../src/port/log.ts';
import { AuditLog } from '../../src/security/audit_log.ts';

function setUp() {
  const lines: LogFields[] = [];
  const time = { nowMs: 0 };
  const log = { info() {}, error() {}, warn: (_: string, fields: LogFields = {}) => void lines.push(fields) };
  const counts = {
    denials: 0,
    denied: () => {
      counts.denials++;
    },
    login() {},
  };
  const audit = new AuditLog(log, { monotonicMs: () => time.nowMs }, counts);
  const deny = (resource: string): void => audit.denied('User:alice', '10.0.0.1', 'Read', resource);
  return { lines, time, audit, deny, counts };
}

test('the same line is written once in ten seconds, and the next line counts what was left out', () => {
  const { lines, time, deny, counts } = setUp();
  for (const [nowMs, topic] of [
    [0, 'a'],
    [1, 'a'],
    [2, 'a'],
    [3, 'b'],
    [9999, 'a'],
    [10_000, 'a'],
    [10_001, 'b'],
  ] as const) {
    time.nowMs = nowMs;
    deny(`Topic:${topic}`);
  }
  equal(counts.denials, 7);
  deepEqual(
    lines.map(({ resource, leftOut }) => [resource, leftOut]),
    [
      ['Topic:a', undefined],
      ['Topic:b', 2],
      ['Topic:a', 1],
      ['Topic:b', undefined],
    ],
  );
});

test('a client that invents names gets 1,000 lines in ten seconds', () => {
  const { lines, time, deny } = setUp();
  for (let count = 0; count < 1500; count++) deny(`Topic:${count}`);
  equal(lines.length, 1000);
  time.nowMs = 10_000;
  deny('Topic:later');
  equal(lines.at(-1)!['leftOut'], 500);
});

test('the names that a client chooses are shortened, but not that of any topic', () => {
  const { lines, audit, deny } = setUp();
  const [topic, long] = [`Topic:${'t'.repeat(249)}`, 'x'.repeat(32_767)];
  deny(topic);
  deny(`Group:${long}`);
  audit.loginFailed(long, '10.0.0.1', 'SECURE', long, 'the user does not exist');
  const names = [lines[0]!['resource'], lines[1]!['resource'], lines[2]!['user'], lines[2]!['mechanism']];
  deepEqual(
    names.map((name) => String(name).length),
    [topic.length, 255, 255, 255],
  );
  deepEqual(
    names.map((name) => String(name).endsWith('...')),
    [false, true, true, true],
  );
});

test('a very long principal is shortened', () => {
  const { lines, audit } = setUp();
  audit.denied(`User:${'a'.repeat(17_000)}`, '10.0.0.1', 'Read', 'Topic:a');
  equal(String(lines[0]!['user']).length, 1024);
});
