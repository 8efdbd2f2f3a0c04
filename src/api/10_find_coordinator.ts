import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC, type TopicImage } from '../metadata/topic_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { coordinatorPartition } from '../protocol/coordinator_partition.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { findCoordinatorRequest, findCoordinatorResponse } from '../protocol/schema/10_find_coordinator.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { normalCoordinatorKey } from '../protocol/share_partition.ts';
import { CLUSTER, Operation, Resource } from '../security/authorizer/operations.ts';
import { AutomaticTopics } from './automatic_topics.ts';
import { coordinatorTopic } from './coordinator_topics.ts';
import { denial, DENIED_MESSAGE, may } from './denials.ts';
import { awaited } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { PartitionDescriptions } from './partition_descriptions.ts';
import { ReachableBrokers, type ReachableBroker } from './reachable_brokers.ts';
import type { Request } from './request.ts';
import { respondInSteps, listOf } from './stepped_response.ts';

type Response = Encodable<typeof findCoordinatorResponse>;
type Coordinator = NonNullable<Response['coordinators']>[number];

/**
 * FindCoordinator (10), versions 0 to 6: KIP-98 types, KIP-699 several keys, KIP-932 share partitions.
 *
 * The coordinator of a group, a transactional id or a share partition is the leader of the partition that stores it. If the
 * topic does not exist yet, the request waits until control has created it. Coordinators on other nodes are then not available yet,
 * because those nodes may still be opening the new partitions. Clients ask again after a moment.
 *
 * Only a client that may ask for one of its keys has the topic created.
 *
 *     served by  this shard alone
 *     bound      the frame
 *     errors     COORDINATOR_NOT_AVAILABLE INVALID_REQUEST GROUP_AUTHORIZATION_FAILED
 *                TRANSACTIONAL_ID_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
 */
export class FindCoordinatorHandler implements ApiHandler {
  readonly #partitions = new PartitionDescriptions();
  readonly #topics = new AutomaticTopics();

  handle(request: Request, host: ApiHost): void {
    const body = codecOf(findCoordinatorRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed FindCoordinator request');
    const keys = request.apiVersion >= SEVERAL_KEYS_FROM ? body.coordinatorKeys : [body.key];
    const type = KEY_TYPES[body.keyType];
    const isKnown = type !== undefined && request.apiVersion >= type.fromVersion;
    if (!isKnown) return respondToKeys(request, host, keys, unknownType);
    const { topic: name, operation, resource, resourceOf, normalize } = type;
    const isNew = host.image.topicByName(name) === undefined;
    const answer = (): void => {
      const topic = host.image.topicByName(name);
      const brokers = new ReachableBrokers(host, request.origin.listener);
      const ready = brokers.unfenced().filter(({ nodeId }) => !isNew || nodeId === host.node.nodeId);
      const nodes = new Map(ready.map((broker) => [broker.nodeId, broker]));
      respondToKeys(request, host, keys, (key) => {
        const errorCode = denial(request, host, operation, resource, resourceOf(key));
        if (errorCode !== ErrorCode.NONE) return rejection(key, errorCode, DENIED_MESSAGE);
        const normal = normalize(key);
        if (normal === null) return rejection(key, ErrorCode.INVALID_REQUEST, MALFORMED_KEY);
        return { ...this.#find(normal, topic, nodes, brokers, host), key };
      });
    };
    const needsTopic = (key: string): boolean =>
      may(request, host, operation, resource, resourceOf(key)) && normalize(key) !== null;
    if (!isNew || !keys.some(needsTopic)) return answer();
    this.#topics.createForCoordinator(coordinatorTopic(name, host), host, awaited(request, host, answer));
  }

  #find(
    key: string,
    topic: TopicImage | undefined,
    nodes: ReadonlyMap<number, ReachableBroker>,
    brokers: ReachableBrokers,
    host: ApiHost,
  ): Coordinator {
    const partition = topic === undefined ? -1 : coordinatorPartition(key, topic.partitionCount);
    const leaderId = topic === undefined ? -1 : this.#partitions.of(topic, partition, host, brokers).leaderId;
    const node = nodes.get(leaderId);
    if (node === undefined) {
      return rejection(key, ErrorCode.COORDINATOR_NOT_AVAILABLE, 'The coordinator is not available.');
    }
    return { key, nodeId: node.nodeId, host: node.host, port: node.port, errorCode: ErrorCode.NONE, errorMessage: '' };
  }
}

/** A client can ask for any number of keys. */
function respondToKeys(
  request: Request,
  host: ApiHost,
  keys: readonly string[],
  coordinatorOf: (key: string) => Coordinator,
): void {
  const response =
    request.apiVersion >= SEVERAL_KEYS_FROM
      ? { coordinators: listOf(keys.length, (index) => coordinatorOf(keys[index]!)) }
      : coordinatorOf(keys[0]!);
  respondInSteps(request, host, findCoordinatorResponse, response);
}

function unknownType(key: string): Coordinator {
  return rejection(key, ErrorCode.INVALID_REQUEST, 'This version of the request has no such type of key.');
}

function rejection(key: string, errorCode: ErrorCode, errorMessage: string): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage };
}

const same = (key: string): string => key;
const DESCRIBED = { fromVersion: 0, operation: Operation.Describe, resourceOf: same, normalize: same } as const;
/** The index is `CoordinatorType` on the wire. Only brokers ask for the coordinator of a share partition. */
const KEY_TYPES = [
  { ...DESCRIBED, topic: OFFSETS_TOPIC, resource: Resource.Group } as const,
  { ...DESCRIBED, topic: TRANSACTIONS_TOPIC, resource: Resource.TransactionalId } as const,
  {
    topic: SHARE_STATE_TOPIC,
    fromVersion: 6,
    operation: Operation.ClusterAction,
    resource: Resource.Cluster,
    resourceOf: (): string => CLUSTER,
    normalize: normalCoordinatorKey,
  } as const,
];
const MALFORMED_KEY = 'The key must be GROUP:TOPIC_ID:PARTITION.';
/** KIP-699 */
const SEVERAL_KEYS_FROM = 4;
