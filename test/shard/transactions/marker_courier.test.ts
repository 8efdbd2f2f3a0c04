import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { HERE, LinkedShard, type ReceivedMarkers } from './linked_shard.ts';

/** Ends the transaction of a producer on partitions of the topic `t`. */
function end(shard: LinkedShard, producer: number, partitions: readonly number[], transactionVersion = 2) {
  const state = { done: 0, coordinatorEpoch: 1 };
  const fixed = { producerId: BigInt(producer), producerEpoch: 3, isCommit: true, transactionVersion };
  const marker = () => ({ ...fixed, coordinatorEpoch: state.coordinatorEpoch });
  const pending = shard.links.markers.send(marker, [{ name: 't', partitions }], () => state.done++);
  assert.equal(state.done, 0);
  return Object.assign(state, { pending });
}

function respond(received: ReceivedMarkers, errorOf: (partition: number) => number = () => 0): void {
  const markers = received.body.markers.map(({ producerId, topics }) => ({
    producerId,
    topics: topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode: errorOf(partitionIndex) })),
    })),
  }));
  received.respond({ markers });
}

/** Returns `producer:partitions` for each marker of each request. */
function contents(requests: readonly ReceivedMarkers[]): string[] {
  return requests.map(({ body }) =>
    body.markers.map(({ producerId, topics }) => `${producerId}:${topics[0]!.partitionIndexes.join()}`).join(' '),
  );
}

test('the markers of a turn take one request for each destination, and nothing is left behind', () => {
  const shard = new LinkedShard();
  const [two, three] = [shard.broker(2), shard.broker(3)];
  shard.topic('t', [HERE, 2, 2, 3]);
  shard.pass(10);
  assert.equal(two.node.sockets.length, 0);
  assert.equal(shard.links.nextMs(), Infinity);
  const [first, second, empty] = [end(shard, 7, [0, 1, 2, 3]), end(shard, 8, [2]), end(shard, 9, [])];
  shard.pass(50);
  assert.deepEqual([contents(two.markers), contents(three.markers)], [['7:1,2 8:2'], ['7:3']]);
  assert.deepEqual(
    shard.writes.map(({ marker }) => marker),
    [{ producerId: 7n, producerEpoch: 3, coordinatorEpoch: 1, isCommit: true, transactionVersion: 2 }],
  );
  respond(two.markers[0]!);
  shard.pass(50);
  assert.deepEqual([first.done, second.done, empty.done], [0, 1, 1]);
  assert.deepEqual(first.pending.remaining(), [{ name: 't', partitions: [3] }]);
  respond(three.markers[0]!);
  shard.pass(2000);
  assert.equal(first.done, 1);
  assert.equal(shard.links.nextMs(), Infinity);
});

test('only what has failed or was left out is repeated, with the present epoch and on another connection', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2, 2, 2]);
  const ending = end(shard, 7, [0, 1, 2]);
  shard.pass(50);
  ending.coordinatorEpoch = 2;
  const partitions = [0, ErrorCode.NOT_ENOUGH_REPLICAS].map((errorCode, partitionIndex) => ({
    partitionIndex,
    errorCode,
  }));
  markers[0]!.respond({ markers: [{ producerId: 7n, topics: [{ name: 't', partitions }] }] });
  shard.pass(50);
  assert.deepEqual(contents(markers), ['7:0,1,2', '7:1,2']);
  assert.equal(markers[1]!.body.markers[0]!.coordinatorEpoch, 2);
  assert.notEqual(markers[1]!.socket, markers[0]!.socket);
  assert.equal(ending.done, 0);
});

test('a response may list the partitions in another order', () => {
  const shard = new LinkedShard();
  const two = shard.broker(2);
  shard.topic('t', [2, 2, 2]);
  const { pending } = end(shard, 7, [0, 1, 2]);
  shard.pass(50);
  const partitions = [2, 0, 1].map((partitionIndex) => ({
    partitionIndex,
    errorCode: partitionIndex === 2 ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.NONE,
  }));
  two.markers[0]!.respond({ markers: [{ producerId: 7n, topics: [{ name: 't', partitions }] }] });
  shard.pass(50);
  assert.deepEqual(pending.remaining(), [{ name: 't', partitions: [2] }]);
});

test('a marker in flight is sent again only to another leader, and then at once', () => {
  const shard = new LinkedShard();
  const [two, three] = [shard.broker(2), shard.broker(3)];
  shard.topic('t', [2]);
  const ending = end(shard, 7, [0]);
  for (const leader of [2, -1, 2]) {
    shard.pass(5000);
    shard.elect('t', 0, leader);
  }
  shard.pass(50);
  assert.equal(two.markers.length, 1);
  shard.elect('t', 0, 3);
  shard.pass(50);
  assert.equal(two.node.closed, 1);
  respond(three.markers[0]!);
  shard.pass(50);
  assert.equal(ending.done, 1);
});

