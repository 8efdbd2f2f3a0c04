import type { DynamicConfigs } from './dynamic_configs.ts';
import { findGroupConfig } from './keys.ts';
import type { WrittenConfig } from './node_config.ts';
import { presentValue } from './present_value.ts';
import type { Findings } from './problems.ts';
import { parseStoredValue } from './stored_value.ts';
import { InvalidValue, parseConfigValue, type ConfigValue } from './value.ts';
import type { ConfigValues } from './values.ts';

/** The settings of one group that the broker assigns: its own configs, or else those of the broker. */
export interface MembershipSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
  readonly membersMax: number;
}

export interface ConsumerSettings extends MembershipSettings {
  /** The first is the default. */
  readonly assignors: readonly ('uniform' | 'range')[];
  readonly migrationPolicy: 'disabled' | 'upgrade' | 'downgrade' | 'bidirectional';
  readonly regexRefreshIntervalMs: number;
}

export interface StreamsSettings extends MembershipSettings {
  readonly standbyReplicas: number;
  readonly initialDelayMs: number;
  readonly taskOffsetIntervalMs: number;
  readonly acceptableRecoveryLag: number;
  readonly rackAwareTags: readonly string[];
}

export interface ShareSettings extends MembershipSettings {
  readonly lockMs: number;
  readonly mayRenew: boolean;
  readonly deliveryCountMax: number;
  /** Records of one partition that may be in flight. */
  readonly recordLocksMax: number;
  readonly readsCommitted: boolean;
  /** A partition without progress begins with the records of this age: 0 for `latest`, Infinity for `earliest`. */
  readonly startAgeMs: number;
  /** Empty if the group has no dead letters. */
  readonly deadLetterTopic: string;
  readonly deadLetterPrefix: string;
  readonly createsDeadLetterTopic: boolean;
  /** Whether a dead letter has the key and the value of its record. */
  readonly copiesRecords: boolean;
  readonly backoffMs: number;
  readonly backoffMsMax: number;
  /** Whether the header `millrace.deliver.at` counts. */
  readonly delaysRecords: boolean;
}

export interface GroupSettings {
  readonly consumer: ConsumerSettings;
  readonly share: ShareSettings;
  readonly streams: StreamsSettings;
}

/**
 * Returns the settings of a group with the configs `own`. The bounds of this broker may be narrower than those against which
 * the controller has checked a config. The nearest value within them counts then.
 */
export function groupSettings(
  own: ReadonlyMap<string, string>,
  written: readonly WrittenConfig[],
  dynamic: DynamicConfigs,
): GroupSettings {
  const ofBroker = (name: string): ConfigValue => presentValue(name, written, dynamic);
  const value = (name: string): ConfigValue => {
    const key = findGroupConfig(name)!;
    const parsed = own.has(name) ? parseStoredValue(key, own.get(name)!) : null;
    if (parsed !== null && !(parsed instanceof InvalidValue)) return parsed;
    return (
      ofBroker(`group.${name}`) ?? (key.default === null ? null : (parseConfigValue(key, key.default) as ConfigValue))
    );
  };
  const number = (name: string): number => {
    const { min, max } = GROUP_BOUNDS[name] ?? { min: null, max: null };
    const least = min === null ? -Infinity : (ofBroker(min) as number);
    const most = max === null ? Infinity : (ofBroker(max) as number);
    return Math.min(Math.max(value(name) as number, least), most);
  };
  const membership = (type: keyof GroupSettings): MembershipSettings => {
    const sessionTimeoutMs = number(`${type}.session.timeout.ms`);
    const intervalMs = number(`${type}.heartbeat.interval.ms`);
    return {
      sessionTimeoutMs,
      // One of the two may come from the group, and the other from a start file that has changed since.
      heartbeatIntervalMs: intervalMs < sessionTimeoutMs ? intervalMs : Math.ceil(sessionTimeoutMs / 3),
      assignmentIntervalMs: number(`${type}.assignment.interval.ms`),
      membersMax: ofBroker(`group.${type}.max.size`) as number,
    };
  };
  const assignors = (ofBroker('group.consumer.assignors') as readonly string[]).flatMap(
    (name) => ASSIGNORS.get(name) ?? [],
  );
  const policy = ofBroker('group.consumer.migration.policy') as string;
  return {
    consumer: {
      ...membership('consumer'),
      assignors: assignors.length > 0 ? assignors : ['uniform', 'range'],
      migrationPolicy: policy.toLowerCase() as ConsumerSettings['migrationPolicy'],
      regexRefreshIntervalMs: ofBroker('group.consumer.regex.refresh.interval.ms') as number,
    },
    share: {
      ...membership('share'),
      lockMs: number('share.record.lock.duration.ms'),
      mayRenew: value('share.renew.acknowledge.enable') === true,
      deliveryCountMax: number('share.delivery.count.limit'),
      recordLocksMax: number('share.partition.max.record.locks'),
      readsCommitted: value('share.isolation.level') === 'read_committed',
      startAgeMs: startAgeOf(value('share.auto.offset.reset') as string),
      deadLetterTopic: value('errors.deadletterqueue.topic.name') as string,
      deadLetterPrefix: ofBroker('errors.deadletterqueue.topic.name.prefix') as string,
      createsDeadLetterTopic: ofBroker('errors.deadletterqueue.auto.create.topics.enable') === true,
      copiesRecords: value('errors.deadletterqueue.copy.record.enable') === true,
      backoffMs: number('millrace.share.backoff.ms'),
      backoffMsMax: number('millrace.share.backoff.max.ms'),
      delaysRecords: value('millrace.share.delay.enable') === true,
    },
    streams: {
      ...membership('streams'),
      standbyReplicas: number('streams.num.standby.replicas'),
      initialDelayMs: number('streams.initial.rebalance.delay.ms'),
      taskOffsetIntervalMs: number('streams.task.offset.interval.ms'),
      acceptableRecoveryLag: number('streams.acceptable.recovery.lag'),
      rackAwareTags: (value('streams.rack.aware.assignment.tags') ?? []) as readonly string[],
    },
  };
}

