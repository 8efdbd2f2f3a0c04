import type { NodeConfig } from '../config/node_config.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { ElectLeadersRequest, ElectLeadersResponse } from '../protocol/schema/43_elect_leaders.ts';
import type {
  AlterPartitionReassignmentsRequest,
  alterPartitionReassignmentsResponse,
} from '../protocol/schema/45_alter_partition_reassignments.ts';
import type {
  ListPartitionReassignmentsRequest,
  listPartitionReassignmentsResponse,
} from '../protocol/schema/46_list_partition_reassignments.ts';
import type { AlterPartitionRequest, AlterPartitionResponse } from '../protocol/schema/56_alter_partition.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { rejectEpoch } from './broker_admission.ts';
import type { OwnBroker } from './broker_sessions.ts';
import { BrokerSpace } from './broker_space.ts';
import { ImageView, type PartitionOfTopic } from './cluster_view.ts';
import { CONFIRMATION, type DecidedState, type Decider, type DecisionRejection } from './decider.ts';
import { decideInParts } from './decision_parts.ts';
import { InternalReplicas, planTransactionsMinimum } from './internal_replicas.ts';
import { planIsrs } from './isr_changes.ts';
import { electionType, planBalance, planElections } from './leader_elections.ts';
import { Reassignments, type PlannedMoves } from './reassignments.ts';
import type { SignsOfLife } from './signs_of_life.ts';

export interface PartitionRequestsOptions {
  readonly decider: Decider;
  readonly config: NodeConfig;
  /** Null if this process is only a controller. */
  readonly ownBroker: OwnBroker | null;
  /** Whether a node is leaving the cluster, has left it or is lost. */
  readonly isGone: (nodeId: number) => boolean;
  /** Returns the replica that an unclean election should prefer, or −1. Null while one of `awaited` has not answered. */
  readonly bestReplicaOf: (partition: PartitionOfTopic, awaited: readonly number[]) => number | null;
  /** Called when an internal topic begins to get more replicas. */
  readonly replicated: (topic: string, replicas: number) => void;
  /** Called when the topic of the transactions gets a `min.insync.replicas`, or loses it. */
  readonly minimumChanged: (minimum: number | null) => void;
}

type Answer<T> = (response: T) => void;
type ReassignmentsResponse = Encodable<typeof alterPartitionReassignmentsResponse>;
type ListResponse = Encodable<typeof listPartitionReassignmentsResponse>;

/**
 * The requests that change the leaders and replicas of existing partitions, and the balance of leaders. Each response
 * is given after the records behind it were committed.
 */
export class PartitionRequests {
  readonly #options: PartitionRequestsOptions;
  readonly #signs: SignsOfLife;
  #nextBalanceMs = 0;
  #nextReplicationMs = 0;
  #isEndingMoves = false;
  #internalReplicas = new InternalReplicas();
  /** Last call of `replicated`, as a text. */
  #toldReplicas = '';

  constructor(options: PartitionRequestsOptions, signs: SignsOfLife) {
    this.#options = options;
    this.#signs = signs;
  }

  /** A leader has other replicas in sync than before. The request is in version 3. */
  alterIsrs(request: AlterPartitionRequest, answer: Answer<AlterPartitionResponse>): void {
    // Apache Kafka does not even look at the broker then.
    if (request.topics.length === 0) return answer({ throttleTimeMs: 0, errorCode: ErrorCode.NONE, topics: [] });
    let topics: AlterPartitionResponse['topics'] = [];
    decideInParts(
      this.#options.decider,
      (state) => {
        const rejection = rejectEpoch(state, request);
        if (rejection !== null) return rejection;
        const planned = planIsrs(request, this.#view(state));
        topics = planned.topics;
        return planned.records;
      },
      (rejection) => {
        const errorCode = rejection?.errorCode ?? ErrorCode.NONE;
        answer({ throttleTimeMs: 0, errorCode, topics: rejection === null ? topics : [] });
      },
    );
  }

  electLeaders(request: ElectLeadersRequest, answer: Answer<ElectLeadersResponse>): void {
    let replicaElectionResults: ElectLeadersResponse['replicaElectionResults'] = [];
    decideInParts(
      this.#options.decider,
      (state) => {
        const { electionType: type } = request;
        if (type !== electionType.preferred && type !== electionType.unclean) {
          return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: `Unknown election type ${type}` };
        }
        const planned = planElections(request, this.#view(state), this.#options.bestReplicaOf);
        ({ replicaElectionResults } = planned);
        return planned.records;
      },
      (rejection) => {
        if (rejection === null) return answer({ throttleTimeMs: 0, errorCode: ErrorCode.NONE, replicaElectionResults });
        const { errorCode, errorMessage } = rejection;
        const rejected = (request.topicPartitions ?? []).map(({ topic, partitions }) => ({
          topic,
          partitionResult: partitions.map((partitionId) => ({ partitionId, errorCode, errorMessage })),
        }));
        answer({ throttleTimeMs: 0, errorCode, replicaElectionResults: rejected });
      },
    );
  }

  /**
   * Decides all reassignments of the request, or none if they are too many for one batch. A positive `timeoutMs` limits
   * the wait for heartbeats. Any other sets no limit, because it would end every wait.
   */
  reassign(request: AlterPartitionReassignmentsRequest, nowMs: number, answer: Answer<ReassignmentsResponse>): void {
    let responses: ReassignmentsResponse['responses'] = [];
    const cleanCancellations = new Set<string>();
    this.#decideMoves(
      request.timeoutMs > 0 ? nowMs + request.timeoutMs : Infinity,
      (reassignments) => {
        const planned = reassignments.plan(request, cleanCancellations);
        ({ responses } = planned);
        return planned.records.length > 0 ? planned : { ...planned, records: CONFIRMATION };
      },
      (rejection) =>
        answer({
          throttleTimeMs: 0,
          allowReplicationFactorChange: request.allowReplicationFactorChange,
          ...(rejection ?? { errorCode: ErrorCode.NONE, errorMessage: null }),
          responses: rejection === null ? responses : [],
        }),
    );
  }

