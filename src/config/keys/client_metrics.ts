import { ANY, type TopicRow } from '../config_key.ts';

/** The configs of a client metrics subscription (KIP-714). Columns: see `TopicRow`. */
export const CLIENT_METRICS_KEYS = [
  ['interval.ms', 'INT', '300000', ANY, 'MEDIUM', []],
  ['match', 'LIST', '', ANY, 'MEDIUM', []],
  ['metrics', 'LIST', '', ANY, 'MEDIUM', []],
] as const satisfies readonly TopicRow[];

export const CLIENT_METRICS_EFFECTS: Readonly<Record<(typeof CLIENT_METRICS_KEYS)[number][0], string>> = {
  'interval.ms': 'Time between two pushes of a client.',
  match: 'Selects clients, as attribute=regular expression. All must match. Empty: every client.',
  metrics: 'Prefixes of the names of the metrics that clients push. *: all.',
};
