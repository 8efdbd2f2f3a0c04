import { BROKER_LOGGER, configResourceType, KNOWN_RESOURCE_TYPES } from '../metadata/configs_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  listConfigResourcesRequest,
  listConfigResourcesResponse,
} from '../protocol/schema/74_list_config_resources.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { clusterDenial } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { respondInSteps } from './stepped_response.ts';

interface ListedResource {
  readonly resourceName: string;
  readonly resourceType: number;
}

/**
 * ListConfigResources (74), versions 0 to 1: KIP-714 (version 0 lists only client metrics subscriptions), KIP-1142.
 *
 * Runs on the receiving shard, which reads its metadata image. Never waits.
 *
 *     served by  this shard alone
 *     bound      the frame
 *     errors     UNSUPPORTED_VERSION CLUSTER_AUTHORIZATION_FAILED
 */
export const listConfigResourcesHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(listConfigResourcesRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed ListConfigResources request');
    const all = request.apiVersion === 0 ? [configResourceType.clientMetrics] : KNOWN_RESOURCE_TYPES;
    const types = new Set(body.resourceTypes.length === 0 ? all : body.resourceTypes);
    const areKnown = [...types].every((type) => KNOWN_RESOURCE_TYPES.has(type));
    const errorCode =
      clusterDenial(request, host, Operation.DescribeConfigs) ||
      (areKnown ? ErrorCode.NONE : ErrorCode.UNSUPPORTED_VERSION);
    respondInSteps(request, host, listConfigResourcesResponse, {
      errorCode,
      configResources: errorCode === ErrorCode.NONE ? [...types].flatMap((type) => resourcesOf(type, host)) : [],
    });
  },
};

/** Lists all topics and brokers, because each has configs. Other resources exist only if a config was changed. */
function resourcesOf(resourceType: number, { image, node }: ApiHost): ListedResource[] {
  switch (resourceType) {
    case configResourceType.topic:
      return [...image.topics()].map(({ name: resourceName }) => ({ resourceName, resourceType }));
    case configResourceType.broker:
    case BROKER_LOGGER: {
      const brokers = [...image.cluster.brokers.values()].filter(({ isFenced }) => !isFenced);
      const ids = new Set([node.nodeId, ...brokers.map(({ id }) => id)]);
      return [...ids].map((id) => ({ resourceName: String(id), resourceType }));
    }
    default:
      return [...image.configs.resources()]
        .filter(({ type }) => type === resourceType)
        .map(({ name: resourceName }) => ({ resourceName, resourceType }));
  }
}
