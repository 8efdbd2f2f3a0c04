import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { ProduceRequestWalker } from '../../src/protocol/produce_walker.ts';
import { listOffsetsRequest } from '../../src/protocol/schema/02_list_offsets.ts';
import { metadataRequest } from '../../src/protocol/schema/03_metadata.ts';
import { apiVersionsRequest } from '../../src/protocol/schema/18_api_versions.ts';
import { createTopicsRequest } from '../../src/protocol/schema/19_create_topics.ts';
import type { FakeSocket } from './fake_socket.ts';
import {
  answerNext,
  frameOf,
  HERE,
  produceFrame,
  produceOutcomes,
  SmallShard,
  splitResponses,
  THERE,
} from './small_shard.ts';

const TIMED_OUT = ErrorCode.REQUEST_TIMED_OUT;
const apiVersions = (correlationId: number): Uint8Array => frameOf(apiVersionsRequest, 0, correlationId, {});

function concatenated(parts: readonly Uint8Array[]): Uint8Array {
  return new Uint8Array(Buffer.concat(parts));
}

test('a request with partitions on two shards is answered in the order of the request', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(5, [THERE, HERE], -1));
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent()), []);
  answerNext(shard.appendsHere, 0, 40);
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent()), []);
  answerNext(shard.appendsThere, 0, 2 ** 40);
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent()), [
    {
      correlationId: 5,
      partitions: [
        [THERE, 0, 2 ** 40],
        [HERE, 0, 40],
      ],
    },
  ]);
  shard.assertIdle();
});

test('I18: the memory of a request is free while its records wait for other replicas', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const before = shard.arena.usedBytes;
  socket.deliver(produceFrame(5, [THERE, HERE], -1, { bytes: 50_000 }));
  shard.settle();
  const [here, there] = [shard.appendsHere.shift()!, shard.appendsThere.shift()!];
  here.release();
  shard.settle();
  assert.ok(shard.arena.usedBytes > before, 'the other shard may still write the records');
  there.release();
  shard.settle();
  assert.ok(shard.arena.usedBytes <= before);
  there.answer(0, 7);
  here.answer(0, 8);
  shard.settle();
  const partitions = [
    [THERE, 0, 7],
    [HERE, 0, 8],
  ];
  assert.deepEqual(produceOutcomes(socket.takeSent()), [{ correlationId: 5, partitions }]);
  shard.assertIdle();
});

test('a response can contain both errors and successes', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE, 9], -1));
  socket.deliver(produceFrame(2, [0, 1], -1, { topic: 'missing' }));
  shard.settle();
  answerNext(shard.appendsHere, ErrorCode.MESSAGE_TOO_LARGE, -1);
  shard.settle();
  const unknown = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  assert.deepEqual(produceOutcomes(socket.takeSent()), [
    {
      correlationId: 1,
      partitions: [
        [HERE, ErrorCode.MESSAGE_TOO_LARGE, -1],
        [9, unknown, -1],
      ],
    },
    {
      correlationId: 2,
      partitions: [
        [0, unknown, -1],
        [1, unknown, -1],
      ],
    },
  ]);
  shard.assertIdle();
});

test('an expired request is answered once, and its memory is released when its last part comes back', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE, THERE], -1, { timeoutMs: 100, bytes: 20_000 }));
  shard.settle();
  answerNext(shard.appendsHere, 0, 7);
  shard.nowMs += 100;
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent()), [
    {
      correlationId: 1,
      partitions: [
        [HERE, 0, 7],
        [THERE, TIMED_OUT, -1],
      ],
    },
  ]);
  assert.equal(shard.pool.inUse, 1, 'the other shard still reads the frame');
  const [held] = shard.appendsThere;
  assert.deepEqual(held!.records, held!.sent);
  // The connection continues meanwhile, and no other request gets the object that is still in use.
  socket.deliver(produceFrame(2, [HERE], 1));
  shard.settle();
  answerNext(shard.appendsHere, 0, 8);
  answerNext(shard.appendsThere, 0, 9);
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent()), [{ correlationId: 2, partitions: [[HERE, 0, 8]] }]);
  shard.assertIdle();
});

