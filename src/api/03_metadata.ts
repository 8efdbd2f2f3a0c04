import { ZERO_UUID } from '../base/uuid.ts';
import { topicNameProblem } from '../metadata/topic_names.ts';
import { isCoordinatorTopic, type TopicImage } from '../metadata/topic_image.ts';
import { OWN_SOFTWARE } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { metadataRequest, metadataResponse, type MetadataRequest } from '../protocol/schema/03_metadata.ts';
import type { EncodableInSteps, List } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { authorizedOperations, clusterOperations, OPERATIONS_NOT_REQUESTED } from './authorized_operations.ts';
import { AutomaticTopics } from './automatic_topics.ts';
import { clientOf } from './client_identity.ts';
import { coordinatorTopic } from './coordinator_topics.ts';
import { denial, may, mayOnCluster } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { PartitionDescriptions, type DescribedPartition } from './partition_descriptions.ts';
import { ReachableBrokers } from './reachable_brokers.ts';
import type { Request } from './request.ts';
import { respondInSteps, listOf } from './stepped_response.ts';

type ElementOf<L> = L extends List<infer Element> ? Element : never;
type TopicResponse = ElementOf<EncodableInSteps<typeof metadataResponse>['topics']>;
type PartitionResponse = ElementOf<TopicResponse['partitions']>;

/** A broker registers just after its port has opened. An admin client of librdkafka that gets no broker waits for its timeout. */
const BROKER_WAIT_MS = 25_000;
/** For our own commands, which report that there is no broker, and for clients that do not name their software. */
const SHORT_BROKER_WAIT_MS = 1000;
const BROKER_CHECK_MS = 20;

/**
 * Metadata (3), versions 0 to 13: topic ids (KIP-516), authorized operations (KIP-430).
 *
 * Runs on the receiving shard, which reads its metadata image, the partition columns and the rows. A topic that is
 * created on first use is reported as unknown until the client asks again. Only a response without any broker waits.
 *
 * The list of all topics leaves out those that the client may not describe. A topic is created on first use only if the
 * client may create it, and the controller is asked in the name of the client.
 *
 *     served by  this shard alone
 *     bound      the frame
 *     errors     UNKNOWN_TOPIC_OR_PARTITION UNKNOWN_TOPIC_ID INVALID_TOPIC_EXCEPTION INVALID_REQUEST
 *                LEADER_NOT_AVAILABLE LISTENER_NOT_FOUND REPLICA_NOT_AVAILABLE TOPIC_AUTHORIZATION_FAILED
 */
