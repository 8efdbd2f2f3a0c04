import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Kafka, logLevel } from 'kafkajs';
import { createAuthority, issueCertificate } from '../../src/platform/tls/certificates.ts';
import { samplesOf } from '../metrics/samples.ts';
import { fileWith } from '../platform/tls/fixtures.ts';
import { BrokerProcess, skipOnKafka, within } from './broker_process.ts';
import { freePort } from './kafka_process.ts';
import { recordBatch, withWrongCrc } from './record_batch.ts';
import { WireClient } from './wire_client.ts';

test('the metrics of a broker agree with what its clients have done', { skip: skipOnKafka }, async (t) => {
  const authority = await createAuthority({ subject: 'CN=Authority', validDays: 99 });
  const issue = (validDays: number) =>
    issueCertificate(authority, { subject: 'CN=a', hosts: ['127.0.0.1'], validDays });
  const [first, renewed] = [await issue(40), await issue(50)];
  const keyStore = fileWith(t, first.key + first.certificate);
  const [http, secure] = [`127.0.0.1:${await freePort()}`, `127.0.0.1:${await freePort()}`];
  await using broker = await BrokerProcess.start({
    shards: 2,
    overrides: {
      'millrace.http.listener': http,
      'millrace.http.public.names.enable': true,
      listeners: `PLAINTEXT://127.0.0.1:0,SASL_SSL://${secure}`,
      'ssl.keystore.location': keyStore,
      'sasl.enabled.mechanisms': 'PLAIN',
      'connection.failed.authentication.delay.ms': 0,
      'listener.name.sasl_ssl.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="secret";',
    },
  });
  const scrape = async () => samplesOf(await (await fetch(`http://${http}/metrics`)).text());
  const until = async (series: string): Promise<void> => {
    while (!t.signal.aborted && !(await scrape().catch(() => null))?.has(series)) await sleep(50);
  };
  const reported = (series: string) => within(60_000, until(series), () => `${series} is reported`);
  const EXPIRY = 'millrace_certificate_expiry_timestamp_seconds{listener="SASL_SSL"}';
  const expiryOf = (certificate: string): number => new X509Certificate(certificate).validToDate.getTime() / 1000;
  await reported(EXPIRY);
  assert.equal((await scrape()).get(EXPIRY), expiryOf(first.certificate));

  using client = await WireClient.connect(broker.port);
  await client.createTopic('orders', 2, { 'min.insync.replicas': '2' });
  const batch = recordBatch(['a', 'b', 'c']);
  for (const partition of [0, 1, 1]) assert.equal((await client.produce('orders', partition, batch)).errorCode, 0);
  // The owner rejects the first, and the receiving shard the second.
  assert.notEqual((await client.produce('orders', 0, withWrongCrc(batch))).errorCode, 0);
  assert.notEqual((await client.produce('orders', 7, batch)).errorCode, 0);
  await client.batchAt('orders', 0, 0);
  await assert.rejects(client.batchAt('orders', 0, 99));

  writeFileSync(keyStore, renewed.key + renewed.certificate);
  const logIn = async (password: string): Promise<void> => {
    const sasl = { mechanism: 'plain', username: 'alice', password } as const;
    const options = { ssl: { ca: authority.certificate }, logLevel: logLevel.NOTHING, retry: { retries: 0 } };
    const admin = new Kafka({ brokers: [secure], sasl, ...options }).admin();
    await admin.connect().finally(() => admin.disconnect());
  };
  await logIn('secret');
  await assert.rejects(logIn('wrong'));

  const expected = {
    'kafka_server_brokertopicmetrics_messagesin_total{topic="orders"}': 9,
    'kafka_server_brokertopicmetrics_bytesin_total{topic="orders"}': 3 * batch.length,
    'kafka_server_brokertopicmetrics_bytesout_total{topic="orders"}': batch.length,
    'kafka_server_brokertopicmetrics_totalproducerequests_total{topic="orders"}': 5,
    'kafka_server_brokertopicmetrics_failedproducerequests_total{topic="orders"}': 2,
    'kafka_server_brokertopicmetrics_totalfetchrequests_total{topic="orders"}': 2,
    'kafka_server_brokertopicmetrics_failedfetchrequests_total{topic="orders"}': 0,
    'kafka_network_requestmetrics_requests_total{request="Produce",version="8"}': 5,
    'millrace_request_duration_seconds_count{request="Produce"}': 5,
    'millrace_request_duration_seconds_count{request="FetchConsumer"}': 2,
    'kafka_topic_partition_current_offset{topic="orders",partition="1"}': 6,
    'kafka_log_log_size{topic="orders",partition="1"}': 2 * batch.length,
    'kafka_cluster_partition_underminisr{topic="orders",partition="1"}': 0,
    kafka_server_replicamanager_leadercount: 2,
    'kafka_server_socket_server_metrics_successful_authentication_total{listener="SASL_SSL"}': 1,
    'kafka_server_socket_server_metrics_failed_authentication_total{listener="SASL_SSL"}': 1,
    [EXPIRY]: expiryOf(renewed.certificate),
  };
  const samples = await scrape();
  assert.deepEqual(Object.fromEntries(Object.keys(expected).map((name) => [name, samples.get(name)])), expected);
  assert.ok(samples.get('millrace_request_duration_seconds_sum{request="Produce"}')! > 0);
  for (const thread of ['control', 'shard 2', 'http']) {
    await reported(`nodejs_heap_size_used_bytes{thread="${thread}"}`);
  }
});
