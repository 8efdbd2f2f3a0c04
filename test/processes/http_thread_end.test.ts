import { equal } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { scratchDirectory } from '../platform/tls/fixtures.ts';
import { BrokerProcess, skipOnKafka } from './broker_process.ts';
import { hangLimitMs } from './hang_limit.ts';
import { recordBatch } from './record_batch.ts';
import { WireClient } from './wire_client.ts';

const options = { timeout: hangLimitMs, skip: skipOnKafka };

test('a node whose HTTP thread has ended says so, serves its clients, and stops cleanly', options, async (t) => {
  const endFile = join(scratchDirectory(t), 'end');
  await using broker = await BrokerProcess.start({
    shards: 1,
    overrides: { 'millrace.http.listener': '127.0.0.1:0' },
    nodeArguments: ['--require', join(import.meta.dirname, 'ending_http.cjs')],
    environment: { END_FILE: endFile },
  });
  await broker.line(/metrics at/);
  writeFileSync(endFile, '');
  await broker.line(/ERROR .* no health until its next start .*exit code 3/);
  using client = await WireClient.connect(broker.port);
  await client.createTopic('orders');
  equal((await client.produce('orders', 0, recordBatch(['a book']))).errorCode, 0);
  await broker.stop();
});