test('parts that come back after the connection closed recycle their request once', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE, THERE], -1));
  socket.deliver(produceFrame(2, [THERE], 1));
  shard.settle();
  socket.close('ECONNRESET');
  assert.equal(shard.closed, 1);
  assert.equal(shard.pool.inUse, 2);
  answerNext(shard.appendsThere, 0, 1);
  answerNext(shard.appendsHere, 0, 1);
  answerNext(shard.appendsThere, ErrorCode.KAFKA_STORAGE_ERROR, -1);
  shard.settle();
  shard.assertIdle();
  assert.equal(socket.takeSent().length, 0);
  // If the object were in the pool twice, two requests would share it.
  const again = shard.connect();
  again.deliver(concatenated([produceFrame(3, [HERE], 1), produceFrame(4, [HERE], 1), produceFrame(5, [HERE], 1)]));
  shard.settle();
  for (let offset = 0; offset < 3; offset++) answerNext(shard.appendsHere, 0, offset);
  shard.settle();
  assert.deepEqual(
    produceOutcomes(again.takeSent()).map(({ correlationId, partitions }) => [correlationId, partitions[0]![2]]),
    [
      [3, 0],
      [4, 1],
      [5, 2],
    ],
  );
  shard.assertIdle();
});

test('an expired request is recycled after its connection closes', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.isFull = true;
  socket.deliver(produceFrame(1, [THERE], -1, { timeoutMs: 10 }));
  shard.settle();
  shard.nowMs += 10;
  shard.settle();
  socket.close();
  shard.nowMs += 60_000;
  shard.settle();
  answerNext(shard.appendsThere, 0, 1);
  shard.settle();
  shard.assertIdle();
});

test('deadlines of answered requests are ignored, and an earlier deadline of a later request is met', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE], -1, { timeoutMs: 5_000 }));
  socket.deliver(produceFrame(2, [THERE], -1, { timeoutMs: 100 }));
  socket.deliver(produceFrame(3, [HERE], -1, { timeoutMs: 300 }));
  shard.settle();
  answerNext(shard.appendsHere, 0, 1);
  shard.nowMs += 100;
  shard.settle();
  assert.deepEqual(
    produceOutcomes(socket.takeSent()).map(({ correlationId, partitions }) => [correlationId, partitions[0]![1]]),
    [
      [1, 0],
      [2, TIMED_OUT],
    ],
  );
  shard.nowMs += 200;
  shard.settle();
  assert.deepEqual(produceOutcomes(socket.takeSent())[0]!.partitions[0]![1], TIMED_OUT);
  shard.nowMs += 10_000;
  shard.settle();
  answerNext(shard.appendsHere, 0, 2);
  answerNext(shard.appendsThere, 0, 2);
  shard.settle();
  shard.assertIdle();
  assert.equal(shard.requests.nextDeadlineMs, Infinity);
});

test('acks=0 gets no response, and a failure ends the connection', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE], 0));
  shard.settle();
  answerNext(shard.appendsHere, 0, 1);
  shard.settle();
  assert.equal(socket.takeSent().length, 0);
  assert.equal(socket.hasEnded, false);
  assert.equal(socket.isDestroyed, false);
  socket.deliver(produceFrame(2, [HERE], 0));
  shard.settle();
  answerNext(shard.appendsHere, ErrorCode.NOT_LEADER_OR_FOLLOWER, -1);
  shard.settle();
  assert.equal(socket.takeSent().length, 0);
  assert.equal(socket.isDestroyed, true, 'a client that only writes would not notice the end of one side');
  socket.close();
  shard.assertIdle();
});

test('Produce requests overlap; any other request waits for earlier ones, and later ones wait for it', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(
    concatenated([produceFrame(1, [HERE], 1), produceFrame(2, [THERE], 1), apiVersions(3), produceFrame(4, [HERE], 1)]),
  );
  shard.settle();
  assert.deepEqual([shard.appendsHere.length, shard.appendsThere.length], [1, 1]);
  answerNext(shard.appendsThere, 0, 5);
  shard.settle();
  assert.equal(socket.takeSent().length, 0, 'the second response waits for the first');
  answerNext(shard.appendsHere, 0, 6);
  shard.settle();
  assert.deepEqual(
    splitResponses(socket.takeSent()).map(({ correlationId }) => correlationId),
    [1, 2, 3],
  );
  answerNext(shard.appendsHere, 0, 7);
  shard.settle();
  assert.deepEqual(
    splitResponses(socket.takeSent()).map(({ correlationId }) => correlationId),
    [4],
  );
  shard.assertIdle();
});

test('a client that is too old for the served versions is told apart in the log', () => {
  const shard = new SmallShard();
  // The version is in the bytes 6 and 7.
  shard.connect().deliver(frameOf(listOffsetsRequest, 1, 1, { replicaId: -1, topics: [] }).fill(0, 6, 8));
  shard.settle();
  shard.connect().deliver(frameOf(listOffsetsRequest, 11, 1, { replicaId: -1, topics: [] }).fill(12, 7, 8));
  shard.settle();
  assert.deepEqual(shard.rejections, [
    'ListOffsets version 0; versions 1 to 11 are served; the client is too old, update it',
    'ListOffsets version 12; versions 1 to 11 are served',
  ]);
});

