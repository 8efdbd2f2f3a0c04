import { ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import { isSameAddress } from '../../config/address.ts';
import type { VoterRejection } from '../../consensus/events.ts';
import { isSameReplica } from '../../consensus/replica_key.ts';
import { isSameDescription, type QuorumVoter, type VoterEndpoint } from '../../consensus/voter.ts';
import { NOT_LEADER } from '../../consensus/voter_changes.ts';
import type { QuorumIdentity } from '../../consensus/wire/received_request.ts';
import { KRAFT_VERSION, METADATA_VERSION_OF } from '../../metadata/features.ts';
import { PeerTimer } from '../../client/peer_timer.ts';
import type { Peers } from '../../client/peers.ts';
import type { Clock } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../protocol/schema/18_api_versions.ts';
import type { AddRaftVoterRequest, addRaftVoterResponse } from '../../protocol/schema/80_add_raft_voter.ts';
import type { RemoveRaftVoterRequest, removeRaftVoterResponse } from '../../protocol/schema/81_remove_raft_voter.ts';
import type { UpdateRaftVoterRequest, updateRaftVoterResponse } from '../../protocol/schema/82_update_raft_voter.ts';
import type { Encodable } from '../../protocol/schema_language.ts';
import type { ClusterMetadata } from '../cluster_metadata.ts';
import { VoterProcesses } from './cloned_voter.ts';

type Answer<Response> = (response: Response) => void;
type RejectStranger = (voter: Pick<QuorumVoter, 'id' | 'directoryId'>, at: VoterEndpoint) => VoterRejection | null;
type VoterRequest = Pick<AddRaftVoterRequest, 'clusterId' | 'voterId' | 'voterDirectoryId'>;

/** Answers the requests that change the voters of the metadata quorum (KIP-853). Only the leader executes them. */
export class VoterRequests {
  readonly #identity: QuorumIdentity;
  readonly #metadata: ClusterMetadata;
  /** The connection to a node whose new address is tried. */
  readonly #peers: Peers;
  readonly #processes: VoterProcesses;
  /** Whether a node is being asked at its new address. */
  #isAsking = false;
  readonly #clock: Pick<Clock, 'monotonicMs' | 'schedule'>;

  constructor(
    identity: QuorumIdentity,
    metadata: ClusterMetadata,
    peers: Peers,
    clock: Pick<Clock, 'monotonicMs' | 'schedule'>,
  ) {
    this.#identity = identity;
    this.#metadata = metadata;
    this.#peers = peers;
    this.#clock = clock;
    this.#processes = new VoterProcesses(peers, clock, identity.clusterId);
  }

  /** @param rejectStranger applies the secret of a cluster that was formed by seeds */
  add(
    request: AddRaftVoterRequest,
    answer: Answer<Encodable<typeof addRaftVoterResponse>>,
    rejectStranger: RejectStranger = () => null,
  ): void {
    const {
      voterId: id,
      voterDirectoryId: directoryId,
      listeners: endpoints,
      ackWhenCommitted: awaitsCommit,
    } = request;
    const answered = (rejection: VoterRejection | null): void => answer({ ...outcomeOf(rejection) });
    const rejection = this.#refuse(request);
    if (rejection !== null) return answered(rejection);
    const endpoint = this.#endpointIn(endpoints);
    if (endpoint === undefined) {
      return answered(invalid(`it has no address of a listener ${this.#identity.listenerName}`));
    }
    const unproven = rejectStranger({ id, directoryId }, endpoint);
    if (unproven !== null) return answered(unproven);
    const add = (kraftVersions: QuorumVoter['kraftVersions']): void =>
      this.#metadata.changeVoters(
        { kind: 'add', awaitsCommit, voter: { id, directoryId, endpoints, kraftVersions } },
        answered,
      );
    const { kraftVersion, log } = this.#metadata;
    // Without a connection the leader already knows that it must refuse these.
    if (kraftVersion === 0 || log.voters.some((voter) => voter.id === id)) return add(NO_VERSIONS);
    if (this.#isOnlyBroker(id)) return answered(ONLY_BROKER);
    this.#ask(id, endpoint, answered, (versions) => {
      const isFitting = versions.minSupportedVersion <= kraftVersion && kraftVersion <= versions.maxSupportedVersion;
      if (isFitting) add(versions);
      else answered(invalid(`it does not support ${KRAFT_VERSION} ${kraftVersion}`));
    });
  }

  remove(request: RemoveRaftVoterRequest, answer: Answer<Encodable<typeof removeRaftVoterResponse>>): void {
    const { voterId: id, voterDirectoryId: directoryId } = request;
    const answered = (rejection: VoterRejection | null): void => answer({ ...outcomeOf(rejection) });
    const rejection = this.#refuse(request);
    if (rejection !== null) answered(rejection);
    else this.#metadata.changeVoters({ kind: 'remove', voter: { id, directoryId } }, answered);
  }

  /**
   * A voter tells its address and what it supports. If the log names the voters, it says from then on what the voter has
   * told. If the configuration names them, the leader remembers it until `kraft.version` is raised.
   *
   * @param listener the one through which the request has come
   */
  update(
    request: UpdateRaftVoterRequest,
    answer: Answer<Encodable<typeof updateRaftVoterResponse>>,
    listener?: string,
  ): void {
    const answered = (rejection: VoterRejection | null): void => {
      const { leaderId, epoch } = this.#metadata.leadership;
      const { host = '', port = 0 } = this.#metadata.addressOf(leaderId, listener) ?? {};
      const currentLeader = { leaderId, leaderEpoch: epoch, host, port };
      answer({ errorCode: rejection?.errorCode ?? ErrorCode.NONE, currentLeader });
    };
    const voter = this.#updateOf(request);
    if ('errorCode' in voter) return answered(voter);
    const update = (): void => this.#metadata.changeVoters({ kind: 'update', voter }, answered);
    const { kraftVersion, log } = this.#metadata;
    const known = log.voters.find((one) => isSameReplica(one, voter));
    if (kraftVersion === 0 || known === undefined || isSameDescription(known, voter)) return update();
    // With a wrong address in the log, the others could not elect a leader any more when one of them fails.
    const present = this.#endpointIn(voter.endpoints)!;
    const former = this.#endpointIn(known.endpoints);
    const reached = (): void => {
      if (former === undefined || isSameAddress(former, present)) return update();
      this.#findCopy(voter.id, former, present, (rejection) => (rejection === null ? update() : answered(rejection)));
    };
    this.#ask(voter.id, present, answered, reached, UPDATE_MS_MAX);
  }

  /** A broker's vote would be missing in every election, and a broker of Apache Kafka ends when it gets one. */
  #isOnlyBroker(id: number): boolean {
    const { cluster, features } = this.#metadata.image;
    const controllersRegister = features.metadataVersion >= METADATA_VERSION_OF.controllerRegistration;
    return controllersRegister && cluster.brokers.has(id) && !cluster.controllers.has(id);
  }

  /** Refuses the new address if another process still answers at the former one. One process can have both. */
  #findCopy(
    id: number,
    former: VoterEndpoint,
    present: VoterEndpoint,
    found: (rejection: VoterRejection | null) => void,
  ): void {
    const instances = new Map<VoterEndpoint, Uuid | null>();
    this.#isAsking = true;
    for (const address of [former, present]) {
      this.#processes.identify(id, address, UPDATE_MS_MAX, (instanceId) => {
        if (instances.set(address, instanceId).size < 2) return;
        this.#isAsking = false;
        const original = instances.get(former);
        if (original === null || original === instances.get(present)) return found(null);
        // A copy that has found the original by itself may have ended meanwhile.
        found(instances.get(present) === null ? BUSY : COPY);
      });
    }
  }

  #updateOf(request: UpdateRaftVoterRequest): QuorumVoter | VoterRejection {
    const { voterId: id, voterDirectoryId: directoryId, listeners: endpoints, kRaftVersionFeature } = request;
    const rejection = this.#refuse(request, request.currentLeaderEpoch);
    if (rejection !== null) return rejection;
    const { kraftVersion } = this.#metadata;
    const { minSupportedVersion: min, maxSupportedVersion: max } = kRaftVersionFeature;
    const supports = min >= 0 && min <= kraftVersion && kraftVersion <= max;
    const isUseful = supports && this.#endpointIn(endpoints) !== undefined;
    if (!isUseful) return invalid('it could not take part any more');
    return { id, directoryId, endpoints, kraftVersions: kRaftVersionFeature };
  }

  /** Returns why this node cannot execute the request, whatever it asks for, or null. The order is that of Kafka. */
  #refuse(
    { clusterId, voterId, voterDirectoryId }: VoterRequest,
    requestEpoch = this.#metadata.leadership.epoch,
  ): VoterRejection | null {
    const { clusterId: own } = this.#identity;
    const { epoch, isLeader } = this.#metadata.leadership;
    if (clusterId !== null && clusterId !== own) {
      return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, errorMessage: `This node belongs to the cluster ${own}.` };
    }
    if (requestEpoch < epoch) return { errorCode: ErrorCode.FENCED_LEADER_EPOCH, errorMessage: '' };
    if (requestEpoch > epoch) return { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH, errorMessage: '' };
    if (!isLeader) return NOT_LEADER;
    // A voter without its directory could come back with an empty disk, and nobody would notice.
    const isNamed = voterId >= 0 && voterDirectoryId !== ZERO_UUID;
    return isNamed ? null : invalid('it has no id of a node or of a directory');
  }

  #endpointIn(endpoints: readonly VoterEndpoint[]): VoterEndpoint | undefined {
    return endpoints.find(({ name, host, port }) => name === this.#identity.listenerName && host !== '' && port > 0);
  }

  /**
   * Asks a node at its new address which levels of `kraft.version` it supports. Refuses if it does not answer there in
   * time: in `waitMs`, or in the usual time of a request.
   */
  #ask(
    id: number,
    { host, port }: VoterEndpoint,
    refused: (rejection: VoterRejection) => void,
    answered: (versions: QuorumVoter['kraftVersions']) => void,
    waitMs?: number,
  ): void {
    if (this.#isAsking) return refused(BUSY);
    this.#isAsking = true;
    const api = { request: apiVersionsRequest, response: apiVersionsResponse };
    const software = { clientSoftwareName: 'millrace', clientSoftwareVersion: 'unknown' };
    const timer = new PeerTimer(this.#peers, this.#clock);
    this.#peers.setAddress(ASKED_NODE, { host, port });
    this.#peers.send(
      ASKED_NODE,
      api,
      software,
      (outcome) => {
        this.#isAsking = false;
        timer.cancel();
        if ('failure' in outcome) {
          const errorMessage = `Node ${id} does not answer at ${host}:${port}: ${outcome.why}.`;
          return refused({ errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage });
        }
        const found = outcome.response.supportedFeatures.find(({ name }) => name === KRAFT_VERSION);
        answered(
          found === undefined
            ? NO_VERSIONS
            : { minSupportedVersion: found.minVersion, maxSupportedVersion: found.maxVersion },
        );
      },
      waitMs,
    );
    timer.plan();
  }
}

