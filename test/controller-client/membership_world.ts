import { SeededRandom } from '../simulation/random.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import { BrokerLifecycle, type BrokerEvent } from '../../src/controller-client/broker_lifecycle.ts';
import {
  askController,
  type ControllerRequest,
  type ControllerResponse,
} from '../../src/controller-client/controller_requests.ts';
import { DirectoryReports, type DirectoryEvent } from '../../src/controller-client/directory_reports.ts';
import { safeReplicas } from '../../src/controller/election_candidates.ts';
import { metadataRecord } from '../../src/metadata/metadata_record.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { featureLevelRecord } from '../../src/protocol/schema/metadata/feature_level_record.ts';
import { partitionRecord } from '../../src/protocol/schema/metadata/partition_record.ts';
import { PartitionState } from '../../src/shared-memory/partition_columns.ts';
import { topic, topicId } from '../metadata/metadata_fixture.ts';
import { EventQueue } from '../simulation/ports/event_queue.ts';
import { CLUSTER, ModelController, ModelReader } from './model_quorum.ts';

const BROKERS = 4;
const PARTITIONS = 8;
const TOPIC = topicId(1);
const FEATURES = ['metadata.version', 'kraft.version', 'eligible.leader.replicas.version'].map((name) => ({
  name,
  minSupportedVersion: 0,
  maxSupportedVersion: 33,
}));
const TIMES = {
  heartbeatIntervalMs: 2000,
  sessionTimeoutMs: 9000,
  registrationTimeoutMs: 60_000,
  directoryFailureTimeoutMs: 30_000,
  controlledShutdownTimeoutMs: 20_000,
};

/** One process of a broker. */
interface Process {
  readonly incarnationId: Uuid;
  readonly lifecycle: BrokerLifecycle;
  readonly reports: DirectoryReports;
  readonly reader: ModelReader;
  isAlive: boolean;
}

/**
 * Brokers and controllers under virtual time. Requests and answers are late or lost, controllers lose their leadership
 * with decisions that are not committed, processes are killed, stopped and paused, clocks
 * jump forward, and somebody unregisters brokers that live.
 */
export class MembershipWorld {
  readonly random: SeededRandom;
  readonly #events = new EventQueue();
  readonly #log: MetadataRecord[] = [];
  readonly #controllers: ModelController[];
  #active: ModelController | null = null;
  /** The running process of each broker, by id − 1. */
  readonly #processes: (Process | null)[] = Array.from({ length: BROKERS }, () => null);
  /** The epoch that each broker has stored at its last clean stop. */
  readonly #cleanEpochs = Array.from({ length: BROKERS }, () => -1);
  /** How far the clock of each broker has jumped ahead. */
  readonly #jumpsMs = Array.from({ length: BROKERS }, () => 0);
  #isFaulty = true;
  #nowMs = 0;
  #sequence = 0;
  readonly #incarnations = { next: 5000 };

  constructor(seed: number) {
    this.random = new SeededRandom(seed);
    const levels = { 'metadata.version': 30, 'eligible.leader.replicas.version': this.random.between(0, 1) };
    for (const [name, featureLevel] of Object.entries(levels)) {
      if (featureLevel > 0) this.#log.push(metadataRecord(featureLevelRecord, 0, { name, featureLevel }));
    }
    this.#controllers = [1, 2, 3].map(() => new ModelController(this.#log));
    for (const controller of this.#controllers) {
      controller.appended = () => this.#later(5, 300, () => controller.isActive && controller.commitBatch());
    }
  }

  /** Runs with faults, then without, and returns what is wrong at the end. */
  run(): string[] {
    this.#changeController();
    for (let id = 1; id <= BROKERS; id++) this.#later(0, 3000, () => this.#start(id));
    this.#later(3000, 20_000, () => this.#createTopic());
    for (let fault = 0; fault < 25; fault++) this.#later(0, 150_000, () => this.#fail());
    this.#everySecond();
    this.#runTo(150_000);
    this.#isFaulty = false;
    this.#runTo(200_000);
    return this.#problems();
  }

