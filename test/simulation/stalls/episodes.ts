import { listOffsetsTimestamp } from '../../../src/log/read_position.ts';
import { OFFSETS, TRANSACTIONS } from '../../processes/transaction_exchanges.ts';
import { logEndOf } from '../checkers/replica_comparison.ts';
import type { ClusterNodes } from '../cluster_nodes.ts';
import type { SeededRandom } from '../random.ts';
import type { SimNode } from '../sim_node.ts';
import type { CommittedLog } from '../transactions/committed_logs.ts';
import { Producer } from '../transactions/producer.ts';
import type { ClientProcess, Script } from '../transactions/script.ts';
import type { Stage } from '../transactions/stage.ts';
import { INPUT, nameOf, PARTITIONS, RECENT, TABLE, UNCLEAN, type Partition } from '../transactions/topics.ts';
import { Commands } from './commands.ts';
import { Probe } from './probes.ts';
import type { Stalls, Trap, Work } from './stalls.ts';

const BROKERS = [1, 2, 3];
/** Only episodes write to it, so that the old and the new topic can have the same offsets. */
const BRIEF: Partition = { topic: 'brief', index: 0 };

/** Each episode stalls some work of a node, and meanwhile changes what that work has checked. Chance alone seldom does. */
export class Episodes {
  readonly #stage: Stage;
  readonly #nodes: ClusterNodes;
  readonly #stalls: Stalls;
  readonly #process: ClientProcess;
  readonly #spawn: () => ClientProcess;
  readonly #commands: Commands;
  readonly #random: SeededRandom;
  #clients = 0;

  constructor(
    stage: Stage,
    nodes: ClusterNodes,
    stalls: Stalls,
    process: ClientProcess,
    spawn: (name: string) => ClientProcess,
  ) {
    this.#stage = stage;
    this.#nodes = nodes;
    this.#stalls = stalls;
    this.#process = process;
    this.#spawn = () => spawn(`client-${this.#clients++}`);
    this.#commands = new Commands(stage, process);
    this.#random = stage.world.random;
  }

  *play(): Script {
    const random = this.#random;
    if (random.chance(0.15)) return yield* this.#setAside();
    for (let left = random.between(1, 3); left > 0; left--) {
      const lot = random.fraction();
      if (lot < 0.15) yield* this.#replaceTopic();
      else if (lot < 0.22) yield* this.#appendDuringLookup();
      else if (lot < 0.32) yield* this.#moveCoordinator();
      else yield* this.#changeLeader(lot < 0.7 ? { topic: TABLE, index: 0 } : random.pick(PARTITIONS));
    }
  }

