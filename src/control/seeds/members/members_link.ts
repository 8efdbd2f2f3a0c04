import { assert } from '../../../base/assert.ts';
import type { EncodedCall } from '../../../calls/call_kind.ts';
import { executorOf, passingOn, type Execute, type Executor } from '../../../calls/executor.ts';
import { Call } from '../../../calls/table.ts';
import type { NodeLinks, Route } from '../../../client/node_links.ts';
import type { NodeConfig } from '../../../config/node_config.ts';
import type { Kernels } from '../../../port/kernels.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { Member } from '../../../seeds/members/member.ts';
import type { PeerApi } from '../../../client/peer_request.ts';
import { controlClient } from '../../../client/node_clients.ts';
import type { Peers } from '../../../client/peers.ts';
import { PROBE, type ProbeRequest, type ProbeResponse } from '../../../protocol/schema/millrace/20000_probe.ts';
import type { DescribeMembersResponse } from '../../../protocol/schema/millrace/20004_describe_members.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../protocol/schema_language.ts';
import type { ControlPorts } from '../../control_ports.ts';
import type { LogDirs } from '../../../log-dirs/log_dirs.ts';
import type { ControllerLink } from '../../requests/controller_link.ts';
import { isAtWrongController, sendOnBehalf, THIS_NODE, type Answered, type Sender } from '../../requests/on_behalf.ts';
import { routeToMember, type AddressedMember, type RegisteredListeners } from './member_route.ts';
import type { MembershipView } from './membership_group.ts';

export interface MembersLinkOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly directories: LogDirs;
  readonly controllers: ControllerLink;
  readonly group: MembershipView | null;
  readonly links: NodeLinks;
  readonly cluster: RegisteredListeners;
}

/**
 * Forwards requests to the leader of the membership quorum, which need not be the active controller. A broker-only node
 * has no replica of that quorum, so it first asks the active controller who the leader is.
 *
 * The shard has checked the client's permission, and the node that executes the request checks it again.
 */
export class MembersLink {
  readonly #kernels: Kernels;
  readonly #config: NodeConfig;
  readonly #directories: LogDirs;
  readonly #controllers: ControllerLink;
  readonly #group: MembershipView | null;
  readonly #peers: Peers;
  readonly #routeTo: (member: AddressedMember) => Route;