test('an invalid request ends its connection and releases all memory', () => {
  const cases: readonly [string, Uint8Array][] = [
    ['an unknown key', Uint8Array.of(0, 0, 0, 8, 0x7f, 0, 0, 0, 0, 0, 0, 1)],
    ['no header', Uint8Array.of(0, 0, 0, 1, 3)],
    ['an empty frame', Uint8Array.of(0, 0, 0, 0)],
    ['a version that is not served', frameOf(metadataRequest, 0, 1, { topics: [] }).fill(99, 7, 8)],
    ['a malformed Produce', produceFrame(1, [HERE], 1).fill(0xff, 25, 40)],
    ['an HTTP client', new TextEncoder().encode('GET / HTTP/1.1\r\n\r\n')],
    ['a negative size', Uint8Array.of(0xff, 0xff, 0xff, 0xff)],
  ];
  for (const [what, bytes] of cases) {
    const shard = new SmallShard();
    const socket = shard.connect();
    socket.deliver(bytes);
    shard.settle();
    assert.equal(socket.isDestroyed || socket.hasEnded, true, what);
    assert.equal(shard.rejections.length, 1, what);
    socket.close();
    shard.assertIdle();
  }
});

test('both versions of a PROXY header are named', () => {
  for (const header of ['PROXY UNKNOWN\r\n', '\r\n\r\n\0\r\nQUIT\n \0\0\0']) {
    const shard = new SmallShard();
    shard.connect().deliver(new TextEncoder().encode(header));
    shard.settle();
    assert.match(shard.rejections.join(), /PROXY protocol/);
  }
});

test('requests before a bad one are answered before the connection ends', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const good = frameOf(apiVersionsRequest, 0, 7, {});
  const bad = Uint8Array.of(0, 0, 0, 8, 0x7f, 0, 0, 0, 0, 0, 0, 1);
  const after = frameOf(apiVersionsRequest, 0, 8, {});
  socket.deliver(concatenated([good, bad, after]));
  shard.settle();
  assert.deepEqual(
    splitResponses(socket.takeSent()).map(({ correlationId }) => correlationId),
    [7],
  );
  assert.equal(socket.hasEnded, true);
  socket.close();
  shard.assertIdle();
});

test('an unknown version of ApiVersions is answered in version 0', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const known = frameOf(apiVersionsRequest, 3, 9, { clientSoftwareName: 'a', clientSoftwareVersion: '1' });
  socket.deliver(known.fill(77, 7, 8));
  shard.settle();
  const [response] = splitResponses(socket.takeSent());
  assert.equal(response!.correlationId, 9);
  assert.equal(
    new DataView(response!.body.buffer, response!.body.byteOffset).getInt16(0),
    ErrorCode.UNSUPPORTED_VERSION,
  );
});

test('a control call whose client has disconnected is dropped when its answer comes', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const topic = { name: 'new', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  socket.deliver(frameOf(createTopicsRequest, 7, 1, { topics: [topic] }));
  shard.settle();
  assert.equal(shard.calls.length, 1);
  socket.close();
  assert.equal(shard.pool.inUse, 1);
  shard.calls.shift()!.answer((writer) => writer.int8(0));
  shard.settle();
  shard.assertIdle();
});

test('while a client does not read its responses no further request begins; when it reads, the next one does', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.isFull = true;
  socket.deliver(produceFrame(1, [HERE], 1));
  shard.settle();
  answerNext(shard.appendsHere, 0, 1);
  shard.settle();
  socket.deliver(produceFrame(2, [HERE], 1));
  shard.settle();
  assert.equal(shard.appendsHere.length, 0);
  assert.ok(shard.buffers.takenBytes > 0, 'memory that the kernel has not taken is pinned');
  socket.drain();
  shard.settle();
  assert.equal(shard.buffers.takenBytes, 0);
  answerNext(shard.appendsHere, 0, 2);
  shard.settle();
  assert.deepEqual(
    produceOutcomes(socket.takeSent()).map(({ correlationId }) => correlationId),
    [1, 2],
  );
  shard.assertIdle();
});

test('requests that complete at once share one turn and one write', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(concatenated([1, 2, 3, 4, 5].map(apiVersions)));
  shard.turn();
  assert.equal(socket.writes, 1);
  assert.deepEqual(
    splitResponses(socket.takeSent()).map(({ correlationId }) => correlationId),
    [1, 2, 3, 4, 5],
  );
  shard.assertIdle();
});

