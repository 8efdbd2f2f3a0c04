import * as v from 'valibot';

const name = v.optional(v.nullable(v.string()));
/** `JSON.parse` reads 1e999 as infinity, which a response would show as null. */
const limit = v.pipe(v.number(), v.finite());

/** Whom a quota limits: a user, a client id, both, or an IP address. Null stands for the default of that kind. */
const quotaEntity = v.strictObject({ user: name, clientId: name, ip: name });
export type QuotaEntity = v.InferOutput<typeof quotaEntity>;

/**
 * An item of `GET /quotas`. The keys of `limits` are `producer_byte_rate`, `consumer_byte_rate`, `request_percentage`,
 * `controller_mutation_rate`, and for addresses `connection_creation_rate`. Kafka's protocol has them as doubles.
 * An infinite limit is shown as the largest finite one.
 */
export const quota = v.object({ entity: quotaEntity, limits: v.record(v.string(), v.number()) });
export type Quota = v.InferOutput<typeof quota>;

/** The input of `PATCH /quotas`. Null removes a limit. */
export const quotaChange = v.object({ entity: quotaEntity, limits: v.record(v.string(), v.nullable(limit)) });
export type QuotaChange = v.InferOutput<typeof quotaChange>;

export const changedQuota = v.object({ ...quotaChange.entries, warnings: v.array(v.string()) });
