/**
 * A differential test: the broker stores a batch only if Java's consumer and librdkafka both read it, and read the same.
 * `BATCH_SEEDS=first-last` tries other batches.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { BrokerProcess, temporaryDirectory } from '../processes/broker_process.ts';
import { hangLimitMs } from '../processes/hang_limit.ts';
import { WireClient } from '../processes/wire_client.ts';
import { linesOf } from './kafka_tools.ts';
import { oddBatch } from './odd_batches.ts';
import { javaOptions, python, runToolWell, skipKafkaTools, skipPython } from './runtimes.ts';

const [first, last] = (process.env['BATCH_SEEDS'] ?? '1-4000').split('-').map(Number) as [number, number];

/** What Java reads, but librdkafka or the format does not allow. A flipped bit can cause any of it. */
const REFUSED_ALTHOUGH_JAVA_READS = new Set([
  'a flipped bit',
  'bytes behind the end',
  'cut short',
  'a length below -1',
  'a varint of more than 32 bits',
  'reserved flags',
  'several members',
  'several streams',
  'an empty block',
  'an end mark with the high bit',
  'a wrong content size',
  'a wrong content checksum',
  'a match near the end of a block',
  'an unfinished frame',
  'a block that only some decoders read',
  'a window that may be too small or too large',
]);

const options = { skip: skipKafkaTools || skipPython, timeout: hangLimitMs };

test('a batch is stored only if the consumers of Java and librdkafka both read it', options, async () => {
  const batches = Array.from({ length: last - first + 1 }, (_, at) => ({ seed: first + at, ...oddBatch(first + at) }));
  await using broker = await BrokerProcess.start();
  const directory = temporaryDirectory();
  broker.removeLater(directory);
  const file = join(directory, 'batches');
  writeFileSync(file, Buffer.concat(batches.map(({ bytes }) => bytes)));
  const byJava = linesOf(await runToolWell('java', [...javaOptions, 'ReadBatches', file]));
  assert.equal(byJava.length, batches.length);

  using client = await WireClient.connect(broker.port);
  await client.createTopic('odd');
  const problems: string[] = [];
  const stored: { readonly name: string; readonly checksum: string }[] = [];
  const storedOddities = new Set<string>();
  for (const [at, { seed, bytes, codec, oddities }] of batches.entries()) {
    const name = `seed ${seed}, codec ${codec}, with ${oddities.join(', ') || 'nothing odd'}`;
    const isStored = (await client.produce('odd', 0, bytes)).errorCode === 0;
    const isRead = byJava[at] !== 'refused';
    if (isStored && !isRead) problems.push(`stored, but Java cannot read it: ${name}`);
    const mayBeRefused = oddities.some((oddity) => REFUSED_ALTHOUGH_JAVA_READS.has(oddity));
    if (!isStored && isRead && !mayBeRefused) problems.push(`refused, but Java reads it: ${name}`);
    if (!isStored) continue;
    for (const checksum of byJava[at]!.split(' ')) stored.push({ name, checksum });
    for (const oddity of oddities) storedOddities.add(oddity);
  }
  assert.deepEqual(problems, []);
  for (const harmless of ['a match near the end of a block', 'a skippable frame', 'the largest window']) {
    assert.ok(storedOddities.has(harmless), `some batch with ${harmless} is stored`);
  }

  const reader = [foreign('read_values.py'), `127.0.0.1:${broker.port}`, 'odd', String(stored.length)];
  const byLibrdkafka = linesOf(await runToolWell(python, reader));
  for (const [at, { name, checksum }] of stored.entries()) assert.equal(byLibrdkafka[at], checksum, name);
});

function foreign(name: string): string {
  return new URL(`foreign/${name}`, import.meta.url).pathname;
}