export class MetadataHandler implements ApiHandler {
  readonly #partitions = new PartitionDescriptions();
  readonly #automaticTopics = new AutomaticTopics();
  /** The bodies of requests that wait for a broker. They name no topic, so they are small. */
  readonly #waiting = new WeakMap<Request, MetadataRequest>();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(metadataRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed Metadata request');
    if (asksByIdTooEarly(body, request.apiVersion)) return rejectAll(body, request, host);
    this.#respond(body, request, host);
  }

  expire(request: Request, host: ApiHost): void {
    request.deadlineMs = Infinity;
    this.#respond(this.#waiting.get(request)!, request, host);
  }

  #respond(body: MetadataRequest, request: Request, host: ApiHost): void {
    const brokers = new ReachableBrokers(host, request.origin.listener);
    const view: View = {
      request,
      host,
      brokers,
      version: request.apiVersion,
      describesOperations: body.includeTopicAuthorizedOperations,
    };
    const topics = this.#asked(body, view);
    const unfenced = brokers.unfenced();
    if (unfenced.length === 0 && topics.length === 0 && host.nowMs < request.arrivalMs + brokerWaitMs(request)) {
      if (request.origin.closesWhenSent === true) return hangUp(request, host);
      this.#waiting.set(request, body);
      return host.expireAt(request, host.nowMs + BROKER_CHECK_MS);
    }
    respondInSteps(request, host, metadataResponse, {
      // After topics without a broker, librdkafka drops all its addresses and never connects again.
      brokers: unfenced.length === 0 && topics.length > 0 ? [brokers.self()] : unfenced,
      clusterId: host.node.clusterId,
      controllerId: brokers.controllerId(),
      topics,
      clusterAuthorizedOperations: body.includeClusterAuthorizedOperations
        ? clusterOperations(request, host)
        : OPERATIONS_NOT_REQUESTED,
      errorCode: ErrorCode.NONE,
    });
  }

  #asked(body: MetadataRequest, view: View): List<TopicResponse> {
    const { topics } = body;
    if (topics === null || (view.version === 0 && topics.length === 0)) {
      const { request, host } = view;
      const all = [...host.image.topics()].filter(({ name }) =>
        may(request, host, Operation.Describe, Resource.Topic, name),
      );
      return listOf(all.length, (index) => this.#known(all[index]!, view));
    }
    const ids = new Set(topics.map(({ topicId }) => topicId));
    ids.delete(ZERO_UUID);
    return ids.size === 0 ? this.#named(topics, body.allowAutoTopicCreation, view) : this.#identified(ids, view);
  }

  /** A single id makes this a request by id. Names are ignored then; some clients leave them empty. */
  #identified(asked: ReadonlySet<string>, view: View): List<TopicResponse> {
    const ids = [...asked];
    return listOf(ids.length, (index) => {
      const id = ids[index]!;
      const topic = view.host.image.topicById(id);
      if (topic === undefined) return unknown(null, id, ErrorCode.UNKNOWN_TOPIC_ID);
      // The name stays secret from a client that knows only the id.
      const errorCode = denial(view.request, view.host, Operation.Describe, Resource.Topic, topic.name);
      return errorCode === ErrorCode.NONE ? this.#known(topic, view) : unknown(null, id, errorCode);
    });
  }

  #named(topics: readonly AskedTopic[], allowsCreation: boolean, view: View): List<TopicResponse> {
    const { request, host } = view;
    const names = [...new Set(topics.map(({ name }) => name))];
    const creates = host.node.topicDefaults.autoCreate && (view.version < 4 || allowsCreation);
    const denied = creates ? this.#createMissing(names, view) : null;
    return listOf(names.length, (index) => {
      const name = names[index]!;
      if (name === null) return missing('', ErrorCode.UNKNOWN_TOPIC_ID, view);
      const errorCode = denial(request, host, Operation.Describe, Resource.Topic, name);
      if (errorCode !== ErrorCode.NONE) return { ...unknown(name, ZERO_UUID, errorCode), isInternal: false };
      const topic = host.image.topicByName(name);
      if (topic !== undefined) return this.#known(topic, view);
      if (denied?.has(name) === true) return unknown(name, ZERO_UUID, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
      return missing(name, whyUnknown(name), view);
    });
  }

  /** Has the topics created that do not exist. Returns those that the client may describe but not create, if any. */
  #createMissing(names: readonly (string | null)[], { request, host }: View): ReadonlySet<string> | null {
    const absent = names.filter((name): name is string => name !== null && host.image.topicByName(name) === undefined);
    if (absent.length === 0) return null;
    const mayCreateAll = mayOnCluster(request, host, Operation.Create);
    const denied = new Set<string>();
    const toCreate: string[] = [];
    for (const name of absent) {
      if (!may(request, host, Operation.Describe, Resource.Topic, name)) continue;
      if (!mayCreateAll && denial(request, host, Operation.Create, Resource.Topic, name) !== ErrorCode.NONE) {
        denied.add(name);
      } else if (isCoordinatorTopic(name)) {
        this.#automaticTopics.createForCoordinator(coordinatorTopic(name, host), host, () => {});
      } else if (topicNameProblem(name) === null) toCreate.push(name);
    }
    if (toCreate.length > 0) this.#automaticTopics.create(toCreate, clientOf(request, host), host);
    return denied;
  }

  #known(topic: TopicImage, view: View): TopicResponse {
    const partitions = listOf(topic.partitionCount, (index) =>
      inVersion(this.#partitions.of(topic, index, view.host, view.brokers), view),
    );
    return {
      errorCode: ErrorCode.NONE,
      name: topic.name,
      topicId: topic.id,
      isInternal: topic.isInternal,
      partitions,
      topicAuthorizedOperations: topicOperations(topic.name, view),
    };
  }
}

