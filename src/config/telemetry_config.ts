import type { Findings } from './problems.ts';
import type { ConfigValues } from './values.ts';

/** Client metrics (KIP-714), and the export of them and of traces. All of it comes from the start configuration. */
export interface TelemetryConfig {
  /** `millrace.telemetry.offer` */
  readonly offer: 'subscribed' | 'always' | 'never';
  /** The most that a push may have, packed and unpacked. */
  readonly pushBytesMax: number;
  readonly seriesMax: number;
  /** Null without `millrace.otlp.endpoint`. */
  readonly otlp: OtlpConfig | null;
}

export interface OtlpConfig {
  /** Without a slash at the end. The path of a signal is appended. */
  readonly endpoint: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly forwardsMetrics: boolean;
  /** The part of all requests that get a span. */
  readonly tracedRatio: number;
  /** Whether each Produce request gets a span if its records belong to a sampled trace. */
  readonly followsTraces: boolean;
}

export function readTelemetryConfig(values: ConfigValues, findings: Findings): TelemetryConfig {
  const pushBytes = values.number('telemetry.max.bytes');
  if (pushBytes > PUSH_BYTES_MAX) findings.warn(values, 'telemetry.max.bytes', `counts as ${PUSH_BYTES_MAX}`);
  const offer = values.text('millrace.telemetry.offer') as TelemetryConfig['offer'];
  if (offer === 'always' && values.text('millrace.http.listener') === '') {
    findings.warn(values, 'millrace.telemetry.offer', 'has no effect, because millrace.http.listener is empty');
  }
  return {
    offer,
    pushBytesMax: Math.min(pushBytes, PUSH_BYTES_MAX),
    seriesMax: values.number('millrace.telemetry.series.max'),
    otlp: readOtlp(values, findings),
  };
}

function readOtlp(values: ConfigValues, findings: Findings): OtlpConfig | null {
  const endpoint = values.text('millrace.otlp.endpoint').replace(/(?<!\/)\/+$/, '');
  if (endpoint === '') return null;
  if (/[@?#]/.test(endpoint)) {
    // The value is not shown, because it may contain a secret.
    findings.errors.push('millrace.otlp.endpoint must have no user and no query; put them into millrace.otlp.headers');
  } else if (!ENDPOINT.test(endpoint) || Number(ENDPOINT.exec(endpoint)![1] ?? 1) > 65_535) {
    findings.error(values, 'millrace.otlp.endpoint', 'must be a URL such as http://collector:4318, or empty');
  } else if (/\/v1\/(?:metrics|traces)$/.test(endpoint)) {
    findings.error(values, 'millrace.otlp.endpoint', 'must end before /v1, because the node appends that part');
  }
  if (values.text('millrace.http.listener') === '') {
    findings.error(
      values,
      'millrace.http.listener',
      'must not be empty with millrace.otlp.endpoint, because its thread sends the data',
    );
  }
  const headers = parseHeaders(values.textOrNull('millrace.otlp.headers') ?? '');
  if (headers === null) findings.error(values, 'millrace.otlp.headers', 'must be name=value pairs of ASCII characters');
  return {
    endpoint,
    headers: headers ?? {},
    timeoutMs: values.number('millrace.otlp.timeout.ms'),
    forwardsMetrics: values.boolean('millrace.otlp.metrics.enable'),
    tracedRatio: values.number('millrace.otlp.traces.ratio'),
    followsTraces: values.boolean('millrace.otlp.traces.follow.enable'),
  };
}

/** Reads the form of OTEL_EXPORTER_OTLP_HEADERS: pairs between commas, whose values may have escapes such as %20. */
function parseHeaders(text: string): Record<string, string> | null {
  const headers: [string, string][] = [];
  for (const pair of text.split(',').filter((one) => one.trim() !== '')) {
    const [, name, escaped] = /^\s*([\w.-]+)\s*=(.*)$/s.exec(pair) ?? [];
    const value = escaped
      ?.trim()
      .replace(/%([\da-f]{2})/gi, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
    if (value === undefined || !/^[ -~]*$/.test(value)) return null;
    headers.push([name!.toLowerCase(), value]);
  }
  return Object.fromEntries(headers);
}

const ENDPOINT = /^https?:\/\/(?:[\w.-]+|\[[\da-f:.]+\])(?::(\d+))?(?:\/[!-~]*)?$/i;
/** A shard unpacks a push at once, and this much takes it some tens of milliseconds. */
const PUSH_BYTES_MAX = 8 * 1024 * 1024;
