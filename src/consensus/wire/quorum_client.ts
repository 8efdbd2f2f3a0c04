import { isOfSecurity, wasClosed, type PeerFailure } from '../../client/peer_request.ts';
import type { Peers } from '../../client/peers.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import type { QuorumRequest, QuorumResponse } from '../messages.ts';
import { NO_NODE } from '../replica_key.ts';
import { translationOf } from './all_translations.ts';
import type { NamedEndpoint, NodeAddress, QuorumGroup } from './translation.ts';

/** What became of a request to another node: the event `response` or `no-response` of `Consensus`. */
export type QuorumOutcome =
  | {
      readonly response: QuorumResponse;
      /** The address of the leader that the response names. Null if the response does not contain it. */
      readonly leader: NodeAddress | null;
    }
  | QuorumFailure;

/** Why a request has no response that `Consensus` can use. */
export interface QuorumFailure {
  readonly response: null;
  readonly isUnreachable: boolean;
  readonly why: string;
  /** True if the node has ended the connection. */
  readonly isClosed?: true;
  /** True if the node may have refused the certificate of this one. It then counts as unreachable too. */
  readonly closedAfterHandshake?: true;
  /** True if the node does not serve the request. */
  readonly isUnsupported?: true;
}

/** Sends the requests of this node's replicas to other nodes. */
export class QuorumClient {
  readonly #peers: Peers;
  readonly #clusterId: string | null;
  readonly #endpoints: () => readonly NamedEndpoint[];
  /** Why the last request to a node was of no use. Nodes that answer are not in it. */
  readonly #problems = new Map<number, QuorumFailure>();
  readonly #refusing = new Set<number>();
  /** The nodes that were seen running, but could not be asked for their epoch, with the reason. */
  readonly #hidden = new Map<number, string>();
  readonly #epochs = new Map<number, number>();

  /**
   * @param clusterId null if this node does not know its cluster yet. Other nodes check only an id that they get.
   * @param endpoints returns the addresses of this node's listeners for controllers
   */
  constructor(peers: Peers, clusterId: string | null, endpoints: () => readonly NamedEndpoint[]) {
    this.#peers = peers;
    this.#clusterId = clusterId;
    this.#endpoints = endpoints;
  }

  /** Returns why the last request to the node got no response. Null if it got one. */
  problemOf(nodeId: number): QuorumFailure | null {
    return this.#problems.get(nodeId) ?? null;
  }

  /** Whether the last request to the node has failed because of TLS, the login or a missing permission. */
  isRefusedBy(nodeId: number): boolean {
    return this.#refusing.has(nodeId);
  }

  /** Returns why a node that was seen running has not told its epoch. Null if it has, or was not seen. */
  whyHidden(nodeId: number): string | null {
    return this.epochOf(nodeId) === null ? (this.#hidden.get(nodeId) ?? null) : null;
  }

  /**
   * Returns the highest epoch that the node has named: -1 if all requests have failed, and null while none has ended.
   * A request that has reached a running node, but could not be secured, does not count. Nor does that node's silence
   * before or after it, because it may only have been restarting.
   */
  epochOf(nodeId: number): number | null {
    return this.#epochs.get(nodeId) ?? null;
  }

  /** `answered` is called once, in a later event. */
  send(to: number, group: QuorumGroup, request: QuorumRequest, answered: (response: QuorumOutcome) => void): void {
    this.#send(to, group, request, (response) => {
      if (response.response !== null) this.#problems.delete(to);
      // An abandoned request can repeat the last reason, but lacks its details.
      else if (response.why !== this.problemOf(to)?.why) this.#problems.set(to, response);
      answered(response);
    });
  }

  #noteEpoch(nodeId: number, epoch: number): void {
    this.#epochs.set(nodeId, Math.max(epoch, this.epochOf(nodeId) ?? -1));
  }

  #noteFailure(nodeId: number, failure: PeerFailure): void {
    const isRefusal = isOfSecurity(failure);
    if (isRefusal) this.#refusing.add(nodeId);
    if (mayHideCluster(failure)) {
      this.#hidden.set(nodeId, failure.why);
      if (this.epochOf(nodeId) === -1) this.#epochs.delete(nodeId);
    } else if (isRefusal || !this.#hidden.has(nodeId)) this.#noteEpoch(nodeId, -1);
  }

  #send(to: number, group: QuorumGroup, request: QuorumRequest, answered: (answer: QuorumOutcome) => void): void {
    const translation = translationOf(request.kind);
    const api = { ...translation, minVersion: translation.minVersion(request) };
    const body = translation.writeRequest(request, group, this.#clusterId, this.#endpoints());
    this.#peers.send(to, api, body, (outcome) => {
      this.#refusing.delete(to);
      if ('failure' in outcome) {
        this.#noteFailure(to, outcome);
        return answered(outcomeOfFailure(request, outcome));
      }
      this.#noteEpoch(to, -1);
      const { errorCode, nodeEndpoints } = outcome.response as {
        readonly errorCode: number;
        readonly nodeEndpoints: readonly NodeAddress[];
      };
      if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) this.#refusing.add(to);
      const response = errorCode === ErrorCode.NONE ? translation.readResponse(outcome.response, group) : null;
      if (response === null) {
        const why = errorCode === ErrorCode.NONE ? 'a response about another partition' : errorName(errorCode);
        return answered({ response: null, isUnreachable: false, why });
      }
      this.#noteEpoch(to, response.epoch);
      const found = nodeEndpoints.find(({ nodeId }) => nodeId === response.leaderId);
      const leader = found === undefined ? null : { nodeId: found.nodeId, host: found.host, port: found.port };
      answered({ response, leader });
    });
  }
}

/**
 * Whether the node may belong to a cluster that this one must not found again. A refusal with SCRAM is no sign of that:
 * a node that waits for its founder knows no users but its own.
 */
function mayHideCluster(failure: PeerFailure): boolean {
  return isOfSecurity(failure) && failure.failedMechanism?.startsWith('SCRAM') !== true;
}

function outcomeOfFailure(request: QuorumRequest, peerFailure: PeerFailure): QuorumOutcome {
  const { kind } = request;
  const { failure, why, closedAfterHandshake, servesOtherVersions } = peerFailure;
  if (failure !== 'unsupported') {
    const isUnreachable = failure === 'unreachable';
    const isClosed = wasClosed(peerFailure);
    return {
      response: null,
      isUnreachable,
      why,
      ...(isClosed && { isClosed }),
      ...(closedAfterHandshake && { closedAfterHandshake }),
    };
  }
  // A node that waits to join serves no Vote at all. An election without a pre-vote would only raise the epoch.
  if (kind !== 'vote' || !request.isPreVote || !servesOtherVersions) {
    return { response: null, isUnreachable: false, why, isUnsupported: true };
  }
  // An old controller may not know pre-votes. It can be asked for its vote without one.
  const response = { errorCode: ErrorCode.UNSUPPORTED_VERSION, leaderId: NO_NODE, epoch: -1, isGranted: false };
  return { response: { kind, ...response }, leader: null };
}