  #problems(): string[] {
    const problems: string[] = [];
    const { image, columns } = this.#active!.reader;
    const isLiving = (id: number): boolean => this.#processes[id - 1]?.isAlive === true;
    for (let id = 1; id <= BROKERS; id++) {
      const registration = image.cluster.brokers.get(id);
      const process = this.#processes[id - 1];
      if (!isLiving(id)) {
        if (registration?.isFenced === false) problems.push(`broker ${id} is dead and not fenced`);
      } else if (registration === undefined || registration.isFenced) {
        problems.push(`broker ${id} lives and is fenced`);
      } else if (registration.incarnationId !== process?.incarnationId) {
        problems.push(`broker ${id} is registered for another process`);
      }
    }
    const topicImage = image.topicById(TOPIC);
    if (topicImage === undefined) return [...problems, 'there is no topic'];
    const state = new PartitionState();
    for (const [partition, slot] of topicImage.slots.entries()) {
      columns.read(slot, state);
      const { leader, replicas, directories } = state;
      const canBeLed = safeReplicas(state).some(isLiving) || replicas.every(isLiving);
      if (leader < 0 && canBeLed) problems.push(`partition ${partition} has no leader`);
      if (leader >= 0 && !isLiving(leader)) problems.push(`partition ${partition} has a dead leader`);
      for (const [index, id] of replicas.entries()) {
        if (isLiving(id) && directories[index] !== directoryOf(id, partition)) {
          problems.push(`the directory of partition ${partition} on broker ${id} is not known`);
        }
      }
    }
    return problems;
  }

  /** New partitions do not say yet in which directory their brokers place them. */
  #createTopic(): void {
    if (this.#active === null) return this.#later(100, 1000, () => this.#createTopic());
    const records = Array.from({ length: PARTITIONS }, (_, partitionId) => {
      const first = this.random.between(1, BROKERS);
      const replicas = [first, (first % BROKERS) + 1].slice(0, this.random.between(1, 2));
      return metadataRecord(partitionRecord, 1, {
        partitionId,
        topicId: TOPIC,
        replicas,
        isr: replicas,
        removingReplicas: [],
        addingReplicas: [],
        leader: first,
        leaderEpoch: 0,
        partitionEpoch: 0,
        directories: replicas.map(() => topicId(0)),
      });
    });
    this.#active.write(topic('t', TOPIC), ...records);
  }

  #fail(): void {
    const id = this.random.between(1, BROKERS);
    const process = this.#processes[id - 1];
    switch (this.random.between(0, 5)) {
      case 0:
        return this.#changeController();
      case 1:
        return this.#die(id);
      case 2:
        if (process !== null && process !== undefined) this.#step(id, process, { kind: 'stop' });
        return;
      case 3:
        this.#jumpsMs[id - 1]! += this.random.between(0, 20_000);
        return;
      case 4:
        this.#active?.requests.unregisterBroker({ brokerId: id }, () => {});
        return;
      default:
        this.#active?.resign(this.random.between(0, 3));
        this.#active = null;
        this.#later(0, 8000, () => this.#changeController());
    }
  }

  #changeController(): void {
    this.#active?.resign(this.random.between(0, 3));
    this.#active = this.random.pick(this.#controllers);
    this.#active.lead(this.#nowMs);
  }

  #everySecond(): void {
    this.#active?.tick(this.#nowMs);
    this.#later(1000, 1000, () => this.#everySecond());
  }

  #start(id: number): void {
    const incarnationId = topicId(this.#incarnations.next++);
    const reader = new ModelReader(this.#log);
    const lifecycle = new BrokerLifecycle({
      isController: false,
      registration: {
        brokerId: id,
        clusterId: CLUSTER,
        incarnationId,
        listeners: [{ name: 'PLAINTEXT', host: 'localhost', port: 9092, securityProtocol: 0 }],
        features: FEATURES,
        rack: null,
        logDirs: [0, 1].map((directory) => directoryOf(id, directory)),
        isMigratingZkBroker: false,
        previousBrokerEpoch: this.#cleanEpochs[id - 1]!,
      },
      times: TIMES,
      metadata: {
        offset: () => reader.offset,
        currentMs: () => Infinity,
        registration: () => reader.image.cluster.brokers.get(id) ?? null,
        isDecommissioning: () => false,
        isWithdrawn: () => false,
        isAnyLeaving: () => [...reader.image.cluster.brokers.values()].some((one) => one.isInControlledShutdown),
        supportsCordons: () => true,
        supportsDirectories: () => true,
      },
    });
    const reports = new DirectoryReports(id, () => lifecycle.epoch);
    const process = { incarnationId, lifecycle, reports, reader, isAlive: true };
    this.#cleanEpochs[id - 1] = -1;
    this.#processes[id - 1] = process;
    this.#later(0, 5000, () => this.#step(id, process, { kind: 'opened' }));
    this.#follow(id, process);
  }

  /** The process reads the metadata and looks at its timers, sometimes late. */
  #follow(id: number, process: Process): void {
    if (!process.isAlive) return;
    process.reader.readTo(this.random.between(process.reader.offset + 1, this.#log.length));
    this.#step(id, process, { kind: 'applied' });
    this.#report(id, process, { kind: 'placed', replicas: this.#misplaced(id, process.reader) });
    this.#later(1, this.#isFaulty && this.random.chance(0.01) ? 12_000 : 200, () => this.#follow(id, process));
  }

  #misplaced(id: number, { image, columns }: ModelReader) {
    const state = new PartitionState();
    return [...(image.topicById(TOPIC)?.slots.entries() ?? [])].flatMap(([partition, slot]) => {
      columns.read(slot, state);
      const at = state.replicas.indexOf(id);
      const directory = directoryOf(id, partition);
      return at < 0 || state.directories[at] === directory ? [] : [{ topicId: TOPIC, partition, directory }];
    });
  }

  #step(id: number, process: Process, event: BrokerEvent): void {
    if (!process.isAlive) return;
    for (const effect of process.lifecycle.step(event, this.#nowMs + this.#jumpsMs[id - 1]!)) {
      if (effect.kind === 'ask') {
        const { number, request } = effect;
        this.#ask(request, (response) => this.#step(id, process, { kind: 'answered', number, response }));
      } else if (effect.kind === 'left') {
        this.#cleanEpochs[id - 1] = process.lifecycle.epoch;
        this.#die(id);
      } else if (effect.kind === 'failed') this.#die(id);
    }
  }

  #report(id: number, process: Process, event: DirectoryEvent): void {
    if (!process.isAlive) return;
    for (const { number, request } of process.reports.step(event, this.#nowMs + this.#jumpsMs[id - 1]!)) {
      this.#ask(request, (response) => this.#report(id, process, { kind: 'answered', number, response }));
    }
  }

  /** The process ends. Usually another one is started later. */
  #die(id: number): void {
    const process = this.#processes[id - 1];
    if (process === null || process === undefined || !process.isAlive) return;
    process.isAlive = false;
    if (this.random.chance(0.7)) this.#later(0, 15_000, () => this.#start(id));
  }

  #ask(request: ControllerRequest, answered: (response: ControllerResponse | null) => void): void {
    if (this.#isFaulty && this.random.chance(0.1)) return;
    this.#later(0, this.#isFaulty ? 1000 : 20, () => {
      const answer = (response: ControllerResponse | null): void => {
        if (this.#isFaulty && this.random.chance(0.1)) return;
        this.#later(0, this.#isFaulty ? 1000 : 20, () => answered(response));
      };
      if (this.#active === null) answer(null);
      else askController(this.#active.requests, request, this.#nowMs, answer);
    });
  }

  #later(fromMs: number, toMs: number, run: () => void): void {
    const timeMs = this.#nowMs + this.random.between(fromMs, toMs);
    this.#events.add({ timeMs, tie: this.random.uint32(), sequence: this.#sequence++, run });
  }

  #runTo(endMs: number): void {
    while (this.#events.nextTimeMs() <= endMs) {
      const event = this.#events.take()!;
      this.#nowMs = event.timeMs;
      event.run!();
    }
    this.#nowMs = endMs;
  }
}

/** Each broker has two directories, and places partitions on them in turn. */
function directoryOf(brokerId: number, partition: number): Uuid {
  return topicId(100 * brokerId + (partition % 2));
}
