import type { Stalls } from '../../../base/stalls.ts';
import { executorOf, type Executor } from '../../../calls/executor.ts';
import { Call } from '../../../calls/table.ts';
import type { NodeLinks } from '../../../client/node_links.ts';
import { addressText, type Address } from '../../../config/address.ts';
import type { NodeConfig } from '../../../config/node_config.ts';
import { ProbeProofs } from '../../../seeds/joiner/probe_proofs.ts';
import { keyOfSecret, Proofs } from '../../../seeds/joiner/proofs.ts';
import type { TokenPorts } from '../../../seeds/joiner/token_requests.ts';
import { issueCertificate, NOT_CONFIRMED, TOKEN_GONE } from '../../../seeds/members/certificate_requests.ts';
import { ClusterSecret } from '../../../seeds/members/cluster_secret.ts';
import type { SelfDescription } from '../../../seeds/members/member_upkeep.ts';
import { rejectVoter, type Replica } from '../../../seeds/members/strangers.ts';
import { ABOUT_METADATA } from '../../../protocol/schema/55_describe_quorum.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { ProbeState, type ProbeRequest, type ProbeResponse } from '../../../protocol/schema/millrace/20000_probe.ts';
import { JoinError, NO_JOIN_RESULT } from '../../../protocol/schema/millrace/20001_join.ts';
import { MemberState } from '../../../protocol/schema/millrace/20003_topology_update.ts';
import type { DescribeMembersResponse } from '../../../protocol/schema/millrace/20004_describe_members.ts';
import type { PartitionColumns } from '../../../shared-memory/partition_columns.ts';
import type { LogDirs } from '../../../log-dirs/log_dirs.ts';
import type { ClusterMetadata } from '../../cluster_metadata.ts';
import type { ControlPorts } from '../../control_ports.ts';
import type { ControllerLink } from '../../requests/controller_link.ts';
import { THIS_NODE } from '../../requests/on_behalf.ts';
import { QuorumDescription } from '../../quorum/quorum_description.ts';
import { listNodes } from '../../status/listed_nodes.ts';
import type { VoterRejection } from '../../../consensus/events.ts';
import { AskedState } from './asked_state.ts';
import { AwaitedVersions } from './awaited_versions.ts';
import { Decommissioning, type AskControl } from './decommissioning.ts';
import { FirstSeedCalls } from './first_seed_calls.ts';
import { confirmGrant, type Witnesses } from './grant_confirmation.ts';
import { MemberAdmissions } from './member_admissions.ts';
import { MemberChanges, NO_GROUP, NO_TOKEN } from './member_changes.ts';
import { describeMembers, withListedNodes, withLiveness } from './members_description.ts';
import { MembersLink } from './members_link.ts';
import type { MembershipGroup } from './membership_group.ts';
import { OwnDecommissioning } from './own_decommissioning.ts';
import { RivalSeed } from './rival_seed.ts';
import { RollCall, type DescribedQuorum } from './roll_call.ts';
import { SeedCalls } from './seed_calls.ts';
import { vouchingForThisMachine } from './token_creation.ts';

export interface MembershipRequestsOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly directories: LogDirs;
  readonly metadata: ClusterMetadata;
  readonly columns: PartitionColumns;
  readonly controllers: ControllerLink;
  readonly stalls: Stalls;
  readonly links: NodeLinks;
  /** Null if this node does not take part in the group. */
  readonly group: MembershipGroup | null;
  /** Executes a request on this node, which passes it on if another one must execute it. */
  readonly ask: AskControl;
  /** Stops this node, which has left the cluster. */
  readonly stop: () => void;
}

/** A component that has timers or connections of its own. */
interface Work {
  tick?(nowMs: number): void;
  /** Monotonic time at which `tick` is due. Missing if the regular tick, once a second, is enough. */
  readonly nextMs?: number;
  close?(): void;
}

/**
 * Routes the requests with which nodes join and operators manage members and tokens, and runs the related background
 * work. The leader of the membership quorum executes all changes. A cluster without that quorum rejects them as
 * unsupported.
 */
