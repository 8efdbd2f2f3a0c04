import { shortened } from '../../base/visible_text.ts';
import { clientCall, type ClientIdentity } from '../../calls/call_header.ts';
import { Call } from '../../calls/table.ts';
import { CONTROL, type ThreadCalls } from '../../calls/thread_calls.ts';
import type { TopicCreator, WantedTopic } from '../../coordinator/group/group_cluster.ts';
import type { Clock } from '../../port/clock.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { Authorizer } from '../../security/authorizer/authorizer.ts';
import { CLUSTER, Operation, Resource } from '../../security/authorizer/operations.ts';
import { Session } from '../../security/session.ts';

interface InternalTopicsOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly authorizer: Authorizer;
  readonly ask: ThreadCalls['ask'];
}

/** Creates the internal topics of streams groups. The controller applies the ACLs and the quota of the member's user. */
export class InternalTopics implements TopicCreator {
  readonly #options: InternalTopicsOptions;
  /** The last attempt for each topic, the oldest first. All members ask with each heartbeat. */
  readonly #attempts = new Map<string, Attempt>();
  #calls = 0;

  constructor(options: InternalTopicsOptions) {
    this.#options = options;
  }

  create(client: ClientIdentity, topics: readonly WantedTopic[]): ReadonlyMap<string, string> {
    const { authorizer, clock } = this.#options;
    const session = new Session(client.principal, client.address);
    const mayCreateAll = authorizer.wouldAllow(session, Operation.Create, Resource.Cluster, CLUSTER);
    const nowMs = clock.monotonicMs();
    const problems = new Map<string, string>();
    const due: WantedTopic[] = [];
    for (const topic of topics.slice(0, TOPICS_A_CALL)) {
      // A denial is no attempt, so it does not delay a member that has the permission.
      if (!mayCreateAll && !authorizer.allows(session, Operation.Create, Resource.Topic, topic.name)) {
        problems.set(topic.name, DENIED);
        continue;
      }
      const { problem = null, retryAtMs = nowMs } = this.#attempts.get(topic.name) ?? {};
      if (problem !== null) problems.set(topic.name, problem);
      if (retryAtMs <= nowMs) due.push(topic);
    }
    if (due.length > 0 && this.#calls < CALLS_MAX) this.#ask(client, due);
    return problems;
  }

  #ask(client: ClientIdentity, wanted: readonly WantedTopic[]): void {
    const { ask, clock } = this.#options;
    const { request, response } = Call.CreateTopics;
    const attempts = new Map(wanted.map(({ name }) => [name, this.#begin(name)]));
    const topics = wanted.map(({ name, partitionCount, replicationFactor, configs }) => ({
      name,
      numPartitions: partitionCount,
      replicationFactor,
      assignments: [],
      configs: configs.map(({ key, value }) => ({ name: key, value })),
    }));
    this.#calls++;
    ask(
      CONTROL,
      clientCall(Call.CreateTopics, client, { apiVersion: VERSION, forwarding: 'once' }),
      (writer) => codecOf(request).encode(writer, VERSION, { topics }),
      (answer) => {
        this.#calls--;
        const decided = answer === null ? null : codecOf(response).decode(answer, VERSION);
        const results = new Map(decided?.topics.map((result) => [result.name, result]));
        for (const [name, attempt] of attempts) {
          const { errorCode, errorMessage } = results.get(name) ?? UNANSWERED;
          const exists = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
          const why = errorCode === ErrorCode.NOT_CONTROLLER ? NO_CONTROLLER : errorMessage;
          attempt.problem = exists ? null : shortened(why ?? `error ${errorCode}`, PROBLEM_CHARACTERS_MAX);
          attempt.retryAtMs = clock.monotonicMs() + RETRY_MS;
        }
      },
    );
  }

  #begin(name: string): Attempt {
    const attempts = this.#attempts;
    const attempt = { problem: attempts.get(name)?.problem ?? null, retryAtMs: Infinity };
    attempts.delete(name);
    if (attempts.size >= ATTEMPTS_MAX) attempts.delete(attempts.keys().next().value!);
    attempts.set(name, attempt);
    return attempt;
  }
}

interface Attempt {
  problem: string | null;
  retryAtMs: number;
}

const VERSION = 7;
const DENIED = 'The user lacks the permission Create on this topic or on the cluster.';
const NO_CONTROLLER = 'The broker knows no active controller. If that lasts, check the controllers.';
const UNANSWERED = { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'The controller has not answered.' };
const RETRY_MS = 3000;
/** The other topics of a group follow when these exist. */
const TOPICS_A_CALL = 500;
const CALLS_MAX = 8;
const ATTEMPTS_MAX = CALLS_MAX * TOPICS_A_CALL;
const PROBLEM_CHARACTERS_MAX = 400;