  /** A follower that lags is elected, so the others truncate. A transaction is open where the removed records were. */
  *#changeLeader(partition: Partition): Script {
    const [random, commands, process] = [this.#random, this.#commands, this.#process];
    const client = this.#spawn();
    const producer = new Producer(this.#stage, client, { id: 'episodes', timeoutMs: 3000, knowsVersion2: true });
    if (!(yield* producer.init())) return;
    const isTable = partition.topic === TABLE;
    // Puts off compaction until the trap is set.
    if (isTable) yield* commands.configure(TABLE, 'min.compaction.lag.ms', '60000');
    yield* commands.write(partition, random.between(isTable ? 5 : 1, 12), -1);
    const log = this.#logOf(partition);
    const { leader = -1, replicas = [] } = commands.stateOf(partition) ?? {};
    if (leader < 0 || log === null) return;
    const next = random.pick(replicas.filter((id) => id !== leader));
    const node = this.#node(random.chance(0.8) ? leader : random.pick(replicas));
    const lagMs = random.pick([0, 300, 300, 400]);
    commands.host = `node-${leader}`;
    this.#holdShards(next, lagMs + 50);
    const works: Work[] = isTable ? ['task', 'syncDirectory', 'syncDirectory'] : ['read', 'read', 'write', 'unlink'];
    const work = random.pick<Work>([...works, 'read', 'sync', 'syncDirectory']);
    const trap = this.#trap(node, work, work.startsWith('sync') && random.chance(0.8) ? log.name : '');
    yield* commands.write(partition, random.between(isTable ? 8 : 0, 20), 1);
    this.#sendProbes(node, log);
    if (isTable) yield* commands.configure(TABLE, 'min.compaction.lag.ms', '0');
    yield* process.sleep(lagMs);
    const rest = (random.chance(0.8) ? replicas : BROKERS.filter((id) => id !== leader)).filter((id) => id !== next);
    yield* commands.assign(partition, [next, ...rest]);
    yield* process.sleep(60);
    if (commands.stateOf(partition)?.leader === next) this.#stage.count('leader changed');
    producer.begin();
    const isSent =
      random.chance(work === 'read' ? 0.3 : 0.9) &&
      (yield* producer.send([{ partition, sources: [null, null, null, null, null] }]));
    yield* commands.write(partition, random.between(isTable ? 15 : 1, 25), 1);
    if (partition.topic === RECENT) yield* commands.deleteRecords(partition, log.endOffset - random.between(0, 5));
    if (random.chance(0.3)) yield* commands.assign(partition, [leader, ...replicas.filter((id) => id !== leader)]);
    if (random.chance(0.08)) node[random.pick(['stop', 'kill'] as const)]();
    yield* this.#outlast(trap, random.between(50, 300));
    if (random.chance(0.1)) node.kill();
    yield* this.#probe(node).readAll(log);
    yield* producer.end(isSent && random.chance(0.2));
  }

  /** A topic is deleted, and another one gets its name and its row. */
  *#replaceTopic(): Script {
    const [random, commands] = [this.#random, this.#commands];
    const input = { topic: INPUT, index: 0 };
    const leader = Math.max(1, commands.stateOf(input)?.leader ?? 1);
    const replicas = [leader, (leader % BROKERS.length) + 1];
    const batches = random.pick([0, 0, 8]);
    yield* commands.create(BRIEF.topic, replicas);
    yield* commands.write(input, 2, -1);
    const trap = this.#trap(
      this.#node(leader),
      batches === 0 ? 'read' : random.pick(['read', 'sync', 'syncDirectory']),
      '',
    );
    yield* commands.write(BRIEF, batches, 1);
    const log = this.#logOf(BRIEF);
    if (log !== null) this.#sendProbes(trap.node, log);
    yield* this.#process.sleep(20);
    yield* commands.create(BRIEF.topic, replicas);
    yield* commands.write(BRIEF, batches, 1);
    yield* this.#outlast(trap, 30);
    yield* commands.write(BRIEF, 2, -1);
    this.#stage.count('topic replaced');
  }

