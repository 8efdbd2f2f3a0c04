import { UUID_BYTES, uuidOfRandomBytes, type Uuid } from '../../base/uuid.ts';
import { visibleText } from '../../base/visible_text.ts';
import { addressText, isCompleteAddress, isLoopback, type Address } from '../../config/address.ts';
import { ProbeState, type ProbeRequest, type ProbeResponse } from '../../protocol/schema/millrace/20000_probe.ts';
import {
  FINAL_JOIN_ERROR_MIN,
  JoinError,
  NO_JOIN_RESULT,
  type JoinRequest,
  type JoinResponse,
} from '../../protocol/schema/millrace/20001_join.ts';
import { EarlierCluster, FORGET_MS } from './earlier_cluster.ts';
import { membershipOf } from './join_result.ts';
import {
  CALL_MS,
  type JoinerEffect,
  type JoinerEvent,
  type JoinerOptions,
  type JoinerPorts,
  type JoinerState,
} from './joiner_steps.ts';
import { LeaderSearch } from './leader_search.ts';
import type { Membership } from './membership.ts';
import { Pauses } from './pauses.ts';
import { ProbeProofs } from './probe_proofs.ts';
import { Proofs } from './proofs.ts';
import { SeedSurvey } from './seed_survey.ts';

/** How often the node logs again why it waits. If the reason changes, the node logs that at once. */
const REPEAT_MS = 600_000;
const CHALLENGE_BYTES = 32;
const FIRST_NODE_ID = 1;

type Activity =
  | { readonly name: 'pause' }
  | { readonly name: 'survey'; readonly survey: SeedSurvey; readonly firstNumber: number }
  | { readonly name: 'search'; readonly call: JoinCall }
  | { readonly name: 'save'; readonly membership: Membership }
  | { readonly name: 'end' };

/** The Join request in flight. If it fails, `search` gives the next node to ask. */
interface JoinCall {
  readonly number: number;
  readonly to: Address;
  readonly request: JoinRequest;
  /** Whether the request has a proof. */
  readonly hasProven: boolean;
  readonly survey: SeedSurvey;
  readonly search: LeaderSearch;
}

/**
 * Finds or forms a cluster for a node that belongs to none. The joiner repeats a *pass*, with pauses in between:
 *
 * 1. It sends Probe to all seeds, to ask whether they belong to a cluster (`SeedSurvey`).
 * 2. If a seed does, the joiner sends Join to that cluster's leader (`LeaderSearch`), and stores the join result.
 * 3. If no seed does, the first seed of `millrace.seeds` forms a cluster, and all other nodes wait for it. The first
 *    seed needs a majority of *fresh* seeds, which belong to no cluster, and must not have been probed by a member of
 *    an existing cluster (`EarlierCluster`).
 *
 * This class does no I/O. The caller carries out the effects that `step` returns, passes their outcomes to `step`, and
 * sends a tick at `nextMs`.
 */
export class Joiner {
  /** When the next tick is due. `step` and `probed` change it. */
  nextMs = 0;
  state: JoinerState = { name: 'Starting', detail: null };
  /** Whether somebody has connected to this node and is slow to ask anything. The caller of `step` sets it. */
  hasUnknownCaller = false;

  readonly #ports: JoinerPorts;
  readonly #options: JoinerOptions;
  readonly #seeds: string[];
  readonly #probeProofs: ProbeProofs;
  readonly #joinProofs: Proofs | null;
  readonly #pauses: Pauses;
  readonly #earlier: EarlierCluster;
  #activity: Activity = { name: 'pause' };
  #nowMs = 0;
  #number = 0;
  #attempt = 0;
  #directoryId: Uuid;
  #address: Address;
  #isAddressKnown: boolean;
  /**
   * The cluster that a seed has most recently reported as its own. Until `untilMs`, this node waits for it and forms no
   * other.
   */
  #cluster: { readonly clusterId: string; readonly untilMs: number } | null = null;
  /** The leader's address from the latest `NOT_LEADER` redirect. */
  #leader: Address | null = null;
  #lastReport = { why: '', ms: -Infinity };

