import { hasSomePermission, mayAskControl } from '../../api/cluster_permission.ts';
import { assert } from '../../base/assert.ts';
import type { ReceivedCall } from '../../calls/call_header.ts';
import type { EncodedCall } from '../../calls/call_kind.ts';
import { answerOf, argumentsOf, refuse, type Execute, type Executor, type Refusal } from '../../calls/executor.ts';
import type { Link } from '../../client/link.ts';
import {
  askController,
  controllerApi,
  type ControllerOperations,
  type ControllerRequest,
  type ControllerResponse,
} from '../../controller-client/controller_requests.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { PeerApi } from '../../client/peer_request.ts';
import { controlClient } from '../../client/node_clients.ts';
import type { Peers } from '../../client/peers.ts';
import type { Clock } from '../../port/clock.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import { LONG_NAMES_MAX } from '../../protocol/long_names.ts';
import type { Decoded, Encodable, Fields, Message } from '../../protocol/schema_language.ts';
import type { Authorizer } from '../../security/authorizer/authorizer.ts';
import { ALL_RIGHTS, Rights } from '../../security/authorizer/rights.ts';
import { Session } from '../../security/session.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';
import type { ControlPorts } from '../control_ports.ts';
import { ForwardedRequests, type Attempt, type MakeAttempt, type Order } from './forwarded_requests.ts';
import { HeldRequests } from './held_requests.ts';
import {
  forbidsRepetition,
  isAtWrongController,
  sendOnBehalf,
  THIS_NODE,
  type Answered,
  type Sender,
  type SendingFailure,
} from './on_behalf.ts';

/** Who has made a call, and what the ACLs of this node allow them. */
export interface Caller extends ForwardingSender {
  readonly rights: Rights;
  /** See `MakeAttempt`. */
  readonly queued?: () => void;
}

interface ForwardingSender extends Sender {
  /** Whether the request has more than `SMALL_REQUEST_BYTES_MAX`. */
  readonly isLarge?: boolean;
  /** Whether the request is large, and the ACLs of this node allow its client nothing of that kind. */
  readonly isSuspect?: boolean;
}

/** Executes a request on the active controller. */
type Decide<Request extends Fields, Response extends Fields> = (
  ...parameters: [...Parameters<Execute<Request, Response>>, caller: Caller]
) => void;

/**
 * Checks a request on each node that it passes. It answers, or lets `proceed` take what is left to the controller. Nobody
 * has checked the rights of the client yet.
 */
export type Gate<Body, Response> = (
  body: Body,
  answer: (response: Response) => void,
  proceed: (rest: Body, answer: (response: Response) => void) => void,
  rights: Rights,
  isForwarded?: boolean,
) => void;

/**
 * The way to the active controller, which is this node or another one. A node answers the requests of a connection one
 * after the other. So there are separate connections for the registration and the reports of this node, and for the small, the large and the
 * suspect requests of clients: a heartbeat must not wait until a large topic is created. Reassignments can wait for
 * seconds on the controller, so each gets a connection that is not in use.
 */
export class ControllerLink {
  /** Connections for the registration, the heartbeats and the reports of this node. */
  readonly #forNode: Peers;
  /** Connections for the requests of clients. */
  readonly #forClients: Peers;
  /** Connections for large requests of clients. A request or response that is too long ends its connection. */
  readonly #forLarge: Peers;
  /**
   * Connections for suspect requests. The controller may know of a permission that this node does not, so it still decides.
   * But they go one at a time and are not repeated, because they hold memory for which other requests wait.
   */
  readonly #forSuspect: Peers;
  #isSuspectUnderWay = false;
  /** Connections for reassignments, with the number of unanswered requests of each. */
  readonly #forMoves = new Map<Peers, number>();
  /** All of these connections. */
  readonly #clients: Peers[] = [];
  readonly #newClient: () => Peers;
  readonly #forwarded: Readonly<Record<Line, ForwardedRequests>>;
  readonly #held: HeldRequests;
  readonly #clock: Clock;
  readonly #ports: ControlPorts;
  readonly #authorizer: Authorizer;
  readonly #metadata: ClusterMetadata;
  readonly #own: ControllerOperations;
  /** The last node that was known to lead the cluster, or −1. */
  #leaderId = -1;
  /** The last heartbeat, until it has an outcome. */
  #heartbeat: { readonly sentMs: number } | null = null;
  readonly #heartbeatPatienceMs: number;
  /** The last error with which an Envelope was rejected. It is logged once. */
  #envelopeErrorCode: number = ErrorCode.NONE;
  #isClosed = false;