  constructor({ ports, config, directories, controllers, group, links, cluster }: MembersLinkOptions) {
    this.#routeTo = (member) => routeToMember(links, cluster, member);
    this.#kernels = ports.kernels;
    this.#config = config;
    this.#directories = directories;
    this.#controllers = controllers;
    this.#group = group;
    this.#peers = controlClient(ports, config.nodeId, {
      link: links.toControllers,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      retryBackoffMs: config.quorum.retryBackoffMs,
    });
  }

  /** Finds out whether the process of a member still runs. One that denies the question may be the member. */
  isRunning(member: Member, answered: (isRunning: boolean) => void): void {
    this.probe(member, (response) =>
      answered(response?.nodeId === member.nodeId || response?.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED),
    );
  }

  /** Asks which process listens at an address. If the node id is unknown, pass a placeholder below -1. */
  probe(node: AddressedMember, answered: (response: ProbeResponse | null) => void): void {
    this.#send(node, PROBE, this.probeRequest, answered, THIS_NODE);
  }

  /** Asks a member in the name of this node. `answered` gets null if it is unknown or does not respond. */
  askMember<Request extends Fields, Response extends Fields>(
    nodeId: number,
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
  ): void {
    const member = this.#group?.image.nodes.get(nodeId);
    if (member === undefined) answered(null);
    else this.#send(member, api, body, answered, THIS_NODE);
  }

  /** The Probe request of a member. It carries the cluster id, which tells a waiting seed that this cluster exists. */
  get probeRequest(): ProbeRequest {
    const { clusterId, incarnationId: instanceId } = this.#directories;
    return { instanceId, clusterId, seeds: [], challenge: new Uint8Array(), proof: new Uint8Array() };
  }

  /** Asks the active controller for the members. `answered` gets null if there is no response. */
  describeMembers(answered: (members: DescribeMembersResponse | null) => void): void {
    if (!this.#controllers.forward(Call.DescribeMembers, {}, answered, THIS_NODE)) answered(null);
  }

  get nextMs(): number {
    return this.#peers.nextMs;
  }

  tick(nowMs: number): void {
    this.#peers.tick(nowMs);
  }

  close(): void {
    this.#peers.close();
  }

  /**
   * Returns an executor for a request that only the leader executes. Other nodes forward it to the leader. A request
   * that was already forwarded is not forwarded again, so that it cannot loop.
   *
   * @param unserved the response if the active controller does not know the request, because it is Apache Kafka
   * @param around adds a step before the request is executed or forwarded, such as filling in this node's id
   */
  ofLeader<Request extends Fields, Response extends Fields>(
    kind: EncodedCall<Request, Response>,
    execute: Execute<Request, Response>,
    unserved: Decoded<Message<Response>>,
    around: (askLeader: Execute<Request, Response>) => Execute<Request, Response> = (askLeader) => askLeader,
  ): Executor {
    assert(kind.route === 'leader of the members', 'the table routes the call to the leader of the members');
    return this.#executor(
      kind,
      execute,
      (api, body, answered, sender) => this.#askLeader(api, body, orUnserved(answered, unserved), sender),
      around,
    );
  }

  /** Returns an executor for requests that every controller can answer. For the last two parameters, see `ofLeader`. */
  ofController<Request extends Fields, Response extends Fields>(
    kind: EncodedCall<Request, Response>,
    execute: Execute<Request, Response>,
    unserved: Decoded<Message<Response>> | null,
    around?: (askController: Execute<Request, Response>) => Execute<Request, Response>,
  ): Executor {
    assert(kind.route === 'any controller', 'the table routes the call to any controller');
    return this.#executor(
      kind,
      execute,
      (api, body, answered, sender) =>
        !this.#isController && this.#controllers.forward(api, body, orUnserved(answered, unserved), sender),
      around,
    );
  }

  /** Builds an executor that forwards with `ask`. If `ask` returns false, this node executes the request itself. */
  #executor<Request extends Fields, Response extends Fields>(
    kind: EncodedCall<Request, Response>,
    execute: Execute<Request, Response>,
    ask: (
      api: PeerApi<Request, Response>,
      body: Encodable<Message<Request>>,
      answered: Answered<Response>,
      sender: Sender,
    ) => boolean,
    around = (inner: Execute<Request, Response>): Execute<Request, Response> => inner,
  ): Executor {
    return executorOf(kind, (request, answer, fail, call) => {
      const there = passingOn<Request, Response>((body, answered) => ask(kind, body, answered, call), execute);
      around(call.forwarding === 'never' ? execute : there)(request, answer, fail);
    });
  }

  get #isController(): boolean {
    return this.#config.roles.includes('controller');
  }

  #askLeader<Request extends Fields, Response extends Fields>(
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
    sender: Sender,
  ): boolean {
    if (!this.#isController) {
      const described = (members: DescribeMembersResponse | null): void => {
        const leader = members?.nodes.find(({ nodeId }) => nodeId === members.leaderId);
        if (leader !== undefined) this.#send(leader, api, body, answered, sender);
        // The membership quorum has no leader, or does not exist. Let the active controller return the right error.
        else if (!this.#controllers.forward(api, body, answered, sender)) answered(null);
      };
      return this.#controllers.forward(Call.DescribeMembers, {}, described, THIS_NODE);
    }
    if (this.#group === null || this.#group.leadership.isLeader) return false;
    const leader = this.#group.image.nodes.get(this.#group.leadership.leaderId);
    if (leader === undefined) return false;
    this.#send(leader, api, body, answered, sender);
    return true;
  }

  #send<Request extends Fields, Response extends Fields>(
    member: AddressedMember,
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
    sender: Sender,
  ): void {
    const { nodeId } = member;
    this.#peers.setAddress(nodeId, this.#routeTo(member));
    const sending = { peers: this.#peers, nodeId, api, body };
    sendOnBehalf(this.#kernels, sender, sending, (response, failure) => {
      // Only a Millrace without security refuses these Envelopes unless it is the active controller. It has no
      // authorizer, so the client gains nothing if this node asks in its own name.
      if (isAtWrongController(failure)) sendOnBehalf(this.#kernels, THIS_NODE, sending, answered);
      else answered(response, failure);
    });
  }
}

/** Gives `answered` the response `unserved` if the other node does not serve the API, so that nothing was sent. */
function orUnserved<Response extends Fields>(
  answered: Answered<Response>,
  unserved: Decoded<Message<Response>> | null,
): Answered<Response> {
  return (response, failure) => answered(failure?.failure === 'unsupported' ? unserved : response);
}

const REQUEST_TIMEOUT_MS = 10_000;
