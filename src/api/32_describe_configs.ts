import { topicNameProblem } from '../metadata/topic_names.ts';
import { BROKER_LOGGER, configResourceType, KNOWN_RESOURCE_TYPES } from '../metadata/configs_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeConfigsRequest,
  describeConfigsResponse,
  type DescribeConfigsRequest,
} from '../protocol/schema/32_describe_configs.ts';
import type { Encodable } from '../protocol/schema_language.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { clusterDenial, denial, DENIED_MESSAGE } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { ConfigDescriptions, type DescribedConfig } from './config_descriptions.ts';
import { respondInSteps, listOf } from './stepped_response.ts';

type ConfigResource = DescribeConfigsRequest['resources'][number];
type Result = Encodable<typeof describeConfigsResponse>['results'][number];

/**
 * DescribeConfigs (32), versions 1 to 4: KIP-226 synonyms, KIP-569 types and documentation, configs of groups and of
 * subscriptions to client metrics (KIP-714, KIP-848).
 *
 * Runs on the receiving shard, which reads its metadata image and the node's start configuration. Never waits. Not done
 * yet: levels of loggers.
 *
 *     served by  this shard alone
 *     bound      256 MiB for the response
 *     errors     INVALID_REQUEST INVALID_TOPIC_EXCEPTION UNKNOWN_TOPIC_OR_PARTITION TOPIC_AUTHORIZATION_FAILED
 *                GROUP_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
 */
export const describeConfigsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(describeConfigsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed DescribeConfigs request');
    const { written, nodeId } = host.node;
    const descriptions = new ConfigDescriptions(written, host.image.configs.ofBroker(nodeId));
    // Like Kafka, rejects all resources if one of them has an unknown type.
    const areKnown = body.resources.every(({ resourceType }) => KNOWN_RESOURCE_TYPES.has(resourceType));
    const results = listOf(body.resources.length, (index) => {
      const resource = body.resources[index]!;
      if (!areKnown) {
        return reject(resource, ErrorCode.INVALID_REQUEST, 'The request contains a resource of an unknown type.');
      }
      const errorCode = denialOf(resource, request, host);
      return errorCode === ErrorCode.NONE
        ? describe(resource, body, descriptions, host)
        : reject(resource, errorCode, DENIED_MESSAGE);
    });
    respondInSteps(request, host, describeConfigsResponse, { results });
  },
};

/** The configs of brokers, of their loggers and of client metrics belong to the cluster. */
function denialOf({ resourceType, resourceName }: ConfigResource, request: Request, host: ApiHost): ErrorCode {
  switch (resourceType) {
    case configResourceType.topic:
      return denial(request, host, Operation.DescribeConfigs, Resource.Topic, resourceName);
    case configResourceType.group:
      return denial(request, host, Operation.DescribeConfigs, Resource.Group, resourceName);
    default:
      return clusterDenial(request, host, Operation.DescribeConfigs);
  }
}

function describe(
  resource: ConfigResource,
  asked: DescribeConfigsRequest,
  descriptions: ConfigDescriptions,
  host: ApiHost,
): Result {
  const entries = entriesOf(resource, descriptions, host);
  if (entries instanceof Rejection) return reject(resource, entries.errorCode, entries.message);
  const { resourceType, resourceName, configurationKeys } = resource;
  const names = configurationKeys === null || configurationKeys.length === 0 ? null : new Set(configurationKeys);
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: '',
    resourceType,
    resourceName,
    configs: entries
      .filter(({ name }) => names === null || names.has(name))
      .map((entry) => ({
        ...entry,
        synonyms: asked.includeSynonyms ? entry.synonyms : [],
        documentation: asked.includeDocumentation ? entry.documentation : null,
      })),
  };
}

function entriesOf(
  { resourceType, resourceName: name }: ConfigResource,
  descriptions: ConfigDescriptions,
  { image, node }: ApiHost,
): DescribedConfig[] | Rejection {
  switch (resourceType) {
    case configResourceType.topic: {
      const problem = topicNameProblem(name);
      if (problem !== null) {
        return new Rejection(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic name is invalid: ${problem}`);
      }
      const topic = image.topicByName(name);
      if (topic === undefined) return new Rejection(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, '');
      return descriptions.ofTopic(topic.configs);
    }
    case configResourceType.broker:
      if (name === '') return descriptions.ofAllBrokers();
      return rejectionOfBroker(name, node.nodeId, `${node.nodeId} or empty string,`) ?? descriptions.ofNode();
    case BROKER_LOGGER:
      if (name === '') return new Rejection(ErrorCode.INVALID_REQUEST, 'Broker id must not be empty');
      return rejectionOfBroker(name, node.nodeId, String(node.nodeId)) ?? [];
    case configResourceType.clientMetrics:
      if (name === '') {
        return new Rejection(ErrorCode.INVALID_REQUEST, 'Client metrics subscription name must not be empty');
      }
      return descriptions.ofClientMetrics(image.configs.of(resourceType, name));
    default:
      if (name === '') return new Rejection(ErrorCode.INVALID_REQUEST, 'Group name must not be empty');
      return descriptions.ofGroup(image.configs.of(configResourceType.group, name));
  }
}

/** A broker describes only itself. */
function rejectionOfBroker(name: string, nodeId: number, expected: string): Rejection | null {
  if (!/^[+-]?\d{1,10}$/.test(name)) {
    return new Rejection(ErrorCode.INVALID_REQUEST, `Broker id must be an integer, but it is: ${name}`);
  }
  if (Number(name) === nodeId) return null;
  return new Rejection(ErrorCode.INVALID_REQUEST, `Unexpected broker id, expected ${expected} but received ${name}`);
}

function reject({ resourceType, resourceName }: ConfigResource, errorCode: ErrorCode, errorMessage: string): Result {
  return { errorCode, errorMessage, resourceType, resourceName, configs: [] };
}

class Rejection {
  readonly errorCode: ErrorCode;
  readonly message: string;

  constructor(errorCode: ErrorCode, message: string) {
    this.errorCode = errorCode;
    this.message = message;
  }
}
