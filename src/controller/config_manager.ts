import { protectiveConfigs } from '../config/coordinator_topics.ts';
import { MIN_INSYNC_KEY, STORED_REPLICAS_KEY } from '../config/replica_defaults.ts';
import { textToStore } from '../config/stored_value.ts';
import {
  BROKER_LOGGER,
  CLUSTER_DEFAULT,
  configResourceType,
  type ConfigResourceType,
  type ConfigsImage,
} from '../metadata/configs_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import { RECORDS_PER_APPEND_MAX, type MetadataRecord } from '../metadata/records.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { configRecord } from '../protocol/schema/metadata/config_record.ts';
import { CLUSTER, Operation, Resource } from '../security/authorizer/operations.ts';
import type { Rights } from '../security/authorizer/rights.ts';
import {
  ChangeRejection,
  changedValue,
  configOperation,
  findConfig,
  storedValue,
  type ConfigChange,
} from './config_changes.ts';
import type { EligibleReplicas } from './eligible_replicas.ts';
import { hasSpaceForConfigs, NO_SPACE_FOR_CONFIGS } from './config_budget.ts';
import type { ConfigRejection, ConfigValidation } from './config_validation.ts';

/** The configs of one resource that a client wants changed. */
export interface ResourceChange {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly ConfigChange[];
}

/** The complete new configs of one resource. */
export interface WholeConfigs {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly configs: readonly { readonly name: string; readonly value: string | null }[];
}

export interface ResourceOutcome {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export interface PlannedConfigs {
  /** One for each resource, in the order of the request. */
  readonly outcomes: readonly ResourceOutcome[];
  /** The records of all resources that were not rejected. */
  readonly records: readonly MetadataRecord[];
}

export interface ConfigManagerOptions {
  readonly configs: ConfigsImage;
  readonly validation: ConfigValidation;
  readonly hasTopic: (name: string) => boolean;
  /**
   * Whether `eligible.leader.replicas.version` is at least 1 (KIP-966). `min.insync.replicas` must then be the same on
   * all brokers.
   */
  readonly tracksEligibleReplicas: () => boolean;
  readonly eligibleReplicas: Pick<EligibleReplicas, 'clear'>;
  readonly rights: Rights;
}

/**
 * Plans changes of the configs in the metadata: of topics, brokers (one or all, KIP-226), groups, and client metrics
 * subscriptions. A rejected resource does not affect the others of the request. Returns records and changes nothing
 * itself.
 */
export class ConfigManager {
  readonly #options: ConfigManagerOptions;

  constructor(options: ConfigManagerOptions) {
    this.#options = options;
  }

