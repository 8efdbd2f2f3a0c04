import type { HttpHost, HttpPart } from './http_part.ts';
import { threadSamples } from './samples/threads.ts';

/** Builds every part of the HTTP side. Their metrics appear in this order. */
export function buildParts(host: HttpHost): readonly HttpPart[] {
  return [threadSamples(host)];
}
