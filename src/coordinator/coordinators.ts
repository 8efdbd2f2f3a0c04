import { Deadlines } from '../base/deadlines.ts';
import type { ReceivedCall } from '../calls/call_header.ts';
import type { Executor } from '../calls/executor.ts';
import type { Marker } from '../log/transaction_marker.ts';
import type { Clock } from '../port/clock.ts';
import type { Kernels } from '../port/kernels.ts';
import type { Log } from '../port/log.ts';
import type { Mailbox } from '../port/mailbox.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { CallMemory } from './call_memory.ts';
import { commitsExecutor } from './commit_survey.ts';
import type { CoordinatorApi, CoordinatorKind } from './coordinator_kind.ts';
import {
  CoordinatorStalls,
  stallMessages,
  type PartitionStalls,
  type StallMessages,
  type StallSink,
} from './coordinator_stalls.ts';
import type { CoordinatorState, Settled } from './coordinator_state.ts';
import { LoadingReport } from './loading_report.ts';
import { LogCoordinator } from './log_coordinator.ts';
import type { LogLoaderTools } from './log_loader.ts';
import { RecordWriter, type Backlog, type CoordinatorLeader } from './record_writer.ts';
import { StepQueue } from './step_queue.ts';
import {
  addCount,
  Survey,
  SURVEY,
  SURVEY_PAGE,
  type CoordinatorRow,
  type Surveying,
  type SurveyPage,
} from './survey.ts';
import { Timeline } from './timeline.ts';

type AnyState = CoordinatorState<unknown>;

export interface CoordinatorsOptions {
  readonly kinds: readonly CoordinatorKind<unknown, AnyState>[];
  readonly clock: Clock;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly stalls: StallSink;
  readonly loading: LogLoaderTools;
  /** Whether the states see metadata that is as new as that from which this thread takes its leaderships. */
  readonly isMetadataCurrent: () => boolean;
  /** Schedules a turn. During a turn it may do nothing, if that turn ends by asking for `hasWork` and `nextTickMs`. */
  readonly wake: () => void;
}

/** A partition that this thread leads, of the topic of a kind of coordinator. */
export interface LedPartition {
  readonly topic: string;
  readonly slot: number;
  readonly rowEpoch: number;
  readonly partition: number;
  readonly leader: CoordinatorLeader;
  /** Whether the configs of the topic remove records that still count. */
  readonly hasRetention: () => boolean;
}

/** A kind, with what its partitions share. */
interface Registered {
  readonly kind: CoordinatorKind<unknown, AnyState>;
  readonly messages: StallMessages;
  readonly stalls: CoordinatorStalls;
  readonly report: LoadingReport;
  readonly backlog: Backlog;
}

interface Hosted {
  readonly registered: Registered;
  readonly rowEpoch: number;
  readonly coordinator: LogCoordinator<AnyState>;
  readonly stalls: PartitionStalls;
  readonly hasRetention: () => boolean;
}

/** The coordinators of one shard: one for each partition that the shard leads of the topic of a registered kind. */
export class Coordinators {
  readonly #options: CoordinatorsOptions;
  readonly #deadlines = new Deadlines();
  readonly #byTopic = new Map<string, Registered>();
  readonly #bySlot = new Map<number, Hosted>();
  readonly #steps: StepQueue;
  readonly #callMemory = new CallMemory();
  #unflushed: { flush(): void }[] = [];

