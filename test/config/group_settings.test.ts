import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { groupSettings } from '../../src/config/group_settings.ts';
import { SHARE_SETTINGS } from '../coordinator/fake_cluster.ts';
import { resolveFile, resolveNode } from './sources.ts';

type Configs = Record<string, string>;

function settingsOf(file: string, own: Configs = {}, cluster: Configs = {}) {
  const dynamic = { cluster: new Map(Object.entries(cluster)), node: new Map<string, string>() };
  return groupSettings(new Map(Object.entries(own)), resolveNode(file).written, dynamic);
}

test('the defaults are those of Apache Kafka', () => {
  const common = {
    sessionTimeoutMs: 45_000,
    heartbeatIntervalMs: 5000,
    assignmentIntervalMs: 1000,
    membersMax: 2 ** 31 - 1,
  };
  deepEqual(settingsOf(''), {
    consumer: {
      ...common,
      assignors: ['uniform', 'range'],
      migrationPolicy: 'bidirectional',
      regexRefreshIntervalMs: 600_000,
    },
    share: { ...SHARE_SETTINGS, ...common, membersMax: 200, startAgeMs: 0 },
    streams: {
      ...common,
      standbyReplicas: 0,
      initialDelayMs: 3000,
      taskOffsetIntervalMs: 60_000,
      acceptableRecoveryLag: 10_000,
      rackAwareTags: [],
    },
  });
});

test("a group's valid config goes before the cluster's, and that before the start file", () => {
  const name = 'consumer.assignment.interval.ms';
  const interval = (own?: Configs, cluster?: Configs) =>
    settingsOf(`group.${name}=1`, own, cluster).consumer.assignmentIntervalMs;
  const cluster = { [`group.${name}`]: '2' };
  deepEqual(
    [interval(), interval({}, cluster), interval({ [name]: '3' }, cluster), interval({ [name]: 'x' }, cluster)],
    [1, 2, 3, 2],
  );
});

test('configs are held within the bounds of this broker, and heartbeats within the session', () => {
  const { streams } = settingsOf('', { 'streams.num.standby.replicas': '9', 'streams.session.timeout.ms': '1' });
  deepEqual([streams.standbyReplicas, streams.sessionTimeoutMs], [2, 45_000]);
  const { consumer } = settingsOf('group.consumer.min.session.timeout.ms=1', { 'consumer.session.timeout.ms': '3000' });
  equal(consumer.heartbeatIntervalMs, 1000);
});

test('the policy has any case, and assignors that are not built in are ignored with a warning', () => {
  equal(settingsOf('group.consumer.migration.policy=Upgrade').consumer.migrationPolicy, 'upgrade');
  const file = 'group.consumer.assignors=com.example.Own';
  deepEqual(settingsOf(file).consumer.assignors, ['uniform', 'range']);
  deepEqual(settingsOf(`${file},org.apache.kafka.coordinator.group.assignor.RangeAssignor`).consumer.assignors, [
    'range',
  ]);
  match(resolveFile(file).warnings.join(), /assignor that is ignored/);
  match(resolveFile('group.coordinator.rebalance.protocols=consumer').warnings.join(), /lacks classic/);
});
