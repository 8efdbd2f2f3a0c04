import { ByteReader } from '../../../src/base/bytes.ts';
import { isPrepared } from '../../../src/coordinator/transaction/transaction.ts';
import { TransactionFormat, type TransactionRecord } from '../../../src/coordinator/transaction/transaction_records.ts';
import { isCoordinatorTopic, TRANSACTIONS_TOPIC } from '../../../src/metadata/topic_image.ts';
import { BitRot } from '../bit_rot.ts';
import type { Finding } from '../checkers/checkers.ts';
import { MetadataTruth } from '../checkers/metadata_truth.ts';
import { areInSync, describeLaggards } from '../checkers/replica_comparison.ts';
import { storedBatches } from '../checkers/stored_batches.ts';
import { ClusterClient } from '../clients/cluster_client.ts';
import { History } from '../checkers/history.ts';
import { ClusterNodes } from '../cluster_nodes.ts';
import { PAUSE_MS_MAX } from '../fault_plan.ts';
import { LeaderFaults } from '../leader_faults.ts';
import { Internet, type SimHost } from '../ports/internet.ts';
import { SimClock, WallTime } from '../ports/sim_clock.ts';
import { simKernels } from '../ports/sim_kernels.ts';
import { SimNetwork } from '../ports/sim_network.ts';
import { SimThread } from '../ports/sim_thread.ts';
import type { World } from '../ports/world.ts';
import { logDirs, product } from '../product.ts';
import type { Suite, SuiteOutcome } from '../run.ts';
import type { SimNode } from '../sim_node.ts';
import { faultsOfLeader, faultsOfReplica, restart } from '../suites/brokers.ts';
import { Application } from './application.ts';
import { bytesOf, type Batch } from './batches.ts';
import { CommittedLogs, type CommittedLog } from './committed_logs.ts';
import { beginIdsAt } from './decisions.ts';
import { stableOffsets } from './group_member.ts';
import { damageTransactionIndex } from './index_damage.ts';
import { Ledger } from './ledger.ts';
import { Operator } from './operator.ts';
import { drawOptions, type RunOptions } from './options.ts';
import { Reader } from './reader.ts';
import { ClientProcess, type Proxy, type Script } from './script.ts';
import type { Stage } from './stage.ts';
import { INPUT, PARTITIONS, RECENT } from './topics.ts';

export const transactionsSuite: Suite = {
  name: 'transactions',
  title: 'transactions across brokers are seen whole or not at all, and all end, whatever fails (I2, I4, I6, I7, I17)',
  run: (world) => new TransactionRun(world, drawOptions(world)).run(),
};

/** Time limit for each step before and after the faults. */
const PATIENCE_MS = 120_000;
/** How long after its time-out a transaction may still be open in a healthy cluster. A process may be paused at first. */
const GRACE_MS = PAUSE_MS_MAX + 5000;
/** After these faults, a connection can be dead without a sign. Brokers wait up to `SILENCE_MS` for a response on it. */
const SILENT_FAULTS = /cut|partition|power/;
const SILENCE_MS = 35_000;

/** What another suite does to the cluster while the clients work. `spawn` returns a client on a new machine. */
export type Trouble = (stage: Stage, nodes: ClusterNodes, spawn: (name: string) => ClientProcess) => void;

export class TransactionRun {
  readonly #world: World;
  readonly #options: RunOptions;
  readonly #trouble: Trouble | undefined;
  readonly #internet: Internet;
  readonly #nodes: ClusterNodes;
  readonly #stage: Stage;
  readonly #proxy: Proxy;
  readonly #applications: readonly Application[];
  /** The only node that loses power or has a bad disk. */
  readonly #unlucky: SimNode | null;
  readonly #leaderFaults: LeaderFaults;
  readonly #clientHosts: SimHost[] = [];
  readonly #counts: Record<string, number> = {};
  #ambushesLeft = 0;
  #rot: BitRot | null = null;

