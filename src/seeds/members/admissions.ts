import { ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import { addressText, isCompleteAddress, isLoopback, type Address } from '../../config/address.ts';
import { CALL_MS } from '../joiner/joiner_steps.ts';
import type { GroupMembership } from '../joiner/membership.ts';
import { Verifier } from '../joiner/proofs.ts';
import type { JoinResult, ProofPorts } from '../joiner/proven_facts.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import type { Entropy } from '../../port/entropy.ts';
import type { ProbeRequest, ProbeResponse } from '../../protocol/schema/millrace/20000_probe.ts';
import {
  JoinError,
  NO_JOIN_RESULT,
  type JoinRequest,
  type JoinResponse,
} from '../../protocol/schema/millrace/20001_join.ts';
import { MemberState, type TopologyUpdateRequest } from '../../protocol/schema/millrace/20003_topology_update.ts';
import type { ClusterSecret } from './cluster_secret.ts';
import { JoinChallenges } from './join_challenges.ts';
import { planActivation, planEntry, type PlannedMember, type RegisteredNodes } from './join_plan.ts';
import { rejection, type JoinRejection } from './join_rejection.ts';
import { rejectToken } from './join_tokens.ts';
import { MemberUpkeep, type SelfDescription } from './member_upkeep.ts';
import type { MembershipImage } from './membership_image.ts';

export interface RaftGroup extends GroupMembership {
  /** Whether only controllers replicate this group. Otherwise brokers replicate it too. */
  readonly isOfControllers: boolean;
  /** -1 while the group has no leader. */
  readonly leaderId: number;
}

/** What this node knows about its cluster. Each read returns the current value. */
export interface ClusterView {
  /** The committed members and join tokens. */
  readonly image: MembershipImage;
  /** The leader of the membership quorum. `leaderId` is -1 while there is none. */
  readonly leadership: { readonly leaderId: number; readonly isLeader: boolean };
  readonly registered: RegisteredNodes;
  /** The brokers to which partitions are assigned, also unregistered ones. Reading it scans all partitions. */
  readonly idsWithReplicas: ReadonlySet<number>;
  /** The metadata quorum and the membership quorum. */
  readonly groups: readonly RaftGroup[];
}

export interface AdmissionsOptions {
  readonly ports: ProofPorts & { readonly entropy: Entropy };
  readonly clusterId: string;
  /** Random id of this process. */
  readonly instanceId: Uuid;
  readonly self: () => SelfDescription;
  readonly secret: ClusterSecret;
  readonly cluster: ClusterView;
}

/** An input of `Admissions`. `number` pairs a request with its response, and an effect with its outcome. */
export type AdmissionEvent =
  /** `nextMs` has come, or the view of the cluster has changed. */
  | { readonly kind: 'tick' }
  | { readonly kind: 'join'; readonly number: number; readonly request: JoinRequest }
  /** The outcome of a `probe`. If no response came, `response` is null and `why` gives the reason. */
  | {
      readonly kind: 'probed';
      readonly number: number;
      readonly response: ProbeResponse | null;
      readonly why: string;
    }
  /** The outcome of a `decide`: its records are committed and in `ClusterView.image`, unless `rejection` is set. */
  | { readonly kind: 'decided'; readonly number: number; readonly rejection: string | null }
  /** The outcome of a `tell`: the topology version that the node has applied, or -1 if the request failed. */
  | { readonly kind: 'told'; readonly nodeId: number; readonly version: number };

/** What the caller of `Admissions.step` must do. */
export type AdmissionEffect =
  /** Send the response to the Join request with this number. */
  | { readonly kind: 'answer'; readonly number: number; readonly response: JoinResponse }
  /** Send a Probe request, which asks the process at an address who it is. */
  | {
      readonly kind: 'probe';
      readonly number: number;
      readonly to: Address;
      readonly isController: boolean;
      /** The process that claims the address. */
      readonly expected: Uuid;
      readonly request: ProbeRequest;
    }
  /** Call `plan` with the committed state, and commit the records that it returns (`MembershipGroup.decide`). */
  | {
      readonly kind: 'decide';
      readonly number: number;
      readonly plan: (image: MembershipImage) => readonly MetadataRecord[];
    }
  /** Send a TopologyUpdate request. The node responds when it has applied that topology version, or after a second. */
  | { readonly kind: 'tell'; readonly nodeId: number; readonly request: TopologyUpdateRequest }
  /** Log that somebody has sent a proof again. `times` counts all such requests. */
  | { readonly kind: 'replayed'; readonly address: Address; readonly times: number }
  | { readonly kind: 'joined'; readonly nodeId: number; readonly address: Address };

/** An authenticated Join request that waits for its turn. */
interface Waiting {
  readonly number: number;
  readonly request: JoinRequest;
  /** Makes the cluster's proof for the join result. Null if the node joins without a secret or token, on loopback. */
  readonly verifier: Verifier | null;
  readonly deadlineMs: number;
}

/** The one join that is in progress. */
interface Admission extends Waiting {
  step: 'probing' | 'entering' | 'awaiting groups' | 'activating';
  nodeId: number;
  /** A topology version that includes the new node. The leader of each Raft group must apply it. */
  version: number;
  /** Ids of the group leaders that have been sent a TopologyUpdate for this join. */
  readonly told: Set<number>;
  /** What `planEntry` or `planActivation` has returned last. */
  planned: PlannedMember | JoinRejection | null;
}

/**
 * Handles Join requests: admits new nodes to the cluster, one at a time. Only the leader of the membership quorum
 * (`__millrace_cluster-0`) admits nodes. Other controllers redirect to it. A join has five steps:
 *
 * 1. The node proves that it has the cluster secret or a join token, by signing a challenge from the leader.
 * 2. The leader probes the node's address, to check that the same process listens there.
 * 3. The leader chooses the node id, and commits the member as JOINING. Each change of the member list (the *topology*)
 *    raises the *topology version*.
 * 4. The leader waits until the leaders of all Raft groups have applied that version, and so know the node.
 * 5. The leader commits the member as ACTIVE, and responds with the *join result*: node id, peers and Raft groups.
 *
 * A node whose join is interrupted sends Join again. Any leader can resume it, because its progress is in the log.
 *
 * This class does no I/O: `step` takes an event and returns effects, which `MemberAdmissions` carries out.
 */
export class Admissions {
  readonly #options: AdmissionsOptions;
  readonly #challenges: JoinChallenges;
  #effects: AdmissionEffect[] = [];
  #waiting: Waiting[] = [];
  #current: Admission | null = null;
  /** Number of the latest `probe` or `decide` effect. Outcomes with another number are stale, and are ignored. */
  #lastNumber = 0;
  #replays = 0;
  /** The topology version that each group leader has last reported, by node id. */
  readonly #versions = new Map<number, number>();
  readonly #upkeep: MemberUpkeep;
  #nextUpkeepMs = 0;
  #nowMs = 0;
  #wallMs = 0;

  constructor(options: AdmissionsOptions) {
    this.#options = options;
    this.#challenges = new JoinChallenges(options.ports);
    this.#upkeep = new MemberUpkeep(options.secret);
  }

  /** When the next `tick` is due. */
  get nextMs(): number {
    const deadlines = this.#waiting.map(({ deadlineMs }) => deadlineMs);
    const upkeepMs = this.#options.cluster.leadership.isLeader ? this.#nextUpkeepMs : Infinity;
    return Math.min(upkeepMs, this.#current?.deadlineMs ?? Infinity, ...deadlines);
  }

  /** @param nowMs monotonic time, for timeouts. `wallMs` is for the expiry of tokens. */
  step(event: AdmissionEvent, nowMs: number, wallMs: number): readonly AdmissionEffect[] {
    this.#nowMs = nowMs;
    this.#wallMs = wallMs;
    this.#effects = [];
    if (event.kind === 'join') this.#receive(event.number, event.request);
    else if (event.kind === 'decided' && event.number === UPKEEP) this.#maintained(event.rejection);
    else if (event.kind === 'probed' && event.number === this.#lastNumber) this.#probed(event.response, event.why);
    else if (event.kind === 'decided' && event.number === this.#lastNumber) this.#decided(event.rejection);
    else if (event.kind === 'told') this.#versions.set(event.nodeId, event.version);
    this.#expire();
    this.#maintain();
    this.#continue();
    return this.#effects;
  }

  #receive(number: number, request: JoinRequest): void {
    const checked = this.#redirect() ?? this.#reject(request) ?? this.#check(request);
    if ('errorCode' in checked) return this.#answer(number, checked);
    if (this.#waiting.length >= WAITING_MAX) return this.#answer(number, BUSY);
    this.#waiting.push({ number, request, verifier: checked.verifier, deadlineMs: this.#nowMs + RESPONSE_MS });
  }

  #redirect(): JoinRejection | null {
    const { leadership, image } = this.#options.cluster;
    if (leadership.isLeader) return null;
    const leader = image.nodes.get(leadership.leaderId);
    if (leader === undefined) return rejection(JoinError.BUSY, 'The cluster has no leader at the moment. Try again.');
    const { nodeId, address } = leader;
    const errorMessage = `Node ${nodeId} at ${addressText(address)} decides about joining.`;
    return { ...rejection(JoinError.NOT_LEADER, errorMessage), leader: address };
  }

  /** Checks the fields of a request, before authentication. Returns null if they are valid. */
  #reject({ clusterId, address, directoryId, isController, isBroker }: JoinRequest): JoinRejection | null {
    const own = this.#options.clusterId;
    if (clusterId !== null && clusterId !== own) {
      const advice = 'Name seeds of its own cluster in millrace.seeds, or start it with empty log directories.';
      return rejection(
        JoinError.OTHER_CLUSTER,
        `This is the cluster ${own}, but the node wants ${clusterId}. ${advice}`,
      );
    }
    if (!isCompleteAddress(address)) {
      return rejection(JoinError.INVALID, `'${addressText(address)}' is no address at which others reach the node.`);
    }
    if (directoryId === ZERO_UUID) return rejection(JoinError.INVALID, 'The log directory of the node has no id.');
    if (!isController && !isBroker) {
      return rejection(JoinError.INVALID, 'The node is neither a controller nor a broker.');
    }
    const here = this.#options.self().address;
    if (!isLoopback(address.host) || isLoopback(here.host)) return null;
    const advice = 'Set advertised.listeners of the node to an address that other machines reach.';
    const sides = `The node calls itself ${addressText(address)}, which only its own machine reaches`;
    return rejection(JoinError.INVALID, `${sides}, but this cluster is at ${addressText(here)}. ${advice}`);
  }

  /**
   * Authenticates the node. Returns the verifier that has accepted its proof, or an error for the response. A request
   * without a proof gets `NEEDS_PROOF` and a challenge to sign.
   */
  #check(request: JoinRequest): { readonly verifier: Verifier | null } | JoinRejection {
    const { cluster, ports, clusterId, secret } = this.#options;
    const { tokenId, proof, challenge } = request;
    const stored = tokenId === '' ? secret.verifier(cluster.image) : (cluster.image.tokens.get(tokenId) ?? null);
    if (tokenId === '' && stored === null) {
      return isLoopback(request.address.host) ? { verifier: null } : rejection(JoinError.UNPROTECTED, UNPROTECTED);
    }
    const ask = (why: string): JoinRejection => ({
      ...rejection(JoinError.NEEDS_PROOF, why),
      challenge: this.#challenges.create(this.#nowMs),
      // Send a salt even for an unknown token. Without one, the node would fall back to the weaker, unsalted proof.
      salt: stored?.salt ?? this.#options.instanceId,
    });
    if (proof.length === 0) return ask('The cluster needs a proof.');
    const state = this.#challenges.stateOf(challenge, this.#nowMs);
    // Only the 1st, 2nd, 4th, 8th, … replay is logged, so that an attacker cannot flood the log.
    if (state === 'replayed' && Number.isInteger(Math.log2(++this.#replays))) {
      this.#effects.push({ kind: 'replayed', address: request.address, times: this.#replays });
    }
    if (state !== 'valid') return ask(`The challenge of this proof is ${state}.`);
    if (stored?.verifier.length === 0 && request.salt === '') return rejection(JoinError.WRONG_PROOF, CANNOT_CHECK);
    const verifier = stored && new Verifier(ports, stored);
    if (!verifier?.isProven(request)) {
      return rejectToken(cluster.image, request, -1, this.#wallMs) ?? wrongProof(tokenId);
    }
    if (request.clusterId === null) {
      return rejection(JoinError.INVALID, `A proof must name the cluster, which is ${clusterId}.`);
    }
    this.#challenges.use(challenge, this.#nowMs);
    return { verifier };
  }

  /** Rejects the requests whose deadline has passed, with an error that makes their nodes retry. */
  #expire(): void {
    const isLate = ({ deadlineMs }: Waiting): boolean => this.#nowMs >= deadlineMs;
    for (const { number } of this.#waiting.filter(isLate)) this.#answer(number, BUSY);
    this.#waiting = this.#waiting.filter((waiting) => !isLate(waiting));
    if (this.#current !== null && isLate(this.#current)) this.#end(this.#late(this.#current));
  }

  #late(admission: Admission): JoinRejection {
    const { step, request } = admission;
    if (step === 'probing') return unreachable(request.address, 'no response in time');
    const lacking = step === 'awaiting groups' ? this.#lackingGroup(admission) : null;
    if (lacking !== null) return rejection(JoinError.GROUP_NOT_READY, `${lacking}. Try again.`);
    return rejection(JoinError.BUSY, 'The cluster has not committed the change in time. Try again.');
  }

  /** Runs `MemberUpkeep` once a second, while this node leads. */
  #maintain(): void {
    const { cluster, self } = this.#options;
    if (!cluster.leadership.isLeader || this.#nowMs < this.#nextUpkeepMs) return;
    this.#nextUpkeepMs = this.#nowMs + UPKEEP_MS;
    const plan = (image: MembershipImage): readonly MetadataRecord[] =>
      this.#upkeep.plan(image, self(), cluster.registered, this.#nowMs, this.#wallMs);
    if (plan(cluster.image).length > 0) this.#effects.push({ kind: 'decide', number: UPKEEP, plan });
  }

  #maintained(rejected: string | null): void {
    if (rejected !== null) this.#nextUpkeepMs = this.#nowMs + UPKEEP_RETRY_MS;
  }

  /**
   * Ends the current join if this node no longer leads, or activates its member once all group leaders know it. Starts
   * the next join if none is in progress.
   */
  #continue(): void {
    const { cluster, self } = this.#options;
    if (this.#current !== null && !cluster.leadership.isLeader) this.#end(this.#redirect() ?? BUSY);
    if (this.#current?.step === 'awaiting groups' && this.#lackingGroup(this.#current) === null) {
      this.#activate(this.#current);
    }
    // A join result lists the leader among the peers, so the leader's own member record must be committed first.
    const isReady = this.#current === null && this.#waiting.length > 0 && cluster.image.nodes.has(self().nodeId);
    const next = isReady ? this.#waiting.shift() : undefined;
    if (next === undefined) return;
    this.#current = { ...next, step: 'probing', nodeId: -1, version: -1, told: new Set(), planned: null };
    this.#probe(next.request);
  }

  /**
   * Asks which process listens at the new node's address. A node that joined with a wrong address would be unreachable,
   * or would displace the member that really has this address.
   */
  #probe({ address: to, isController, instanceId: expected }: JoinRequest): void {
    const { ports, instanceId, clusterId } = this.#options;
    const challenge = new Uint8Array(CHALLENGE_BYTES);
    ports.entropy.fill(challenge);
    const request: ProbeRequest = { instanceId, clusterId, seeds: [], challenge, proof: new Uint8Array() };
    this.#effects.push({ kind: 'probe', number: ++this.#lastNumber, to, isController, expected, request });
  }

  #probed(response: ProbeResponse | null, why: string): void {
    const admission = this.#current;
    if (admission?.step !== 'probing') return;
    const { request } = admission;
    if (response === null) return this.#end(unreachable(request.address, why));
    if (response.instanceId !== request.instanceId) return this.#end(this.#describeOther(request.address, response));
    admission.step = 'entering';
    const { registered, idsWithReplicas } = this.#options.cluster;
    this.#decide(admission, (image) => planEntry(image, request, registered, idsWithReplicas, this.#wallMs));
  }

  #describeOther(address: Address, { nodeId, clusterId }: ProbeResponse): JoinRejection {
    const other = nodeId < 0 ? 'another process' : `node ${nodeId} of the cluster ${clusterId}`;
    const advice = 'Each node needs an address of its own: see advertised.listeners.';
    return rejection(
      JoinError.ADDRESS_TAKEN,
      `${addressText(address)} leads to ${other}, not to the new node. ${advice}`,
    );
  }

  /**
   * Describes a Raft group whose leader does not know the new node yet, or returns null if all do. Sends each such
   * leader one TopologyUpdate. Skips leaders that are not members (Apache Kafka, or a node without seeds): they learn
   * of the new node from its first fetch.
   */
  #lackingGroup({ version, told }: Admission): string | null {
    const { cluster, self, clusterId } = this.#options;
    let lacking: string | null = null;
    for (const { topicName, leaderId } of cluster.groups) {
      if (leaderId < 0) lacking ??= `${topicName} has no leader`;
      if (leaderId === self().nodeId || !cluster.image.nodes.has(leaderId)) continue;
      if ((this.#versions.get(leaderId) ?? -1) >= version) continue;
      lacking ??= `Node ${leaderId}, which leads ${topicName}, does not know the new node yet`;
      if (told.has(leaderId)) continue;
      told.add(leaderId);
      this.#effects.push({ kind: 'tell', nodeId: leaderId, request: { clusterId, topologyVersion: version } });
    }
    return lacking;
  }

  #activate(admission: Admission): void {
    admission.step = 'activating';
    const { nodeId, request } = admission;
    this.#decide(admission, (image) => planActivation(image, nodeId, request, this.#wallMs));
  }

  #decide(admission: Admission, plan: (image: MembershipImage) => PlannedMember | JoinRejection): void {
    this.#effects.push({
      kind: 'decide',
      number: ++this.#lastNumber,
      plan: (image) => {
        admission.planned = plan(image);
        return 'errorCode' in admission.planned ? [] : admission.planned.records;
      },
    });
  }

  #decided(why: string | null): void {
    const admission = this.#current;
    if (admission === null || !(admission.step === 'entering' || admission.step === 'activating')) return;
    const { planned } = admission;
    if (why !== null || planned === null) {
      return this.#end(rejection(JoinError.BUSY, `${why ?? 'Nothing is decided'}.`));
    }
    if ('errorCode' in planned) return this.#end(planned);
    if (admission.step === 'activating') {
      this.#effects.push({ kind: 'joined', nodeId: admission.nodeId, address: admission.request.address });
      return this.#end(null);
    }
    admission.nodeId = planned.nodeId;
    this.#upkeep.tried(planned.nodeId, this.#nowMs);
    admission.version = this.#options.cluster.image.version;
    admission.step = 'awaiting groups';
  }

  /** Ends the current join. Responds with the error `rejected`, or with the join result if that is null. */
  #end(rejected: JoinRejection | null): void {
    const { number, request, nodeId, verifier } = this.#current!;
    this.#current = null;
    this.#lastNumber++;
    if (rejected !== null) return this.#answer(number, rejected);
    const result = this.#resultFor(nodeId, request);
    const proof = verifier?.ofResult(request, result) ?? NO_JOIN_RESULT.proof;
    this.#answer(number, { grant: result, proof });
  }

  #resultFor(nodeId: number, { isController }: JoinRequest): JoinResult {
    const { clusterId, cluster } = this.#options;
    const { image, groups } = cluster;
    const peers = [...image.nodes.values()].filter(
      (member) =>
        member.nodeId !== nodeId && (member.state === MemberState.ACTIVE || member.state === MemberState.LEAVING),
    );
    return {
      clusterId,
      nodeId,
      topologyVersion: image.version,
      peers: peers.map((peer) => ({ nodeId: peer.nodeId, address: peer.address, isController: peer.isController })),
      groups: groups
        .filter(({ isOfControllers }) => isController || !isOfControllers)
        .map(({ topicName, topicId, partition }) => ({ topicName, topicId, partition, role: 0 })),
    };
  }

  #answer(number: number, response: Partial<JoinResponse>): void {
    this.#effects.push({ kind: 'answer', number, response: { ...NO_JOIN_RESULT, ...response } });
  }
}