test('a marker of the old protocol goes to a new leader only when its request to the former one has ended', () => {
  const shard = new LinkedShard();
  const [two, three] = [shard.broker(2), shard.broker(3)];
  shard.topic('t', [2]);
  const transaction = end(shard, 7, [0], 0);
  shard.pass(50);
  shard.elect('t', 0, 3);
  shard.pass(20_000);
  assert.deepEqual([three.markers.length, transaction.done], [0, 0]);
  respond(two.markers[0]!, () => ErrorCode.NOT_LEADER_OR_FOLLOWER);
  shard.pass(50);
  respond(three.markers[0]!);
  shard.pass(50);
  assert.equal(transaction.done, 1);
});

test('a marker of the old protocol waits for its response although its topic is deleted', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2]);
  const transaction = end(shard, 7, [0], 0);
  shard.pass(50);
  shard.deleteTopic('t');
  shard.pass(20_000);
  assert.equal(transaction.done, 0);
  respond(markers[0]!, () => ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  shard.pass(1000);
  assert.equal(transaction.done, 1);
});

test('a marker of the old protocol waits for its response although its broker registers anew', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2]);
  const transaction = end(shard, 7, [0], 0);
  shard.pass(50);
  shard.register(2, 'second');
  shard.pass(20_000);
  assert.deepEqual([markers.length, transaction.done], [1, 0]);
  respond(markers[0]!);
  shard.pass(50);
  assert.equal(transaction.done, 1);
});

test('a request to a broker that has restarted is repeated at once', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2]);
  end(shard, 7, [0]);
  shard.pass(50);
  shard.register(2, 'second');
  shard.pass(100);
  assert.equal(markers.length, 2);
});

test('a partition without a leader is a stall, and gets its marker as soon as it has one', () => {
  const shard = new LinkedShard();
  shard.topic('t', [-1, -1]);
  const endings = [end(shard, 7, [0, 1]), end(shard, 8, [0])];
  shard.pass(60_000);
  assert.deepEqual(
    shard.stalls.lasting.map(({ fields }) => fields),
    [{ partitions: 2, first: 't-0, t-1' }],
  );
  shard.elect('t', 0, HERE);
  shard.elect('t', 1, HERE);
  shard.pass(2);
  assert.deepEqual(
    endings.map(({ done }) => done),
    [1, 1],
  );
  shard.pass(1100);
  assert.deepEqual(shard.stalls.lasting, []);
  assert.equal(shard.warnings.length, 1);
  assert.match(shard.warnings[0]!, /have no leader/);
});

test('a new leader is not blamed for the failure of the former one', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [HERE, 2]);
  shard.outcomeOf = () => null;
  end(shard, 7, [0]);
  shard.pass(10_000);
  end(shard, 8, [1]);
  shard.pass(50);
  respond(markers[0]!, () => ErrorCode.KAFKA_STORAGE_ERROR);
  shard.pass(1500);
  shard.elect('t', 1, HERE);
  shard.pass(1000);
  // A stall lists the partitions that wait for the same cause.
  assert.deepEqual(
    shard.stalls.lasting.map(({ fields }) => fields['first']),
    ['t-0, t-1'],
  );
});

test('a partition is gone only by current metadata, and one that was never seen only after a while', () => {
  const shard = new LinkedShard();
  const early = end(shard, 7, [0]);
  shard.pass(500);
  shard.topic('t', [HERE, -1]);
  const [deleted, unknown] = [end(shard, 8, [1]), end(shard, 9, [2])];
  shard.pass(10);
  assert.deepEqual([early.done, shard.writes.length], [1, 1]);
  shard.deleteTopic('t');
  shard.pass(10);
  assert.deepEqual([deleted.done, unknown.done], [1, 0]);
  shard.isMetadataCurrent = false;
  shard.pass(3000);
  assert.equal(unknown.done, 0);
  shard.isMetadataCurrent = true;
  shard.pass(1000);
  assert.equal(unknown.done, 1);
});

test('a broker without the API, or without the listener, gets its markers once it has them', () => {
  const shard = new LinkedShard();
  const old = shard.broker(2);
  const api = old.apis.get(ApiKey.WriteTxnMarkers)!;
  old.apis.delete(ApiKey.WriteTxnMarkers);
  shard.register(2, 'first', 'OTHER');
  shard.topic('t', [2]);
  const ending = end(shard, 7, [0]);
  shard.pass(10_000);
  shard.register(2);
  shard.pass(60_000);
  assert.deepEqual(
    shard.warnings.map((line) => /listener of that name|upgrade/.exec(line)?.[0]),
    ['listener of that name', 'upgrade'],
  );
  old.apis.set(ApiKey.WriteTxnMarkers, api);
  for (const socket of old.node.sockets) socket.destroy();
  shard.pass(2000);
  respond(old.markers[0]!);
  shard.pass(50);
  assert.equal(ending.done, 1);
});