  constructor(ports: JoinerPorts, options: JoinerOptions) {
    const { secretKey, token } = options;
    this.#ports = ports;
    this.#options = options;
    this.#seeds = options.seeds.map(addressText);
    this.#directoryId = options.directoryId;
    this.#address = options.address;
    this.#isAddressKnown = options.isAddressSet;
    const secretProofs = secretKey === null ? null : new Proofs(ports, secretKey);
    this.#probeProofs = new ProbeProofs(ports, secretProofs);
    this.#joinProofs = token === null ? secretProofs : new Proofs(ports, token.key);
    this.#pauses = new Pauses(ports.entropy, options.backoffMsMax);
    this.#earlier = new EarlierCluster(options.chosenClusterId);
  }

  /** Handles one event, and returns the effects to carry out. `nowMs` is monotonic time. */
  step(event: JoinerEvent, nowMs: number): readonly JoinerEffect[] {
    this.#nowMs = nowMs;
    this.#earlier.listening(nowMs);
    const activity = this.#activity;
    switch (event.kind) {
      case 'tick':
        return nowMs < this.nextMs ? [] : this.#continue();
      case 'probe-answered': {
        if (activity.name !== 'survey' || event.number < activity.firstNumber) return [];
        const { survey, firstNumber } = activity;
        if (event.response !== null) this.#pauses.isNews(event.response);
        survey.answered(event.number - firstNumber, event.response, event.why);
        return survey.isComplete ? this.#decide(survey) : [];
      }
      case 'join-answered':
        // Ignore a response after its timeout: since then, this node may have told other seeds that it is fresh, and
        // they may have formed a cluster on that basis.
        if (activity.name !== 'search' || event.number !== activity.call.number) return [];
        return this.#answered(activity.call, event.response, event.why, event.channelBinding);
      case 'saved':
        return activity.name === 'save' ? this.#joined(activity.membership) : [];
    }
  }

  /** Handles a Probe request, with which another node asks whether this one belongs to a cluster. */
  probed(request: ProbeRequest): ProbeResponse {
    const isOfSeeds = request.clusterId !== null || request.seeds.join() === this.#seeds.join();
    const isOther = request.instanceId !== this.#options.instanceId;
    if (isOther && isOfSeeds && this.#pauses.isNews(request) && this.#activity.name === 'pause') {
      this.nextMs = Math.min(this.nextMs, this.#pauses.earliestMs);
    }
    this.#earlier.probed(request, this.#nowMs);
    // A node that has joined still reports JOINING, because it cannot handle Join until its control thread runs.
    const isMember = this.state.name === 'Ready';
    const isJoining = isMember || this.#options.isFormatted || this.#cluster !== null || this.#activity.name === 'save';
    const response = {
      errorCode: 0,
      errorMessage: null,
      instanceId: this.#options.instanceId,
      state: isJoining ? ProbeState.JOINING : ProbeState.FRESH,
      clusterId: this.#cluster?.clusterId ?? null,
      nodeId: -1,
      leader: null,
      seeds: this.#seeds,
    };
    return this.#probeProofs.answer(request, response, this.#nowMs);
  }

  /** Handles a tick at `nextMs`: a pause has ended, or a request has timed out. */
  #continue(): readonly JoinerEffect[] {
    const activity = this.#activity;
    switch (activity.name) {
      case 'pause':
        return this.#beginPass();
      case 'survey':
        activity.survey.end();
        return this.#decide(activity.survey);
      case 'search':
        return this.#answered(activity.call, null, 'no response');
      case 'save':
      case 'end':
        return [];
    }
  }

