import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { Connection } from '../../../src/shard/network/connection.ts';
import { TLS_FAILED } from '../../../src/port/tls.ts';
import { apiVersionsRequest } from '../../../src/protocol/schema/18_api_versions.ts';
import { FetchMachine } from '../../api/fetch/fetch_machine.ts';
import { answerNext, frameOf, HERE, produceFrame, SmallShard, splitResponses } from '../small_shard.ts';

const SECOND = 1000;
const apiVersions = (correlationId: number): Uint8Array => frameOf(apiVersionsRequest, 0, correlationId, {});
const BAD_SIZE = Uint8Array.of(0x7f, 0xff, 0xff, 0xff);

test('a connection that ends reads what the client still sends, because unread bytes would cause a reset', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.isFull = true;
  socket.deliver(apiVersions(1));
  shard.settle();
  socket.deliver(BAD_SIZE);
  shard.settle();
  assert.equal(socket.hasEnded, false, 'the response before comes first');
  socket.drain();
  shard.settle();
  assert.deepEqual([socket.hasEnded, socket.isDestroyed], [true, false]);
  assert.equal(splitResponses(socket.takeSent()).length, 1);
  for (let seconds = 0; seconds < 10; seconds++) {
    socket.deliver(new Uint8Array(100_000));
    shard.nowMs += 0.9 * SECOND;
    shard.settle();
  }
  assert.equal(socket.isDestroyed, false);
  shard.nowMs += 2 * SECOND;
  shard.settle();
  assert.equal(socket.isDestroyed, true, 'the client sends nothing more and does not close its side');
  socket.close();
  shard.assertIdle();
});

test('a connection that ends waits while TLS holds its last response, but not for ever', () => {
  const shard = new SmallShard();
  const [halfClosed, refused] = [0, 1].map(() => Object.assign(shard.connect(), { holdsWrittenBytes: true }));
  const afterSeconds = (seconds: number): boolean[] => {
    shard.nowMs += seconds * SECOND;
    shard.settle();
    return [halfClosed!.isDestroyed, refused!.isDestroyed];
  };
  for (const socket of [halfClosed!, refused!]) socket.deliver(apiVersions(1));
  halfClosed!.events!.ended();
  refused!.deliver(BAD_SIZE);
  shard.settle();
  assert.deepEqual(afterSeconds(10), [false, false]);
  refused!.holdsWrittenBytes = false;
  assert.deepEqual(afterSeconds(1), [false, true]);
  assert.deepEqual(afterSeconds(20), [true, true]);
});

test('a client is closed at once if its first Produce with acks=0 is refused, because it may never read', () => {
  const withAcks = (acks: number, spoil: (frame: DataView) => void): boolean => {
    const shard = new SmallShard();
    const socket = shard.connect();
    const frame = produceFrame(1, [HERE], acks).slice();
    spoil(new DataView(frame.buffer, frame.byteOffset));
    socket.deliver(frame);
    shard.settle();
    return socket.isDestroyed;
  };
  const tooLarge = (frame: DataView): void => frame.setInt32(0, 0x7fff_ffff);
  const unknownVersion = (frame: DataView): void => frame.setInt16(6, 99);
  for (const spoil of [tooLarge, unknownVersion]) {
    assert.deepEqual([withAcks(0, spoil), withAcks(1, spoil)], [true, false]);
  }
});

test('after rejected records with acks=0, a connection is served while an earlier request waits, but only briefly', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE], 0));
  socket.deliver(produceFrame(2, [HERE], 0));
  shard.settle();
  const stuck = shard.appendsHere.splice(0, 1);
  answerNext(shard.appendsHere, ErrorCode.NOT_LEADER_OR_FOLLOWER, -1);
  socket.deliver(produceFrame(3, [HERE], 0));
  shard.settle();
  assert.deepEqual([shard.appendsHere.length, socket.isDestroyed], [1, false]);
  shard.nowMs += 2 * SECOND;
  shard.settle();
  assert.ok(socket.isDestroyed);
  assert.deepEqual(shard.rejections, ['records with acks=0 that were rejected with NOT_LEADER_OR_FOLLOWER']);
  answerNext(stuck, 0, 7);
});