/** Stands for the node that is asked. Only one voter changes at a time, so one connection is enough. */
const ASKED_NODE = -(2 ** 31);
/** The next fetch of a voter waits behind its update, and its leader must not miss it. */
const UPDATE_MS_MAX = 500;
const BUSY: VoterRejection = {
  errorCode: ErrorCode.REQUEST_TIMED_OUT,
  errorMessage: 'Try again later: another voter is being changed.',
};
/** Can be retried, because a broker that has just got the other role may be about to register. */
const ONLY_BROKER: VoterRejection = {
  errorCode: ErrorCode.REQUEST_TIMED_OUT,
  errorMessage:
    'The node has registered only as a broker, so it cannot vote. Check the id, or add controller to its process.roles.',
};
const COPY: VoterRejection = {
  errorCode: ErrorCode.DUPLICATE_VOTER,
  errorMessage: 'Another process with the ids of this voter answers at its present address.',
};
const NO_VERSIONS = { minSupportedVersion: 0, maxSupportedVersion: 0 };

function invalid(why: string): VoterRejection {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: `The voter cannot be described like this: ${why}.` };
}

/** With NOT_CONTROLLER, the node that has forwarded the request looks for the leader again. */
function outcomeOf(rejection: VoterRejection | null): VoterRejection {
  if (rejection?.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) {
    return rejection ?? { errorCode: ErrorCode.NONE, errorMessage: '' };
  }
  return { ...rejection, errorCode: ErrorCode.NOT_CONTROLLER };
}
