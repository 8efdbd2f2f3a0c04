/** Java's client and librdkafka push metrics (KIP-714) to a broker, which shows and forwards them. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { at, pairsAt, startReceiver } from '../http/telemetry/otlp.ts';
import { BrokerProcess, ChildProgram, skipOnKafka } from '../processes/broker_process.ts';
import { hangLimitMs } from '../processes/hang_limit.ts';
import { freePort } from '../processes/kafka_process.ts';
import { KafkaTools } from './kafka_tools.ts';
import { javaOptions, python, skipKafkaTools, skipPython } from './runtimes.ts';

const TRACE_ID = '4b'.repeat(16);
const options = { timeout: hangLimitMs, skip: skipOnKafka || skipKafkaTools || skipPython };

test('real clients push what kafka-client-metrics subscribes to, and their records are traced', options, async (t) => {
  using receiver = await startReceiver();
  const http = `127.0.0.1:${await freePort()}`;
  const overrides = {
    'millrace.http.listener': http,
    'millrace.otlp.endpoint': receiver.url,
    'millrace.otlp.traces.ratio': 0,
    'millrace.otlp.traces.follow.enable': true,
  };
  await using broker = await BrokerProcess.start({ shards: 2, overrides });
  const bootstrap = `127.0.0.1:${broker.port}`;
  {
    await using tools = new KafkaTools();
    tools.bootstrap = ['--bootstrap-server', bootstrap];
    await tools.run('kafka-topics', '--create', '--topic', 'pushed');
    match(await tools.run('kafka-broker-api-versions'), /PushTelemetry\(72\): UNSUPPORTED/);
    const refused = ['--broker', '1', '--add-config', `millrace.otlp.endpoint=${receiver.url}/other`];
    match(await tools.fail('kafka-configs', '--alter', ...refused), /millrace\.otlp\.endpoint/);
    const selection = ['--match', 'client_id=pushing-.*,client_software_version=[0-9].*', '--interval', '200'];
    await tools.run('kafka-client-metrics', '--alter', '--name', 'all', '--metrics', 'org.apache.kafka.', ...selection);
    while (!(await tools.run('kafka-broker-api-versions')).includes('PushTelemetry(72): 0'));
  }
  doesNotMatch(broker.output, /have no effect/);
  const script = join(import.meta.dirname, 'foreign/pushing_client.py');
  const traceparent = `00-${TRACE_ID}-${'5c'.repeat(8)}-01`;
  await using _c = new ChildProgram({
    program: python,
    arguments: [script, bootstrap, 'pushed', traceparent],
    hasInput: true,
  });
  const producer = ['org.apache.kafka.tools.ConsoleProducer', '--bootstrap-server', bootstrap, '--topic', 'pushed'];
  const named = ['--producer-property', 'client.id=pushing-java'];
  await using java = new ChildProgram({
    program: 'java',
    arguments: [...javaOptions, ...producer, ...named],
    hasInput: true,
  });
  java.write('a\nb\nc\n');

  const scrapeUntil = async (wanted: RegExp): Promise<RegExpExecArray> => {
    for (; ; await setTimeout(50, null, { signal: t.signal })) {
      const found = wanted.exec(await (await fetch(`http://${http}/metrics`)).text());
      if (found !== null) return found;
    }
  };
  const clientsOf = (request: Buffer) => at(request, 1).map((one) => Object.fromEntries(pairsAt(one, 1, 1)));
  for (const [clientId, software, sample] of [
    [
      'pushing-java',
      'apache-kafka-java',
      'total{name="org.apache.kafka.producer.topic.record.send.total",ID,topic="pushed".* 3$',
    ],
    [
      'pushing-c',
      'confluent-kafka-python',
      'total{name="org.apache.kafka.producer.connection.creation.total",ID.* [1-9]$',
    ],
  ] as const) {
    const forwarded = await receiver.until('metrics', (all) =>
      clientsOf(all).find((one) => one['client_id'] === clientId),
    );
    equal(forwarded['client_software_name'], software);
    const id = `client_instance_id="${forwarded['client_instance_id']}"`;
    await scrapeUntil(new RegExp(`^millrace_client_metric_${sample.replace('ID', id)}`, 'm'));
    await scrapeUntil(new RegExp(`^millrace_client_info{${id},client_id="${clientId}"`, 'm'));
  }
  const { input: text } = await scrapeUntil(/^millrace_otlp_items_total{signal="metrics",result="sent"} [1-9]/m);
  ok(text.includes('millrace_telemetry_pushes_total{result="unreadable"} 0\n'));

  const span = await receiver.until('traces', (all) => at(all, 1, 2, 2)[0]);
  const attributes = Object.fromEntries(pairsAt(span, 9));
  const seen = [
    at(span, 1)[0]!.toString('hex'),
    attributes['messaging.client.id'],
    attributes['messaging.destination.name'],
  ];
  deepEqual(seen, [TRACE_ID, 'pushing-c', 'pushed']);
});
