import type { ClientQuotaRecord } from '../protocol/schema/metadata/client_quota_record.ts';
import { replaceEntries } from './replaced_entries.ts';

/** One part of the entity that a quota applies to, such as a user or a client id. */
export interface QuotaEntityPart {
  /** `user`, `client-id` or `ip`. */
  readonly entityType: string;
  /** Null for the default of all entities of this type. */
  readonly entityName: string | null;
}

/** The quotas of an entity (KIP-546). */
export interface QuotaEntity {
  /** Sorted by type. */
  readonly parts: readonly QuotaEntityPart[];
  /** Limits by quota name, such as `producer_byte_rate`. */
  readonly values: ReadonlyMap<string, number>;
}

interface ChangeableQuotas extends QuotaEntity {
  readonly values: Map<string, number>;
}

/** The client quotas of the cluster, by entity. */
export class QuotasImage {
  readonly #entities = new Map<string, ChangeableQuotas>();
  /** True while there is no quota. A field, because every request reads it. Only this class writes it. */
  isEmpty = true;
  /** Grows with every change, so that what was derived from the quotas can be renewed. Only this class writes it. */
  version = 0;
  /** The memory of all entities. Only this class writes it. */
  bytes = 0;

  entities(): IterableIterator<QuotaEntity> {
    return this.#entities.values();
  }

  /** Returns the quotas of exactly this entity. The order of its parts does not matter. */
  of(parts: readonly QuotaEntityPart[]): QuotaEntity | undefined {
    return this.#entities.get(keyOf(sorted(parts)));
  }

  apply({ entity, key, value, remove }: ClientQuotaRecord): void {
    const parts = sorted(entity);
    const entityKey = keyOf(parts);
    let quotas = this.#entities.get(entityKey);
    if (quotas === undefined) {
      if (remove) return;
      quotas = { parts, values: new Map() };
      this.#entities.set(entityKey, quotas);
      this.bytes += entityBytes(parts);
    }
    if (remove) quotas.values.delete(key);
    else quotas.values.set(key, value);
    if (quotas.values.size === 0) {
      this.#entities.delete(entityKey);
      this.bytes -= entityBytes(parts);
    }
    this.#changed();
  }

  takeOver(next: QuotasImage): void {
    replaceEntries(this.#entities, next.#entities);
    this.bytes = next.bytes;
    this.#changed();
  }

  #changed(): void {
    this.isEmpty = this.#entities.size === 0;
    this.version++;
  }
}

/** Estimates the memory of an entity. Its names are in its parts and in its key, with up to two bytes a character. */
export function entityBytes(parts: readonly QuotaEntityPart[]): number {
  return ENTITY_BYTES + 4 * keyOf(parts).length;
}

const ENTITY_BYTES = 512;

function sorted(parts: readonly QuotaEntityPart[]): readonly QuotaEntityPart[] {
  return parts.toSorted((a, b) => (a.entityType < b.entityType ? -1 : 1));
}

function keyOf(parts: readonly QuotaEntityPart[]): string {
  return JSON.stringify(parts.map(({ entityType, entityName }) => [entityType, entityName]));
}