  /** Plans changes of single configs (KIP-339). */
  planIncremental(resources: readonly ResourceChange[]): PlannedConfigs {
    return this.#plan(resources, (resource, present) => {
      const changes = new Map<string, string | null>();
      for (const change of resource.configs) {
        const value = changedValue(resource.resourceType, change, present.get(change.name) ?? null);
        if (value instanceof ChangeRejection) return value;
        if (!present.has(change.name) && addsRetention(change, value) && !this.#options.validation.deletesByDefault) {
          return new ChangeRejection(
            `${change.name} is inherited, and this change would add delete to it. Set the whole list instead.`,
          );
        }
        changes.set(change.name, value);
      }
      return changes;
    });
  }

  /** Plans the replacement of all configs of each resource. A config that is not named returns to its default. */
  planWhole(resources: readonly WholeConfigs[]): PlannedConfigs {
    const changed = resources.map((resource) => ({
      ...resource,
      configs: resource.configs.map((config) => ({ ...config, configOperation: configOperation.set })),
    }));
    return this.#plan(changed, ({ resourceType, resourceName, configs }, present) => {
      const changes = new Map(configs.map(({ name, value }) => [name, storedValue(name, value)]));
      // A tool that sets one config would remove these by accident: the cluster's number of replicas, which Apache Kafka
      // does not have, and the configs that keep retention away from a coordinator's log.
      const kept =
        resourceType === configResourceType.topic
          ? Object.keys(protectiveConfigs(resourceName))
          : [STORED_REPLICAS_KEY];
      for (const name of present.keys()) if (!changes.has(name) && !kept.includes(name)) changes.set(name, null);
      return changes;
    });
  }

  #plan(
    resources: readonly ResourceChange[],
    changesOf: (resource: ResourceChange, present: ReadonlyMap<string, string>) => Changes | ChangeRejection,
  ): PlannedConfigs {
    const malformed = malformedResources(resources);
    const outcomes: ResourceOutcome[] = [];
    const records: MetadataRecord[] = [];
    for (const resource of resources) {
      const decided = malformed.get(resource) ?? this.#decide(resource, changesOf);
      if (Array.isArray(decided)) for (const record of decided) records.push(record);
      outcomes.push(outcomeOf(resource, Array.isArray(decided) ? null : decided));
    }
    return { outcomes, records };
  }

  #decide(
    resource: ResourceChange,
    changesOf: (resource: ResourceChange, present: ReadonlyMap<string, string>) => Changes | ChangeRejection,
  ): MetadataRecord[] | ConfigRejection {
    const { configs, validation, hasTopic } = this.#options;
    const { resourceType, resourceName } = resource;
    const rejection =
      deniedChange(resource, this.#options.rights) ??
      (isNameCheckedFirst(resourceType) ? this.#rejectionOfName(resource) : null);
    if (rejection !== null) return rejection;
    const present = configs.of(resourceType as ConfigResourceType, resourceName);
    const changes = changesOf(resource, present);
    if (changes instanceof ChangeRejection) return changes;
    const refusedName = this.#rejectionOfName(resource);
    if (refusedName !== null) return refusedName;
    const after = new Map(present);
    for (const [name, value] of changes) {
      if (value === null) after.delete(name);
      else after.set(name, value);
    }
    const rejected =
      validation.rejectionOfConfigs(resourceType, resourceName, after, present) ??
      this.#rejectionOfMinimum(resource, changes);
    if (rejected !== null) return rejected;
    if (resourceType === configResourceType.topic && !hasTopic(resourceName)) {
      return {
        errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        message: `The topic '${resourceName}' does not exist.`,
      };
    }
    const grows = [...changes].some(([name, value]) => (value?.length ?? -1) > (present.get(name)?.length ?? -1));
    if (grows && !hasSpaceForConfigs(configs, resourceType, resourceName)) return NO_SPACE_FOR_CONFIGS;
    const records = recordsOf(resource, present, changes);
    const isMinimumChanged =
      changes.has(MIN_INSYNC_KEY) && changes.get(MIN_INSYNC_KEY) !== (present.get(MIN_INSYNC_KEY) ?? null);
    if (!isMinimumChanged || !this.#options.tracksEligibleReplicas()) return records;
    return [...records, ...this.#options.eligibleReplicas.clear(resourceType, resourceName)];
  }

  #rejectionOfName({ resourceType, resourceName }: ResourceChange): ConfigRejection | null {
    return this.#options.validation.rejectionOfName(resourceType, resourceName);
  }

  /**
   * While eligible replicas are tracked, `min.insync.replicas` must be set for the cluster, and not for single brokers.
   */
  #rejectionOfMinimum({ resourceType, resourceName }: ResourceChange, changes: Changes): ConfigRejection | null {
    if (
      resourceType !== configResourceType.broker ||
      !changes.has(MIN_INSYNC_KEY) ||
      !this.#options.tracksEligibleReplicas()
    ) {
      return null;
    }
    const errorCode = ErrorCode.INVALID_CONFIG;
    if (resourceName !== CLUSTER_DEFAULT) {
      return { errorCode, message: `Broker-level ${MIN_INSYNC_KEY} cannot be altered while ELR is enabled.` };
    }
    if (changes.get(MIN_INSYNC_KEY) !== null) return null;
    return { errorCode, message: `Cluster-level ${MIN_INSYNC_KEY} cannot be removed while ELR is enabled.` };
  }
}

/** New values by the config's name. Null removes the config. */
type Changes = ReadonlyMap<string, string | null>;

/** Whether a cleanup policy gets `delete` unasked. APPEND and SUBTRACT start from that, whatever is inherited. */
function addsRetention(change: ConfigChange, result: string | null): boolean {
  if (change.name !== 'cleanup.policy' && change.name !== 'log.cleanup.policy') return false;
  return result !== null && result.includes('delete') && !change.value!.includes('delete');
}

/** Returns the rejection of a resource whose configs the client may not change, or null. */
export function deniedChange(
  { resourceType, resourceName }: Pick<ResourceChange, 'resourceType' | 'resourceName'>,
  rights: Rights,
): ConfigRejection | null {
  const needs = (resource: Resource, name: string, errorCode: ErrorCode, what: string): ConfigRejection | null =>
    rights.allows(Operation.AlterConfigs, resource, name)
      ? null
      : { errorCode, message: `Changing these configs needs the permission AlterConfigs on the ${what}.` };
  switch (resourceType) {
    case configResourceType.topic:
      return needs(Resource.Topic, resourceName, ErrorCode.TOPIC_AUTHORIZATION_FAILED, 'topic');
    case configResourceType.group:
      return needs(Resource.Group, resourceName, ErrorCode.GROUP_AUTHORIZATION_FAILED, 'group');
    case configResourceType.broker:
    case configResourceType.clientMetrics:
    case BROKER_LOGGER:
      return needs(Resource.Cluster, CLUSTER, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, 'cluster');
    default:
      // Any other type is rejected as unknown.
      return null;
  }
}

/** Returns the entry of a resource in the response. Without a rejection, it reports success. */
export function outcomeOf(
  { resourceType, resourceName }: WholeConfigs,
  rejection: ConfigRejection | null,
): ResourceOutcome {
  const errorCode = rejection?.errorCode ?? ErrorCode.NONE;
  return { resourceType, resourceName, errorCode, errorMessage: rejection?.message ?? null };
}

/** Returns the resources of a request that are invalid in any cluster, with the reasons. */
export function malformedResources(resources: readonly WholeConfigs[]): Map<WholeConfigs, ConfigRejection> {
  const malformed = new Map<WholeConfigs, ConfigRejection>();
  for (const same of Map.groupBy(resources, keyOf).values()) {
    const rejection = same.length > 1 ? NAMED_TWICE : rejectionOfForm(same[0]!.configs);
    if (rejection !== null) for (const resource of same) malformed.set(resource, rejection);
  }
  return malformed;
}

const NAMED_TWICE = { errorCode: ErrorCode.INVALID_REQUEST, message: 'Each resource must appear at most once.' };

/** Checks what can be checked without the present configs: their number, duplicate names and missing values. */
function rejectionOfForm(configs: readonly Partial<ConfigChange>[]): ConfigRejection | null {
  if (configs.length > RECORDS_PER_APPEND_MAX) {
    const message = `A request can name at most ${RECORDS_PER_APPEND_MAX} configs of one resource. Split it.`;
    return { errorCode: ErrorCode.POLICY_VIOLATION, message };
  }
  const errorCode = ErrorCode.INVALID_REQUEST;
  if (new Set(configs.map(({ name }) => name)).size < configs.length) {
    return { errorCode, message: 'Error due to duplicate config keys' };
  }
  const nulls = configs.filter((config) => config.configOperation !== configOperation.delete && config.value === null);
  if (nulls.length === 0) return null;
  return { errorCode, message: `Null value not supported for : ${nulls.map(({ name }) => name).join(', ')}` };
}

/**
 * Whether Kafka checks the resource's name before its changes. It does so for brokers and unknown resource types, and
 * checks other names after the changes.
 */
function isNameCheckedFirst(resourceType: number): boolean {
  const { topic, clientMetrics, group } = configResourceType;
  return resourceType !== topic && resourceType !== clientMetrics && resourceType !== group;
}

/**
 * Returns the records for the changes. Unchanged values are left out, except for brokers: writing the same value again
 * makes a broker reload it, for example a key store whose file has changed.
 */
function recordsOf(
  { resourceType, resourceName }: ResourceChange,
  present: ReadonlyMap<string, string>,
  changes: Changes,
): MetadataRecord[] {
  return [...changes]
    .map(([name, value]) => [name, value && textToStore(findConfig(resourceType, name), value)] as const)
    .filter(([name, value]) => resourceType === configResourceType.broker || (present.get(name) ?? null) !== value)
    .map(([name, value]) => metadataRecord(configRecord, 0, { resourceType, resourceName, name, value }));
}

function keyOf({ resourceType, resourceName }: WholeConfigs): string {
  return `${resourceType}/${resourceName}`;
}
