import { lastInSync, NO_LEADER, safeReplicas } from '../../../src/controller/election_candidates.ts';
import { chooseLeader } from '../../../src/controller/longest_log.ts';
import type { PartitionValues } from '../../../src/shared-memory/partition_columns.ts';
import { FakeReplication } from '../../partition/fake_replication.ts';
import type { Finding } from '../checkers/checkers.ts';
import type { World } from '../ports/world.ts';
import { Broker, type Ending } from './broker.ts';
import { Ledger } from './ledger.ts';
import type { ElectionOptions } from './options.ts';

/** The brokers of one partition, and a controller whose decisions reach them at once. */
export class Cluster {
  readonly brokers: Broker[];
  readonly ledger: Ledger;
  readonly replication = new FakeReplication();
  readonly findings: Finding[] = [];
  readonly counts: Record<string, number> = {};
  state: PartitionValues;
  readonly #world: World;
  readonly #options: ElectionOptions;

  constructor(world: World, options: ElectionOptions) {
    this.#world = world;
    this.#options = options;
    this.ledger = new Ledger(options.compacts);
    const replicas = [1, 2, 3].slice(0, options.replicas);
    this.state = { ...NEW_PARTITION, replicas, isr: replicas };
    this.brokers = replicas.map((id) => new Broker(id, world.random.uint32(), options, this.replication));
    for (const broker of this.brokers) this.start(broker);
  }

  get leader(): Broker | undefined {
    return this.brokers[this.state.leader - 1];
  }

  get living(): Broker[] {
    return this.brokers.filter(({ isAlive }) => isAlive);
  }

  /** Counts an event, and writes it to the trace. */
  note(event: string, broker: Broker, detail = ''): void {
    this.counts[event] = (this.counts[event] ?? 0) + 1;
    this.#world.fold(broker.id, broker.machine.world.steps);
    if (this.findings.length === 0) this.#world.note(() => `${event}${detail} ${broker.toString()}`);
  }

  find(finding: Finding | null): void {
    if (finding !== null && this.findings.length === 0) this.findings.push(finding);
  }

  start(broker: Broker): void {
    const { id } = broker;
    const { eligibleLeaderReplicas: eligible, lastKnownElr } = this.state;
    broker.start();
    broker.epoch = this.state.partitionEpoch;
    this.replication.eligible.set(id, broker.epoch);
    const isUnsafe = broker.hasCrashed && eligible.includes(id);
    this.#change(
      isUnsafe ? { eligibleLeaderReplicas: without(eligible, id), lastKnownElr: [...lastKnownElr, id] } : {},
    );
    this.note('started', broker);
  }

  end(broker: Broker, ending: Ending): void {
    broker.end(ending);
    this.note(ending, broker);
    this.replication.eligible.delete(broker.id);
    this.dropFromIsr(broker);
  }

  replaceDisk({ id }: Broker): void {
    const broker = new Broker(id, this.#world.random.uint32(), this.#options, this.replication);
    broker.hasCrashed = true;
    broker.replacedInEpoch = this.state.leaderEpoch;
    this.brokers[id - 1] = broker;
    this.note('newDisk', broker);
    this.start(broker);
  }

  dropFromIsr({ id }: Broker): void {
    const { leader, leaderEpoch, isr } = this.state;
    const leadership = leader === id ? { leader: NO_LEADER, leaderEpoch: leaderEpoch + 1 } : {};
    this.#change({ ...this.#withIsr(without(isr, id)), ...leadership });
  }

  /** Accepts the ISR that the leader has asked for. */
  admit(): void {
    for (const { partitionEpoch, isr } of this.replication.proposals.splice(0)) {
      if (partitionEpoch === this.state.partitionEpoch) this.#change(this.#withIsr(isr.map(({ nodeId }) => nodeId)));
    }
  }

  /** Elects a safe replica, or else the longest log if it is time for that. */
  elect(isUnclean: boolean): void {
    const { state, ledger } = this;
    const candidates = state.isr.length > 0 ? state.isr : safeReplicas(state);
    const safe = this.living.filter(({ id }) => candidates.includes(id));
    if (safe.length > 0) return this.electSafe(this.#world.random.pick(safe));
    const logs = this.brokers.map((broker) => (broker.isAlive ? broker.describeEnd() : 'absent'));
    const verdict = chooseLeader(state, logs, isUnclean);
    const leader = this.brokers[verdict.leader - 1];
    if (leader === undefined || (verdict.time === 'after-return' && !isUnclean)) return;
    const isComplete = (broker: Broker): boolean =>
      (ledger.findStranger(broker, 0) ?? ledger.findLoss(broker)) === null;
    const loss = ledger.isInHistoryOf(leader) ? null : ledger.findLoss(leader);
    if (loss !== null && this.living.some((broker) => lastInSync(state).includes(broker.id) && isComplete(broker))) {
      this.find({
        rule: 'I1 an election passes over a complete log',
        detail: `${loss.detail} ${JSON.stringify(logs)}`,
      });
    }
    ledger.elected(leader, true);
    const alone = { isr: [leader.id], eligibleLeaderReplicas: [], lastKnownElr: [] };
    this.#lead(verdict.missing.length > 0 ? 'uncleanElection' : 'longestLogElection', leader, alone);
  }

  electSafe(leader: Broker): void {
    const { isr } = this.state;
    this.find(this.ledger.findLoss(leader));
    this.ledger.elected(leader, false);
    this.#lead('cleanElection', leader, this.#withIsr(isr.length > 0 ? isr : [leader.id]));
  }

  #lead(event: string, leader: Broker, change: Partial<PartitionValues>): void {
    this.#change({ ...change, leader: leader.id, leaderEpoch: this.state.leaderEpoch + 1 });
    this.note(event, leader);
  }

  #withIsr(isr: readonly number[]): Partial<PartitionValues> {
    if (isr.length >= this.#options.minInSyncReplicas) return { isr, eligibleLeaderReplicas: [], lastKnownElr: [] };
    return { isr, eligibleLeaderReplicas: safeReplicas(this.state).filter((id) => !isr.includes(id)) };
  }

  #change(change: Partial<PartitionValues>): void {
    if (change.isr !== undefined && this.findings.length === 0) {
      this.#world.note(() => `in sync: ${change.isr!.join(' ')}`);
    }
    this.state = { ...this.state, ...change, partitionEpoch: this.state.partitionEpoch + 1 };
    for (const broker of this.living) broker.serve(this.state);
    this.ledger.committed(this.leader?.highWatermark ?? 0);
  }
}

function without(ids: readonly number[], id: number): number[] {
  return ids.filter((other) => other !== id);
}

const NEW_PARTITION = {
  leader: 1,
  leaderEpoch: 0,
  partitionEpoch: 0,
  leaderRecoveryState: 0,
  eligibleLeaderReplicas: [],
  lastKnownElr: [],
  addingReplicas: [],
  removingReplicas: [],
  directories: [],
};
