import assert from 'node:assert/strict';
import { patterns } from '../../src/platform/patterns.ts';
import { test } from 'node:test';
import { MetadataFollower } from '../../src/metadata/metadata_follower.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../src/protocol/schema/08_offset_commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../src/protocol/schema/09_offset_fetch.ts';
import { findCoordinatorRequest, findCoordinatorResponse } from '../../src/protocol/schema/10_find_coordinator.ts';
import { deleteTopicsRequest, deleteTopicsResponse } from '../../src/protocol/schema/20_delete_topics.ts';
import { metadataRequest, metadataResponse } from '../../src/protocol/schema/03_metadata.ts';
import { createTopicsRequest, createTopicsResponse } from '../../src/protocol/schema/19_create_topics.ts';
import { Shard } from '../../src/shard/shard.ts';
import type { ShardBoot } from '../../src/shard/shard_boot.ts';
import { resolveNode } from '../config/sources.ts';
import { product } from '../simulation/product.ts';
import type { NodeProgram } from '../simulation/sim_node.ts';
import { SmallCodecs } from '../simulation/ports/small_codecs.ts';
import { SmallNode } from './small_node.ts';

const METADATA = { request: metadataRequest, response: metadataResponse, version: 12 };
const CREATION = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const DELETION = { request: deleteTopicsRequest, response: deleteTopicsResponse, version: 5 };
const FIND = { request: findCoordinatorRequest, response: findCoordinatorResponse, version: 3 };
const COMMIT = { request: offsetCommitRequest, response: offsetCommitResponse, version: 9 };
const FETCH = { request: offsetFetchRequest, response: offsetFetchResponse, version: 7 };
const HIDDEN_MS = 500;
const STORES = 'inter.broker.listener.name=SSL\nssl.keystore.location=/keys\nssl.truststore.location=/trusted';

/** Runs shards that see nothing of what control publishes about the metadata until `HIDDEN_MS` after their start. */
const lateProgram: NodeProgram = {
  startControl: (ports, config, events) => product.startControl(ports, config, events),

  startShard(ports, given) {
    const boot = given as ShardBoot;
    const published = new Int32Array(boot.publishedOffset);
    const publishedOffset = new SharedArrayBuffer(boot.publishedOffset.byteLength);
    const seen = new Int32Array(publishedOffset);
    const shard = new Shard({ ...ports, patterns, codecs: new SmallCodecs() }, { ...boot, publishedOffset });
    const copy = (): void => {
      seen.set(published.subarray(0, 32));
      shard.wake();
      ports.clock.schedule(10, copy);
    };
    ports.clock.schedule(HIDDEN_MS, copy);
  },
};

test('a shard listens without metadata, and opens its partitions when control has announced it', () => {
  const machine = new SmallNode({}, lateProgram);
  const { node, world } = machine;
  assert.ok(world.nowMs < HIDDEN_MS, 'the listeners are open already');
  const describe = () => machine.ask(METADATA, { topics: [{ name: 'orders' }], allowAutoTopicCreation: false });
  assert.deepEqual([describe().topics[0]!.partitions, world.nowMs < HIDDEN_MS], [[], true], 'requests are answered');
  const topic = { name: 'orders', numPartitions: 3, replicationFactor: 1, assignments: [], configs: [] };
  const created = machine.ask(CREATION, { topics: [topic], timeoutMs: 60_000 });
  assert.deepEqual([created.topics[0]!.errorCode, world.nowMs > HIDDEN_MS], [0, true]);
  assert.equal(describe().topics[0]!.partitions.length, 3);

  node.stop();
  machine.runUntil(() => node.state === 'down');
  node.start();
  machine.runUntil(() => node.state === 'up');
  assert.ok(describe().topics[0]!.partitions.every(({ leaderId }) => leaderId === 1));
});

test('a shard closes its early connections if the first metadata has other rules for who gets in', () => {
  for (const isBehind of [false, true]) {
    const machine = new SmallNode(
      {},
      {
        ...lateProgram,
        startShard(ports, given) {
          const boot = given as ShardBoot;
          // Nobody opens the added listener, so it needs no stores.
          const { listeners } = boot.config;
          const added = (clientAuth: string) =>
            resolveNode(`listeners=SSL://127.0.0.1:1\n${STORES}\nssl.client.auth=${clientAuth}`).listeners[0]!;
          const config = { ...boot.config, listeners: [...listeners, added('required')] };
          const earlyListeners = [...listeners, added(isBehind ? 'none' : 'required')];
          lateProgram.startShard(ports, { ...boot, config, earlyListeners });
        },
      },
    );
    const client = machine.connect();
    machine.runUntil(() => machine.world.nowMs > 2 * HIDDEN_MS);
    assert.equal(client.isOpen, !isBehind);
  }
});

test('a coordinator that was slow to apply metadata does not give a new topic the offset of a deleted one', (t) => {
  const machine = new SmallNode({ shards: 2 });
  const { world } = machine;
  const topic = { name: 'orders', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
  const creation = { topics: [topic], timeoutMs: 5000 };
  machine.ask(CREATION, creation);
  machine.ask(FIND, { key: 'a', keyType: 0 });
  world.runFor(1000);
  // Their coordinators are on both shards.
  const groupIds = Array.from({ length: 16 }, (_, number) => `group-${number}`);
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }];
  for (const groupId of groupIds) {
    assert.equal(machine.ask(COMMIT, { groupId, memberId: '', topics }).topics[0]!.partitions[0]!.errorCode, 0);
  }

  const clients = Array.from({ length: 64 }, () => machine.connect());
  const offsets: number[] = [];
  const createAndFetch = (): void => {
    const served: typeof clients = [];
    for (const client of clients) client.send(METADATA, { topics: [] }, () => served.push(client), assert.fail);
    world.spend(50);
    served.pop()!.send(CREATION, creation, () => {}, assert.fail);
    world.spend(50);
    for (const groupId of groupIds) {
      served
        .pop()!
        .send(
          FETCH,
          { groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] },
          (response) => offsets.push(response.topics[0]!.partitions[0]!.committedOffset),
          assert.fail,
        );
    }
    world.spend(50);
  };
  // All that happens while the first shard to see the deletion is still reading it.
  let heldCalls = 0;
  const { catchUp } = MetadataFollower.prototype;
  const slow = t.mock.method(MetadataFollower.prototype, 'catchUp');
  slow.mock.mockImplementationOnce(function (this: MetadataFollower, changes) {
    const problem = catchUp.call(this, changes);
    createAndFetch();
    heldCalls = groupIds.length - offsets.length;
    return problem;
  });
  machine.ask(DELETION, { topicNames: ['orders'], timeoutMs: 5000 });
  machine.runUntil(() => offsets.length === groupIds.length);
  assert.deepEqual(new Set(offsets), new Set([-1]));
  assert.ok(heldCalls > 0, 'a call has waited for the slow shard');
});
