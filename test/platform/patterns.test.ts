import assert from 'node:assert/strict';
import { Module } from 'node:module';
import { test } from 'node:test';
import { patterns } from '../../src/platform/patterns.ts';
import { NO_COMPILER } from '../../src/port/patterns.ts';

function matches(expression: string, text: string): boolean | string {
  const pattern = patterns.compile(expression);
  return typeof pattern === 'string' ? pattern : pattern.matches(text);
}

test('a pattern must match the whole text', () => {
  assert.equal(matches('app-.*', 'app-1'), true);
  assert.equal(matches('app', 'app-1'), false);
  assert.equal(
    matches('(?i)APP-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}', 'app-123e4567-e89b-12d3-a456-426614174000'),
    true,
  );
});

test('an expression on which RegExp would backtrack for ever is answered', () => {
  assert.equal(matches('(a+)+b', 'a'.repeat(200)), false);
});

test('invalid and costly expressions are refused with the reason', () => {
  assert.match(String(matches('(a', '')), /missing closing/);
  assert.match(String(matches('(a)\\1', '')), /invalid escape/);
  assert.match(String(matches('a'.repeat(1_001), '')), /more than 1000 characters/);
  const group = `(${'ab'.repeat(100)})`;
  const costly = [
    `${group}{1000}`,
    `${group}{1,1000}`,
    `${group}\\Q\\E{1000}`,
    `${group}(?i){1000}`,
    '(a{30}b{30}c{30}d{30}e{30}f{30}g{30}h{30}i{30}j{30}k{30}l{30}){30}',
    ...['\\(', '[(]', '[](]', '\\Q(\\E'].map((literal) => `(${'ab'.repeat(100)}${literal}){1000}`),
    'a{1000}'.repeat(20),
    '^\\pL{900}$',
    `(?i)${'[B-\\x{1E942}]'.repeat(10)}`,
  ];
  for (const expression of costly) assert.match(String(matches(expression, '')), /repeats too much/);
});

test('the counts of groups that stand side by side do not multiply', () => {
  assert.equal(matches('id-([0-9a-f]){8}-([0-9a-f]){4}-([0-9a-f]){12}', 'id-123e4567-e89b-426614174000'), true);
  assert.equal(matches('(\\w+\\.){1,30}events(?:\\.[a-z]+){0,30}', 'shop.events.eu'), true);
});

test('a package that cannot be loaded fails only this attempt', (t) => {
  t.mock.method(Module.prototype, 'require', () => assert.fail('EMFILE'), { times: 1 });
  assert.deepEqual([matches('a', 'a'), matches('a', 'a')], [NO_COMPILER, true]);
});
