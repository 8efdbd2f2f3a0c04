import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { BrokenProperties, readProperties } from '../../src/config/properties.ts';

function entriesOf(text: string): string[] {
  const read = readProperties(text, 'file');
  ok(!(read instanceof BrokenProperties));
  return read.entries.map(({ name, text: value, origin }) => `${origin.place} ${name}=${value}`);
}

test('a comment behind a lone backslash stays a comment, as in Java', () => {
  for (const end of ['\n', '\r\n', '\r']) {
    const text = ['\\', '# former value \\', 'ssl.client.auth=required', ''].join(end);
    deepEqual(entriesOf(text), ['file:3 ssl.client.auth=required']);
  }
});

test('a lone backslash within a value continues it', () => {
  deepEqual(entriesOf('a=1\\\n  \\\n#2\nb=3\\\\\n\\\n#4\n'), ['file:1 a=1#2', 'file:4 b=3\\']);
});
