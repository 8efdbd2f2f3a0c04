import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader } from '../../src/base/bytes.ts';
import { Call } from '../../src/calls/table.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { fetchRequest } from '../../src/protocol/schema/01_fetch.ts';
import { apiVersionsRequest } from '../../src/protocol/schema/18_api_versions.ts';
import { createTopicsRequest, createTopicsResponse } from '../../src/protocol/schema/19_create_topics.ts';
import { envelopeRequest, envelopeResponse, type EnvelopeResponse } from '../../src/protocol/schema/58_envelope.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { CONTROLLER_LISTENER, frameOf, SmallShard, splitResponses } from '../shard/small_shard.ts';

const textReader = (bytes: Uint8Array): ByteReader =>
  new ByteReader((from, start, end) => simKernels.decodeText(from, start, end)).resetTo(bytes);

/** Version, type, name, and that the client has no delegation token. */
const principal = Uint8Array.of(0, 0, 5, ...Buffer.from('User'), 4, ...Buffer.from('bob'), 0, 0);

const envelopeOf = (
  frame: Uint8Array,
  requestPrincipal: Uint8Array | null = principal,
  address = '7f000001',
): Uint8Array =>
  frameOf(envelopeRequest, 0, 7, {
    requestData: frame.subarray(4),
    requestPrincipal,
    clientHostAddress: Buffer.from(address, 'hex'),
  });

/** Delivers an envelope to a controller, and returns the shard with its response. */
function deliver(frame: Uint8Array, activeController = 1): { shard: SmallShard; answer: () => EnvelopeResponse } {
  const shard = new SmallShard({ activeController });
  const broker = shard.connect(CONTROLLER_LISTENER);
  broker.deliver(frame);
  shard.settle();
  const answer = (): EnvelopeResponse => {
    shard.settle();
    const [only, ...more] = splitResponses(broker.takeSent());
    deepEqual([only!.correlationId, more.length], [7, 0]);
    // The header of the response ends with its empty tag section.
    return codecOf(envelopeResponse).decode(textReader(only!.body.subarray(1)), 0)!;
  };
  return { shard, answer };
}

test('the request in an envelope is executed, and its response comes back in an envelope', () => {
  for (const version of [4, 7]) {
    const topic = { name: 'orders', numPartitions: 3, replicationFactor: 1, assignments: [], configs: [] };
    const request = { topics: [topic], timeoutMs: 1000 };
    const { shard, answer } = deliver(envelopeOf(frameOf(createTopicsRequest, version, 99, request)));
    const [call] = shard.calls;
    const asked = codecOf(createTopicsRequest).decode(call!.body, call!.apiVersion)!;
    deepEqual([shard.calls.length, asked.topics[0]!.name, asked.timeoutMs], [1, 'orders', 1000]);
    const errorMessage = 'There is such a topic.';
    const topics = [{ name: 'orders', errorCode: ErrorCode.TOPIC_ALREADY_EXISTS, errorMessage, configs: [] }];
    call!.answer((writer) =>
      codecOf(createTopicsResponse).encode(writer, call!.apiVersion, { throttleTimeMs: 0, topics }),
    );
    const { errorCode, responseData } = answer();
    equal(errorCode, ErrorCode.NONE);
    const inner = textReader(responseData!);
    equal(inner.int32(), 99, 'the correlation id of the forwarded request');
    if (version >= 5) inner.skipTaggedFields();
    const created = codecOf(createTopicsResponse).decode(inner, version)!;
    deepEqual([created.topics[0]!.errorMessage, inner.remaining], [errorMessage, 0]);
    shard.assertIdle();
  }
});

