import { ANY, atLeast, between, oneOf, type BrokerRow } from '../config_key.ts';

/** Millrace's keys for client metrics and OTLP. Columns: see `BrokerRow`. */
export const TELEMETRY_KEYS = [
  ['millrace.otlp.endpoint', 'STRING', '', ANY, 'LOW', 'read-only'],
  ['millrace.otlp.headers', 'PASSWORD', null, ANY, 'LOW', 'read-only'],
  ['millrace.otlp.metrics.enable', 'BOOLEAN', 'true', ANY, 'LOW', 'read-only'],
  ['millrace.otlp.timeout.ms', 'INT', '10000', atLeast(1), 'LOW', 'read-only'],
  ['millrace.otlp.traces.follow.enable', 'BOOLEAN', 'false', ANY, 'LOW', 'read-only'],
  ['millrace.otlp.traces.ratio', 'DOUBLE', '0.001', between(0, 1), 'LOW', 'read-only'],
  ['millrace.telemetry.offer', 'STRING', 'subscribed', oneOf('subscribed', 'always', 'never'), 'LOW', 'read-only'],
  ['millrace.telemetry.series.max', 'INT', '10000', between(0, 1_000_000), 'LOW', 'read-only'],
] as const satisfies readonly BrokerRow[];

export const TELEMETRY_EFFECTS: Readonly<Record<(typeof TELEMETRY_KEYS)[number][0], string>> = {
  'millrace.otlp.endpoint':
    'URL of a receiver of OTLP over HTTP, such as http://collector:4318. It gets the metrics of clients and traces of requests. Empty: none.',
  'millrace.otlp.headers':
    'Headers of each request to millrace.otlp.endpoint, as name=value pairs with commas between them.',
  'millrace.otlp.metrics.enable': 'Whether the metrics that clients push are sent on to millrace.otlp.endpoint.',
  'millrace.otlp.timeout.ms': 'Time limit of one request to millrace.otlp.endpoint.',
  'millrace.otlp.traces.follow.enable':
    'Whether every Produce request gets a span if the header traceparent of its records names a sampled trace. This reads the records of all requests.',
  'millrace.otlp.traces.ratio': 'The part of all requests of which millrace.otlp.endpoint gets a span. 0: none.',
  'millrace.telemetry.offer':
    'When new connections learn that they can push client metrics. subscribed: while there is a subscription. always: even without one, so that running clients notice the first. never: no client is asked for metrics.',
  'millrace.telemetry.series.max':
    'Maximum number of series in /metrics that clients have pushed. One client gets at most a quarter. 0: none is shown.',
};
