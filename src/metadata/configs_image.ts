import { replaceEntries } from './replaced_entries.ts';

/** Codes of Kafka's `ConfigResource.Type`, for the resource types that have configs in the metadata. */
export const configResourceType = {
  topic: 2,
  /** Resources have the broker id as their name. The empty name holds the defaults for all brokers. */
  broker: 4,
  clientMetrics: 16,
  group: 32,
} as const;

export type ConfigResourceType = (typeof configResourceType)[keyof typeof configResourceType];

/** The type of resource for the levels of loggers. The metadata holds no configs of this type. */
export const BROKER_LOGGER = 8;

/** The types of resources that a request can name. */
export const KNOWN_RESOURCE_TYPES: ReadonlySet<number> = new Set([...Object.values(configResourceType), BROKER_LOGGER]);

/** Name of the `broker` resource that holds the defaults for all brokers (KIP-226). */
export const CLUSTER_DEFAULT = '';

export interface BrokerConfigs {
  /** Defaults for all brokers. */
  readonly cluster: ReadonlyMap<string, string>;
  /** Configs of one broker. They override the defaults. */
  readonly node: ReadonlyMap<string, string>;
}

const TYPES: readonly number[] = Object.values(configResourceType);
const NO_CONFIGS: ReadonlyMap<string, string> = new Map();

/** A resource with its configs. */
export interface ConfiguredResource {
  readonly type: ConfigResourceType;
  readonly name: string;
  readonly entries: ReadonlyMap<string, string>;
}

/** The dynamic configs in the metadata, by resource. Defaults and start files are not part of it. */
export class ConfigsImage {
  /** Ordered by type, as in Kafka. */
  readonly #byType = new Map<number, Map<string, Map<string, string>>>(TYPES.map((type) => [type, new Map()]));
  /** Number of resources that were taken over from another image, whatever has changed there. */
  #takenOver = 0;
  #sets = 0;
  #bytes = 0;

  /** An estimate of the memory of all configs, which errs on the high side. Every thread has its own copy. */
  get bytes(): number {
    return this.#bytes;
  }

  /** A number that is different after each change of any config. */
  get changes(): number {
    return this.#sets + this.#takenOver;
  }

  /** Returns the configs of a resource; empty if it has none. */
  of(type: ConfigResourceType, name: string): ReadonlyMap<string, string> {
    return this.#byType.get(type)!.get(name) ?? NO_CONFIGS;
  }

  /**
   * Returns the configs of a topic. The map stays the same object until the topic is deleted, and changes in place.
   */
  ofTopic(name: string): ReadonlyMap<string, string> {
    return this.#entries(configResourceType.topic, name);
  }

  /** Returns the configs of a broker and the defaults for all brokers. These are the layers of `DynamicConfigs`. */
  ofBroker(id: number): BrokerConfigs {
    const { broker } = configResourceType;
    return { cluster: this.of(broker, CLUSTER_DEFAULT), node: this.of(broker, String(id)) };
  }

  /** Returns the configs of all resources of a type, by their names. Only those of a topic can be empty. */
  ofType(type: ConfigResourceType): ReadonlyMap<string, ReadonlyMap<string, string>> {
    return this.#byType.get(type)!;
  }

  /** Iterates over all resources that have configs. */
  *resources(): IterableIterator<ConfiguredResource> {
    for (const [type, byName] of this.#byType) {
      for (const [name, entries] of byName) {
        if (entries.size > 0) yield { type: type as ConfigResourceType, name, entries };
      }
    }
  }

  /**
   * Changes a config, or removes it if `value` is null. Returns false if resources of this type cannot have configs.
   */
  set(type: number, name: string, key: string, value: string | null): boolean {
    if (!isConfigResourceType(type)) return false;
    this.#sets++;
    const entries = this.#entries(type, name);
    this.#bytes += configBytes(name, key, value) - configBytes(name, key, entries.get(key) ?? null);
    if (value === null) entries.delete(key);
    else entries.set(key, value);
    this.#dropIfEmpty(type, name, entries);
    return true;
  }

  /** Takes over the configs of `next`. Calls `changed` for each resource whose configs are different. */
  takeOver(next: ConfigsImage, changed: (type: ConfigResourceType, name: string) => void): void {
    this.#bytes = next.#bytes;
    for (const type of Object.values(configResourceType)) {
      for (const name of new Set([...this.#byType.get(type)!.keys(), ...next.#byType.get(type)!.keys()])) {
        const entries = this.#entries(type, name);
        const hasChanged = replaceEntries(entries, next.of(type, name));
        this.#dropIfEmpty(type, name, entries);
        if (!hasChanged) continue;
        this.#takenOver++;
        changed(type, name);
      }
    }
  }

  removeTopic(name: string): void {
    for (const [key, value] of this.of(configResourceType.topic, name)) this.#bytes -= configBytes(name, key, value);
    this.#byType.get(configResourceType.topic)!.delete(name);
  }

  /** The empty map of a topic stays, because its `TopicImage` refers to it. */
  #dropIfEmpty(type: ConfigResourceType, name: string, entries: ReadonlyMap<string, string>): void {
    if (entries.size === 0 && type !== configResourceType.topic) this.#byType.get(type)!.delete(name);
  }

  #entries(type: ConfigResourceType, name: string): Map<string, string> {
    const byName = this.#byType.get(type)!;
    let entries = byName.get(name);
    if (entries === undefined) {
      entries = new Map();
      byName.set(name, entries);
    }
    return entries;
  }
}

function configBytes(resource: string, key: string, value: string | null): number {
  return value === null ? 0 : 200 + 2 * (resource.length + key.length + value.length);
}

function isConfigResourceType(type: number): type is ConfigResourceType {
  return TYPES.includes(type);
}
