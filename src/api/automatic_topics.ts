import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Stalls } from '../base/stalls.ts';
import { clientCall, type ClientIdentity } from '../calls/call_header.ts';
import { Call } from '../calls/table.ts';
import { CONTROL } from '../calls/thread_calls.ts';
import { isActive } from '../metadata/cluster_image.ts';
import {
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
  type CoordinatorTopic,
} from '../metadata/topic_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { createTopicsRequest, createTopicsResponse } from '../protocol/schema/19_create_topics.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import type { ApiHost } from './host.ts';

/** A topic in a CreateTopics request. */
export type NewTopic = Encodable<typeof createTopicsRequest>['topics'][number];

/** Ends the stalls about topics of coordinators that could not be created. */
export class CreationStalls {
  readonly #stalls: Pick<Stalls, 'clear'>;
  #activeBrokers = 0;

  constructor(stalls: Pick<Stalls, 'clear'>) {
    this.#stalls = stalls;
  }

  metadataChanged(image: ApiHost['image']): void {
    const activeBrokers = [...image.cluster.brokers.values()].filter(isActive).length;
    // Usually brokers were missing. If there are still too few, the next client that asks brings the stall back.
    const hasGrown = activeBrokers > this.#activeBrokers;
    this.#activeBrokers = activeBrokers;
    for (const [name, problem] of UNAVAILABLE) {
      if (hasGrown || image.topicByName(name) !== undefined) this.#stalls.clear(problem);
    }
    if (image.topicByName(TRANSACTIONS_TOPIC) === undefined) return;
    this.#stalls.clear(OLD_BROKERS);
    this.#stalls.clear(SILENT_BROKERS);
  }
}

/**
 * Creates topics on first use: those that clients name (`auto.create.topics.enable`), and those of coordinators. The
 * client did not ask for a new topic, so it is not told why one cannot be created. The log and the status have it.
 */
export class AutomaticTopics {
  /** When a rejection was last logged, by topic. Clients ask many times a second. */
  readonly #loggedMs = new Map<string, number>();
  /** Topics that control has not answered for. Clients ask again and again, however long the controller takes. */
  #underWay = 0;

  /**
   * Has the control thread create topics. Does not wait for it. Their size is the one in this node's start file, because
   * the file of the controller may have another one, or none. Of very many, the rest follow when the client asks again.
   * The controller checks that `client` may create them.
   */
  create(names: readonly string[], client: ClientIdentity, host: ApiHost): void {
    const size = host.node.topicDefaults.onFirstUse;
    this.#create(
      names.slice(0, CREATED_MAX).map((name) => ({ name, ...size, assignments: [], configs: [] })),
      client,
      host,
      (topic, why) => this.#reportRejection(NOT_CREATED, topic, why, host),
      () => {},
    );
  }

  /** Has the control thread create the topic of a coordinator. Calls `done` when it is open, or after a failure. */
  createForCoordinator(topic: NewTopic, host: ApiHost, done: (response: ByteReader | null) => void): void {
    const problem = UNAVAILABLE.get(topic.name as CoordinatorTopic)!;
    const refused = (name: string, why: string, errorCode: number): void => {
      // The rejection may be older than the success of another request.
      if (host.image.topicByName(name) !== undefined) return;
      // These two end without anybody creating the topic, so their stall lasts only while clients ask.
      if (errorCode === ErrorCode.UNSUPPORTED_VERSION) this.#reportRejection(OLD_BROKERS, name, why, host);
      else if (errorCode === ErrorCode.BROKER_NOT_AVAILABLE) this.#reportRejection(SILENT_BROKERS, name, why, host);
      else host.stalls.report(problem, problem, { topic: name, why });
    };
    this.#create([topic], null, host, refused, done);
  }

  #create(
    topics: readonly NewTopic[],
    client: ClientIdentity | null,
    host: ApiHost,
    refused: (topic: string, why: string, errorCode: number) => void,
    done: (response: ByteReader | null) => void,
  ): void {
    if (this.#underWay >= UNDER_WAY_MAX) return done(null);
    this.#underWay += topics.length;
    const write = (writer: ByteWriter): void => codecOf(createTopicsRequest).encode(writer, VERSION, { topics });
    const header = clientCall(Call.CreateTopics, client, { apiVersion: VERSION, forwarding: 'once' });
    host.ask(CONTROL, header, write, (response) => {
      this.#underWay -= topics.length;
      // Without an answer, control is stopping, or was too busy. The client asks again.
      const decided = response === null ? null : codecOf(createTopicsResponse).decode(response, VERSION);
      for (const { name, errorCode, errorMessage } of decided?.topics ?? []) {
        // Another client may have created the topic meanwhile.
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS) continue;
        // The controller has logged the client and its quota, and nothing is wrong with the cluster.
        if (errorCode === ErrorCode.THROTTLING_QUOTA_EXCEEDED) continue;
        // No config is to blame. Control reports a cluster without a leader, and logs a denial.
        if (errorCode === ErrorCode.NOT_CONTROLLER || errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) continue;
        refused(name ?? '', errorMessage ?? `error ${errorCode}`, errorCode);
      }
      done(response);
    });
  }

  #reportRejection(message: string, topic: string, why: string, { clock, log, stalls }: ApiHost): void {
    stalls.show(message, message, { topic, why }, { quietMs: QUIET_MS });
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(topic) ?? -Infinity) < LOG_INTERVAL_MS) return;
    if (this.#loggedMs.size >= LOGGED_MAX) this.#loggedMs.clear();
    this.#loggedMs.set(topic, nowMs);
    log.warn(message, { topic, why });
  }
}

/** API version for the call to the control thread. */
const VERSION = 7;
const CREATED_MAX = 10_000;
const UNDER_WAY_MAX = 2 * CREATED_MAX;
const NOT_CREATED = 'cannot create a topic on first use with the configs num.partitions and default.replication.factor';
const UNAVAILABLE: ReadonlyMap<CoordinatorTopic, string> = new Map([
  [OFFSETS_TOPIC, 'consumer groups are unavailable: cannot create their topic with the configs offsets.topic.*'],
  [
    TRANSACTIONS_TOPIC,
    'transactions are unavailable: cannot create their topic with the configs transaction.state.log.*',
  ],
  [
    SHARE_STATE_TOPIC,
    'share groups are unavailable: cannot create their topic with the configs share.coordinator.state.topic.*',
  ],
]);
const OLD_BROKERS =
  'transactions are unavailable until all brokers can take part in them: upgrade the brokers that cannot';
const SILENT_BROKERS =
  'transactions are unavailable until each broker has said whether it can take part in them: check the brokers that do not answer';
/** A client that still waits for a topic asks again within this time. */
const QUIET_MS = 10_000;
const LOG_INTERVAL_MS = 60_000;
const LOGGED_MAX = 1000;