test('an envelope is refused if its request must not be forwarded, or if another controller is active', () => {
  const create = frameOf(createTopicsRequest, 7, 99, { topics: [] });
  const unknownVersion = create.slice();
  new DataView(unknownVersion.buffer).setInt16(6, 90);
  const cases: [Uint8Array, number, ErrorCode][] = [
    [create, 2, ErrorCode.NOT_CONTROLLER],
    [create, -1, ErrorCode.NOT_CONTROLLER],
    [frameOf(fetchRequest, 17, 99, { maxWaitMs: 0, minBytes: 0, topics: [] }), 1, ErrorCode.INVALID_REQUEST],
    [envelopeOf(create), 1, ErrorCode.INVALID_REQUEST],
    [create.subarray(0, 9), 1, ErrorCode.UNSUPPORTED_VERSION],
    [new Uint8Array(4), 1, ErrorCode.INVALID_REQUEST],
    [unknownVersion, 1, ErrorCode.UNSUPPORTED_VERSION],
  ];
  for (const [frame, activeController, expected] of cases) {
    const { shard, answer } = deliver(envelopeOf(frame), activeController);
    deepEqual([answer(), shard.calls.length], [{ errorCode: expected, responseData: null }, 0]);
    shard.assertIdle();
  }
});

test('a connection is closed if its envelope arrives after another node has led, because it may be a late copy', () => {
  let takeovers = 1;
  const shard = new SmallShard({ controllerTakeovers: () => takeovers });
  const envelope = envelopeOf(frameOf(createTopicsRequest, 7, 99, { topics: [] }));
  const send = (broker: ReturnType<SmallShard['connect']>): number => {
    broker.deliver(envelope);
    shard.settle();
    const calls = shard.calls.splice(0);
    for (const call of calls) call.fail();
    shard.settle();
    return calls.length;
  };
  const [old, greeted] = [shard.connect(CONTROLLER_LISTENER), shard.connect(CONTROLLER_LISTENER)];
  greeted.deliver(frameOf(apiVersionsRequest, 0, 1, {}));
  deepEqual([send(old), send(old)], [1, 1]);
  takeovers = 3;
  deepEqual([send(old), send(greeted), send(shard.connect(CONTROLLER_LISTENER))], [0, 0, 1]);
  deepEqual(shard.rejections.length, 2);
});

test('an envelope must name the client', () => {
  const create = frameOf(createTopicsRequest, 7, 99, { topics: [] });
  for (const malformed of [null, new Uint8Array(0), principal.subarray(0, -3), Uint8Array.of(0, 7, ...principal)]) {
    const { answer } = deliver(envelopeOf(create, malformed));
    equal(answer().errorCode, ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE);
  }
});

test('a malformed request in an envelope is rejected, and the connection of its broker stays', () => {
  const frame = frameOf(createTopicsRequest, 7, 99, { topics: [] });
  const { shard, answer } = deliver(envelopeOf(frame.subarray(0, -3)));
  deepEqual(answer(), { errorCode: ErrorCode.INVALID_REQUEST, responseData: null });
  deepEqual([shard.calls.length, shard.rejections], [0, []]);
  shard.assertIdle();
});

test('the call is made for the client in the envelope, whose address must be one of IPv4 or IPv6', () => {
  const create = frameOf(createTopicsRequest, 7, 99, { topics: [] });
  const addresses = {
    '0a000007': '10.0.0.7',
    '20010db8000000000000000000000001': '2001:db8::1',
    '00000000000000000000ffff0a000007': '10.0.0.7',
  };
  for (const [octets, address] of Object.entries(addresses)) {
    const { client } = deliver(envelopeOf(create, principal.with(-2, 1), octets)).shard.calls[0]!;
    deepEqual([client!.principal, client!.isByToken, client!.address], ['User:bob', true, address]);
  }
  for (const octets of ['', '0a00000700']) {
    equal(deliver(envelopeOf(create, principal, octets)).answer().errorCode, ErrorCode.INVALID_REQUEST);
  }
});

test('a request about members is taken by any controller, because their leader need not be the active one', () => {
  const { shard } = deliver(envelopeOf(frameOf(Call.Leave.request, 0, 99, { nodeId: 3, isCancelled: false })), 2);
  deepEqual([shard.calls[0]!.kind, shard.calls[0]!.forwarding], [Call.Leave, 'never']);
});
