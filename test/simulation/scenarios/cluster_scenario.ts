import assert from 'node:assert/strict';
import type { PartitionValues } from '../../../src/shared-memory/partition_columns.ts';
import { checkQueue } from '../checkers/checkers.ts';
import { ClusterNodes } from '../cluster_nodes.ts';
import { ClusterWorkload } from '../clients/cluster_workload.ts';
import { steadyDisk } from '../ports/disk_faults.ts';
import { InSyncReplicas } from '../checkers/in_sync_replicas.ts';
import { Internet } from '../ports/internet.ts';
import { MetadataTruth } from '../checkers/metadata_truth.ts';
import { product, roomySettings, type NodeSettings } from '../product.ts';
import { areInSync, describeLaggards, differingReplicas } from '../checkers/replica_comparison.ts';
import type { SimNode } from '../sim_node.ts';
import { World } from '../ports/world.ts';

export interface ScenarioOptions {
  readonly settings?: Partial<NodeSettings>;
  /** Number of partitions of the topic. Each has a replica on every broker. */
  readonly partitions?: number;
  /** Whether a node of its own is the only controller. Otherwise each of the three brokers is a controller, too. */
  readonly hasOwnController?: boolean;
  /** Whether a client creates and deletes another topic again and again, always with the same name. */
  readonly hasTopicCycle?: boolean;
  /** `replica.lag.time.max.ms` */
  readonly lagMsMax?: number;
  /** `min.insync.replicas`, 2 if left out. */
  readonly minInSyncReplicas?: number;
  /** Whether the metadata log names the voters, and not the configuration. */
  readonly namesVoters?: boolean;
  /** Further lines of each start file. */
  readonly lines?: readonly string[];
  /** Called with each node before its first start. */
  readonly prepare?: (node: SimNode) => void;
}

const BROKERS = 3;
const TOPIC = 'scenario';
const SEED = 1;
/** Longest simulated time until something happens that a scenario waits for. */
const PATIENCE_MS = 120_000;

/**
 * Three brokers with one topic and clients that use it all the time. Unlike a suite, a scenario chooses what fails and
 * when, and what must happen then.
 */
export class ClusterScenario implements Disposable {
  readonly world = new World(SEED);
  readonly internet = new Internet(this.world);
  readonly nodes: ClusterNodes;
  /** The nodes that are brokers. */
  readonly brokers: readonly SimNode[];
  readonly truth: MetadataTruth;
  readonly workload: ClusterWorkload;
  readonly #ends: readonly (() => void)[];

  constructor(options: ScenarioOptions = {}) {
    const { settings = {}, partitions = 1, hasOwnController = false, hasTopicCycle = false, lagMsMax = 1000 } = options;
    const { minInSyncReplicas = 2, lines = [], namesVoters = false } = options;
    const { world, internet } = this;
    const voters = hasOwnController ? 1 : BROKERS;
    this.nodes = new ClusterNodes(world, internet, voters, hasOwnController ? BROKERS : 0, {
      settings: { ...roomySettings, shards: 1, ...settings },
      lines: [
        `min.insync.replicas=${minInSyncReplicas}`,
        `replica.lag.time.max.ms=${lagMsMax}`,
        'broker.session.timeout.ms=3000',
        ...lines,
      ],
      namesVoters,
      programOf: () => product,
      rolesOf: (at) => (hasOwnController ? [at === 0 ? 'controller' : 'broker'] : ['broker', 'controller']),
    });
    // A disk that is slow or nearly full would be a second fault.
    for (const { disk } of this.nodes.all) {
      disk.options = { ...steadyDisk, logDirs: disk.options.logDirs };
    }
    this.brokers = this.nodes.all.filter(({ isBroker }) => isBroker);
    const names = this.brokers.map(({ host }) => host.name);
    this.workload = new ClusterWorkload(world, internet, names, {
      topics: [{ name: TOPIC, partitions, replicas: BROKERS, configs: [] }],
      producers: [
        { ...PRODUCER, number: 0, isIdempotent: true, acks: -1 },
        { ...PRODUCER, number: 1, isIdempotent: false, acks: 1 },
      ],
      consumers: [CONSUMER],
      cycleReplicas: hasTopicCycle ? BROKERS : 0,
    });
    this.truth = new MetadataTruth(world, this.nodes.all, this.nodes.voters, roomySettings.partitionsMax);
    this.#ends = [this.truth.watch(), new InSyncReplicas(world, this.nodes.all, this.truth, minInSyncReplicas).watch()];
    for (const node of this.nodes.all) options.prepare?.(node);
    for (const node of this.nodes.all) node.start();
    this.until('all nodes run', () => this.nodes.areUp);
    assert.equal(this.workload.begin(), null);
    this.served();
  }

  /** Number of records that were acknowledged so far. */
  get acknowledged(): number {
    return this.workload.producers.reduce((sum, producer) => sum + producer.acknowledged, 0);
  }

  /** The committed state of a partition. */
  partition(index = 0): PartitionValues {
    return this.truth.partitions().get(nameOf(index))!;
  }

  /** Returns a broker by its node id. */
  broker(nodeId: number): SimNode {
    return this.nodes.all[nodeId - 1]!;
  }

  /** The directory of a partition's replica, in one of the log directories of its node. */
  static directory(dataDirectory: string, index = 0): string {
    return `${dataDirectory}/${nameOf(index)}`;
  }

  until(what: string, holds: () => boolean, patienceMs = PATIENCE_MS): void {
    const isOver = (): boolean => this.world.violations.length > 0 || holds();
    assert.ok(this.world.runUntil(isOver, patienceMs), `${what}: ${this.nodes.describe()}`);
    assert.deepEqual(this.world.violations, []);
  }

  /** Waits until each partition has accepted records from now on. */
  served(): void {
    const wanted = this.acknowledged + 100;
    this.until('records are acknowledged', () => this.acknowledged >= wanted);
  }

  /** Everybody must be served again. Checks all that clients were told, and that all replicas are equal. */
  finish(): void {
    const { world, workload, truth, nodes } = this;
    for (const node of nodes.all) if (node.state === 'down') node.start();
    this.until('all nodes run', () => nodes.areUp);
    assert.deepEqual(workload.finish(), []);
    this.until('replicas are in sync', () => areInSync(truth));
    assert.equal(describeLaggards(truth), '');
    this.until('replicas are equal', () => differingReplicas(nodes, truth).length === 0);
    assert.deepEqual(checkQueue(workload.history, { acknowledgedSurvives: true, finalCatchUp: true }), []);
    assert.deepEqual(world.violations, []);
  }

  [Symbol.dispose](): void {
    for (const end of this.#ends.toReversed()) end();
  }
}

function nameOf(partition: number): string {
  return `${TOPIC}-${partition}`;
}

const PRODUCER = {
  version: 11,
  unresolvedMax: 5,
  recordsPerBatch: 5,
  patternBytesMax: 100,
  pauseMsMax: 50,
  timeoutMs: 5000,
  batchesMax: Number.MAX_SAFE_INTEGER,
  restartChance: 0,
  hangUpChance: 0,
};
const CONSUMER = {
  number: 0,
  version: 17,
  maxWaitMs: 100,
  minBytes: 1,
  maxBytes: 1_000_000,
  partitionMaxBytes: 100_000,
  pauseMsMax: 50,
  rewindChance: 0,
};
