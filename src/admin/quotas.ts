import {
  describeClientQuotasRequest,
  describeClientQuotasResponse,
} from '../protocol/schema/48_describe_client_quotas.ts';
import { alterClientQuotasRequest, alterClientQuotasResponse } from '../protocol/schema/49_alter_client_quotas.ts';
import { accepted, AdminError, unlessDenied } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { wholePage } from './lists.ts';
import type { Page } from './shapes/common.ts';
import type { Quota, QuotaChange, QuotaEntity } from './shapes/quotas.ts';
import { withinLimit } from './text_limit.ts';

/** Returns the quotas whose entities have all parts of `having`. */
export async function listQuotas(cluster: ClusterClient, having: QuotaEntity = {}): Promise<Page<Quota>> {
  const components = partsOf(having).map(({ entityType, entityName }) => ({
    entityType,
    matchType: entityName === null ? MATCH_DEFAULT : MATCH_NAME,
    match: entityName,
  }));
  const { entries } = accepted(await cluster.askAny(DESCRIBE_QUOTAS, { components, strict: false }), 'the quotas');
  const quotas = (entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(
      entity.map(({ entityType, entityName }) => [FIELDS.get(entityType) ?? entityType, entityName]),
    ),
    limits: Object.fromEntries(values.map(({ key, value }) => [key, value < UNLIMITED ? value : UNLIMITED])),
  }));
  return wholePage(quotas, ({ entity }) => entityText(entity));
}

/** Returns the limits of exactly this entity, if it has any. */
export async function storedLimits(cluster: ClusterClient, entity: QuotaEntity): Promise<Quota['limits'] | undefined> {
  const whose = entityText(entity);
  return (await listQuotas(cluster, entity)).items.find((one) => entityText(one.entity) === whose)?.limits;
}

/** Sets and removes limits of one entity. Its other limits stay. */
export async function changeQuota(cluster: ClusterClient, { entity, limits }: QuotaChange): Promise<QuotaChange> {
  const parts = partsOf(entity);
  const ops = Object.entries(limits).map(([key, value]) => ({
    key: withinLimit(key, 'the name of the limit'),
    value: value ?? 0,
    remove: value === null,
  }));
  if (parts.length === 0) throw new AdminError('invalid', 'a quota needs a user, a client id or an IP address');
  if (ops.length === 0) throw new AdminError('invalid', 'name at least one limit');
  const removed = ops.filter(({ remove }) => remove).map(({ key }) => key);
  await checkRemoved(cluster, entity, removed);
  const { entries } = await cluster.askAny(ALTER_QUOTAS, { entries: [{ entity: parts, ops }], validateOnly: false });
  accepted(entries[0]!, `the quota of ${entityText(entity)}`);
  return { entity, limits };
}

/** Rejects a misspelled name, whose removal a broker would confirm. A later version of Kafka may have stored other names. */
async function checkRemoved(cluster: ClusterClient, entity: QuotaEntity, names: readonly string[]): Promise<void> {
  const unknown = names.filter((name) => !LIMITS.includes(name));
  if (unknown.length === 0) return;
  const present = (await unlessDenied(storedLimits(cluster, entity))) ?? {};
  const wrong = unknown.find((name) => !Object.hasOwn(present, name));
  if (wrong === undefined) return;
  throw new AdminError('invalid', `there is no limit ${wrong.slice(0, 100)}; a quota can have ${LIMITS.join(', ')}`);
}

/** Returns a text such as `user "alice", default client-id`, which no other entity has. */
export function entityText(entity: QuotaEntity): string {
  return partsOf(entity)
    .map(({ entityType, entityName }) =>
      entityName === null ? `default ${entityType}` : `${entityType} ${JSON.stringify(entityName)}`,
    )
    .join(', ');
}

function partsOf(entity: QuotaEntity): { entityType: string; entityName: string | null }[] {
  return [...FIELDS].flatMap(([entityType, field]) => {
    const name = entity[field];
    return name === undefined ? [] : { entityType, entityName: name && withinLimit(name, `the ${entityType}`) };
  });
}

/** Stands for infinity and NaN, which limit nothing. JSON would show them as null, and null removes a limit. */
export const UNLIMITED = Number.MAX_VALUE;
export const LIMITS = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
];
const FIELDS = new Map<string, keyof QuotaEntity>([
  ['user', 'user'],
  ['client-id', 'clientId'],
  ['ip', 'ip'],
]);
const MATCH_NAME = 0;
const MATCH_DEFAULT = 1;
const DESCRIBE_QUOTAS = { request: describeClientQuotasRequest, response: describeClientQuotasResponse };
const ALTER_QUOTAS = { request: alterClientQuotasRequest, response: alterClientQuotasResponse };
