import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { checkHealth } from '../../src/tools/health/health_check.ts';
import { BrokerProcess, skipOnKafka, temporaryDirectory } from './broker_process.ts';
import { armed, orderFault } from './faulty_entry.ts';
import { freePort } from './kafka_process.ts';

test('a node answers its probes, and ends itself when control hangs', { skip: skipOnKafka }, async () => {
  const directory = temporaryDirectory();
  const faultFile = join(directory, 'fault');
  const listener = `127.0.0.1:${await freePort()}`;
  await using broker = await BrokerProcess.start({
    ...armed(faultFile, 0),
    shards: 1,
    overrides: { 'millrace.http.listener': listener, 'millrace.watchdog.exit.ms': 5000 },
  });
  broker.removeLater(directory);
  const url = `http://${listener}`;
  let said = '';
  const output = { say: (text: string) => void (said = text), complain() {} };
  assert.equal(await checkHealth({ url, roll: true, wait: 60 }, {}, output), 0, said);
  assert.match(said, /a quorum of 1 voter/);
  assert.match(await (await fetch(`${url}/events?kind=member`)).text(), /node \d+: fenced -> active/);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /^millrace_node_ready 1$/m);

  orderFault(faultFile, 'hang');
  assert.equal((await broker.end()).signal, 'SIGKILL');
  assert.match(broker.output, /"control" has taken no turn for \d+ ms \(stage: between turns/);
});
