import { AdminError, orFailure, UnansweredError, type Rejectable } from '../../admin/admin_error.ts';
import { isOfSecurity, wasClosed, type Endpoint, type PeerFailure } from '../../client/peer_request.ts';
import { messageOf } from '../../platform/thrown_values.ts';
import type { Clock, Timer } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { DESCRIBE_STALLS, type NodeCondition } from '../../protocol/schema/millrace/20009_describe_stalls.ts';
import { BrokerClients, REQUEST_TIMEOUT_MS } from '../broker_clients.ts';
import type { ServerHost } from '../http_part.ts';
import type { ObservedNode } from '../observed_node.ts';
import { rareLogOf } from '../rare_log.ts';
import { within } from '../time_limit.ts';

type Host = ServerHost & { readonly node: ObservedNode };
type Reply = (Rejectable & NodeCondition) | AdminError;

/** What one question to a broker has shown. */
interface Finding {
  readonly nodeId: number;
  /** True if the broker is well and follows the controllers. One that is not well, or has just woken, may be cut off too. */
  readonly vouches: boolean;
  /** Why a broker that may be running could not be asked, or why its answer cannot be compared. Null if neither. */
  readonly obstacle: string | null;
  readonly isRecent: () => boolean;
}

/**
 * Notices that the cluster goes on without this node. The node still knows deleted users and topics then, and would act for
 * them on all brokers.
 *
 * So a node that is out of touch with the controllers asks all other brokers once a second, and needs a recent finding about
 * each. If none vouches for it, the whole quorum may be down, and the API must go on. But a node that has just been thawed sees
 * the same for a moment. So it must also have been running for some rounds, in which it could have reached the controllers.
 */
export class Isolation {
  readonly #host: Host;
  readonly #clients: BrokerClients;
  readonly #rareLog: Log;
  #findings: Finding[] = [];
  #nextFinding = Promise.withResolvers<void>();
  /** The end of the newest metadata that another broker has told. */
  #newest = { nodeId: -1, appliedEnd: -1 };
  #lastRequest: Stopwatch | null = null;
  #lastRound: Stopwatch | null = null;
  /** Number of rounds that have followed each other without a pause. */
  #steadyRounds = 0;
  #timer: Timer | null = null;

  constructor(host: Host, clients = new BrokerClients(host, host.node)) {
    this.#host = host;
    this.#clients = clients;
    this.#rareLog = rareLogOf(host.log, host.clock);
  }