/** The id field exists from version 10 on, but may be used from version 12 on. Earlier responses need a name. */
function asksByIdTooEarly({ topics }: MetadataRequest, version: number): boolean {
  if (topics === null || version >= IDS_ASKED_FROM) return false;
  return topics.some(({ name, topicId }) => name === null || topicId !== ZERO_UUID);
}

/** Answers every topic with the error, and leaves out brokers. */
function rejectAll(body: MetadataRequest, request: Request, host: ApiHost): void {
  const errorCode = ErrorCode.INVALID_REQUEST;
  codecOf(metadataResponse).encode(host.beginResponse(request), request.apiVersion, {
    brokers: [],
    topics: body.topics!.map(({ name, topicId }) => ({ errorCode, name: name ?? '', topicId, partitions: [] })),
    errorCode,
  });
  host.complete(request);
}

/** A wait must not delay a stop, or keep the socket of a client that has left. Without a response, clients ask another node. */
function hangUp(request: Request, host: ApiHost): void {
  request.closes = true;
  host.complete(request);
}

const IDS_ASKED_FROM = 12;

/** One request's view of the cluster. */
interface View {
  readonly request: Request;
  readonly host: ApiHost;
  readonly brokers: ReachableBrokers;
  readonly version: number;
  /** The client asked for authorized operations. */
  readonly describesOperations: boolean;
}

/** Adapts a partition to old versions: they do not know every error, and take all listed replicas to be alive. */
function inVersion(partition: DescribedPartition, { version, brokers }: View): PartitionResponse {
  const { errorCode, partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas } = partition;
  const described = { partitionIndex, leaderId, leaderEpoch, replicaNodes, isrNodes, offlineReplicas };
  if (version === 0) {
    const alive = replicaNodes.filter((id) => brokers.isAlive(id));
    const aliveIsr = isrNodes.filter((id) => brokers.isAlive(id));
    const isWhole = alive.length === replicaNodes.length && aliveIsr.length === isrNodes.length;
    const withLeader = isWhole ? ErrorCode.NONE : ErrorCode.REPLICA_NOT_AVAILABLE;
    const errorOfVersion = leaderId < 0 ? ErrorCode.LEADER_NOT_AVAILABLE : withLeader;
    return { ...described, errorCode: errorOfVersion, replicaNodes: alive, isrNodes: aliveIsr };
  }
  const isUnknownError = errorCode === ErrorCode.LISTENER_NOT_FOUND && version < LISTENER_NOT_FOUND_FROM;
  return { ...described, errorCode: isUnknownError ? ErrorCode.LEADER_NOT_AVAILABLE : errorCode };
}

/** KIP-302: earlier versions do not know the error. */
const LISTENER_NOT_FOUND_FROM = 6;

function whyUnknown(name: string): ErrorCode {
  return topicNameProblem(name) === null ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION;
}

function topicOperations(name: string, { request, host, describesOperations }: View): number {
  return describesOperations ? authorizedOperations(request, host, Resource.Topic, name) : OPERATIONS_NOT_REQUESTED;
}

/** Kafka reports the authorized operations of unknown topics too. */
function missing(name: string, errorCode: ErrorCode, view: View): TopicResponse {
  return { ...unknown(name, ZERO_UUID, errorCode), topicAuthorizedOperations: topicOperations(name, view) };
}

type AskedTopic = NonNullable<MetadataRequest['topics']>[number];

function unknown(name: string | null, topicId: string, errorCode: ErrorCode): TopicResponse {
  return { errorCode, name, topicId, isInternal: isCoordinatorTopic(name), partitions: [] };
}

function brokerWaitMs({ origin }: Request): number {
  const name = origin.software?.name ?? '';
  return name === '' || name === OWN_SOFTWARE ? SHORT_BROKER_WAIT_MS : BROKER_WAIT_MS;
}
