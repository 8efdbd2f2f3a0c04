import { deepEqual, equal, match, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { PUSHED } from '../../../src/api/telemetry/telemetry_messages.ts';
import { ByteReader } from '../../../src/base/bytes.ts';
import { uuidOfWords, ZERO_UUID } from '../../../src/base/uuid.ts';
import { configResourceType } from '../../../src/metadata/configs_image.ts';
import { patterns } from '../../../src/platform/patterns.ts';
import { NO_COMPILER } from '../../../src/port/patterns.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { errorName } from '../../../src/protocol/errors.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../../src/protocol/schema/18_api_versions.ts';
import {
  getTelemetrySubscriptionsRequest,
  getTelemetrySubscriptionsResponse,
} from '../../../src/protocol/schema/71_get_telemetry_subscriptions.ts';
import {
  pushTelemetryRequest,
  pushTelemetryResponse,
  type PushTelemetryRequest,
} from '../../../src/protocol/schema/72_push_telemetry.ts';
import { counter, CounterSums } from '../../../src/shared-memory/counters.ts';
import { decodeText } from '../../metadata/metadata_fixture.ts';
import { realCodecs } from '../../platform/real_codecs.ts';
import { frameOf, SmallShard, splitResponses } from '../../shard/small_shard.ts';
import { KeptMailbox } from './kept_mailbox.ts';

const ID = uuidOfWords(5, 6, 7, 8);
const METRICS = new Uint8Array(300).fill(7);
const packed = (codec: number, plain: Uint8Array) => realCodecs().compress(codec, plain, 0, plain.length, 1);

function start(telemetry = '') {
  const mailbox = new KeptMailbox();
  const shard = new SmallShard({ mailbox, telemetry });
  const subscribe = (name: string, configs: Readonly<Record<string, string | null>>): void => {
    for (const [key, value] of Object.entries(configs)) {
      shard.image.configs.set(configResourceType.clientMetrics, name, key, value);
    }
  };
  const counted = (index: number): number => new CounterSums(shard.shared.counters).sum(index);
  return { shard, mailbox, subscribe, counted, client: (clientId = 'shop') => connect(shard, clientId) };
}

function connect(shard: SmallShard, clientId: string) {
  const socket = shard.connect();
  const exchange = (frame: Uint8Array, headerTags = 1): ByteReader => {
    socket.deliver(frame);
    shard.settle();
    return new ByteReader(decodeText).resetTo(splitResponses(socket.takeSent())[0]!.body.subarray(headerTags));
  };
  let subscriptionId = 0;
  return {
    socket,
    isOffered(clientSoftwareName = 'lib', clientSoftwareVersion = '2.1'): boolean {
      const software = { clientSoftwareName, clientSoftwareVersion };
      const body = exchange(frameOf(apiVersionsRequest, 3, 1, software), 0);
      const keys = new Set(
        codecOf(apiVersionsResponse)
          .decode(body, 3)!
          .apiKeys.map(({ apiKey }) => apiKey),
      );
      equal(keys.has(ApiKey.PushTelemetry), keys.has(ApiKey.GetTelemetrySubscriptions));
      return keys.has(ApiKey.PushTelemetry);
    },
    get(clientInstanceId = ID) {
      const body = exchange(frameOf(getTelemetrySubscriptionsRequest, 0, 1, { clientInstanceId }, clientId));
      const response = codecOf(getTelemetrySubscriptionsResponse).decode(body, 0)!;
      subscriptionId = response.subscriptionId;
      return { ...response, error: errorName(response.errorCode) };
    },
    push(changes: Partial<PushTelemetryRequest> = {}): string {
      const push = { clientInstanceId: ID, subscriptionId, terminating: false, compressionType: 0, metrics: METRICS };
      const body = exchange(frameOf(pushTelemetryRequest, 0, 1, { ...push, ...changes }, clientId));
      return errorName(codecOf(pushTelemetryResponse).decode(body, 0)!.errorCode);
    },
  };
}

test('ApiVersions lists the two APIs only while there is a subscription and a thread that takes pushes', () => {
  const { client, subscribe, mailbox } = start();
  equal(client().isOffered(), false);
  subscribe('all', { metrics: '*' });
  equal(client().isOffered(), true);
  mailbox.isConnected = false;
  equal(client().isOffered(), false);
  mailbox.isConnected = true;
  subscribe('all', { metrics: null });
  equal(client().isOffered(), false);
});

test('millrace.telemetry.offer overrules the subscriptions', () => {
  equal(start('millrace.telemetry.offer=always').client().isOffered(), true);
  const { client, subscribe } = start('millrace.telemetry.offer=never');
  subscribe('all', { metrics: '*' });
  deepEqual([client().isOffered(), client().get().requestedMetrics], [false, []]);
});

test('a client gets the prefixes of all subscriptions that match it wholly, and the shortest interval', () => {
  const { client, subscribe, shard } = start();
  subscribe('by id', { metrics: 'b, a', 'interval.ms': '2000', match: 'client_id=sh.p' });
  subscribe('by two', { metrics: 'c,a', 'interval.ms': '1000', match: 'client_software_name=lib, client_id=s.*' });
  subscribe('by a part', { metrics: 'd', 'interval.ms': '100', match: 'client_id=sho' });
  subscribe('by instance', { metrics: '*', match: `client_instance_id=${ID},client_id=other` });
  const asked = (clientId: string, isNamed: boolean) => {
    const one = client(clientId);
    if (isNamed) one.isOffered();
    const { requestedMetrics, pushIntervalMs } = one.get();
    return [requestedMetrics, pushIntervalMs];
  };
  deepEqual(asked('shop', true), [['a', 'b', 'c'], 1000]);
  deepEqual(asked('shop', false), [['a', 'b'], 2000]);
  deepEqual(asked('other', true), [['*'], 300_000]);
  deepEqual(asked('nobody', true), [[], 300_000]);
  shard.assertIdle();
});

test('a connection remembers the name and version of its software up to 255 characters', () => {
  const { client, subscribe } = start();
  subscribe('a', { metrics: 'a', match: 'client_software_name=x+' });
  const asked = [252, 253].map((length) => {
    const one = client();
    one.isOffered('x'.repeat(length));
    return one.get().requestedMetrics;
  });
  deepEqual(asked, [['a'], []]);
});

test('an expression that RE2 lacks matches nobody, and is logged once', () => {
  const { client, subscribe, shard } = start();
  subscribe('odd', { metrics: 'a', match: 'client_id=(?!x).*' });
  deepEqual([client().get().requestedMetrics, client().get().requestedMetrics], [[], []]);
  equal(shard.rejections.length, 1);
  match(shard.rejections[0]!, /\(\?!/);
});

test('a client without an id gets a new one', () => {
  const { client } = start();
  equal(new Set([ZERO_UUID, ...[1, 2].map(() => client().get(ZERO_UUID).clientInstanceId)]).size, 3);
});

test('a push reaches the HTTP thread unpacked, in every codec, with what the node knows of the client', () => {
  const { client, subscribe, mailbox, shard } = start();
  subscribe('all', { metrics: '*', 'interval.ms': '100', match: 'client_id=.*' });
  const one = client();
  one.isOffered();
  for (const compressionType of [0, ...one.get().acceptedCompressionTypes]) {
    const metrics = compressionType === 0 ? METRICS : packed(compressionType, METRICS);
    equal(one.push({ compressionType, metrics }), 'NONE');
    shard.nowMs += 100;
  }
  const facts = {
    client_instance_id: ID,
    client_id: 'shop',
    client_software_name: 'lib',
    client_software_version: '2.1',
    client_source_address: one.socket.remoteAddress,
    client_source_port: String(one.socket.remotePort),
    principal: 'User:ANONYMOUS',
  };
  const { subscriptionId } = client().get();
  deepEqual(
    mailbox.all(PUSHED),
    Array(5).fill({ client: facts, subscriptionId, intervalMs: 100, isLast: false, metrics: METRICS }),
  );
});

test('gzip is the preferred codec, because every Java client has it', () => {
  equal(start().client().get().acceptedCompressionTypes[0], 1);
});

test('a push with null for its metrics counts as an empty one', () => {
  const { client, subscribe, mailbox } = start();
  subscribe('a', { metrics: 'a' });
  const one = client();
  one.get();
  equal(one.push({ metrics: null }), 'NONE');
  deepEqual(mailbox.all(PUSHED), []);
});

test('the release of librdkafka that a subscription can abort is asked for no metrics', () => {
  const { client, subscribe } = start();
  subscribe('a', { metrics: 'a' });
  for (const [name, version, metrics] of [
    ['librdkafka', '2.5.0', []],
    ['confluent-kafka-go', '2.5.0', []],
    ['confluent-kafka-python', '2.5.0-rdkafka-2.5.0', []],
    ['confluent-kafka-python', '2.5.0-rdkafka-2.5.3', ['a']],
    ['librdkafka', '2.5.3', ['a']],
    ['other', '2.5.0', ['a']],
  ] as const) {
    const one = client();
    one.isOffered(name, version);
    deepEqual(one.get().requestedMetrics, metrics, `${name} ${version}`);
  }
});

test('another shard accepts the id of a subscription, though the push takes it several turns', () => {
  const [first, second] = [start(), start()];
  for (const { subscribe } of [first, second]) {
    subscribe('a', { metrics: 'a', match: 'client_id=s.*,client_source_port=.*' });
  }
  equal(second.client().push({ subscriptionId: first.client().get().subscriptionId }), 'NONE');
  deepEqual(second.mailbox.all(PUSHED)[0]!.metrics, METRICS);
  second.shard.assertIdle();
});

test('after a change of its subscription a client is told so, and may ask at once', () => {
  const { client, subscribe } = start();
  subscribe('a', { metrics: 'a' });
  const one = client();
  const before = one.get().subscriptionId;
  subscribe('of others', { metrics: 'b', match: 'client_id=x' });
  equal(one.push(), 'NONE');
  subscribe('a', { metrics: 'c' });
  equal(one.push(), 'UNKNOWN_SUBSCRIPTION_ID');
  const after = one.get();
  notEqual(after.subscriptionId, before);
  deepEqual([after.error, one.push()], ['NONE', 'NONE']);
});

test('early requests are throttled, but for the last push, after which none is taken', () => {
  const { client, subscribe, shard, mailbox, counted } = start();
  subscribe('a', { metrics: 'a', 'interval.ms': '1000' });
  const one = client();
  const throttled = 'THROTTLING_QUOTA_EXCEEDED';
  deepEqual([one.get().error, one.get().error, one.push(), one.push()], ['NONE', throttled, 'NONE', throttled]);
  shard.nowMs += 1000;
  deepEqual([one.push(), one.get().error, one.push({ terminating: true })], ['NONE', throttled, 'NONE']);
  shard.nowMs += 1000;
  equal(one.push(), 'INVALID_REQUEST');
  deepEqual(
    mailbox.all(PUSHED).map(({ isLast }) => isLast),
    [false, false, true],
  );
  equal(counted(counter.pushesRejected), 2);
});

test('bad pushes are rejected, and none unpacks to more than telemetry.max.bytes', () => {
  const { client, subscribe, mailbox } = start('telemetry.max.bytes=10000');
  subscribe('a', { metrics: 'a' });
  const outcome = (changes: Partial<PushTelemetryRequest>): string => {
    const one = client();
    equal(one.get().telemetryMaxBytes, 10_000);
    return one.push(changes);
  };
  equal(outcome({ clientInstanceId: ZERO_UUID }), 'INVALID_REQUEST');
  for (const compressionType of [-1, 5]) equal(outcome({ compressionType }), 'UNSUPPORTED_COMPRESSION_TYPE');
  equal(outcome({ metrics: new Uint8Array(10_001) }), 'TELEMETRY_TOO_LARGE');
  for (const compressionType of [1, 2, 3, 4]) {
    const zeros = (bytes: number) => ({ compressionType, metrics: packed(compressionType, new Uint8Array(bytes)) });
    deepEqual([outcome(zeros(10_001)), outcome(zeros(10_000))], ['TELEMETRY_TOO_LARGE', 'NONE']);
    equal(outcome({ compressionType }), 'INVALID_RECORD');
  }
  equal(mailbox.all(PUSHED).length, 4);
});

test('a push that nobody has asked for is discarded, and one that finds the mailbox full is counted', () => {
  const { client, subscribe, mailbox, counted } = start();
  subscribe('a', { metrics: 'a', match: 'client_id=shop' });
  const [stranger, wanted] = [client('stranger'), client()];
  for (const one of [stranger, wanted]) one.get();
  equal(stranger.push(), 'NONE');
  mailbox.isFull = true;
  equal(wanted.push(), 'NONE');
  deepEqual([mailbox.all(PUSHED), counted(counter.pushesDropped)], [[], 1]);
});

test('a connection is matched again if the compiler of expressions could not be loaded', (t) => {
  const { client, subscribe } = start();
  subscribe('a', { metrics: 'a', match: 'client_id=shop' });
  const one = client();
  const { mock } = t.mock.method(patterns, 'compile', () => NO_COMPILER);
  deepEqual(one.get().requestedMetrics, []);
  mock.restore();
  deepEqual(one.get().requestedMetrics, ['a']);
});