test('a fenced coordinator goes on until it cancels, and a newer producer epoch counts as done', () => {
  const shard = new LinkedShard();
  shard.topic('t', [HERE, HERE]);
  shard.outcomeOf = (partition) =>
    [ErrorCode.TRANSACTION_COORDINATOR_FENCED, ErrorCode.INVALID_PRODUCER_EPOCH][partition]!;
  const [fenced, overtaken] = [end(shard, 7, [0]), end(shard, 8, [1])];
  shard.pass(10_000);
  assert.deepEqual([fenced.done, overtaken.done], [0, 1]);
  assert.deepEqual(
    shard.warnings.map((line) => /newer \w+/.exec(line)?.[0]),
    ['newer epoch', 'newer transaction'],
  );
  const { length } = shard.writes;
  assert.ok(length > 20 && length < 40, `${length} attempts`);
  fenced.pending.cancel();
  shard.outcomeOf = () => 0;
  shard.pass(2000);
  assert.deepEqual([shard.writes.length, fenced.done, shard.stalls.lasting], [length, 0, []]);
});

test('a partition that does not commit delays other transactions once, by half a second', () => {
  const shard = new LinkedShard();
  shard.topic('t', [HERE, HERE]);
  shard.outcomeOf = (partition) => (partition === 0 ? null : 0);
  const [stuck, beside] = [end(shard, 1, [0]), end(shard, 2, [1])];
  shard.pass(510);
  assert.deepEqual([stuck.done, beside.done], [0, 1]);
  const [alsoStuck, later] = [end(shard, 3, [0]), end(shard, 4, [1])];
  shard.pass(2);
  assert.deepEqual([alsoStuck.done, later.done], [0, 1]);
});

test('a marker that takes long to be committed at each attempt succeeds in the end', () => {
  for (const [commitMs, attempts] of [
    [1000, 2],
    [10_000, 3],
  ] as const) {
    const shard = new LinkedShard();
    shard.topic('t', [HERE]);
    shard.outcomeOf = () => null;
    const ending = end(shard, 7, [0]);
    for (let at = 0; at < attempts; at++) {
      while (shard.writes.length <= at) shard.pass(100);
      if (at < attempts - 1) continue;
      shard.pass(commitMs);
      shard.writes[at]!.settle(0);
    }
    shard.pass(2);
    assert.deepEqual([ending.done, shard.writes.length], [1, attempts]);
  }
});

test('later markers pass requests on which a broker waits, and gather while all connections are busy', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2, 2]);
  for (let producer = 1; producer <= 6; producer++) {
    end(shard, producer, [0]);
    shard.pass(50);
  }
  assert.equal(new Set(markers.map(({ socket }) => socket)).size, 4);
  respond(markers[3]!);
  shard.pass(2000);
  assert.deepEqual(contents(markers), ['1:0', '2:0', '3:0', '4:0', '5:0 6:0']);
  respond(markers[4]!, () => ErrorCode.INVALID_PRODUCER_EPOCH);
  shard.pass(50);
  end(shard, 7, [0]);
  end(shard, 8, [1]);
  shard.pass(50);
  assert.deepEqual(contents(markers.slice(5)).toSorted(), ['7:0', '8:1']);
});

test('two transactions of one producer do not share a request', () => {
  const shard = new LinkedShard();
  const { markers } = shard.broker(2);
  shard.topic('t', [2]);
  end(shard, 7, [0]);
  end(shard, 7, [0]);
  shard.pass(50);
  assert.deepEqual(contents(markers), ['7:0', '7:0']);
});

test('100,000 partitions get one marker each, a bounded number in each turn', () => {
  const shard = new LinkedShard();
  const partitions = Array.from({ length: 100_000 }, (_, partition) => partition);
  shard.topic(
    't',
    partitions.map(() => HERE),
  );
  const ending = end(shard, 7, partitions);
  shard.links.tick(0);
  assert.equal(shard.writes.length, 768);
  // A short turn follows each long one, for the requests that have come meanwhile.
  const afterTurns = [1, 2].map(() => {
    shard.links.takeAnswers(0);
    shard.links.tick(0);
    return shard.writes.length;
  });
  assert.deepEqual(afterTurns, [768, 2 * 768]);
  shard.pass(100);
  assert.deepEqual([ending.done, shard.writes.length], [1, 100_000]);
});

for (const event of ['has been silent', 'has restarted']) {
  test(`no marker takes an earlier connection to a broker that ${event}`, () => {
    const shard = new LinkedShard();
    const { markers } = shard.broker(2);
    shard.topic('t', [2]);
    end(shard, 7, [0]);
    for (const errorCode of [ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.NONE]) {
      shard.pass(50);
      respond(markers.at(-1)!, () => errorCode);
    }
    shard.pass(50);
    const earlier = markers.map(({ socket }) => socket);
    if (event === 'has restarted') shard.register(2, 'second');
    end(shard, 8, [0]);
    shard.pass(event === 'has restarted' ? 100 : 36_000);
    assert.ok(!earlier.includes(markers.at(-1)!.socket));
  });
}
