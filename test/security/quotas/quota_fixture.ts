import type { QuotaEntityPart, QuotasImage } from '../../../src/metadata/quotas_image.ts';
import type { LogFields } from '../../../src/port/log.ts';
import type { MeterContext } from '../../../src/security/quotas/quota_meter.ts';
import { CounterBlock, counterBlockBytes } from '../../../src/shared-memory/counters.ts';
import { QuotaBuckets, quotaBucketsBytes } from '../../../src/shared-memory/quota_buckets.ts';

/** Names by type. Null is the default entity. */
export type Entity = Readonly<Record<string, string | null>>;

export function partsOf(entity: Entity): QuotaEntityPart[] {
  return Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }));
}

export function setQuota(quotas: QuotasImage, entity: Entity, key: string, value: number): void {
  quotas.apply({ entity: partsOf(entity), key, value, remove: false });
}

/** Returns the context of a thread with Kafka's default windows, and the fields of what it logs. */
export function testContext(
  memory = new SharedArrayBuffer(quotaBucketsBytes(64)),
): MeterContext & { lines: LogFields[] } {
  const lines: LogFields[] = [];
  const windows = { count: 11, sizeMs: 1000 };
  return {
    buckets: new QuotaBuckets(memory),
    counters: new CounterBlock(new SharedArrayBuffer(counterBlockBytes), 0),
    config: { clients: windows, mutations: windows },
    entropy: { fill() {}, uint32: () => 12_345 },
    log: { info() {}, error() {}, warn: (_message, fields = {}) => void lines.push(fields) },
    lines,
  };
}
