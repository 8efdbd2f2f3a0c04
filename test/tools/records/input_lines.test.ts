import { deepEqual, equal, rejects, throws } from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { asUtf8, doubtAboutLines, InputLines } from '../../../src/tools/records/input_lines.ts';

test('zero bytes and lone carriage returns cause a warning, but half of a CRLF does not', () => {
  const doubted = ['a\0\n', 'a\rb\r', 'a\r', 'a\r\nb'].filter((text) => doubtAboutLines(Buffer.from(text)) !== null);
  deepEqual(doubted, ['a\0\n', 'a\rb\r']);
});

test('lines are those of split, wherever the chunks end', async () => {
  const text = fc.string({ unit: fc.constantFrom('a', 'b', '\r', '\n') });
  await fc.assert(
    fc.property(fc.array(text), fc.constantFrom('lines', '\n', 'aa', 'aba'), (chunks, delimiter) => {
      const lines = new InputLines(delimiter === 'lines' ? delimiter : Buffer.from(delimiter));
      const found: string[] = [];
      for (const chunk of [...chunks, null]) {
        if (chunk === null) lines.finish();
        else lines.add(Buffer.from(chunk));
        while (lines.next()) found.push(lines.bytes.toString('utf8', lines.start, lines.end));
      }
      const expected = chunks.join('').split(delimiter === 'lines' ? /\r?\n/ : delimiter);
      deepEqual(found, expected.at(-1) === '' ? expected.slice(0, -1) : expected);
    }),
    { seed: 1, numRuns: 500 },
  );
});

test('a huge line is refused before it ends', () => {
  const lines = new InputLines('lines');
  lines.add(Buffer.alloc(2 ** 26));
  equal(lines.next(), false);
  lines.add(Buffer.alloc(1));
  throws(() => lines.next(), /at most 64 MiB/);
});

test('a byte order mark decides the encoding, even if it comes byte by byte', async () => {
  const converted = async (bytes: Buffer): Promise<string> =>
    Buffer.concat(
      await Array.fromAsync(asUtf8(Readable.from(Array.from(bytes, (byte) => Buffer.of(byte))))),
    ).toString();
  for (const text of ['', 'a', '\nü😀\r\n\ufeff']) {
    const wide = Buffer.from(`\ufeff${text}`, 'utf16le');
    for (const bytes of [Buffer.from(text), Buffer.from(`\ufeff${text}`), wide, Buffer.from(wide).swap16()]) {
      equal(await converted(bytes), text);
    }
  }
  await rejects(converted(Buffer.from('fffe610062', 'hex')), /begins as UTF-16/);
  for (const appended of ['second\r\n', 'third\n']) {
    const mixed = Buffer.concat([Buffer.from('\ufefffirst\r\n', 'utf16le'), Buffer.from(appended)]);
    await rejects(converted(mixed), /begins as UTF-16/);
  }
  const inTheMiddle = [
    Buffer.from('\ufefffirst\r\n', 'utf16le'),
    Buffer.from('second\r\n'),
    Buffer.from('third', 'utf16le'),
  ];
  await rejects(converted(Buffer.concat(inTheMiddle)), /begins as UTF-16/);
  await rejects(converted(Buffer.from('fffe000061000000', 'hex')), /UTF-32/);
});