/** Reads a valid `share.auto.offset.reset`. */
function startAgeOf(policy: string): number {
  if (!policy.includes(':')) return policy.toLowerCase() === 'earliest' ? Infinity : 0;
  const parts = policy
    .toUpperCase()
    .replace(',', '.')
    .matchAll(/([\d.]+)([DHMS])/g);
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * UNIT_MS[unit!]!, 0);
}

const UNIT_MS: Readonly<Record<string, number>> = { D: 86_400_000, H: 3_600_000, M: 60_000, S: 1000 };

/** Warns of values that Millrace cannot follow. */
export function checkGroupKeys(values: ConfigValues, findings: Findings): void {
  if (values.list('group.consumer.assignors').some((name) => !ASSIGNORS.has(name))) {
    findings.warn(
      values,
      'group.consumer.assignors',
      'names an assignor that is ignored: Millrace has uniform and range',
    );
  }
  if (!values.list('group.coordinator.rebalance.protocols').includes('classic')) {
    findings.warn(values, 'group.coordinator.rebalance.protocols', 'lacks classic, which is always served');
  }
}

const ASSIGNORS: ReadonlyMap<string, ConsumerSettings['assignors'][number]> = new Map([
  ['uniform', 'uniform'],
  ['range', 'range'],
  ['org.apache.kafka.coordinator.group.assignor.UniformAssignor', 'uniform'],
  ['org.apache.kafka.coordinator.group.assignor.RangeAssignor', 'range'],
]);

/** Group configs whose minimum and maximum are broker configs. */
export const GROUP_BOUNDS: Readonly<Record<string, { readonly min: string | null; readonly max: string | null }>> = {
  'consumer.heartbeat.interval.ms': bounds('group.consumer', 'heartbeat.interval.ms'),
  'consumer.session.timeout.ms': bounds('group.consumer', 'session.timeout.ms'),
  'consumer.assignment.interval.ms': bounds('group.consumer', 'assignment.interval.ms'),
  'share.heartbeat.interval.ms': bounds('group.share', 'heartbeat.interval.ms'),
  'share.session.timeout.ms': bounds('group.share', 'session.timeout.ms'),
  'share.record.lock.duration.ms': bounds('group.share', 'record.lock.duration.ms'),
  'share.assignment.interval.ms': bounds('group.share', 'assignment.interval.ms'),
  'share.delivery.count.limit': bounds('group.share', 'delivery.count.limit'),
  'share.partition.max.record.locks': bounds('group.share', 'partition.max.record.locks'),
  'streams.heartbeat.interval.ms': bounds('group.streams', 'heartbeat.interval.ms'),
  'streams.session.timeout.ms': bounds('group.streams', 'session.timeout.ms'),
  'streams.assignment.interval.ms': bounds('group.streams', 'assignment.interval.ms'),
  'streams.num.standby.replicas': { min: null, max: 'group.streams.max.standby.replicas' },
  'streams.num.warmup.replicas': { min: null, max: 'group.streams.max.warmup.replicas' },
  'streams.task.offset.interval.ms': { min: 'group.streams.min.task.offset.interval.ms', max: null },
};

function bounds(prefix: string, name: string): { readonly min: string | null; readonly max: string | null } {
  return { min: `${prefix}.min.${name}`, max: `${prefix}.max.${name}` };
}
