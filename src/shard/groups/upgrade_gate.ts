import type { Stalls } from '../../base/stalls.ts';
import { nodeCall } from '../../calls/call_header.ts';
import { Call } from '../../calls/table.ts';
import { CONTROL, type ThreadCalls } from '../../calls/thread_calls.ts';
import { rejection, type Rejection } from '../../coordinator/group/assigned/rejections.ts';
import type { AssignedType } from '../../coordinator/group/assigned/record_kind.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ErrorCode } from '../../protocol/errors.ts';

export interface UpgradeGateOptions {
  readonly nodeId: number;
  readonly image: Pick<MetadataImage, 'cluster'>;
  readonly metadataEndOffset: () => number;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Pick<Log, 'warn'>;
  readonly stalls: Pick<Stalls, 'show' | 'clear'>;
  readonly ask: ThreadCalls['ask'];
}

/**
 * Lets nobody join a type of group until every unfenced broker lists its API in ApiVersions. Any of them can become
 * the coordinator, and an older one would not know the members.
 *
 * Control asks the brokers. A group that exists has passed the gate before, so only a broker that says that it lacks the API
 * keeps new members out of it, and not one that restarts or cannot be reached.
 *
 * Members that have joined always pass. A client whose heartbeats are rejected goes on reading, so its partitions would get a
 * second owner when its session ends.
 */
export class UpgradeGate {
  readonly #type: AssignedType;
  readonly #options: UpgradeGateOptions;
  #lacking: readonly number[] = [];
  /** Null until control has answered for the present brokers. */
  #silent: readonly number[] | null = null;
  /** Ids and epochs of the other unfenced brokers, as of `#offset`. */
  #brokers: string | null = null;
  #offset = -1;
  #askAtMs = 0;
  #isAsking = false;
  readonly #logged = new Set<string>();

  constructor(type: AssignedType, options: UpgradeGateOptions) {
    this.#type = type;
    this.#options = options;
  }

  /** Returns the response for a heartbeat that must wait, and otherwise null. */
  rejection(groupExists: boolean, isJoining: boolean): Rejection | null {
    this.#readBrokers();
    if (!this.#isAsking && this.#askAtMs < Infinity && this.#options.clock.monotonicMs() >= this.#askAtMs) this.#ask();
    if (this.#lacking.length > 0) {
      // Running groups are in danger too, so their heartbeats also cause the warning.
      const lacking = this.#reject(LACKING, this.#lacking);
      return isJoining ? lacking : null;
    }
    if (groupExists || !isJoining || this.#silent?.length === 0) return null;
    return this.#silent === null ? NOT_ASKED : this.#reject(SILENT, this.#silent);
  }

  #readBrokers(): void {
    const { image, nodeId, metadataEndOffset } = this.#options;
    if (this.#offset === metadataEndOffset()) return;
    this.#offset = metadataEndOffset();
    const others = [...image.cluster.brokers.values()].filter(({ id, isFenced }) => !isFenced && id !== nodeId);
    const brokers = others.map(({ id, epoch }) => `${id}:${epoch}`).join();
    if (brokers === this.#brokers) return;
    this.#brokers = brokers;
    this.#silent = null;
    this.#askAtMs = 0;
  }

  #ask(): void {
    const brokers = this.#brokers;
    if (brokers === '') return this.#learn([], []);
    const { ask, clock } = this.#options;
    const { request, response } = Call.FindMissingApi;
    this.#isAsking = true;
    ask(
      CONTROL,
      nodeCall(Call.FindMissingApi),
      (writer) => codecOf(request).encode(writer, 0, { apiKey: NEEDED_APIS[this.#type] }),
      (answer) => {
        this.#isAsking = false;
        if (brokers !== this.#brokers) return;
        this.#askAtMs = clock.monotonicMs() + RETRY_MS;
        const missing = answer === null ? null : codecOf(response).decode(answer, 0);
        if (missing !== null) this.#learn(missing.lacking, missing.silent);
      },
    );
  }

  #learn(lacking: readonly number[], silent: readonly number[]): void {
    this.#lacking = lacking;
    this.#silent = silent;
    if (lacking.length + silent.length > 0) return;
    this.#askAtMs = Infinity;
    this.#logged.clear();
    this.#options.stalls.clear(`upgrade for ${this.#type} groups`);
  }

  #reject(until: string, ids: readonly number[]): Rejection {
    const { log, stalls } = this.#options;
    const subject = this.#type === 'share' ? 'the protocol of share groups' : `group.protocol=${this.#type}`;
    const message = `${subject} is unavailable until ${until}`;
    const brokers = ids.join(', ');
    stalls.show(`upgrade for ${this.#type} groups`, message, { brokers }, { quietMs: QUIET_MS });
    if (!this.#logged.has(until)) log.warn(message, { brokers });
    this.#logged.add(until);
    return rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, `${message} (${brokers}).`);
  }
}

/** A broker must also serve a share group as the leader of its partitions. */
const NEEDED_APIS = {
  consumer: ApiKey.ConsumerGroupHeartbeat,
  share: ApiKey.ShareFetch,
  streams: ApiKey.StreamsGroupHeartbeat,
} as const;
const NOT_ASKED = rejection(
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  'The coordinator is asking the other brokers whether they serve this protocol. Try again.',
);
const LACKING = 'all brokers serve it: upgrade the brokers that do not';
const SILENT = 'each broker has said whether it serves it: check the brokers that do not answer';
const RETRY_MS = 1000;
/** A client that still waits asks again within this time. */
const QUIET_MS = 15_000;