function unreachable(address: Address, why: string): JoinRejection {
  const advice = 'Check its address and the firewall between the nodes.';
  return rejection(
    JoinError.UNREACHABLE,
    `The cluster does not reach the node at ${addressText(address)}: ${why}. ${advice}`,
  );
}

function wrongProof(tokenId: string): JoinRejection {
  const key = tokenId === '' ? 'millrace.cluster.secret' : 'millrace.join.token';
  return rejection(JoinError.WRONG_PROOF, `${key} of the node is not the one that this cluster knows.`);
}

const UNPROTECTED =
  'Nothing protects this cluster, so other machines cannot join it. Set the same millrace.cluster.secret on all nodes, ' +
  "or give the new one a token from 'millrace token create' as millrace.join.token.";
const CANNOT_CHECK =
  'The leader has no millrace.cluster.secret of its own, and cannot check a proof as an older Millrace makes it. ' +
  "Let the node join with a token from 'millrace token create'.";
/** The `number` of the `decide` effects of `MemberUpkeep`. The effects of joins are numbered from 1. */
const UPKEEP = 0;
const UPKEEP_MS = 1000;
const UPKEEP_RETRY_MS = 50;
const BUSY = rejection(JoinError.BUSY, 'Another node is joining. Try again.');
/** The leader responds to a Join request within this time. The rest of the node's timeout is left for the network. */
export const RESPONSE_MS = CALL_MS - 500;
const WAITING_MAX = 100;
const CHALLENGE_BYTES = 32;
