/** Starts a node as Kubernetes does: with variables that are not meant for it, and with probes from the first moment. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { BrokerProcess, launchMillrace, skipOnKafka } from './broker_process.ts';
import { hangLimitMs } from './hang_limit.ts';
import { freePort } from './kafka_process.ts';
import { recordBatch } from './record_batch.ts';
import { WireClient } from './wire_client.ts';

const options = { timeout: hangLimitMs, skip: skipOnKafka };

test('a node is alive but not ready for as long as its recovery takes', options, async (t) => {
  await using crashed = await BrokerProcess.start({ shards: 1 });
  using client = await WireClient.connect(crashed.port);
  await client.createTopic('orders');
  equal((await client.produce('orders', 0, recordBatch(['a book']))).errorCode, 0);
  await crashed.kill();

  const { dataDirectory } = crashed;
  const address = `127.0.0.1:${await freePort()}`;
  const holdFile = join(dataDirectory, 'hold');
  writeFileSync(holdFile, '');
  await using node = launchMillrace({
    dataDirectory,
    shards: 1,
    overrides: { 'millrace.http.listener': address },
    nodeArguments: ['--require', join(import.meta.dirname, 'held_background.cjs')],
    environment: { HOLD_FILE: holdFile },
  });
  const probe = (path: string): Promise<string> =>
    fetch(`http://${address}${path}`).then(async (response) => `${response.status} ${await response.text()}`, String);
  const until = async (path: string, expected: RegExp): Promise<void> => {
    while (!expected.test(await probe(path))) {
      equal(node.hasExited, false, node.output);
      await sleep(20, null, { signal: t.signal });
    }
  };

  await until('/startupz', /^503 recovering logs/);
  match(await probe('/livez'), /^200/);
  match(await probe('/readyz'), /^503 recovering logs/);
  match(await probe('/readyz?roll=1'), /^503/);
  match(await probe('/metrics'), /^millrace_recovery_remaining_logs 1$/m);
  rmSync(holdFile);
  await until('/readyz', /^200/);
  match(await probe('/startupz'), /^200/);
  await until('/metrics', /^kafka_topic_partition_current_offset\{topic="orders",partition="0"\} 1$/m);
});

test('a node starts beside Services named kafka and millrace, and takes nothing from them', options, async () => {
  const environment = Object.fromEntries(
    ['KAFKA', 'MILLRACE', 'MILLRACE_HTTP'].flatMap((service) => [
      [`${service}_SERVICE_HOST`, '127.0.0.1'],
      [`${service}_SERVICE_PORT`, '1'],
      [`${service}_PORT`, 'tcp://127.0.0.1:1'],
      [`${service}_PORT_1_TCP_ADDR`, '127.0.0.1'],
    ]),
  );
  await using node = await BrokerProcess.start({ shards: 1, environment });
  using client = await WireClient.connect(node.port);
  deepEqual(
    (await client.metadata([])).brokers.map(({ port }) => port),
    [node.port],
  );
  doesNotMatch(node.output, /_PORT|_SERVICE_/);
});
