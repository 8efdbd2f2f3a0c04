/** The one declaration of a metric. `/metrics` and the reference page are both made from it. */
export interface Metric {
  /** With its unit, and with `_total` for a counter, unless well-known dashboards read another name. */
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram' | 'untyped';
  /** One or two sentences. */
  readonly help: string;
  readonly labels: readonly Label[];
}

export interface Label {
  readonly name: string;
  /** What bounds the number of its values, for the reference page. */
  readonly bound: string;
  /** Whether its values are names that users have chosen. A secured node shows such metrics only after a login. */
  readonly isPrivate?: boolean;
}

const declaring =
  (type: Metric['type']) =>
  (name: string, help: string, ...labels: Label[]): Metric => ({ name, type, help, labels });

export const counter = declaring('counter');
export const gauge = declaring('gauge');
export const histogram = declaring('histogram');
/** For a well-known gauge with `_count`, `_sum` or the label `quantile`, which Prometheus reserves for other types. */
export const untyped = declaring('untyped');

export const TOPIC: Label = { name: 'topic', bound: 'the topics of the cluster', isPrivate: true };
export const PARTITION: Label = { name: 'partition', bound: 'the partitions of the topic' };
export const THREAD: Label = { name: 'thread', bound: 'control, each shard, and http' };
