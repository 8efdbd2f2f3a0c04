import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stalls } from '../../../src/base/stalls.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { ClusterWatch } from '../../../src/control/status/cluster_watch.ts';
import { MetadataImage } from '../../../src/metadata/metadata_image.ts';
import { privatePartitions } from '../../../src/metadata/partition_store.ts';
import type { PartitionValues } from '../../../src/shared-memory/partition_columns.ts';
import { SimClock, WallTime } from '../../simulation/ports/sim_clock.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { SimLog } from '../../simulation/ports/sim_log.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';
import { World } from '../../simulation/ports/world.ts';

class Watched {
  readonly #world = new World(1);
  readonly #clock = new SimClock(new SimThread(this.#world, 'control'), new WallTime(this.#world));
  readonly #partitions = privatePartitions(16);
  readonly #metadata = { image: new MetadataImage(simKernels, this.#partitions.store), appliedOffset: 0 };
  readonly log = new SimLog(this.#world, 'node');
  readonly stalls = new Stalls(this.log, this.#clock);
  /** For how long this node, broker 1, has exceeded its quota as a leader. */
  exceededMs = 0;
  readonly #watch = new ClusterWatch({
    nodeId: 1,
    quotas: {
      leader: { appliesTo: () => true, exceededMs: () => this.exceededMs },
      follower: { appliesTo: () => true, exceededMs: () => Infinity },
    },
    metadata: this.#metadata,
    columns: this.#partitions.columns,
    brokerListener: 'INSIDE',
    stalls: this.stalls,
    log: this.log,
  });

  register(brokerId: number, inside: string, local: string, fenced = false): void {
    const endPoints = [
      { name: 'INSIDE', host: inside, port: 9092, securityProtocol: 0 },
      { name: 'LOCAL', host: local, port: 9094, securityProtocol: 0 },
    ];
    const others = {
      features: [],
      rack: null,
      inControlledShutdown: false,
      isMigratingZkBroker: false,
      logDirs: [],
      cordonedLogDirs: null,
    };
    this.#metadata.image.cluster.registerBroker({
      brokerId,
      brokerEpoch: 1,
      incarnationId: ZERO_UUID,
      endPoints,
      fenced,
      ...others,
    });
    this.#look();
  }

  /** Adds a topic with one partition, which by default has no leader. */
  addTopic(name: string, id: string, state: Partial<PartitionValues> = {}): void {
    const { image } = this.#metadata;
    const topic = image.addTopic(name, id);
    const lists = { isr: [], eligibleLeaderReplicas: [2], lastKnownElr: [], addingReplicas: [], removingReplicas: [] };
    const epochs = { leaderEpoch: 1, partitionEpoch: 1, leaderRecoveryState: 0 };
    const values = { leader: -1, replicas: [1, 2], directories: [ZERO_UUID, ZERO_UUID], ...lists, ...epochs, ...state };
    topic.addPartition(0, image.partitions.put(topic, 0, values));
    this.#look();
  }

  #look(): void {
    this.#metadata.appliedOffset++;
    this.wait();
  }

  wait(): void {
    this.#watch.tick(this.#clock.monotonicMs());
    this.#world.runFor(6000);
  }
}

test('brokers with the same address between brokers are a stall, until one of them is fenced', () => {
  const watched = new Watched();
  watched.register(1, 'kafka', 'one');
  watched.register(2, 'Kafka', 'two');
  assert.deepEqual(
    watched.stalls.lasting.map(({ fields }) => fields),
    [{ address: 'kafka:9092', listener: 'INSIDE', brokers: '1, 2' }],
  );
  watched.register(2, 'Kafka', 'two', true);
  assert.deepEqual(watched.stalls.lasting, []);
});

test('the same address of another listener gets one warning, and is no stall', () => {
  const watched = new Watched();
  for (const id of [1, 2, 3]) watched.register(id, `kafka${id}`, 'localhost');
  assert.deepEqual(
    watched.log.lines.map(({ fields }) => fields),
    [{ address: 'localhost:9094', listener: 'LOCAL', brokers: '1, 2' }],
  );
  assert.deepEqual(watched.stalls.lasting, []);
});

test('partitions of coordinators without a leader are a stall of their own, which names the broker with the records', () => {
  const watched = new Watched();
  watched.addTopic('__consumer_offsets', 'AAAAAAAAAAAAAAAAAAAAEA');
  watched.addTopic('orders', 'AAAAAAAAAAAAAAAAAAAAIA');
  watched.addTopic('__transaction_state', 'AAAAAAAAAAAAAAAAAAAAMA');
  assert.match(watched.log.lines[0]!.message, /consumer groups/);
  assert.match(watched.log.lines[2]!.message, /the transactions that they store/);
  assert.deepEqual(
    watched.log.lines.map(({ fields }) => fields),
    [
      { partitions: 1, first: '__consumer_offsets-0', brokers: '2' },
      { partitions: 1, first: 'orders-0', brokers: '2' },
      { partitions: 1, first: '__transaction_state-0', brokers: '2' },
    ],
  );
});

test('a stall of partitions without a leader names the running brokers apart from those to start', () => {
  const watched = new Watched();
  const lasting = (): unknown[] => watched.stalls.lasting.map(({ fields }) => fields);
  watched.register(1, 'one', 'one');
  watched.register(2, 'two', 'two', true);
  watched.addTopic('orders', 'AAAAAAAAAAAAAAAAAAAAIA', { lastKnownElr: [1] });
  assert.deepEqual(lasting(), [{ partitions: 1, first: 'orders-0', brokers: '2', alreadyRunning: '1' }]);
  watched.register(2, 'two', 'two');
  assert.deepEqual(lasting(), [{ partitions: 1, first: 'orders-0', alreadyRunning: '1, 2' }]);
});

test('a reassignment is a stall while it waits for a broker that is down, or for a throttle that is far too low', () => {
  const watched = new Watched();
  const lasting = (): unknown[] => watched.stalls.lasting.map(({ fields }) => fields);
  watched.register(1, 'one', 'one');
  watched.register(2, 'two', 'two', true);
  const led = { leader: 1, isr: [1], eligibleLeaderReplicas: [] };
  watched.addTopic('moved', 'AAAAAAAAAAAAAAAAAAAAEA', { ...led, addingReplicas: [2], removingReplicas: [1] });
  watched.addTopic('lowered', 'AAAAAAAAAAAAAAAAAAAAIA', { ...led, removingReplicas: [1] });
  watched.addTopic('stays', 'AAAAAAAAAAAAAAAAAAAAMA', led);
  const tally = { partitions: 2, first: 'moved-0, lowered-0' };
  assert.deepEqual(lasting(), [{ ...tally, down: '2' }]);
  watched.register(2, 'two', 'two');
  watched.exceededMs = 10_000;
  watched.wait();
  assert.deepEqual(lasting(), []);
  watched.exceededMs = 100_000;
  watched.wait();
  assert.deepEqual(lasting(), [{ ...tally, setting: 'leader.replication.throttled.rate', waitSeconds: 100 }]);
});