  constructor(world: World, options: RunOptions, trouble?: Trouble) {
    const { voters, observers, settings, lines, hasBadDisk } = options;
    this.#world = world;
    this.#options = options;
    this.#trouble = trouble;
    this.#internet = new Internet(world, options.network);
    const nodes = new ClusterNodes(world, this.#internet, voters, observers, {
      settings,
      lines,
      isBrisk: options.isBrisk,
      programOf: () => product,
      rolesOf: (at) => (at < voters ? ['broker', 'controller'] : ['broker']),
    });
    this.#nodes = nodes;
    for (const { wall } of options.areClocksSet ? nodes.all : []) {
      wall.jump(new WallTime(world).nowMs() - wall.nowMs());
      wall.jumpedMs = 0;
    }
    const truth = new MetadataTruth(world, nodes.all, nodes.voters, settings.partitionsMax);
    const count = (event: string): void => void (this.#counts[event] = (this.#counts[event] ?? 0) + 1);
    const logs = new CommittedLogs(world, truth);
    logs.committed = (log, batch, node) => {
      if (log.topic !== TRANSACTIONS_TOPIC) return;
      for (const state of statesIn(batch)) this.#noteState(state);
      this.#ambush(batch, node);
    };
    logs.appended = (log, batch, node) => {
      if (log.topic === TRANSACTIONS_TOPIC) this.#ambush(batch, node);
    };
    this.#stage = { world, truth, logs, ledger: new Ledger(count), hasBadDisk, isCalm: false, count };
    this.#proxy = { client: this.#machine('proxy')(), chance: options.holdChance, held: 0 };
    this.#applications = options.applications.map((application) => {
      const client = this.#machine(application.id);
      return new Application(this.#stage, application, () => new ClientProcess(client(), this.#proxy));
    });
    // With a bad disk, the rebuild of an index may meet damaged records at any start.
    for (const node of hasBadDisk ? [] : nodes.all) {
      node.starting = () => {
        if (node.starts % 2 === 1 && damageTransactionIndex(node)) count('transaction index damaged');
      };
    }
    const unlucky = hasBadDisk || options.losesPower ? world.random.pick(nodes.all) : null;
    this.#unlucky = unlucky;
    this.#leaderFaults = new LeaderFaults(world, this.#internet, nodes, truth, (node) => faultsOfLeader(node, unlucky));
  }

  run(): SuiteOutcome {
    const { truth, logs } = this.#stage;
    const nodes = this.#nodes;
    const ends = [truth.watch(), logs.watch(), beginIdsAt(this.#options.firstEpoch)];
    const steps = [this.#begin, this.#suffer, this.#heal, this.#awaitEnds, this.#healAgain, this.#serve, this.#audit];
    let findings: Finding[] = [];
    try {
      for (const step of steps) if (findings.length + this.#world.violations.length === 0) findings = step.call(this);
    } finally {
      for (const end of ends.toReversed()) end();
    }
    return {
      options: { ...this.#options },
      findings: [...findings, ...nodes.unexpectedExits()],
      counts: { ...this.#counts, ...nodes.struck(), ...this.#leaderFaults.struck },
    };
  }

  #begin(): Finding[] {
    const { replicas, level } = this.#options;
    for (const node of this.#nodes.all) node.start();
    const process = this.#process('founder');
    const operator = new Operator(this.#stage, process, replicas);
    const prepare = function* (): Script {
      yield* operator.createTopics();
      if (level !== 2) yield* operator.setLevel(level);
      // This creates the topic of the groups.
      yield* stableOffsets(process);
    };
    if (this.#until(() => this.#nodes.areUp) && this.#complete(process, prepare())) return [];
    return [{ rule: 'I17 no topics', detail: this.#nodes.describe() }];
  }

  #suffer(): Finding[] {
    const world = this.#world;
    const nodes = this.#nodes;
    const { durationMs, faultsMax, replicas, tasks, hasBadDisk, strikesLeaders, ambushes } = this.#options;
    const { truth, ledger } = this.#stage;
    const operator = this.#process('operator');
    const consumer = this.#process('consumer');
    for (const application of this.#applications) application.start();
    // Otherwise the faults of most runs would meet no transaction.
    const hasCommitted = (): boolean => ledger.transactions.some(({ commit }) => commit === 'acknowledged');
    if (world.random.chance(0.9)) world.runUntil(hasCommitted, 5000);
    consumer.run(this.#consume(consumer));
    operator.run(new Operator(this.#stage, operator, replicas).work(tasks));
    for (const node of nodes.all) {
      nodes.schedule(node, faultsOfReplica(node, this.#unlucky), faultsMax, durationMs, this.#clientHosts);
    }
    if (strikesLeaders) this.#leaderFaults.begin();
    this.#ambushesLeft = ambushes;
    const rot = hasBadDisk ? new BitRot(world, nodes, truth, this.#unlucky!, operator.client) : null;
    this.#rot = rot;
    // A replica cannot repair records that the others have compacted.
    const topics = [...truth.image.topics()].filter(({ name }) => name === INPUT || name === RECENT);
    rot?.begin(topics.map(({ name, id, slots }) => ({ name, id, partitions: slots.length, replicas })));
    if (this.#trouble === undefined) world.runUntil(() => world.violations.length > 0, durationMs);
    else this.#trouble(this.#stage, nodes, (name) => this.#process(name));
    rot?.end();
    this.#counts['damaged batch'] = rot?.damages.length ?? 0;
    this.#leaderFaults.end();
    this.#ambushesLeft = 0;
    nodes.endFaults();
    for (const process of [operator, consumer]) process.kill();
    for (const application of this.#applications) application.stop();
    this.#proxy.chance = 0;
    this.#stage.isCalm = true;
    return [];
  }

  #heal(): Finding[] {
    const nodes = this.#nodes;
    const { truth } = this.#stage;
    // A follower that must set records aside waits for space.
    for (const { disk } of nodes.all) disk.options = { ...disk.options, reportedBytes: Infinity };
    if (!this.#until(() => nodes.areUp)) return [{ rule: 'I17 a node does not start', detail: nodes.describe() }];
    // Directories that have failed are used again only after a restart.
    const damaged = nodes.all.filter(({ disk }) => disk.faults.struck.error > 0);
    if (damaged.length > 0) this.#world.runFor(PAUSE_MS_MAX);
    const found = restart(this.#world, nodes, damaged, truth);
    const isHealed = (): boolean => this.#proxy.held === 0 && nodes.areUp && areInSync(truth);
    if (found.length > 0) return found;
    for (;;) {
      if (!this.#until(() => this.#rot?.hasRefusedLog === true || isHealed())) {
        return [{ rule: 'I17 replicas do not catch up', detail: describeLaggards(truth) }];
      }
      if (this.#rot?.hasRefusedLog !== true || this.#world.violations.length > 0) return [];
      this.#stage.count('damaged log refused');
      if (!this.#rot.removeRefusedLogs(PATIENCE_MS)) {
        return [{ rule: 'I17 a node does not stop', detail: nodes.describe() }];
      }
    }
  }

  /** A replica that still counted as in sync can meet its damage later, when it truncates its log. */
  #healAgain(): Finding[] {
    return this.#rot?.hasRefusedLog === true ? this.#heal() : [];
  }

  /** No client runs, so the coordinators must end all transactions by themselves. */
  #awaitEnds(): Finding[] {
    const struck = Object.keys({ ...this.#nodes.struck(), ...this.#leaderFaults.struck });
    const graceMs = GRACE_MS + (struck.some((fault) => SILENT_FAULTS.test(fault)) ? SILENCE_MS : 0);
    const limitMs = Math.max(...this.#options.applications.map(({ timeoutMs }) => timeoutMs)) + graceMs;
    const endMs = this.#world.nowMs + limitMs;
    const unstable = (): CommittedLog[] => this.#livingLogs().filter(({ open }) => open.size > 0);
    while (unstable().length > 0 && this.#world.nowMs < endMs) this.#world.runFor(50);
    return unstable().map(({ name, open }) => {
      const firsts = [...open.values()].map(({ first }) => `producer ${first.producerId} from ${first.baseOffset}`);
      return { rule: 'I7 a transaction hangs', detail: `${name} after ${limitMs} ms: ${firsts.join(', ')}` };
    });
  }

  /** In some runs, each id must commit again. After a restart of all nodes, all state for that comes from the logs. */
  #serve(): Finding[] {
    const { epilogue } = this.#options;
    if (epilogue === 'none') return [];
    // A broker that is still paused is not healthy, and may be fenced during a restart.
    if (epilogue === 'restart') this.#world.runFor(PAUSE_MS_MAX);
    const found = restart(this.#world, this.#nodes, epilogue === 'restart' ? this.#nodes.all : [], this.#stage.truth);
    if (found.length > 0) return found;
    for (const application of this.#applications) application.start();
    if (this.#until(() => this.#applications.every(({ isServed }) => isServed))) return this.#awaitEnds();
    const ids = this.#options.applications.filter((_, at) => !this.#applications[at]!.isServed).map(({ id }) => id);
    return [{ rule: 'I17 a producer cannot commit', detail: ids.join() }];
  }

  /** Reads every replica and the offsets of the group, and closes the ledger. */
  #audit(): Finding[] {
    const { logs, ledger, truth, count } = this.#stage;
    const process = this.#process('auditor');
    const reader = new Reader(this.#stage, process);
    let offsets: number[] = [];
    const unread = new Set(['the offsets of the group']);
    const fetchOffsets = function* (): Script {
      offsets = yield* stableOffsets(process);
      unread.delete('the offsets of the group');
    };
    const readAll = function* (log: CommittedLog, replica: number): Script {
      const name = `${log.name} on ${replica}`;
      unread.add(name);
      // A reassignment or a deletion may still be under way.
      const isReplica = (): boolean => truth.partition(log.topicId, log.partition)?.replicas.includes(replica) === true;
      for (let offset = 0; offset < log.endOffset && isReplica();) {
        const reading = yield* reader.read(log, offset, 0, `node-${replica}`);
        if (reading?.nextOffset === offset) yield* process.sleep(200);
        offset = reading?.nextOffset ?? offset;
      }
      unread.delete(name);
    };
    const scripts = [fetchOffsets()];
    for (const log of this.#livingLogs()) {
      const { replicas, leader } = truth.partition(log.topicId, log.partition)!;
      if (!isCoordinatorTopic(log.topic)) scripts.push(...replicas.map((replica) => readAll(log, replica)));
      else if (isCompacted(this.#nodes.all[leader - 1], log)) count(`${log.topic} compacted`);
    }
    if (!this.#complete(process, process.together(scripts))) {
      return [{ rule: 'I7 a reader does not reach the end', detail: [...unread].join(', ') }];
    }
    const hanging = this.#awaitEnds();
    return hanging.length > 0 ? hanging : [...ledger.check(logs.all()), ...ledger.checkCopy(logs.all(), offsets)];
  }

  /** Follows the ends of the partitions, and sometimes goes back to any offset. */
  *#consume(process: ClientProcess): Script {
    const { random } = this.#world;
    const { truth, logs } = this.#stage;
    const reader = new Reader(this.#stage, process);
    const positions = new Map<CommittedLog, number>();
    for (;;) {
      yield* process.sleep(random.between(0, 100));
      const { topic, index } = random.pick(PARTITIONS);
      const log = logs.of(truth.image.topicByName(topic)?.id ?? '', index);
      if (log === null) continue;
      const offset = random.chance(0.3) ? random.between(0, positions.get(log) ?? 0) : (positions.get(log) ?? 0);
      const reading = yield* reader.read(log, offset, 100);
      if (reading !== null) positions.set(log, Math.max(reading.nextOffset, positions.get(log) ?? 0));
    }
  }

  #noteState({ transactionalId: id, transaction }: TransactionRecord): void {
    const { world, ledger, count } = this.#stage;
    world.note(() => `state of ${id}: ${transaction?.phase} ${transaction?.producerId}:${transaction?.producerEpoch}`);
    if (transaction === null) {
      ledger.expired.add(id);
      return count('id expired');
    }
    const { phase, updated, started, timeoutMs, producerEpoch } = transaction;
    if (phase === 'PrepareAbort' && updated.wallMs - started.wallMs >= timeoutMs) count('time-out');
    if (isPrepared(transaction) && producerEpoch === 32_767) count('marker in the last epoch');
  }

  /** Sometimes strikes a coordinator that decides a transaction: before the decision is stored, or among its markers. */
  #ambush(batch: Batch, host: string): void {
    const world = this.#world;
    const isDecision = ({ transaction }: TransactionRecord): boolean => transaction !== null && isPrepared(transaction);
    if (this.#ambushesLeft === 0 || !statesIn(batch).some(isDecision) || !world.random.chance(0.1)) return;
    this.#ambushesLeft--;
    world.schedule(world.random.fraction() * world.random.pick([0, 1, 10]), () => {
      if (this.#stage.isCalm) return;
      this.#stage.count('coordinator struck');
      this.#leaderFaults.strike(this.#nodes.all.find((node) => node.host.name === host)!);
    });
  }

  #livingLogs(): CommittedLog[] {
    const { logs, truth } = this.#stage;
    return logs.all().filter(({ topicId }) => truth.image.topicById(topicId) !== undefined);
  }

  /** After a violation, the run has found what it can find. */
  #until(holds: () => boolean): boolean {
    return this.#world.runUntil(() => this.#world.violations.length > 0 || holds(), PATIENCE_MS);
  }

  #complete(process: ClientProcess, script: Script): boolean {
    let isDone = false;
    process.run(script, () => (isDone = true));
    return this.#until(() => isDone);
  }

  #process(name: string): ClientProcess {
    return new ClientProcess(this.#machine(name)(), this.#proxy);
  }

  /** Adds a machine. The returned function makes a client on it, which knows nothing of the cluster yet. */
  #machine(name: string): () => ClusterClient {
    const world = this.#world;
    const host = this.#internet.host(name);
    this.#clientHosts.push(host);
    const thread = new SimThread(world, name);
    const clock = new SimClock(thread, new WallTime(world, START_MS + world.nowMs));
    const machine = { world, network: new SimNetwork(host, thread), clock, history: new History() };
    const brokers = this.#nodes.all.map((node) => node.host.name);
    return () => new ClusterClient(machine, name, brokers);
  }
}

const START_MS = 1_750_000_000_000;
const FORMAT = new TransactionFormat(
  () => 2,
  () => ({ wallMs: 0, monotonicMs: 0 }),
);

const readerOf = (text: string): ByteReader => new ByteReader(simKernels.decodeText).resetTo(bytesOf(text));

function statesIn({ records }: Batch): TransactionRecord[] {
  return records.map(({ key, value }) => {
    const record = FORMAT.read(readerOf(key), value === null ? null : readerOf(value));
    if (record === null || typeof record === 'string') throw new Error(`a record of a transaction: ${record}`);
    return record;
  });
}

function isCompacted(node: SimNode | undefined, { name }: CommittedLog): boolean {
  const batches = logDirs.flatMap((directory) => (node ? [...storedBatches(node.disk, `${directory}/${name}`)] : []));
  return batches.some(({ baseOffset }, at) => baseOffset > (batches[at - 1]?.nextOffset ?? 0));
}