test('a connection that was cut stays as long as its queue drains', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  for (const id of [1, 3]) {
    socket.deliver(produceFrame(id, [HERE], 0));
    socket.deliver(apiVersions(id + 1));
  }
  shard.settle();
  (socket.events as Connection).cut('a test');
  const isOpenAfter = (ms: number): boolean => {
    shard.nowMs += ms;
    shard.settle();
    return !socket.isDestroyed;
  };
  (socket.events as Connection).rejectedWithoutAcks(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  isOpenAfter(900);
  answerNext(shard.appendsHere, 0, 7);
  assert.deepEqual([isOpenAfter(0), isOpenAfter(900), isOpenAfter(2 * SECOND)], [true, true, false]);
});

test('a client that has had a response since its records with acks=0 gets an orderly end, but a short one', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(produceFrame(1, [HERE], 0));
  socket.deliver(apiVersions(2));
  shard.settle();
  answerNext(shard.appendsHere, 0, 7);
  shard.settle();
  shard.connections.stopReading();
  assert.deepEqual([socket.hasEnded, socket.isDestroyed], [true, false]);
  for (let step = 0; step < 4; step++) {
    socket.deliver(produceFrame(3, [HERE], 0));
    shard.nowMs += SECOND / 2;
    shard.settle();
    if (socket.isDestroyed) return;
  }
  assert.fail('its further records are discarded for two seconds');
});

test('a client that never stops sending is closed after half a minute', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  socket.deliver(BAD_SIZE);
  shard.settle();
  const startMs = shard.nowMs;
  while (!socket.isDestroyed) {
    assert.ok(shard.nowMs < startMs + 60 * SECOND);
    socket.deliver(new Uint8Array(1000));
    shard.nowMs += SECOND / 2;
    shard.settle();
  }
  assert.ok(shard.nowMs >= startMs + 30 * SECOND, `after ${shard.nowMs - startMs} ms`);
});

test('a stop answers what was received, then reads on until clients close their side', () => {
  const shard = new SmallShard();
  const socket = shard.connect();
  const idle = shard.connect();
  socket.deliver(produceFrame(1, [HERE], 1));
  // The beginning of another request.
  socket.deliver(produceFrame(2, [HERE], 1, { bytes: 50_000 }).subarray(0, 30_000));
  shard.settle();
  shard.connections.stopReading();
  assert.deepEqual([socket.isReading, socket.hasEnded, idle.hasEnded], [false, false, true]);
  answerNext(shard.appendsHere, 0, 7);
  shard.settle();
  assert.equal(splitResponses(socket.takeSent()).length, 1);
  assert.deepEqual([socket.isReading, socket.hasEnded, socket.isDestroyed], [true, true, false]);
  socket.deliver(produceFrame(3, [HERE], 1));
  shard.settle();
  assert.equal(shard.appendsHere.length, 0);
  const before = shard.wakes;
  socket.close();
  idle.close();
  assert.ok(shard.wakes > before, 'the stop learns of it without polling');
  assert.equal(shard.connections.size, 0);
  shard.assertIdle();
});

test('a waiting fetch is answered at once when its client has closed its side', () => {
  const fetches = new FetchMachine(12);
  const asked = [{ topic: 0, partition: 0, fetchOffset: 0 }];
  assert.equal(fetches.fetch({ id: 0, epoch: -1 }, asked, [], { maxWaitMs: 15_000 }), null);
  const before = fetches.shard.wakes;
  fetches.socket.events!.ended();
  assert.ok(fetches.shard.wakes > before, 'a sleeping shard must be woken for the response');
  fetches.shard.settle();
  assert.notEqual(fetches.takeResponse(), null);
});

test('an error of TLS counts as a failed login only during the handshake', () => {
  const shard = new SmallShard();
  const [early, late] = [shard.connect(), shard.connect()];
  late.tls = { peerSubject: null, channelBinding: () => new Uint8Array(0) };
  early.events!.closed(TLS_FAILED, 'no shared cipher');
  late.events!.closed(TLS_FAILED, 'bad record type');
  assert.deepEqual(shard.rejections, ['TLS has failed: bad record type']);
});