  /** @param own executes the requests if this node is the active controller */
  constructor(
    ports: ControlPorts,
    config: NodeConfig,
    metadata: ClusterMetadata,
    link: Link,
    own: ControllerOperations,
    authorizer: Authorizer,
  ) {
    const { clock } = ports;
    const limits = { link, requestTimeoutMs: REQUEST_TIMEOUT_MS, retryBackoffMs: config.quorum.retryBackoffMs };
    this.#newClient = () => {
      const peers = controlClient(ports, config.nodeId, limits);
      if (this.#isClosed) peers.close();
      this.#clients.push(peers);
      return peers;
    };
    this.#forNode = this.#newClient();
    this.#forClients = this.#newClient();
    this.#forLarge = this.#newClient();
    this.#forSuspect = this.#newClient();
    const line = (): ForwardedRequests => new ForwardedRequests(clock, REQUEST_TIMEOUT_MS);
    this.#forwarded = { access: line(), tokens: line(), other: line() };
    this.#held = new HeldRequests(ports.threads.heap().limitBytes);
    this.#heartbeatPatienceMs = config.membership.sessionTimeoutMs / 4;
    this.#clock = clock;
    this.#ports = ports;
    this.#authorizer = authorizer;
    this.#metadata = metadata;
    this.#own = own;
  }

