import type { FeatureLevelRecord } from '../protocol/schema/metadata/feature_level_record.ts';
import { KRAFT_VERSION, METADATA_VERSION, METADATA_VERSION_MAX, METADATA_VERSION_MIN } from './features.ts';
import { replaceEntries } from './replaced_entries.ts';

/**
 * The finalized feature levels of the cluster (KIP-584). They decide the formats of records and the functions of nodes.
 */
export class FeaturesImage {
  readonly #levels = new Map<string, number>();

  /** Levels by feature name, including `metadata.version`. Features that are off are missing. */
  get levels(): ReadonlyMap<string, number> {
    return this.#levels;
  }

  /** Whether the first batch of the cluster has been applied. It holds the features, and also the first users. */
  get hasFirstRecords(): boolean {
    return this.#levels.size > 0;
  }

  /** Level of `metadata.version`; 0 before the first record. */
  get metadataVersion(): number {
    return this.level(METADATA_VERSION);
  }

  /** Returns the level of a feature; 0 if it is off or unknown. */
  level(name: string): number {
    return this.#levels.get(name) ?? 0;
  }

  /** Returns false if the record sets a `metadata.version` that this build does not support. */
  apply({ name, featureLevel }: FeatureLevelRecord): boolean {
    // Ignored because control records of the log hold this level. Early versions of Kafka also wrote it here.
    if (name === KRAFT_VERSION) return true;
    if (name === METADATA_VERSION && (featureLevel < METADATA_VERSION_MIN || featureLevel > METADATA_VERSION_MAX)) {
      return false;
    }
    if (featureLevel === 0) this.#levels.delete(name);
    else this.#levels.set(name, featureLevel);
    return true;
  }

  /** Takes over the levels of `next`. Returns whether any of them has changed. */
  takeOver(next: FeaturesImage): boolean {
    return replaceEntries(this.#levels, next.#levels);
  }
}
