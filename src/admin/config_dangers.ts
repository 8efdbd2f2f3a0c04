import { MIN_INSYNC_KEY } from '../config/replica_defaults.ts';
import { DESCRIBE_STALLS } from '../protocol/schema/millrace/20009_describe_stalls.ts';
import { accepted, orFailure } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { COORDINATOR_LOGS, SHARE_STATE_LOG } from './coordinators.ts';
import { partitionsOf, partitionsText } from './partitions.ts';
import { describeQuorum } from './quorum.ts';
import type { ConfigChange } from './shapes/configs.ts';

/**
 * Warns of harm that a return to the former configs would not undo.
 *
 * @param topic null for the defaults of all brokers
 */
export async function configDangers(
  cluster: ClusterClient,
  topic: string | null,
  { set = {}, unset = [] }: ConfigChange,
): Promise<string[]> {
  const changesMinimum = MIN_INSYNC_KEY in set || unset.includes(MIN_INSYNC_KEY);
  const dangers = changesMinimum ? await minimumDangers(cluster, topic) : [];
  const mayStartRetention = unset.includes('cleanup.policy') || set['cleanup.policy']?.includes('delete');
  if (mayStartRetention && Object.values(COORDINATOR_LOGS).some((name) => name === topic)) {
    dangers.push(
      `${topic} needs cleanup.policy=compact, or retention deletes offsets and states that are still in use`,
    );
  }
  if (topic === SHARE_STATE_LOG) dangers.push(...shareStateDangers({ set, unset }));
  return dangers;
}

/** Warns of a retention below one second, which is mostly meant in hours or days. */
export function retentionDangers({ set = {} }: ConfigChange): string[] {
  return ['retention.ms', 'log.retention.ms']
    .filter((key) => /^\s*(?:\+?0*\d{1,3}|-0+)\s*$/.test(set[key] ?? ''))
    .map(
      (key) =>
        `${key} counts milliseconds, so with ${Number(set[key])}, cleanup.policy=delete removes even new records; a day is 86400000`,
    );
}

/** Apache Kafka's share coordinator trims this log itself. It stores several updates under one key, and needs them all. */
function shareStateDangers({ set = {}, unset = [] }: ConfigChange): string[] {
  const needs = RETENTION_KEYS.filter((key) => unset.includes(key) || Number(set[key]) >= 0).map((key) => `${key}=-1`);
  if (unset.includes('cleanup.policy') || set['cleanup.policy']?.includes('compact')) {
    needs.push('cleanup.policy=delete');
  }
  return needs.map((config) => `${SHARE_STATE_LOG} needs ${config}, or it loses states that are still in use`);
}

/** A change of the minimum clears the eligible replicas (KIP-966). Only a current Millrace spares partitions without a leader. */
async function minimumDangers(cluster: ClusterClient, topic: string | null): Promise<string[]> {
  const { topics } = await cluster.metadata(topic === null ? null : [topic]);
  // The ISR is empty only while eligible replicas are tracked.
  const offline = topics.flatMap(partitionsOf).filter(({ leader, isr }) => leader === null && isr.length === 0);
  if (offline.length === 0 || (await orFailure(hasCurrentController(cluster))) === true) return [];
  return [
    `there is no leader for ${partitionsText(offline)}; under a controller of Apache Kafka or an older Millrace, ` +
      `only an unclean election can choose one after a change of ${MIN_INSYNC_KEY}, so start the missing brokers first`,
  ];
}

/** Whether the active controller tells its stalls, which Apache Kafka and an older Millrace do not. */
async function hasCurrentController(cluster: ClusterClient): Promise<boolean> {
  const { silentNodes } = accepted(
    await cluster.askAny(DESCRIBE_STALLS, { ofAllNodes: true }, SURVEY_MS),
    'the stalls',
  );
  return !silentNodes.includes((await describeQuorum(cluster)).leaderId);
}

const RETENTION_KEYS = ['retention.ms', 'retention.bytes'];
const SURVEY_MS = 3000;
