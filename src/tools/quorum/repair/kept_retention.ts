/**
 * A recovery from another node's log takes the configs of that log. Nothing tells which of two values was meant last, and
 * removed records do not come back. So a topic gets the value that keeps more, as a config of its own.
 */
import { findDynamicKey, findTopicConfig, type TopicKeyName } from '../../../config/keys.ts';
import { parseStoredValue } from '../../../config/stored_value.ts';
import { InvalidValue } from '../../../config/value.ts';
import type { TopicImage } from '../../../metadata/topic_image.ts';
import { PartitionState } from '../../../shared-memory/partition_columns.ts';
import type { Survivor } from './survivor.ts';

/** The names of these fields are those of the JSON output. */
export interface KeepingConfig {
  readonly topic: string;
  readonly name: TopicKeyName;
  readonly value: string;
}

/** A config of a topic on one broker. Null if that broker's start file decides, which the command cannot read. */
type Setting = string | null;

/** Returns the least value that keeps all that one of the settings keeps. An unknown setting may keep everything. */
type Widest = (name: TopicKeyName, settings: readonly Setting[]) => string;

/** Apache Kafka adds the times of compaction to its clock, so the largest number would overflow. */
const CENTURY_MS = 100 * 365 * 24 * 3600 * 1000;
const LONG_MAX = 2n ** 63n - 1n;
const COMPACTION_KEYS = ['cleanup.policy', 'delete.retention.ms', 'min.compaction.lag.ms'] as const;

/** Returns the configs that a topic of `own` needs in a log that continues `source`, to keep what either log keeps. */
export function keepingConfigs(source: Survivor, own: Survivor, topic: TopicImage): KeepingConfig[] {
  const twin = source.image.topicById(topic.id);
  const brokers = [...new Set([...replicasOf(own, topic), ...(twin ? replicasOf(source, twin) : [])])];
  const found: KeepingConfig[] = [];
  const settings = (name: TopicKeyName): [before: Setting[], after: Setting[]] => [
    brokers.map((id) => settingOf(own, topic, id, name)),
    brokers.map((id) => settingOf(source, twin ?? topic, id, name)),
  ];
  const differs = (name: TopicKeyName): boolean => {
    const [before, after] = settings(name);
    return before.some((one, at) => one !== after[at]);
  };
  const keep = (name: TopicKeyName, widest: Widest): readonly Setting[] => {
    const [before, after] = settings(name);
    const suffices = (one: Setting, at: number): boolean =>
      one === before[at] || (valueOf(name, one) !== null && widest(name, [one]) === widest(name, [one, before[at]!]));
    if (after.every(suffices)) return after;
    const value = widest(name, twin ? [...before, ...after] : before);
    found.push({ topic: topic.name, name, value });
    return [value];
  };
  const policies = keep('cleanup.policy', sharedPolicies);
  // The limits of a policy that is switched off here matter too, because the operator may switch it on again.
  const [ownPolicies, otherPolicies] = settings('cleanup.policy');
  // An earlier run of this command may have emptied the policy.
  const isSwitchedOff = ownPolicies.includes('');
  if (isSwitchedOff || mayInclude(ownPolicies, 'delete')) {
    keep('retention.ms', widestRetention);
    // With less compaction the log grows, and a limit on its size would remove the last values of old keys.
    const mayBeCompacted = mayInclude(twin ? [...ownPolicies, ...otherPolicies] : ownPolicies, 'compact');
    if (mayBeCompacted && COMPACTION_KEYS.some(differs) && mayInclude(policies, 'delete')) {
      found.push({ topic: topic.name, name: 'retention.bytes', value: '-1' });
    } else keep('retention.bytes', widestRetention);
  }
  if (isSwitchedOff || mayInclude(ownPolicies, 'compact')) {
    keep('delete.retention.ms', longestDelay);
    keep('min.compaction.lag.ms', longestDelay);
  }
  // A minimum above the maximum is invalid.
  if (found.some(({ name }) => name === 'min.compaction.lag.ms')) {
    found.push({ topic: topic.name, name: 'max.compaction.lag.ms', value: `${LONG_MAX}` });
  }
  return found;
}

function mayInclude(policies: readonly Setting[], policy: string): boolean {
  return policies.some((one) => policiesOf(one)?.includes(policy) ?? true);
}

function sharedPolicies(_name: TopicKeyName, settings: readonly Setting[]): string {
  return ['compact', 'delete'].filter((policy) => settings.every((one) => policiesOf(one)?.includes(policy))).join();
}

function widestRetention(name: TopicKeyName, settings: readonly Setting[]): string {
  const limits = settings.map((one) => Number(valueOf(name, one) ?? -1));
  return limits.some((limit) => limit < 0) ? '-1' : largestText(limits);
}

function longestDelay(name: TopicKeyName, settings: readonly Setting[]): string {
  return largestText(settings.map((one) => Number(valueOf(name, one) ?? CENTURY_MS)));
}

/** Parsing rounds the largest values up, beyond what a config allows. */
function largestText(values: readonly number[]): string {
  const largest = BigInt(Math.max(...values));
  return `${largest > LONG_MAX ? LONG_MAX : largest}`;
}

const policiesOf = (setting: Setting): readonly string[] | null =>
  valueOf('cleanup.policy', setting) as readonly string[] | null;

/** Returns null for a setting that is unknown or unreadable. */
function valueOf(name: TopicKeyName, setting: Setting): unknown {
  const value = setting === null ? null : parseStoredValue(findDynamicKey(brokerKeyOf(name))!, setting);
  return value instanceof InvalidValue ? null : value;
}

function settingOf({ image }: Survivor, topic: TopicImage, brokerId: number, name: TopicKeyName): Setting {
  const { node, cluster } = image.configs.ofBroker(brokerId);
  return topic.configs.get(name) ?? node.get(brokerKeyOf(name)) ?? cluster.get(brokerKeyOf(name)) ?? null;
}

/** Only the first synonym can be set in the metadata. */
const brokerKeyOf = (name: TopicKeyName): string => findTopicConfig(name)!.synonyms[0]!;

function replicasOf({ columns }: Survivor, topic: TopicImage): number[] {
  const state = new PartitionState();
  return [...topic.slots].flatMap((slot) => (slot >= 0 && columns.read(slot, state) ? [...state.replicas] : []));
}