test('a turn runs between two sockets when they have brought more than a cache holds', () => {
  const shard = new SmallShard();
  const sockets = Array.from({ length: 4 }, () => shard.connect());
  const frame = produceFrame(1, [HERE], 1, { bytes: 200_000 });
  for (let sent = 0; sent < 5; sent++) {
    for (const socket of sockets) if (sent * 4 + sockets.indexOf(socket) < 5) socket.deliver(frame);
  }
  assert.equal(shard.crowds, 0);
  sockets[1]!.deliver(frame);
  assert.ok(shard.crowds > 0, '1.2 MB have arrived');
  shard.turn();
  const before = shard.crowds;
  sockets[2]!.deliver(frame);
  assert.equal(shard.crowds, before, 'the turn has reset the count');
});

test('a failing node acknowledges nothing more', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE], 1));
  shard.settle();
  answerNext(shard.appendsHere, 0, 1);
  shard.memory.stop.raise();
  shard.settle();
  assert.equal(socket.takeSent().length, 0);
  shard.assertIdle();
});

test('a client that closes its side still gets its responses', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [THERE], -1));
  socket.events!.ended();
  shard.settle();
  assert.equal(socket.isDestroyed, false);
  answerNext(shard.appendsThere, 0, 1);
  shard.settle();
  assert.equal(produceOutcomes(socket.takeSent()).length, 1);
  assert.equal(socket.isDestroyed, true);
  socket.close();
  shard.assertIdle();
});

test('appends wait for credit in order, and none is lost', () => {
  const shard = new SmallShard({ ringBytes: 4096 });
  const socket = shard.connect();
  const count = 300;
  let sent = 0;
  let wasBackedUp = false;
  for (let round = 0, answered = 0; answered < count; round++) {
    assert.ok(round < 2000, 'all appends come through');
    while (sent < count && socket.isReading) socket.deliver(produceFrame(sent++, [THERE], 1, { bytes: 61 }));
    shard.turn();
    wasBackedUp ||= shard.router.isBackedUp;
    shard.settle();
    for (; shard.appendsThere.length > 0; answered++) answerNext(shard.appendsThere, 0, answered);
  }
  assert.ok(wasBackedUp);
  shard.settle();
  assert.deepEqual(
    produceOutcomes(socket.takeSent()).map(({ correlationId, partitions }) => [correlationId, partitions[0]![2]]),
    Array.from({ length: count }, (_, id) => [id, id]),
  );
  assert.equal(shard.router.isBackedUp, false);
  shard.assertIdle();
});

test('whatever clients and owners do, requests are answered in order or not at all, and no memory leaks', async () => {
  const step = fc.oneof(
    { weight: 6, arbitrary: fc.record({ kind: fc.constant('produce' as const), a: fc.nat(2), b: fc.nat(3) }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('versions' as const), a: fc.nat(2), b: fc.constant(0) }) },
    { weight: 4, arbitrary: fc.record({ kind: fc.constant('here' as const), a: fc.nat(3), b: fc.nat(5) }) },
    { weight: 4, arbitrary: fc.record({ kind: fc.constant('there' as const), a: fc.nat(3), b: fc.nat(5) }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('pass' as const), a: fc.nat(60), b: fc.constant(0) }) },
    { weight: 1, arbitrary: fc.record({ kind: fc.constant('close' as const), a: fc.nat(2), b: fc.constant(0) }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('full' as const), a: fc.nat(2), b: fc.constant(0) }) },
    { weight: 3, arbitrary: fc.record({ kind: fc.constant('drain' as const), a: fc.nat(2), b: fc.constant(0) }) },
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
      const shard = new SmallShard({ ringBytes: 4096 });
      // A reset connection that had records with acks=0 ends outside a turn.
      const deferred: (() => void)[] = [];
      shard.requests.clock.defer = (run) => void deferred.push(run);
      const sockets: (FakeSocket | null)[] = [null, null, null];
      const streams = new Map<FakeSocket, Uint8Array[]>();
      const answer = (from: 'here' | 'there', which: number, code: number): void => {
        const waiting = from === 'here' ? shard.appendsHere : shard.appendsThere;
        if (waiting.length === 0) return;
        // Owners answer in any order, because some appends wait for the high watermark.
        const [append] = waiting.splice(which % waiting.length, 1);
        assert.deepEqual(append!.records, append!.sent);
        append!.answer(code === 0 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0, code === 0 ? -1 : 5);
      };
      const over = (index: number): void => {
        for (const run of deferred.splice(0)) run();
        const socket = sockets[index];
        if (socket === null || socket === undefined) return;
        streams.get(socket)!.push(socket.takeSent());
        if (!socket.isDestroyed && !socket.hasEnded) return;
        socket.close();
        sockets[index] = null;
      };
      for (const [id, { kind, a, b }] of steps.entries()) {
        const socket = (sockets[a % 3] ??= shard.connect());
        if (!streams.has(socket)) streams.set(socket, []);
        if (kind === 'produce' && socket.isReading) {
          socket.deliver(produceFrame(id, b === 3 ? [HERE, THERE] : [b % 2], [-1, 0, 1][b % 3]!, { timeoutMs: 30 }));
        } else if (kind === 'versions' && socket.isReading) socket.deliver(apiVersions(id));
        else if (kind === 'here' || kind === 'there') answer(kind, a, b);
        else if (kind === 'pass') shard.nowMs += a;
        else if (kind === 'close') {
          socket.isDestroyed = true;
          over(a % 3);
        } else if (kind === 'full') socket.isFull = true;
        else if (kind === 'drain' && socket.isFull) socket.drain();
        if (id % 3 === 0) shard.turn();
        else if (id % 3 === 1) shard.settle();
        for (let index = 0; index < 3; index++) over(index);
      }
      for (let round = 0; round < 300; round++) {
        for (const [index, socket] of sockets.entries()) {
          if (socket?.isFull === true) socket.drain();
          over(index);
        }
        shard.settle();
        answer('here', 0, 1);
        answer('there', 0, 1);
      }
      for (let index = 0; index < 3; index++) over(index);
      for (const parts of streams.values()) {
        const ids = splitResponses(concatenated(parts)).map(({ correlationId }) => correlationId);
        assert.deepEqual(
          ids,
          [...new Set(ids)].toSorted((one, other) => one - other),
          'in order, once',
        );
      }
      shard.assertIdle();
    }),
    { numRuns: 60, endOnFailure: true },
  );
});