  constructor(options: CoordinatorsOptions) {
    const { clock, log, stalls } = options;
    this.#options = options;
    this.#steps = new StepQueue(options.wake);
    for (const kind of options.kinds) {
      const { words } = kind;
      this.#byTopic.set(words.topic, {
        kind,
        messages: stallMessages(words),
        stalls: new CoordinatorStalls(words.topic, stalls, clock, this.#deadlines),
        report: new LoadingReport(clock, log, words.loaded),
        backlog: { bytes: 0, bytesMax: kind.backlogBytesMax },
      });
    }
  }

  /** Whether the partitions of this topic have coordinators. */
  coordinates(topic: string): boolean {
    return this.#byTopic.has(topic);
  }

  /** Begins to load the partition's state. */
  lead({ topic, slot, rowEpoch, partition, leader, hasRetention }: LedPartition): void {
    const { clock, kernels, wake } = this.#options;
    const registered = this.#byTopic.get(topic)!;
    const { kind, messages, report, backlog } = registered;
    const stalls = registered.stalls.of(partition);
    const shared = { deadlines: this.#deadlines, steps: this.#steps, stalls };
    const create = (): { writer: RecordWriter<unknown>; state: AnyState } => {
      const timeline = new Timeline();
      const writer = new RecordWriter<unknown>({
        ...shared,
        backlog,
        messages,
        leader,
        clock,
        kernels,
        timeline,
        state: () => state,
        commitTimeoutMs: kind.commitTimeoutMs,
        needsFlush: (unflushed) => {
          this.#unflushed.push(unflushed);
          wake();
        },
      });
      const leaderEpoch = (): number => leader.leaderEpoch;
      const state: AnyState = kind.create({
        ...shared,
        partition,
        leaderEpoch,
        records: writer,
        ownLog: leader,
        timeline,
      });
      return { writer, state };
    };
    const coordinator = new LogCoordinator({ ...this.#options, ...shared, slot, messages, report, create });
    const hosted = { registered, rowEpoch, coordinator, stalls, hasRetention };
    this.#bySlot.set(slot, hosted);
    checkRetention(hosted);
  }

  /**
   * Appends a marker to a partition of a topic that `coordinates` names, and ends the transaction in its state. `settled`
   * gets the leader's error, REQUEST_TIMED_OUT, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE or NOT_COORDINATOR.
   */
  writeMarker(slot: number, rowEpoch: number, marker: Marker, settled: Settled): void {
    const hosted = this.#bySlot.get(slot);
    if (hosted?.rowEpoch === rowEpoch) hosted.coordinator.writeMarker(marker, settled);
    else settled(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  }

  /** Ends the coordinator of a partition that this thread no longer leads. Waiting clients get NOT_COORDINATOR. */
  resign(slot: number): void {
    const hosted = this.#bySlot.get(slot);
    this.#bySlot.delete(slot);
    hosted?.coordinator.close();
  }

  /** Answers all waiting clients when the node stops, so that their connections can end. */
  answerWaiting(): void {
    for (const { coordinator } of this.#bySlot.values()) coordinator.state?.answerWaiting();
  }

  executors(): Executor[] {
    const ofKinds = [...this.#byTopic.values()].flatMap((registered) => [
      ...registered.kind.apis.map((api): Executor => ({
        kind: api.kind,
        execute: (call) => this.#execute(call, registered, api),
      })),
      ...registered.kind.executors(() => this.#coordinatorsOf(registered)),
    ]);
    return [...ofKinds, commitsExecutor(this.#options.kernels, this.#steps, (survey) => this.#surveying(survey))];
  }

  *#coordinatorsOf(registered: Registered): Iterable<LogCoordinator<AnyState>> {
    for (const hosted of this.#bySlot.values()) if (hosted.registered === registered) yield hosted.coordinator;
  }

  #execute(call: ReceivedCall, registered: Registered, api: CoordinatorApi<AnyState>): void {
    const hosted = this.#bySlot.get(call.slot);
    const isLed = hosted?.rowEpoch === call.rowEpoch && hosted.registered === registered;
    const coordinator = isLed ? hosted.coordinator : null;
    const state = coordinator?.state ?? null;
    if (state === null) api.reject(call, coordinator?.rejection ?? ErrorCode.NOT_COORDINATOR);
    else this.#callMemory.execute(call, api, state);
  }

  /**
   * Answers the surveys of the HTTP thread from now on. They are long work, so no turn spends much time on them.
   *
   * @param more adds the figures of the shard's other parts
   */
  serveSurveys(mailbox: Mailbox, more?: (survey: Survey) => Surveying): void {
    let newest: Survey;
    const send = (page: SurveyPage, bytes: number): boolean => mailbox.send(SURVEY_PAGE, page, bytes);
    mailbox.receive(SURVEY, (request) => {
      const survey = (newest = new Survey(request));
      const step = survey.step(this.#surveying(survey, more), send, () => {
        if (survey === newest) this.#steps.add(step);
      });
      this.#steps.add(step);
    });
  }

  *#surveying(survey: Survey, more?: (survey: Survey) => Surveying): Surveying {
    for (const [topic, registered] of this.#byTopic) {
      const phases = (survey.totals.partitions[topic] = {});
      for (const { phase } of this.#coordinatorsOf(registered)) addCount(phases, phase, 1);
      yield* registered.kind.survey(this.#servingStatesOf(registered), survey);
    }
    if (more !== undefined) yield* more(survey);
  }

  *#servingStatesOf(kind: Registered): Iterable<readonly [AnyState, CoordinatorRow]> {
    // The copy keeps a partition that is led anew during the survey from being counted twice.
    for (const [slot, { registered, rowEpoch, coordinator }] of Array.from(this.#bySlot)) {
      if (registered === kind && coordinator.state !== null) yield [coordinator.state, { slot, rowEpoch }];
    }
  }

  /** Tells all states of deleted topics. There may be new topics with these names. */
  topicsDeleted(names: ReadonlySet<string>): void {
    for (const { coordinator } of this.#bySlot.values()) coordinator.topicsDeleted(names);
  }

  /** Called when the configs of the topic may have changed. */
  configured(): void {
    for (const hosted of this.#bySlot.values()) checkRetention(hosted);
  }

  /** Runs due deadlines and a step of long work, and appends the records of this turn. Called in each turn, before the logs are written. */
  tick(nowMs: number): void {
    this.#deadlines.run(nowMs);
    if (this.#steps.hasWork) this.#steps.run();
    for (const writer of this.#unflushed.splice(0)) writer.flush();
  }

  /** True while records or long work wait for the next `tick`. */
  get hasWork(): boolean {
    return this.#unflushed.length > 0 || this.#steps.hasWork;
  }

  nextTickMs(): number {
    return this.#steps.hasWork ? 0 : this.#deadlines.nextMs();
  }
}

function checkRetention({ registered, stalls, hasRetention }: Hosted): void {
  if (hasRetention()) stalls.report('retention', registered.messages.retention);
  else stalls.clear('retention');
}