export class MembershipRequests {
  readonly executors: readonly Executor[];
  readonly #options: MembershipRequestsOptions;
  readonly #work: readonly Work[];
  readonly #decommissioning: Decommissioning | null = null;
  readonly #ownDecommissioning: OwnDecommissioning | null = null;
  readonly #probeProofs: ProbeProofs;
  readonly #secret: ClusterSecret;

  constructor(options: MembershipRequestsOptions) {
    const { ports, config, directories, group, ask, stop } = options;
    const { digests, kernels, entropy, clock } = ports;
    const { joining, nodeId } = config;
    this.#options = options;
    const proofPorts: TokenPorts = { digests, entropy, encodeText: (text) => kernels.encodeText(text) };
    const written = joining?.secret ?? null;
    const proofs = written === null ? null : new Proofs(proofPorts, keyOfSecret(proofPorts, written));
    const secret = new ClusterSecret(proofs, directories.incarnationId, Boolean(joining?.secure));
    this.#secret = secret;
    this.#probeProofs = new ProbeProofs(proofPorts, proofs);
    const link = new MembersLink({ ...options, cluster: options.metadata.image.cluster });
    const versions = new AwaitedVersions(clock, directories.clusterId, group);
    const rollCall = this.#createRollCall(link);
    const work: Work[] = [link, versions, rollCall];
    this.#work = work;
    const seed = joining?.seeds[0];
    if (seed !== undefined) work.push(this.#createFirstSeedCalls(seed, link));
    let admissions: MemberAdmissions | null = null;
    let state: (() => MemberState | null) | null = null;
    if (group !== null) {
      const self = (): SelfDescription => this.#describeSelf();
      admissions = new MemberAdmissions({ ...options, self, secret, group });
      this.#decommissioning = new Decommissioning({ ...options, group, link, log: ports.log });
      work.push(admissions, new SeedCalls(ports.log, config, directories, group, link), this.#decommissioning);
      state = () => (group.isKnown ? group.image.stateOf(nodeId) : null);
    } else if (joining !== null) {
      const asked = new AskedState(nodeId, link);
      work.push(asked);
      state = () => asked.state;
    }
    if (state !== null) {
      const stay = (): void => ask(Call.Leave, { nodeId, isCancelled: true }, () => {});
      this.#ownDecommissioning = new OwnDecommissioning({ ports, config, state, stay, stop });
      work.push(this.#ownDecommissioning);
    }
    const changes = new MemberChanges({
      clock,
      proofPorts,
      secret,
      group,
      isController: config.roles.includes('controller'),
      rejectDecommissioning: (member, image) => this.#decommissioning!.refuse(member, image),
      decommissioningBegun: (id, acceptsDataLoss) => this.#decommissioning!.begun(id, acceptsDataLoss),
    });
    this.executors = [
      executorOf(Call.Probe, (body, answer) => answer(this.#probe(body))),
      executorOf(Call.Join, (body, answer) =>
        admissions === null ? answer(NO_JOINING) : admissions.join(body, answer),
      ),
      this.#issueCertificateExecutor(proofPorts, this.#witnesses(link, changes)),
      executorOf(Call.TopologyUpdate, (body, answer) => versions.await(body, answer)),
      this.#describeMembersExecutor(link, rollCall, () => (state?.() ?? null) !== null),
      link.ofController(Call.ListJoinTokens, (_, answer) => answer(changes.listTokens()), { ...NO_GROUP, tokens: [] }),
      link.ofLeader(
        Call.Leave,
        (body, answer) => changes.leave(body, answer),
        { ...NO_GROUP, nodeId: -1, note: null },
        (askLeader) => (body, answer, fail) =>
          askLeader(body.nodeId === RECEIVING_NODE ? { ...body, nodeId } : body, answer, fail),
      ),
      link.ofLeader(
        Call.CreateJoinToken,
        (body, answer) => changes.createToken(body, answer),
        { ...NO_GROUP, ...NO_TOKEN },
        (askLeader) => vouchingForThisMachine(proofPorts, proofs, askLeader),
      ),
      link.ofLeader(Call.RevokeJoinToken, (body, answer) => changes.revokeToken(body, answer), NO_GROUP),
    ];
  }

  /** Whether this node is being decommissioned, and must get no new replicas. */
  get isDecommissioning(): boolean {
    return this.#ownDecommissioning?.isDecommissioning ?? false;
  }

  /** Whether a node is leaving the cluster, has left it or is lost. Only a controller knows that. */
  isGone(nodeId: number): boolean {
    const state = this.#options.group?.image.stateOf(nodeId);
    return state === MemberState.LEAVING || state === MemberState.LEFT || state === MemberState.LOST;
  }

  /**
   * Returns why a controller may not become a voter, or null. A cluster with a secret accepts only nodes that it knows.
   */
  rejectVoter(voter: Replica, address: Address): VoterRejection | null {
    const { group, ports } = this.#options;
    if (group === null) return null;
    if (!group.isKnown) {
      return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'The members are not known yet. Try again.' };
    }
    if (!this.#secret.exists(group.image)) return null;
    const errorMessage = rejectVoter(group.image, voter, address, ports.clock.wallMs());
    return errorMessage === null ? null : { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, errorMessage };
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return Math.min(...this.#work.map(({ nextMs = Infinity }) => nextMs));
  }

  /** Call it at `nextMs`, and when the members, a leader or the metadata have changed. */
  tick(nowMs: number): void {
    for (const work of this.#work) work.tick?.(nowMs);
  }

  close(): void {
    for (const work of this.#work) work.close?.();
  }

  #witnesses(link: MembersLink, changes: MemberChanges): Witnesses {
    const { nodeId } = this.#options.config;
    return {
      ownView: () => (this.#options.group?.member.isLed === true ? this.#describe() : null),
      members: (id, answered) =>
        id === nodeId ? answered(this.#describe()) : link.askMember(id, Call.DescribeMembers, {}, answered),
      tokens: (id, answered) =>
        id === nodeId ? answered(changes.listTokens()) : link.askMember(id, Call.ListJoinTokens, {}, answered),
    };
  }

  #issueCertificateExecutor(proofPorts: TokenPorts, witnesses: Witnesses): Executor {
    const { ports, group } = this.#options;
    return executorOf(Call.IssueCertificate, (body, answer, _fail, { client }) => {
      const image = group?.isKnown === true && group.member.isLed ? group.image : null;
      const issuer = { ports: proofPorts, authority: ports.authority ?? null, image, wallMs: ports.clock.wallMs() };
      const voters = group?.member.files.voters ?? [];
      const grant = {
        leaderId: group?.leadership.leaderId ?? -1,
        voterIds: voters.map(({ id }) => id),
        isForVoter: voters.some(({ directoryId }) => directoryId === body.directoryId),
        topologyVersion: image?.version ?? -1,
        tokenId: body.tokenId,
      };
      issueCertificate({ ...issuer, secret: this.#secret }, body, (response) => {
        if (response.certificate === '') return answer(response);
        confirmGrant(grant, witnesses, ports.clock, (outcome) => {
          if (outcome !== 'holds') return answer(outcome === 'token-gone' ? TOKEN_GONE : NOT_CONFIRMED);
          if (body.tokenId !== '') {
            ports.log.info('a join token got the certificate of a node', {
              audit: 'certificate-issued',
              token: body.tokenId,
              address: client?.address ?? null,
              directory: body.directoryId,
              hosts: body.hosts.join(),
            });
          }
          answer(response);
        });
      });
    });
  }

  #describeMembersExecutor(link: MembersLink, rollCall: RollCall, isMember: () => boolean): Executor {
    return link.ofController(
      Call.DescribeMembers,
      ({ checksLiveness }, answer) => (checksLiveness ? this.#tellStatus(rollCall, answer) : answer(this.#describe())),
      null,
      // The controller may be down. Apache Kafka does not know this request, and an older Millrace without seeds rejects
      // it. A broker then reports the status from its own metadata, unless it has joined by seeds: it cannot list the members.
      (askController) => (body, answer, fail) => {
        const mayAnswerLocally = (): boolean => body.checksLiveness && !isMember();
        const answered: typeof answer = (response) => {
          if (response.errorCode === NO_GROUP.errorCode && mayAnswerLocally()) this.#tellStatus(rollCall, answer);
          else answer(response);
        };
        const failed = (): void => {
          if (mayAnswerLocally()) this.#tellStatus(rollCall, answer);
          else fail();
        };
        askController(body, answered, failed);
      },
    );
  }

  #createRollCall(link: MembersLink): RollCall {
    const { ports, config, metadata } = this.#options;
    return new RollCall({
      ports,
      nodeId: config.nodeId,
      probe: link.probeRequest,
      links: this.#options.links,
      cluster: metadata.image.cluster,
      isLed: () => this.#isLed,
      describeQuorum: (answered) => this.#describeQuorum(answered),
    });
  }

  #createFirstSeedCalls(seed: Address, link: MembersLink): FirstSeedCalls {
    const { ports, config, directories, metadata, group, stalls } = this.#options;
    const rival = group && new RivalSeed(seed, directories.clusterId, group, stalls);
    return new FirstSeedCalls({
      ports,
      nodeId: config.nodeId,
      seed,
      link: this.#options.links.toControllers,
      probe: link.probeRequest,
      isFollowing: () => metadata.member.isLed && group?.member.isFollowing !== false,
      lastFetchMs: (id) => (rival?.isIdInDoubt === true ? -Infinity : (group?.lastFetches.get(id) ?? -Infinity)),
      heard: (response) => rival?.check(response),
    });
  }

  /** Whether this node reaches the leaders of its quorums. */
  get #isLed(): boolean {
    const { metadata, group } = this.#options;
    return metadata.member.isLed && (group?.member.isLed ?? true);
  }

  #describeQuorum(answered: (quorum: DescribedQuorum | null) => void): void {
    const { ports, metadata, controllers } = this.#options;
    if (controllers.forward(Call.DescribeQuorum, ABOUT_METADATA, answered, THIS_NODE)) return;
    answered(new QuorumDescription(ports.clock, metadata).describe(ABOUT_METADATA));
  }

  #describeSelf(): SelfDescription {
    const { config, metadata, directories, group } = this.#options;
    const { nodeId, roles } = config;
    // A member that starts without its seeds may have no listener for controllers. It keeps its stored address.
    const { host, port } = metadata.addressOf(nodeId) ?? group?.image.nodes.get(nodeId)?.address ?? NO_ADDRESS;
    return {
      nodeId,
      directoryId: directories.metadata.id,
      address: { host, port },
      isController: roles.includes('controller'),
      isBroker: roles.includes('broker'),
    };
  }

  #probe(request: ProbeRequest): ProbeResponse {
    const { ports, config, directories, group } = this.#options;
    const { clusterId, incarnationId: instanceId } = directories;
    const leader = group?.image.nodes.get(group.leadership.leaderId);
    const response = {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      instanceId,
      state: ProbeState.MEMBER,
      clusterId,
      nodeId: config.nodeId,
      leader: leader?.address ?? null,
      seeds: (config.joining?.seeds ?? []).map(addressText),
    };
    return this.#probeProofs.answer(request, response, ports.clock.monotonicMs());
  }

  #tellStatus(rollCall: RollCall, answer: (response: DescribeMembersResponse) => void): void {
    const { nodes, otherNodes } = this.#describeAny();
    rollCall.call([...nodes, ...otherNodes], (presence) =>
      answer(withLiveness(this.#describeAny(), presence, this.#isLed)),
    );
  }

  /**
   * Describes the members and all other registered nodes, even without a membership quorum. This is for `millrace
   * cluster status`. Other nodes get `#describe` instead, because they must see an error if there is no such quorum.
   */
  #describeAny(): DescribeMembersResponse {
    const { links, metadata } = this.#options;
    const nodes = listNodes(metadata, links);
    return withListedNodes(this.#describe(), nodes, metadata.image.cluster.brokers);
  }

  #describe(): DescribeMembersResponse {
    const { config, directories, group, metadata } = this.#options;
    return describeMembers(
      config.nodeId,
      directories.clusterId,
      group,
      metadata.member,
      metadata.image.cluster.brokers,
      (member) => this.#decommissioning?.describe(member) ?? null,
    );
  }
}

/** `nodeId` of a Leave request for the node that receives it. */
const RECEIVING_NODE = -1;
const NO_ADDRESS: Address = { host: '', port: 0 };
const NO_JOINING = { ...NO_JOIN_RESULT, errorCode: JoinError.NOT_SUPPORTED, errorMessage: NO_GROUP.errorMessage };
