import { healthPart } from './health/health_part.ts';
import type { HttpHost, HttpPart } from './http_part.ts';
import { lagPart } from './lag/lag_part.ts';
import { nodeSamples } from './samples/node_samples.ts';
import { TelemetryPart } from './telemetry/telemetry_part.ts';

/** Builds every part of the HTTP side. Their metrics appear in this order. */
export function buildParts(host: HttpHost): readonly HttpPart[] {
  return [healthPart(host), nodeSamples(host), lagPart(host), new TelemetryPart(host)];
}
