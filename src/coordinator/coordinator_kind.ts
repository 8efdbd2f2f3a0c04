import type { Deadlines } from '../base/deadlines.ts';
import type { ClientIdentity, ReceivedCall } from '../calls/call_header.ts';
import type { CallKind, EncodedCall } from '../calls/call_kind.ts';
import { answerOf, argumentsOf, type Executor } from '../calls/executor.ts';
import type { ErrorCode } from '../protocol/errors.ts';
import type { Decoded, Encodable, Fields, Message } from '../protocol/schema_language.ts';
import type { CoordinatorWords, PartitionStalls } from './coordinator_stalls.ts';
import type { CoordinatorState, PrunableLog, RecordSink } from './coordinator_state.ts';
import type { StepQueue } from './step_queue.ts';
import type { CoordinatorRow, Survey, Surveying } from './survey.ts';
import type { Timeline } from './timeline.ts';

/** What a kind of coordinator registers with the `Coordinators` of one shard. */
export interface CoordinatorKind<Record, State extends CoordinatorState<Record>> {
  readonly words: CoordinatorWords;
  /** Time after which a write is settled with REQUEST_TIMED_OUT. */
  readonly commitTimeoutMs: number;
  /** Memory that the records which wait for the log may take, over all partitions of the shard. */
  readonly backlogBytesMax: number;
  /** Creates an empty state. Called for each attempt to load a partition. */
  create(context: CoordinatorContext<Record>): State;
  /** The calls that are routed to one partition. */
  readonly apis: readonly CoordinatorApi<State>[];
  /** Returns the executors of calls that concern all partitions which the shard leads. */
  executors(partitions: () => Iterable<LedState<State>>): Executor[];
  /** Adds the serving states of the shard to a survey for the metrics. */
  survey(states: Iterable<readonly [State, CoordinatorRow]>, survey: Survey): Surveying;
}

/** What the state of one partition works with. */
export interface CoordinatorContext<Record> {
  readonly partition: number;
  /** Returns the leader epoch of the partition. It can rise while the state lives. */
  readonly leaderEpoch: () => number;
  readonly records: RecordSink<Record>;
  readonly ownLog: PrunableLog;
  readonly timeline: Timeline;
  readonly deadlines: Deadlines;
  readonly steps: StepQueue;
  readonly stalls: PartitionStalls;
}

export interface LedState<State> {
  /** Null while the coordinator does not serve. */
  readonly state: State | null;
  /** The error for all calls while `state` is null. */
  readonly rejection: ErrorCode;
}

/** One request that a coordinator answers. */
export interface CoordinatorApi<State> {
  readonly kind: CallKind;
  /** True if the decoded request stays in memory while it waits for the log. */
  readonly waitsDecoded: boolean;
  /** @param keeps is told the number of array elements of a request that waits decoded, before it is executed */
  execute(call: ReceivedCall, state: State, keeps?: (elements: number) => void): void;
  /** Answers with an error, encoded as a response of this API. */
  reject(call: ReceivedCall, errorCode: ErrorCode): void;
}

/** Who has sent a request. Id and host are empty if a node asks for itself. */
export interface Client {
  readonly apiVersion: number;
  readonly clientId: string;
  readonly clientHost: string;
  readonly identity: ClientIdentity | null;
}

export interface DecodedApi<State, Q extends Fields, R extends Fields> {
  readonly waitsDecoded?: boolean;
  execute(
    body: Decoded<Message<Q>>,
    client: Client,
    state: State,
    answer: (response: Encodable<Message<R>>) => void,
    fail: () => void,
  ): void;
  rejection(body: Decoded<Message<Q>>, errorCode: ErrorCode, client: Client): Encodable<Message<R>>;
}

/** Returns an API that decodes the request and encodes the response. */
export function coordinatorApi<State, Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  api: DecodedApi<State, Q, R>,
): CoordinatorApi<State> {
  return {
    kind,
    waitsDecoded: api.waitsDecoded ?? false,
    execute(call, state, keeps) {
      const body = argumentsOf(kind, call);
      if (body === null) return;
      if (api.waitsDecoded === true) keeps?.(call.body.elementsRead);
      api.execute(body, clientOf(call), state, answerOf(kind, call), () => call.fail());
    },
    reject(call, errorCode) {
      const body = argumentsOf(kind, call);
      if (body !== null) answerOf(kind, call)(api.rejection(body, errorCode, clientOf(call)));
    },
  };
}

function clientOf({ apiVersion, client }: ReceivedCall): Client {
  return {
    apiVersion,
    clientId: client?.clientId ?? '',
    clientHost: client === null ? '' : `/${client.address}`,
    identity: client,
  };
}