test('a write to a nearly full directory is answered with a throttle time, and the connection is not read', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const other = shard.connect();
  shard.memory.diskThrottles.set(0, 1, shard.nowMs);
  socket.deliver(produceFrame(1, [HERE], -1));
  socket.deliver(produceFrame(2, [HERE], -1));
  shard.settle();
  assert.equal(shard.appendsHere.length, 1);
  assert.equal(socket.isReading, false);
  answerNext(shard.appendsHere, 0, 7);
  shard.settle();
  // In version 9 the throttle time follows the partitions, and an empty tag section follows it.
  const [response] = splitResponses(socket.takeSent());
  const throttleTimeMs = Buffer.from(response!.body).readInt32BE(response!.body.length - 5);
  assert.ok(throttleTimeMs > 0 && throttleTimeMs <= 5000, `${throttleTimeMs} ms`);
  other.deliver(apiVersions(9));
  shard.settle();
  assert.equal(splitResponses(other.takeSent()).length, 1, 'other connections continue');
  shard.nowMs += throttleTimeMs - 1;
  shard.settle();
  assert.equal(shard.appendsHere.length, 0);
  shard.memory.diskThrottles.set(0, 0, shard.nowMs);
  shard.nowMs += 1;
  shard.settle();
  assert.equal(socket.isReading, true);
  answerNext(shard.appendsHere, 0, 8);
  shard.settle();
  assert.equal(produceOutcomes(socket.takeSent()).length, 1);
  shard.assertIdle();
});

test('a request may wait for long, but its timer does not outlive it by more than a minute', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const outcomesAfter = (ms: number): number => {
    shard.nowMs += ms;
    shard.settle();
    return produceOutcomes(socket.takeSent()).length;
  };
  socket.deliver(produceFrame(1, [HERE], -1, { timeoutMs: 100_000 }));
  assert.deepEqual([0, 60_000, 39_999, 1].map(outcomesAfter), [0, 0, 0, 1]);
  socket.deliver(produceFrame(2, [THERE], -1, { timeoutMs: 2 ** 30 }));
  shard.settle();
  answerNext(shard.appendsThere, 0, 40);
  assert.deepEqual([0, 60_000].map(outcomesAfter), [1, 0]);
  assert.equal(shard.requests.nextDeadlineMs, Infinity);
});

test('a Produce request with millions of partitions ends its connection', (t) => {
  t.mock.method(ProduceRequestWalker.prototype, 'reset', function (this: ProduceRequestWalker) {
    this.partitionCountTotal = 2_000_001;
    return true;
  });
  const shard = new SmallShard();
  shard.connect().deliver(produceFrame(1, [HERE], 1));
  shard.settle();
  assert.deepEqual(shard.rejections, ['a Produce request that names too many partitions; split it']);
});
