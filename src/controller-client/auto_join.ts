import type { Uuid } from '../base/uuid.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { ABOUT_METADATA, type DescribeQuorumResponse } from '../protocol/schema/55_describe_quorum.ts';
import type { Tick } from './controller_requests.ts';
import type { JoinResponse, JoinRequest } from './join_requests.ts';

interface Voter {
  readonly id: number;
  readonly directoryId: Uuid;
}

export interface AutoJoinOptions {
  readonly clusterId: string;
  /** This controller, with the addresses and ports at which the others can reach it. */
  readonly self: Voter & {
    readonly endpoints: readonly { readonly name: string; readonly host: string; readonly port: number }[];
  };
  /** Returns the voters as far as they are committed. Null while this node does not know that. */
  readonly committedVoters: () => readonly Voter[] | null;
  /** Returns a random number from 0 up to 1. */
  readonly random: () => number;
}

export type AutoJoinEffect =
  /** Send this to the leader of the quorum. The response comes back as an event with the same number. */
  | { readonly kind: 'ask'; readonly number: number; readonly request: JoinRequest }
  /** This controller is a voter. Nothing more is to do. */
  | { readonly kind: 'joined' }
  /** The voters that keep this controller from asking for a vote, because they do not fetch. Empty if none does. */
  | { readonly kind: 'looked'; readonly silentIds: readonly number[] }
  /** The leader rejects this controller, and only an operator can change that. It is tried again nevertheless. */
  | { readonly kind: 'refused'; readonly why: string };

export type AutoJoinEvent =
  | Tick
  /** The response is null if the leader did not answer, or is unknown. */
  | { readonly kind: 'answered'; readonly number: number; readonly response: JoinResponse | null };

/**
 * Makes a controller a voter of its quorum (KIP-853). A state machine without input or output. `nowMs` is monotonic time.
 *
 * Before each attempt it looks at the committed voters, and it ends only when this controller is one of them. No
 * response ends it, because the leader that has sent the response can be replaced before its change is committed. Once
 * it has ended, it does not begin again: an operator may have removed the voter.
 *
 * It asks for a vote only if the quorum would survive the loss of this controller. Two living voters of three are a
 * majority, but two of four are not.
 */
export class AutoJoin {
  readonly #options: AutoJoinOptions;
  #hasJoined = false;
  #number = 0;
  #isOpen = false;
  #nextMs = 0;
  #pauseMs = PAUSE_MS_MIN;
  /** What the leader has said about a voter with the id of this node and another directory, and when. */
  #former: { readonly directoryId: Uuid; readonly epoch: number; readonly fetchedMs: number; sinceMs: number } | null =
    null;
  /** The directory of the former voter, once it has gone. */
  #gone: Uuid | null = null;
  /** True while the last response says that enough voters live. */
  #hasEnoughVoters = false;

  constructor(options: AutoJoinOptions) {
    this.#options = options;
  }

  /** When the next event `tick` is due. */
  get nextMs(): number {
    return this.#hasJoined || this.#isOpen ? Infinity : this.#nextMs;
  }