  #beginPass(): readonly JoinerEffect[] {
    const { instanceId, seeds } = this.#options;
    this.#pauses.passBegins(this.#nowMs);
    const request = this.#probeProofs.ask({
      instanceId,
      clusterId: null,
      seeds: this.#seeds,
      challenge: this.#randomBytes(CHALLENGE_BYTES),
    });
    const survey = new SeedSurvey(this.#options, request, this.#probeProofs);
    const firstNumber = this.#number;
    this.#number += seeds.length;
    this.#begin({ name: 'survey', survey, firstNumber }, CALL_MS);
    return seeds.map((to, at) => ({ kind: 'probe', number: firstNumber + at, to, request }));
  }

  /** Chooses between joining, forming a cluster and waiting, after all seeds have responded or timed out. */
  #decide(survey: SeedSurvey): readonly JoinerEffect[] {
    const { ownSeed, members, foreign } = survey;
    this.#probeProofs.answersUnsalted = survey.hasUnsaltedSeed;
    if (!this.#isAddressKnown && ownSeed !== null) {
      this.#address = ownSeed;
      this.#isAddressKnown = true;
    }
    if (ownSeed !== null && !this.#options.isController) {
      const advice = 'Remove it from millrace.seeds on all nodes, or add the controller to its process.roles.';
      return this.#fail(
        `Seeds must be controllers, but ${addressText(ownSeed)} is this node, a broker only. ${advice}`,
      );
    }
    if (this.#options.isForced) return this.#form();
    if (new Set(members.map(({ clusterId }) => clusterId)).size > 1) {
      return this.#fail(`The seeds belong to different clusters: ${survey.missing}. Name seeds of one cluster only.`);
    }
    const member = members[0];
    const { chosenClusterId } = this.#options;
    if (member !== undefined && chosenClusterId !== null && member.clusterId !== chosenClusterId) {
      const names = `${addressText(member.address)} belongs to cluster ${visibleText(member.clusterId)}`;
      if (this.#options.isFormatted) return this.#fail(`${names}, but this node is formatted for ${chosenClusterId}.`);
      return this.#fail(`${names}, but CLUSTER_ID is ${chosenClusterId}. Correct or remove it.`);
    }
    if (member !== undefined) {
      this.#cluster = { clusterId: member.clusterId, untilMs: this.#nowMs + FORGET_MS };
      this.#attempt++;
      this.state = { name: 'Joining', detail: String(this.#attempt) };
      const named = members.flatMap(({ leader }) => leader ?? []);
      const known = this.#leader === null ? [] : [this.#leader];
      return this.#ask(survey, new LeaderSearch([...named, ...known, ...members.map(({ address }) => address)]));
    }
    if (foreign !== null) return this.#foreign(foreign);
    if (this.#cluster !== null && this.#nowMs < this.#cluster.untilMs) {
      // The seeds may be down, while the leader that they have named is not.
      return this.#ask(survey, new LeaderSearch(this.#leader === null ? [] : [this.#leader]));
    }
    this.#cluster = null;
    this.#leader = null;
    if (this.#options.isFormatted) return this.#wait(survey);
    const isCalled = this.#earlier.callerAt(this.#nowMs) !== null;
    if (!survey.isFirstSeed || !survey.isMajorityFresh || isCalled) return this.#wait(survey);
    const leftMs = this.#earlier.leftMs(survey.missing === '', this.hasUnknownCaller, this.#nowMs);
    if (leftMs <= 0) return this.#form();
    this.state = { name: 'Starting', detail: 'Listens for members of an earlier cluster before it forms one' };
    this.#begin({ name: 'pause' }, Math.min(leftMs, this.#pauses.whileWaiting()));
    return [];
  }

  /** Sends Join to the next node of the search, or ends the pass if none is left. */
  #ask(survey: SeedSurvey, search: LeaderSearch): readonly JoinerEffect[] {
    const to = search.next();
    if (to !== null) return this.#send({ survey, search, to, hasProven: false }, NO_JOIN_RESULT);
    // Only a pass in which a seed belongs to a cluster counts as an attempt.
    if (survey.members.length === 0) return this.#wait(survey);
    const { attempts } = this.#options;
    if (this.#attempt >= attempts) {
      return this.#fail(`The node could not join in ${attempts} attempts. The last one: ${search.rejections}.`);
    }
    this.#begin({ name: 'pause' }, this.#pauses.afterAttempt(this.#attempt));
    return this.#report(`Attempt ${this.#attempt} of ${attempts} to join the cluster: ${search.rejections}`);
  }

  /** Sends Join. The first request to a node has no proof. The second signs the challenge from that node's response. */
  #send(
    call: Omit<JoinCall, 'number' | 'request'>,
    { challenge, salt }: JoinResponse,
    channelBinding?: Uint8Array | null,
  ): readonly JoinerEffect[] {
    const { instanceId, nodeId, isController, isBroker, token } = this.#options;
    const about = {
      clusterId: this.#cluster?.clusterId ?? null,
      instanceId,
      nodeId,
      directoryId: this.#directoryId,
      address: this.#address,
      isController,
      isBroker,
      challenge,
      salt,
      channelBinding: channelBinding ?? new Uint8Array(),
      tokenId: token?.tokenId ?? '',
    };
    const proof = call.hasProven ? this.#joinProofs!.ofJoin(about) : new Uint8Array();
    const request: JoinRequest = { ...about, proof };
    const number = this.#number++;
    this.#begin({ name: 'search', call: { ...call, number, request } }, CALL_MS);
    return [{ kind: 'join', number, to: call.to, request }];
  }

  #answered(
    call: JoinCall,
    response: JoinResponse | null,
    why: string,
    channelBinding?: Uint8Array | null,
  ): readonly JoinerEffect[] {
    const { survey, search, to } = call;
    const next = (rejection: string): readonly JoinerEffect[] => {
      search.refused(to, rejection);
      return this.#ask(survey, search);
    };
    if (response === null) return next(`is not reachable (${why})`);
    const { errorCode, errorMessage, leader } = response;
    const message = visibleText(errorMessage ?? `error ${errorCode}`);
    const isUnfit = errorCode === JoinError.DIRECTORY_TAKEN || errorCode > JoinError.WRONG_PROOF;
    if (this.#options.isFormatted && isUnfit) {
      return [
        ...this.#report(`Starts without joining, because ${addressText(to)} says: ${message}`),
        ...this.#foreign(to),
      ];
    }
    switch (errorCode) {
      case JoinError.NONE: {
        const membership = membershipOf(call.request, response, this.#joinProofs);
        if (typeof membership === 'string') return next(`sends a response that cannot be used: ${membership}`);
        return this.#save(membership);
      }
      case JoinError.NEEDS_PROOF:
        if (this.#joinProofs === null) {
          return this.#fail(
            `${addressText(to)} lets only nodes join that have its millrace.cluster.secret or a token. Set the secret, or ` +
              "create a token there with 'millrace token create'.",
          );
        }
        if (call.hasProven) return next('asks for a second proof');
        return this.#send({ ...call, hasProven: true }, response, channelBinding);
      case JoinError.NOT_LEADER:
        if (leader === null || !isCompleteAddress(leader)) return next('knows no leader');
        this.#leader = leader;
        search.redirect(leader);
        return next(`names ${addressText(leader)} as the leader`);
      case JoinError.DIRECTORY_TAKEN:
        if (this.#options.asksForCertificates === true) {
          return this.#fail(`${addressText(to)}: ${message} Start this node with empty log directories.`);
        }
        this.#directoryId = this.#randomUuid();
        return next(`says: ${message}`);
      case JoinError.NOT_SUPPORTED:
        return this.#foreign(to);
      default:
        return errorCode < FINAL_JOIN_ERROR_MIN
          ? next(`says: ${message}`)
          : this.#fail(`${addressText(to)}: ${message}`);
    }
  }

  /** Makes this node the first one of a new cluster. */
  #form(): readonly JoinerEffect[] {
    const { seeds, nodeId, groups, chosenClusterId } = this.#options;
    if (this.#options.secretKey === null && !seeds.every(({ host }) => isLoopback(host))) {
      return this.#fail(
        'This node is the one that forms the cluster, but it has no millrace.cluster.secret, without which no other node may ' +
          'join. Set the same secret on all nodes.',
      );
    }
    return this.#save({
      clusterId: chosenClusterId ?? this.#randomUuid(),
      nodeId: nodeId < 0 ? FIRST_NODE_ID : nodeId,
      directoryId: this.#directoryId,
      address: this.#address,
      isFounder: true,
      topologyVersion: 0,
      peers: [],
      groups,
    });
  }

  #save(membership: Membership): readonly JoinerEffect[] {
    this.#begin({ name: 'save', membership }, Infinity);
    return [{ kind: 'save', membership }];
  }

  #joined(membership: Membership): readonly JoinerEffect[] {
    this.#end('Ready', null);
    return [{ kind: 'joined', membership }];
  }

  #foreign(address: Address): readonly JoinerEffect[] {
    this.#end('Starting', `${addressText(address)} does not decide about joining`);
    return [{ kind: 'foreign', address }];
  }

  #fail(reason: string): readonly JoinerEffect[] {
    if (!this.#options.keepsTrying) {
      this.#end('Failed', reason);
      return [{ kind: 'failed', reason }];
    }
    this.#attempt = 0;
    this.state = { name: 'Failed', detail: reason };
    this.#begin({ name: 'pause' }, this.#pauses.afterAttempt(Infinity));
    return this.#report(reason);
  }

  #wait(survey: SeedSurvey): readonly JoinerEffect[] {
    const whom = this.#awaited(survey);
    const why = survey.missing === '' ? whom : `${whom}: ${survey.missing}`;
    this.state = { name: 'Starting', detail: why };
    this.#begin({ name: 'pause' }, this.#pauses.whileWaiting());
    return this.#report(why);
  }

  #awaited(survey: SeedSurvey): string {
    const caller = this.#earlier.callerAt(this.#nowMs);
    if (this.#cluster !== null) {
      return `Waits for the cluster ${visibleText(this.#cluster.clusterId)}, which a seed has named`;
    }
    // A first seed that has just formed a cluster probes the other seeds before it answers them as a member.
    if (caller !== null && !survey.mayFirstSeedBeForming) {
      const advice = 'start a seed that belongs to it, or add one of its running controllers to millrace.seeds';
      return `Waits for the cluster ${visibleText(caller)}, of which a member still runs (${advice})`;
    }
    if (survey.isFirstSeed) {
      return `Waits until a majority of the ${this.#seeds.length} seeds is ready to form a cluster`;
    }
    return survey.ownSeed === null
      ? 'This node has not found itself among the seeds, so it waits until they have formed a cluster'
      : `Waits until ${this.#seeds[0]} has formed a cluster`;
  }

  #report(why: string): readonly JoinerEffect[] {
    if (why === this.#lastReport.why && this.#nowMs < this.#lastReport.ms + REPEAT_MS) return [];
    this.#lastReport = { why, ms: this.#nowMs };
    return [{ kind: 'waiting', why }];
  }

  #begin(activity: Activity, durationMs: number): void {
    this.#activity = activity;
    this.nextMs = this.#nowMs + durationMs;
  }

  #end(name: JoinerState['name'], detail: string | null): void {
    this.state = { name, detail };
    this.#begin({ name: 'end' }, Infinity);
  }

  #randomUuid(): Uuid {
    return uuidOfRandomBytes(this.#randomBytes(UUID_BYTES));
  }

  #randomBytes(length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    this.#ports.entropy.fill(bytes);
    return bytes;
  }
}
