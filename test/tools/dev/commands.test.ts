import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { commandOfKey, commandOfLine, typedKeys } from '../../../src/tools/dev/commands.ts';

test('keys act on the chosen node', () => {
  deepEqual(commandOfKey('k', 2, 3), { kind: 'kill', node: 2 });
  deepEqual(commandOfKey('R', 2, 3), { kind: 'start', node: 2 });
  deepEqual(commandOfKey('3', 2, 3), { kind: 'choose', node: 3 });
  for (const key of ['4', '0', 'x', '\x1b']) equal(commandOfKey(key, 2, 3), null);
  for (const key of ['q', '\x03', '\x04']) deepEqual(commandOfKey(key, 2, 3), { kind: 'quit' });
});

test('lines name the node', () => {
  deepEqual(commandOfLine(' kill 2 ', 3), { kind: 'kill', node: 2 });
  deepEqual(commandOfLine('resume 3', 3), { kind: 'resume', node: 3 });
  deepEqual(commandOfLine('quit', 3), { kind: 'quit' });
  for (const line of ['kill', 'kill 4', 'kill 0', 'choose 1', 'kill two', 'rm -rf']) {
    const refusal = commandOfLine(line, 3);
    ok(typeof refusal === 'string');
    match(refusal, /^Unknown command '.*'\. Write stop, kill, .* from 1 to 3/);
  }
});

test('function keys and pasted text are no commands', () => {
  for (const input of ['\x1bOS', '\x1b[3~', 'kafka-topics.sh --list']) equal(typedKeys(input, 3), '');
  equal(typedKeys('2k\r', 3), '2k');
});
