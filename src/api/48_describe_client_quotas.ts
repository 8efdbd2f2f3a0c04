import type { QuotaEntity } from '../metadata/quotas_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  describeClientQuotasRequest,
  describeClientQuotasResponse,
  type DescribeClientQuotasRequest,
} from '../protocol/schema/48_describe_client_quotas.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { ADDRESS_NOT_ALONE, IP, isEntityType, UNKNOWN_ENTITY_TYPE } from '../security/quotas/quota_rules.ts';
import { missingPermission } from './cluster_permission.ts';
import { clusterDenial } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { listOf, respondInSteps } from './stepped_response.ts';

type Component = DescribeClientQuotasRequest['components'][number];

/**
 * DescribeClientQuotas (48), versions 0 to 1: KIP-546.
 *
 * Answered on the receiving shard, from its metadata. Lists the quotas that are set, not those that apply to a client.
 *
 *     served by  this shard alone
 *     bound      the memory for unfinished responses
 *     errors     INVALID_REQUEST UNSUPPORTED_VERSION CLUSTER_AUTHORIZATION_FAILED
 */
export const describeClientQuotasHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const filter = codecOf(describeClientQuotasRequest).decode(host.body(request), request.apiVersion);
    if (filter === null) return host.closeConnection(request, 'a malformed DescribeClientQuotas request');
    const errorCode = clusterDenial(request, host, Operation.DescribeConfigs);
    const rejection =
      errorCode === ErrorCode.NONE
        ? rejectionOf(filter.components)
        : { errorCode, errorMessage: missingPermission(request.apiKey) };
    if (rejection !== null) {
      return respondInSteps(request, host, describeClientQuotasResponse, { ...rejection, entries: null });
    }
    const found = [...host.image.quotas.entities()].filter((entity) => matches(entity, filter));
    const entries = listOf(found.length, (index) => {
      const { parts, values } = found[index]!;
      return { entity: parts, values: Array.from(values, ([key, value]) => ({ key, value })) };
    });
    respondInSteps(request, host, describeClientQuotasResponse, {
      errorCode: ErrorCode.NONE,
      errorMessage: '',
      entries,
    });
  },
};

function matches({ parts }: QuotaEntity, { components, strict }: DescribeClientQuotasRequest): boolean {
  if (strict && parts.length !== components.length) return false;
  // The name of the default entity is null, and so is `match` in a component that asks for it.
  return components.every(({ entityType, matchType, match }) =>
    parts.some((part) => part.entityType === entityType && (matchType === ANY || part.entityName === match)),
  );
}

/** Checks a filter in Kafka's order. */
function rejectionOf(components: readonly Component[]): { errorCode: ErrorCode; errorMessage: string } | null {
  const invalid = (errorMessage: string) => ({ errorCode: ErrorCode.INVALID_REQUEST, errorMessage });
  const types = new Set<string>();
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') return invalid(UNKNOWN_ENTITY_TYPE);
    if (types.has(entityType)) return invalid(`The filter has the type ${entityType} more than once.`);
    if (!isEntityType(entityType)) {
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: UNKNOWN_ENTITY_TYPE };
    }
    if (matchType < BY_NAME || matchType > ANY) {
      return invalid(`The match type ${matchType} must be 0 (a name), 1 (the default) or 2 (any).`);
    }
    if ((matchType === BY_NAME) === (match === null)) {
      return invalid('The match type 0 needs a name, and the others must not have one.');
    }
    types.add(entityType);
  }
  return types.has(IP) && types.size > 1
    ? invalid(`Invalid entity filter component combination: ${ADDRESS_NOT_ALONE}`)
    : null;
}

/** Match types. Between them, 1 asks for the default entity. */
const BY_NAME = 0;
const ANY = 2;