  /** Sends a request of this node. `answered` gets null if no controller has answered. */
  ask(request: ControllerRequest, answered: (response: ControllerResponse | null) => void): void {
    if (this.#metadata.isActiveController) {
      return askController(this.#own, request, this.#clock.monotonicMs(), answered);
    }
    const { apiKey, body } = request;
    const heartbeat = apiKey === ApiKey.BrokerHeartbeat ? this.#beginHeartbeat() : null;
    const got = (response: unknown): void => {
      if (this.#heartbeat === heartbeat) this.#heartbeat = null;
      answered(response === null ? null : ({ apiKey, body: response } as ControllerResponse));
    };
    const isSent = this.#send(this.#forNode, controllerApi(apiKey), body as never, got, THIS_NODE);
    if (!isSent) this.#clock.defer(() => got(null));
  }

  /**
   * A heartbeat must not wait behind one that is overdue. The shard that has this connection may be blocked by a disk,
   * while its controller goes on and fences this broker. A new connection can reach another shard.
   */
  #beginHeartbeat(): { readonly sentMs: number } {
    const sentMs = this.#clock.monotonicMs();
    if (this.#heartbeat !== null && sentMs - this.#heartbeat.sentMs >= this.#heartbeatPatienceMs) {
      this.#forNode.abandon(this.#metadata.leadership.leaderId, 'it does not answer heartbeats');
    }
    return (this.#heartbeat = { sentMs });
  }

  /**
   * Returns an executor for calls that only the active controller can execute. If that is another node, it gets the
   * request, and this node passes on the response. The call's header says whether that is tried, and how often.
   *
   * A permission on the cluster in `api/table.ts` is checked before `execute` runs. If the API needs permissions on
   * topics or other resources instead, `execute` checks them with `caller.rights`.
   */
  executor<Request extends Fields, Response extends Fields>(
    kind: EncodedCall<Request, Response>,
    execute: Decide<Request, Response>,
    gate?: Gate<Decoded<Message<Request>>, Encodable<Message<Response>>>,
  ): Executor {
    assert(kind.route === 'active controller', 'the table routes a forwarded call to the active controller');
    const executeCall = (received: ReceivedCall): void => {
      const waitedMs = this.#clock.monotonicMs() - (received.client?.arrivalMs ?? Infinity);
      if (received.forwarding === 'repeatedly' && waitedMs > LATE_MS) return refuse(received, 'late');
      const bodyBytes = received.body.remaining;
      if (!this.#held.hasSpaceFor(received, bodyBytes)) return received.fail();
      const isLarge = bodyBytes > SMALL_REQUEST_BYTES_MAX;
      const rights = this.#rightsOf(received);
      const isSuspect = isLarge && !hasSomePermission(kind.request.apiKey!, rights);
      if (isSuspect && this.#isSuspectUnderWay) return received.fail();
      // Names that were not UTF-8 have grown since the shard counted them, and the controller will count again.
      received.body.longNamesLeft = LONG_NAMES_MAX;
      const body = argumentsOf(kind, received);
      if (body === null) return;
      const call = this.#held.hold(received, bodyBytes);
      const answer = answerOf(kind, call);
      const caller = { client: call.client, apiVersion: call.apiVersion, rights, isLarge, isSuspect };
      const route = (rest: typeof body, answerRest: typeof answer): void =>
        this.#route(call, caller, kind.request.apiKey!, answerRest, (attempted, turn) =>
          this.#attempt(kind, rest, execute, call, { ...caller, ...turn }, attempted),
        );
      if (gate === undefined) route(body, answer);
      else gate(body, answer, route, rights, call.client?.isForwarded);
    };
    return { kind, execute: executeCall };
  }

  #rightsOf({ client }: ReceivedCall): Rights {
    if (client === null) return ALL_RIGHTS;
    return new Rights(this.#authorizer, new Session(client.principal, client.address, client.isByToken));
  }

  /** Makes as many attempts as the call's header asks for, or one for a suspect request, and ends the call. */
  #route<Response>(
    call: ReceivedCall,
    { isLarge = false, isSuspect = false }: Caller,
    apiKey: number,
    answer: (response: Response) => void,
    attempt: MakeAttempt<Response>,
  ): void {
    const refused = (refusal: Refusal): void => refuse(call, refusal);
    if (call.forwarding === 'repeatedly' && !isSuspect) {
      const requests = this.#forwarded[LINES.get(apiKey) ?? 'other'];
      return requests.run({ order: orderOf(apiKey, isLarge), attempt, answer, fail: () => call.fail(), refused });
    }
    attempt(({ response, refusal }) => {
      if (refusal !== undefined) refused(refusal);
      else if (response === null) call.fail();
      else answer(response);
    });
  }

  /** Sends a request to the active controller, or executes it here. */
  #attempt<Request extends Fields, Response extends Fields>(
    kind: EncodedCall<Request, Response>,
    body: Decoded<Message<Request>>,
    execute: Decide<Request, Response>,
    call: ReceivedCall,
    caller: Caller,
    attempted: (outcome: Attempt<Encodable<Message<Response>>>) => void,
  ): void {
    const hasArrived = this.#metadata.leadership.leaderId >= 0;
    const mayForward = call.forwarding !== 'never';
    const answered: Answered<Response> = (response, failure) => {
      if (forbidsRepetition(failure)) attempted({ response: null, hasArrived, isLast: true });
      else attempted({ response: response as never, hasArrived, refusal: this.#refusalOf(failure) });
    };
    // A decoded message can always be encoded again, but the compiler cannot prove that for a generic message.
    if (mayForward && this.forward(kind, body as never, answered, caller)) return;
    const isActive = this.#metadata.isActiveController;
    // While no controller is active, the request waits for one, whose ACLs and super users may be others.
    const isFinal = !mayForward || isActive;
    if (!mayAskControl(kind.request.apiKey!, caller.rights, isFinal)) {
      return attempted({ response: null, hasArrived: false, refusal: isFinal ? 'denied' : undefined });
    }
    const failed = (): void => attempted({ response: null, hasArrived });
    execute(body, (response) => attempted({ response, hasArrived }), failed, caller);
    if (isActive) caller.queued?.();
  }

  #refusalOf(failure: SendingFailure | undefined): Refusal | undefined {
    if (failure?.failure === 'unsupported') return 'unserved';
    if (failure?.failure !== 'rejected envelope' || isAtWrongController(failure)) return undefined;
    // The link reports a missing permission itself.
    const isReported = [this.#envelopeErrorCode, ErrorCode.CLUSTER_AUTHORIZATION_FAILED].includes(failure.errorCode);
    if (!isReported) {
      this.#ports.log.error('the active controller rejects the requests that this node forwards for its clients', {
        error: errorName(failure.errorCode),
      });
    }
    this.#envelopeErrorCode = failure.errorCode;
    return 'not forwarded';
  }

  /** Repeats no more requests of clients, because the node stops. */
  stopForwarding(): void {
    for (const requests of Object.values(this.#forwarded)) requests.stop();
  }

  /**
   * Sends a request to the active controller if that is another node. Returns false if it is not, or if it is unknown.
   *
   * @param sender whose rights count on the controller
   */
  forward<Request extends Fields, Response extends Fields>(
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
    sender: ForwardingSender,
  ): boolean {
    if (sender.isSuspect === true) return this.#sendSuspect(api, body, answered, sender);
    const isMove = api.request.apiKey === ApiKey.AlterPartitionReassignments;
    const shared = sender.isLarge === true ? this.#forLarge : this.#forClients;
    if (!isMove) return this.#send(shared, api, body, answered, sender);
    const peers = this.#leastUsedForMoves();
    const count = (change: number): void => void this.#forMoves.set(peers, (this.#forMoves.get(peers) ?? 0) + change);
    const ended: typeof answered = (response, failure) => {
      count(-1);
      answered(response, failure);
    };
    const isSent = this.#send(peers, api, body, ended, sender);
    count(isSent ? 1 : 0);
    return isSent;
  }

  #sendSuspect<Request extends Fields, Response extends Fields>(
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
    sender: Sender,
  ): boolean {
    const ended: typeof answered = (response, failure) => {
      this.#isSuspectUnderWay = false;
      answered(response, failure);
    };
    this.#isSuspectUnderWay = true;
    const isSent = this.#send(this.#forSuspect, api, body, ended, sender);
    this.#isSuspectUnderWay &&= isSent;
    return isSent;
  }

  #leastUsedForMoves(): Peers {
    const fewest = Math.min(...this.#forMoves.values());
    if (fewest > 0 && this.#forMoves.size < MOVE_CONNECTIONS_MAX) return this.#newClient();
    return [...this.#forMoves].find(([, unanswered]) => unanswered === fewest)![0];
  }

  #send<Request extends Fields, Response extends Fields>(
    peers: Peers,
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: Answered<Response>,
    sender: Sender,
  ): boolean {
    const { leaderId, isLeader } = this.#metadata.leadership;
    const address = isLeader || leaderId < 0 ? null : this.#metadata.addressOf(leaderId);
    if (address === null || this.#metadata.member.hasForeignLeader) return false;
    peers.setAddress(leaderId, address);
    sendOnBehalf(this.#ports.kernels, sender, { peers, nodeId: leaderId, api, body }, answered);
    return true;
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return this.#clients.reduce((nextMs, peers) => Math.min(nextMs, peers.nextMs), Infinity);
  }

  tick(nowMs: number): void {
    this.#followLeader();
    for (const peers of this.#clients) peers.tick(nowMs);
  }

  /**
   * The former leader may be unreachable. The new one must hear of this broker soon, and a client's request must not hold
   * up those that wait for their turn. If the former one leads again, it accepts no Envelope on these connections.
   */
  #followLeader(): void {
    const { leaderId } = this.#metadata.leadership;
    if (leaderId < 0 || leaderId === this.#leaderId) return;
    for (const peers of this.#clients) peers.abandon(this.#leaderId, 'another node leads the cluster');
    this.#leaderId = leaderId;
  }

  close(): void {
    this.#isClosed = true;
    for (const peers of this.#clients) peers.close();
  }
}

function orderOf(apiKey: number, isLarge: boolean): Order {
  if (UNORDERED_APIS.has(apiKey)) return { waitsForTurn: false, givesWay: false };
  // A reassignment can wait for seconds on the controller, and must not hold up its own cancellation.
  if (apiKey === ApiKey.AlterPartitionReassignments) return { waitsForTurn: false, givesWay: true };
  // A request that is too long for the controller fails in each attempt, and would keep its turn until the timeout.
  return { waitsForTurn: true, givesWay: isLarge };
}

/** As long as clients wait for a response by default. */
const REQUEST_TIMEOUT_MS = 30_000;
/** After this time in the ring, for example while a disk blocks this thread, the client of a call may have given up. */
const LATE_MS = 2000;
const SMALL_REQUEST_BYTES_MAX = 64 * 1024;
/** Further reassignments wait behind others. */
const MOVE_CONNECTIONS_MAX = 8;
/**
 * Each line has its own order. So the revocation of an ACL or a password waits neither until hundreds of topics are created,
 * nor behind requests for tokens, which any user may send. Requests that the controller will deny still share its line.
 */
type Line = 'access' | 'tokens' | 'other';
const LINES: ReadonlyMap<number, Line> = new Map([
  [ApiKey.CreateAcls, 'access'],
  [ApiKey.DeleteAcls, 'access'],
  [ApiKey.AlterUserScramCredentials, 'access'],
  [ApiKey.CreateDelegationToken, 'tokens'],
  [ApiKey.RenewDelegationToken, 'tokens'],
  [ApiKey.ExpireDelegationToken, 'tokens'],
]);
/** No later request depends on these. */
const UNORDERED_APIS: ReadonlySet<number> = new Set([
  ApiKey.ListPartitionReassignments,
  ApiKey.DescribeQuorum,
  ApiKey.AllocateProducerIds,
]);