  /** Returns why the metadata of this node may be too old to act on, or null. */
  async problem(): Promise<string | null> {
    const { node, clock } = this.#host;
    const deadlineMs = clock.monotonicMs() + WAIT_MS;
    while (node.isOutOfTouch) {
      this.#lastRequest = new Stopwatch(clock);
      if ((this.#lastRound?.elapsedMs ?? Infinity) >= ROUND_MS) this.#beginRound();
      if (this.#newest.appliedEnd > node.metadataEnd) {
        return `${CUT_OFF}, and its metadata is old; use node ${this.#newest.nodeId}`;
      }
      const findings = this.#findings.filter(({ isRecent }) => isRecent());
      const found = new Set(findings.map(({ nodeId }) => nodeId));
      const unknown = this.#others().find(([nodeId]) => !found.has(nodeId));
      if (unknown === undefined) {
        // A broker that vouches has the newest metadata, so its answer makes up for brokers that could not be asked.
        if (findings.some(({ vouches }) => vouches)) break;
        const obstacle = findings.find((one) => one.obstacle !== null)?.obstacle;
        if (obstacle) return cannotCheck(obstacle);
        if (this.#steadyRounds >= STEADY_ROUNDS_MIN) break;
      }
      if (clock.monotonicMs() >= deadlineMs) {
        return cannotCheck(unknown === undefined ? 'it was held up itself' : `broker ${unknown[0]} answers too slowly`);
      }
      await within(ROUND_MS, this.#nextFinding.promise, { clock });
    }
    return null;
  }

  #others(): [number, Endpoint][] {
    return [...this.#clients.routes()].filter(([nodeId]) => nodeId !== this.#host.node.config.nodeId);
  }

  /** Rounds overlap, and go on between requests. So only the first request of an outage waits. */
  #beginRound(): void {
    const { node, clock } = this.#host;
    const { metadataEnd } = node;
    const isSteady = (this.#lastRound?.elapsedMs ?? Infinity) < PAUSE_MS;
    this.#steadyRounds = isSteady ? this.#steadyRounds + 1 : 0;
    const round = (this.#lastRound = new Stopwatch(clock));
    const failed = (error: unknown): void =>
      this.#rareLog.error('a check of the metadata has failed', { why: messageOf(error) });
    for (const [nodeId, endpoint] of this.#others()) {
      this.#ask(nodeId, endpoint).then((reply) => this.#note(nodeId, reply, round, metadataEnd), failed);
    }
    this.#timer?.cancel();
    this.#timer = clock.schedule(ROUND_MS, () => void this.#continueAfter(round).catch(failed));
  }

  async #continueAfter(round: Stopwatch): Promise<void> {
    const { node, clock } = this.#host;
    if (!node.isOutOfTouch || this.#lastRequest!.elapsedMs >= IDLE_MS) return;
    if ((await node.whyUnreadable(clock)) === null && round === this.#lastRound) this.#beginRound();
  }

  async #ask(nodeId: number, endpoint: Endpoint): Promise<Reply> {
    try {
      // A refused response would count as silence, and deleted users would stay in.
      using cluster = this.#clients.ofNode({ checksHeap: false });
      cluster.learn(nodeId, endpoint);
      return await orFailure(cluster.ask(nodeId, DESCRIBE_STALLS, { ofAllNodes: false }));
    } catch (error) {
      if (!(error instanceof AdminError)) throw error;
      // This node lacks the settings for the listener of the brokers, so they would refuse it.
      return new AdminError('denied', error.message, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    }
  }

  /**
   * This node may have been frozen since it asked, so a finding is as old as its round.
   *
   * @param ownEnd the end of this node's metadata when it asked
   */
  #note(nodeId: number, reply: Reply, round: Stopwatch, ownEnd: number): void {
    const isAnswer = !(reply instanceof AdminError) && reply.errorCode === ErrorCode.NONE;
    if (isAnswer && reply.appliedEnd > this.#newest.appliedEnd) this.#newest = { nodeId, appliedEnd: reply.appliedEnd };
    // An older Millrace leaves all these fields empty.
    const follows = isAnswer && reply.appliedEnd > 0 && !reply.doubtsMetadata;
    // Controllers that have lost their data begin another history. It is newer, although its log is shorter.
    // An ailment does not make that less sure: a broker with a full disk, for example, still follows the controllers.
    const hasOtherHistory = follows && reply.appliedEnd < ownEnd;
    // A timeout shows silence up to its end.
    const silenceMs =
      reply instanceof UnansweredError && reply.outcome.failure === 'timed-out' ? REQUEST_TIMEOUT_MS : 0;
    this.#findings = this.#findings.filter(({ isRecent }) => isRecent());
    this.#findings.push({
      nodeId,
      vouches: follows && reply.ailment === '' && !hasOtherHistory,
      obstacle: hasOtherHistory ? `broker ${nodeId} follows them with another history` : this.#obstacleOf(reply),
      isRecent: () => round.elapsedMs < silenceMs + RECENT_MS,
    });
    this.#nextFinding.resolve();
    this.#nextFinding = Promise.withResolvers();
  }

  #obstacleOf(reply: Reply): string | null {
    const { links, http } = this.#host.node.config;
    // Clients can use up the descriptors, so that is no sign of an outage.
    if (reply instanceof AdminError && NO_DESCRIPTOR.test(reply.message)) return 'it lacks the file descriptors to ask';
    const failure = reply instanceof UnansweredError ? reply.outcome : null;
    // A proxy for a dead broker closes connections too. Without logins, that doubt is not worth losing the console in an outage.
    const isGuarded = http.isSecured || links.toBrokers.tls !== null;
    const isTurnedAway = failure !== null && (isOfSecurity(failure) || (hasHungUp(failure) && isGuarded));
    const isRefused = isTurnedAway || reply.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
    // A controller without settings for brokers may always be refused, and would hide its events in each outage.
    return isRefused && !links.lendsToBrokers
      ? 'the other brokers refuse its connections, TLS, login or requests'
      : null;
  }
}

/** Measures time by both clocks, because only the wall clock shows that the machine was suspended. */
class Stopwatch {
  readonly #clock: Clock;
  readonly #monotonicMs: number;
  readonly #wallMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#monotonicMs = clock.monotonicMs();
    this.#wallMs = clock.wallMs();
  }

  get elapsedMs(): number {
    return Math.max(this.#clock.monotonicMs() - this.#monotonicMs, this.#clock.wallMs() - this.#wallMs);
  }
}

/** Whether the other side has ended a connection that it had accepted. A quick reset looks like a failure to connect. */
const hasHungUp = (failure: PeerFailure): boolean => failure.closedAfterAccept === true || wasClosed(failure);

const cannotCheck = (why: string): string =>
  `${CUT_OFF}, and cannot check its metadata, because ${why}; use another node`;

const CUT_OFF = 'this node is cut off from the controllers';
/** The Kerberos library gives only the text of the error. */
const NO_DESCRIPTOR = /E[MN]FILE|too many open files/i;
const ROUND_MS = 1000;
const RECENT_MS = 5000;
/** Rounds this far apart show a pause of this node. */
const PAUSE_MS = 2000;
const STEADY_ROUNDS_MIN = 5;
/** Rounds go on for this long after a request. Prometheus scrapes once a minute by default. */
const IDLE_MS = 120_000;
/** Long enough for the next round to begin, and for a question of it to time out. */
const WAIT_MS = REQUEST_TIMEOUT_MS + 2 * ROUND_MS;
