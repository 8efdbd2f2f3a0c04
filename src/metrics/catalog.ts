import { COORDINATOR_METRICS, GROUP_METRICS, LAG_METRICS, TRANSACTION_METRICS } from './coordinator_metrics.ts';
import { HEALTH_METRICS } from './health_metrics.ts';
import type { MetricSection } from './metric.ts';
import { TELEMETRY_METRICS } from './telemetry_metrics.ts';
import { THREAD_METRICS } from './thread_metrics.ts';

/** Every metric, in the order of the reference page. */
export const METRIC_SECTIONS: readonly MetricSection[] = [
  { title: 'Consumer lag', metrics: LAG_METRICS },
  { title: 'Groups', metrics: GROUP_METRICS },
  { title: 'Transactions', metrics: TRANSACTION_METRICS },
  { title: 'Coordinators', metrics: COORDINATOR_METRICS },
  { title: 'Health', metrics: HEALTH_METRICS },
  { title: 'Threads', metrics: THREAD_METRICS },
  { title: 'Client metrics and OTLP', metrics: TELEMETRY_METRICS },
];
