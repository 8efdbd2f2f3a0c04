import { HEALTH_METRICS } from './health_metrics.ts';
import type { MetricSection } from './metric.ts';
import { TELEMETRY_METRICS } from './telemetry_metrics.ts';
import { THREAD_METRICS } from './thread_metrics.ts';

/** Every metric, in the order of the reference page. */
export const METRIC_SECTIONS: readonly MetricSection[] = [
  { title: 'Health', metrics: HEALTH_METRICS },
  { title: 'Threads', metrics: THREAD_METRICS },
  { title: 'Client metrics and OTLP', metrics: TELEMETRY_METRICS },
];
