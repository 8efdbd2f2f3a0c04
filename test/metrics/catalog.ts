import {
  COORDINATOR_METRICS,
  GROUP_METRICS,
  LAG_METRICS,
  SHARE_METRICS,
  TRANSACTION_METRICS,
} from '../../src/metrics/coordinator_metrics.ts';
import { HEALTH_METRICS } from '../../src/metrics/health_metrics.ts';
import { HTTP_METRICS } from '../../src/metrics/http_metrics.ts';
import type { Metric } from '../../src/metrics/metric.ts';
import { PARTITION_METRICS, REPLICATION_METRICS, STORAGE_METRICS } from '../../src/metrics/partition_metrics.ts';
import { CONTROLLER_METRICS, QUORUM_METRICS } from '../../src/metrics/quorum_metrics.ts';
import { CLIENT_METRICS, REQUEST_METRICS } from '../../src/metrics/request_metrics.ts';
import { TELEMETRY_METRICS } from '../../src/metrics/telemetry_metrics.ts';
import { PROCESS_METRICS, THREAD_METRICS } from '../../src/metrics/thread_metrics.ts';
import { TRAFFIC_METRICS } from '../../src/metrics/traffic_metrics.ts';

/** The metrics of one subject, and a section of the reference page. */
export interface MetricSection {
  readonly title: string;
  readonly metrics: Readonly<Record<string, Metric>>;
}

/** Every metric, in the order of the reference page. */
export const METRIC_SECTIONS: readonly MetricSection[] = [
  { title: 'Traffic', metrics: TRAFFIC_METRICS },
  { title: 'Requests', metrics: REQUEST_METRICS },
  { title: 'Connections, logins and quotas', metrics: CLIENT_METRICS },
  { title: 'Replication', metrics: REPLICATION_METRICS },
  { title: 'Partitions', metrics: PARTITION_METRICS },
  { title: 'Storage', metrics: STORAGE_METRICS },
  { title: 'Controller', metrics: CONTROLLER_METRICS },
  { title: 'Metadata quorum', metrics: QUORUM_METRICS },
  { title: 'Consumer lag', metrics: LAG_METRICS },
  { title: 'Groups', metrics: GROUP_METRICS },
  { title: 'Share groups', metrics: SHARE_METRICS },
  { title: 'Transactions', metrics: TRANSACTION_METRICS },
  { title: 'Coordinators', metrics: COORDINATOR_METRICS },
  { title: 'Health', metrics: HEALTH_METRICS },
  { title: 'Threads', metrics: THREAD_METRICS },
  { title: 'HTTP', metrics: HTTP_METRICS },
  { title: 'Process', metrics: PROCESS_METRICS },
  { title: 'Client metrics and OTLP', metrics: TELEMETRY_METRICS },
];