  /** Ends the reassignments that no change of the ISR will end, because an election has completed their ISR. */
  endMoves(): void {
    if (this.#isEndingMoves) return;
    this.#isEndingMoves = true;
    this.#decideMoves(
      Infinity,
      (reassignments, { replicaCounts }) => reassignments.planEnds(replicaCounts.moves.values(), ELECTIONS_MAX),
      () => (this.#isEndingMoves = false),
    );
  }

  /** Before replicas are removed, waits for a heartbeat of those that stay: one that has just lost power is still in the ISR. */
  #decideMoves(
    deadlineMs: number,
    planMoves: (reassignments: Reassignments, state: DecidedState) => PlannedMoves,
    decided: (rejection: DecisionRejection | null) => void,
  ): void {
    const heard = new Set<number>();
    let unheard: readonly number[] = [];
    const plan = (state: DecidedState): readonly MetadataRecord[] => {
      const { keepers, records } = planMoves(this.#reassignments(state), state);
      unheard = [...keepers].filter((id) => !heard.has(id) && this.#mayBeDead(state, id));
      return unheard.length > 0 ? [] : records;
    };
    const told = (rejection: DecisionRejection | null): void => {
      if (rejection !== null || unheard.length === 0) return decided(rejection);
      for (const id of unheard) heard.add(id);
      this.#signs.wait(unheard, deadlineMs, (ended) => (ended === null ? decide() : decided(ended)));
    };
    const decide = (): void => this.#options.decider.decide(plan, told);
    decide();
  }

  listReassignments(request: ListPartitionReassignmentsRequest, answer: Answer<ListResponse>): void {
    let topics: ListResponse['topics'] = [];
    this.#options.decider.decide(
      (state) => {
        topics = this.#reassignments(state).list(request);
        return [];
      },
      (rejection) => {
        const outcome = rejection ?? { errorCode: ErrorCode.NONE, errorMessage: null };
        answer({ throttleTimeMs: 0, ...outcome, topics: rejection === null ? topics : [] });
      },
    );
  }

  /**
   * Gives partitions back to their preferred leaders, every `leader.imbalance.check.interval.seconds`. If there are many,
   * the next ones follow with the next call, so that clients do not have to find all new leaders at once.
   */
  balance(nowMs: number): void {
    const { decider, config } = this.#options;
    if (nowMs < this.#nextBalanceMs) return;
    decider.decide(
      (state) => {
        const records = planBalance(this.#view(state), ELECTIONS_MAX);
        if (records.length < ELECTIONS_MAX) this.#nextBalanceMs = nowMs + config.replication.leaderBalanceIntervalMs;
        return records;
      },
      () => {},
    );
  }

  /** Gives internal topics more replicas, a few partitions at a time, and the minimum that fits them. */
  replicateInternalTopics(nowMs: number): void {
    const { decider, replicated } = this.#options;
    if (nowMs < this.#nextReplicationMs) return;
    this.#nextReplicationMs = nowMs + REPLICATION_MS;
    decider.decide(
      (state) => {
        const planned = this.#internalReplicas.plan(this.#view(state), this.#isChosen);
        if (planned === null) return this.#planMinimum(state, null);
        const { topic, replicas, records } = planned;
        this.#nextReplicationMs = nowMs;
        if (this.#toldReplicas !== `${topic} ${replicas}`) replicated(topic, replicas);
        this.#toldReplicas = `${topic} ${replicas}`;
        return records;
      },
      () => {},
    );
  }

  /**
   * Removes a minimum that would be too high without this broker. Call it before the broker is unregistered: afterwards
   * a new controller could not tell that minimum from an operator's.
   */
  prepareUnregistration(brokerId: number): void {
    this.#options.decider.decide(
      (state) => this.#planMinimum(state, brokerId),
      () => {},
    );
  }

  #planMinimum(state: DecidedState, leavingId: number | null): readonly MetadataRecord[] {
    const changed = planTransactionsMinimum(this.#view(state), this.#isChosen, leavingId);
    if (changed !== null) this.#options.minimumChanged(changed.minimum);
    return changed?.records ?? [];
  }

  readonly #isChosen = (key: string): boolean => this.#options.config.written.some(({ name }) => name === key);

  /** This controller has become the active one. The first balance is due after a whole interval. */
  activate(nowMs: number): void {
    this.#nextBalanceMs = nowMs + this.#options.config.replication.leaderBalanceIntervalMs;
    this.#internalReplicas = new InternalReplicas();
  }

  /** Whether a broker counts as alive only because its session has not ended. */
  #mayBeDead({ image }: DecidedState, brokerId: number): boolean {
    const broker = image.cluster.brokers.get(brokerId);
    return broker?.isFenced === false && broker.incarnationId !== this.#options.ownBroker?.incarnationId;
  }

  #reassignments(state: DecidedState): Reassignments {
    const space = new BrokerSpace(state.replicaCounts, this.#options.config.storage.hostedPartitionsMax);
    return new Reassignments(this.#view(state), space, this.#options.isGone);
  }

  #view({ image, columns }: DecidedState): ImageView {
    return new ImageView(image, columns, this.#options.config);
  }
}

/** How often internal topics are looked at while they need no replicas. */
const REPLICATION_MS = 5000;
/** Most elections of one balance, as in Kafka. */
const ELECTIONS_MAX = 1000;