  step(event: AutoJoinEvent, nowMs: number): readonly AutoJoinEffect[] {
    const effects: AutoJoinEffect[] = [];
    if (this.#hasJoined) return effects;
    if (event.kind === 'answered') {
      if (!this.#isOpen || event.number !== this.#number) return effects;
      this.#isOpen = false;
      const { response } = event;
      const isAboutOthers = response?.apiKey === ApiKey.DescribeQuorum && !this.#isIn(response.body);
      if (isAboutOthers) effects.push(...this.#lookAtOthers(response.body, nowMs));
      const why = isAboutOthers ? null : this.#answered(response, nowMs);
      if (why !== null) effects.push({ kind: 'refused', why });
    }
    const voters = this.#options.committedVoters();
    const { id, directoryId } = this.#options.self;
    const known = voters?.find((voter) => voter.id === id);
    if (known?.directoryId === directoryId) {
      this.#hasJoined = true;
      effects.push({ kind: 'joined' });
    } else if (!this.#isOpen && nowMs >= this.#nextMs) {
      // Without a leader there is nothing to look at. That is no failure, so the pause does not grow.
      if (voters === null) this.#nextMs = nowMs + PAUSE_MS_MIN;
      else effects.push(this.#ask(known, voters.length));
    }
    return effects;
  }

  #ask(known: Voter | undefined, voterCount: number): AutoJoinEffect {
    const { clusterId, self } = this.#options;
    const { id: voterId, directoryId: voterDirectoryId, endpoints } = self;
    this.#isOpen = true;
    const number = ++this.#number;
    // One more voter does not raise the majority of an even number: it is 3 of 4, and 3 of 5. A sole voter is alive,
    // because it leads.
    const mayAdd = this.#hasEnoughVoters || voterCount % 2 === 0 || voterCount === 1;
    this.#hasEnoughVoters = false;
    if (known === undefined && mayAdd) {
      const listeners = endpoints.map(({ name, host, port }) => ({ name, host, port }));
      const voter = { voterId, voterDirectoryId, listeners };
      const body = { clusterId, timeoutMs: TIMEOUT_MS, ...voter, ackWhenCommitted: true };
      return { kind: 'ask', number, request: { apiKey: ApiKey.AddRaftVoter, body } };
    }
    if (known?.directoryId === this.#gone) {
      const body = { clusterId, voterId, voterDirectoryId: known.directoryId };
      return { kind: 'ask', number, request: { apiKey: ApiKey.RemoveRaftVoter, body } };
    }
    return { kind: 'ask', number, request: { apiKey: ApiKey.DescribeQuorum, body: ABOUT_METADATA } };
  }

  /** Whether the quorum has a voter with the id of this node. */
  #isIn({ topics }: DescribeQuorumResponse): boolean {
    return (
      topics[0]?.partitions[0]?.currentVoters.some(({ replicaId }) => replicaId === this.#options.self.id) ?? false
    );
  }

  /** Finds out whether the living voters alone would be a majority of the larger quorum. */
  #lookAtOthers({ topics }: DescribeQuorumResponse, nowMs: number): readonly AutoJoinEffect[] {
    const voters = topics[0]?.partitions[0]?.currentVoters ?? [];
    // The leader lists itself with the present time of its own clock.
    const leaderMs = Math.max(...voters.map(({ lastFetchTimestamp }) => lastFetchTimestamp));
    const silent = voters.filter(({ lastFetchTimestamp }) => leaderMs - lastFetchTimestamp > FETCH_PAUSE_MS_MAX);
    this.#hasEnoughVoters = voters.length - silent.length > (voters.length + 1) / 2;
    if (!this.#hasEnoughVoters) this.#pause(nowMs);
    return [{ kind: 'looked', silentIds: this.#hasEnoughVoters ? [] : silent.map(({ replicaId }) => replicaId) }];
  }

  /** Decides when the next attempt is due. Returns why it is far away, or null if it is near. */
  #answered(response: JoinResponse | null, nowMs: number): string | null {
    if (response?.apiKey === ApiKey.DescribeQuorum) return this.#look(response.body, nowMs);
    const errorCode = response?.body.errorCode ?? ErrorCode.REQUEST_TIMED_OUT;
    // A new voter may come and go, so its directory must be looked at again.
    if (response?.apiKey === ApiKey.RemoveRaftVoter) this.#former = this.#gone = null;
    if (!NEEDS_OPERATOR.has(errorCode)) return this.#pause(nowMs);
    this.#nextMs = nowMs + LONG_PAUSE_MS;
    return response?.body.errorMessage ?? `error ${errorCode}`;
  }

  /**
   * The quorum has a voter with the id of this node, but another directory. Usually the disk of this node was replaced.
   * But it may also be another node that has the same id by mistake, and must not lose its vote. The former voter only
   * counts as gone if it has not fetched for a while.
   */
  #look({ topics }: DescribeQuorumResponse, nowMs: number): string | null {
    const partition = topics[0]?.partitions[0];
    const { id } = this.#options.self;
    const voter = partition?.currentVoters.find(({ replicaId }) => replicaId === id);
    if (partition === undefined || voter === undefined) return this.#pause(nowMs);
    const { replicaDirectoryId: directoryId, lastFetchTimestamp } = voter;
    const seen = { directoryId, epoch: partition.leaderEpoch, fetchedMs: Number(lastFetchTimestamp), sinceMs: nowMs };
    const last = this.#former;
    const isComparable = last !== null && last.directoryId === directoryId && last.epoch === seen.epoch;
    // The leader computes the time from two clocks, so it also moves a little if there was no fetch.
    if (isComparable && seen.fetchedMs - last.fetchedMs <= (nowMs - last.sinceMs) / 2) {
      if (nowMs - last.sinceMs < SILENCE_MS) this.#nextMs = last.sinceMs + SILENCE_MS;
      else {
        this.#gone = directoryId;
        this.#nextMs = nowMs;
      }
      return null;
    }
    this.#former = seen;
    this.#nextMs = nowMs + (isComparable ? LONG_PAUSE_MS : SILENCE_MS);
    return isComparable ? `another controller with node.id ${id} is a voter, with the directory ${directoryId}` : null;
  }

  #pause(nowMs: number): null {
    this.#nextMs = nowMs + this.#pauseMs * (0.5 + this.#options.random() / 2);
    this.#pauseMs = Math.min(this.#pauseMs * 2, PAUSE_MS_MAX);
    return null;
  }
}

/** For the leader. Millrace and Apache Kafka use their own timeout instead. */
const TIMEOUT_MS = 30_000;
const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 10_000;
const LONG_PAUSE_MS = 30_000;
/** A voter that has not fetched for so long has gone. */
const SILENCE_MS = 5000;
/** A voter that has not fetched for this long counts as silent. A live one sends a fetch at least twice a second. */
const FETCH_PAUSE_MS_MAX = 1500;
/** These errors stay until an operator changes something. */
const NEEDS_OPERATOR: ReadonlySet<number> = new Set([
  ErrorCode.UNSUPPORTED_VERSION,
  ErrorCode.INVALID_REQUEST,
  ErrorCode.INCONSISTENT_CLUSTER_ID,
  ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
]);