  /** A coordinator loses its partition while it loads that, and may get it back. */
  *#moveCoordinator(): Script {
    const random = this.#random;
    const partition = { topic: random.pick([OFFSETS, TRANSACTIONS]), index: 0 };
    const { leader, replicas = [] } = this.#commands.stateOf(partition) ?? {};
    if (replicas.length === 0) return;
    const next = random.pick(replicas.filter((id) => id !== leader));
    const others = replicas.filter((id) => id !== next);
    const trap = this.#trap(this.#node(next), 'read', partition.topic);
    for (let move = 0, moves = random.between(1, 3); move < moves; move++) {
      yield* this.#commands.assign(partition, move === 1 ? [...others, next] : [next, ...others]);
      yield* this.#process.sleep(random.between(20, 400));
    }
    yield* this.#outlast(trap, 100);
  }

  /** A flush moves the index entries to their files, where a lookup must wait for them. */
  *#appendDuringLookup(): Script {
    const commands = this.#commands;
    const partition = { topic: INPUT, index: 1 };
    yield* commands.configure(INPUT, 'flush.messages', '1');
    yield* commands.configure(INPUT, 'segment.bytes', '1048576');
    for (let left = 6; left > 0; left--) {
      yield* commands.write(partition, this.#random.between(1, 2), -1);
      const trap = this.#trap(this.#node(Math.max(1, commands.stateOf(partition)?.leader ?? 1)), 'read', 'index', 80);
      for (let probes = 3; probes > 0; probes--) {
        this.#process.run(this.#probe(trap.node).lookUp(this.#logOf(partition)!));
      }
      yield* this.#process.sleep(10);
      yield* commands.write(partition, 1, 1);
      yield* this.#outlast(trap, 10);
    }
  }

  /** After an unclean election, the former leader's records expire while it sets them aside. Then it crashes. */
  *#setAside(): Script {
    const [random, commands] = [this.#random, this.#commands];
    const partition = { topic: UNCLEAN, index: 0 };
    const node = this.#node(2);
    const state = () => commands.stateOf(partition);
    yield* commands.create(UNCLEAN, [2, 3], { 'min.insync.replicas': '1', 'unclean.leader.election.enable': 'true' });
    yield* commands.write(partition, random.between(0, 4), -1, OLD_MS);
    this.#holdShards(3, 2000);
    yield* commands.write(partition, random.between(4, 14), 1, OLD_MS);
    if (!(yield* this.#await(() => state()?.isr.length === 1))) return;
    node.stop();
    if (!(yield* this.#await(() => state()?.leader === 3))) return;
    const { leaderEpoch } = state()!;
    // The response comes when the shards run again.
    yield* this.#probe(this.#node(3)).offsetOf(UNCLEAN, 0, listOffsetsTimestamp.latest);
    yield* this.#process.sleep(20);
    const first = yield* commands.write(partition, random.between(12, 20), 1);
    if (!(yield* this.#await(() => node.state !== 'stopping'))) return;
    if (node.state === 'down') node.start();
    const trap = this.#trap(node, random.pick(['read', 'sync']), UNCLEAN, 2000);
    yield* this.#outlast(trap, -random.between(800, 1500));
    // Only on such a disk does a follower apply the retention before its leader has.
    this.#stalls.fillDisks();
    yield* commands.configure(UNCLEAN, 'retention.ms', `${OLD_MS / 2}`);
    yield* this.#await(() => logEndOf(node, nameOf(partition)) === logEndOf(this.#node(3), nameOf(partition)));
    node.kill();
    yield* this.#await(() => node.state === 'up' && state()?.isr.length === 2);
    const start = yield* this.#probe(node).offsetOf(UNCLEAN, 0, listOffsetsTimestamp.earliest);
    if (start === null || state()?.leaderEpoch !== leaderEpoch || state()?.isr.length !== 2) return;
    this.#stage.count('unclean election');
    if (start > first) this.#stage.world.violate('I1 a log start hides records', `from ${first} to ${start}`);
  }

  #trap(node: SimNode, work: Work, path: string, milliseconds = this.#random.between(700, 1500)): Trap {
    // A second sync would hold up all others of the log directory.
    const left = work === 'read' ? 8 : 1;
    return (this.#stalls.trap = { node, work, path, left, untilMs: this.#stage.world.nowMs + milliseconds });
  }

  /** Each probe has its own connection, so that all can wait at once. */
  #sendProbes(node: SimNode, log: CommittedLog): void {
    const led = PARTITIONS.filter((one) => `node-${this.#commands.stateOf(one)?.leader}` === node.host.name);
    const others = led.flatMap((one) => this.#logOf(one) ?? []).filter((other) => other !== log);
    for (let left = 4; left > 0; left--) {
      this.#process.run(this.#probe(node).fetch([...others.filter(() => this.#random.chance(0.7)), log]));
      if (left % 2 === 0) this.#process.run(this.#probe(node).lookUp(log));
    }
  }

  /** The node stays alive for the controller. */
  #holdShards(nodeId: number, milliseconds: number): void {
    const { process, shards } = this.#node(nodeId);
    for (const thread of process?.threads ?? []) {
      if (thread.alive && thread.number > 0 && thread.number <= shards) thread.stall(milliseconds);
    }
  }

  #outlast({ untilMs }: Trap, byMs: number): Script {
    return this.#process.sleep(Math.max(0, untilMs + byMs - this.#stage.world.nowMs));
  }

  /** Returns false if another fault has come in between. */
  *#await(holds: () => boolean): Script<boolean> {
    for (let left = 400; left > 0 && !holds(); left--) yield* this.#process.sleep(20);
    return holds();
  }

  #probe({ host }: SimNode): Probe {
    return new Probe(this.#stage, this.#spawn(), host.name);
  }

  #logOf({ topic, index }: Partition): CommittedLog | null {
    return this.#stage.logs.of(this.#stage.truth.image.topicByName(topic)?.id ?? '', index);
  }

  #node(nodeId: number): SimNode {
    return this.#nodes.all[nodeId - 1]!;
  }
}

/** Age of the records that are meant to expire. */
const OLD_MS = 6 * 24 * 3_600_000;
