import { ApiKey } from '../protocol/api_keys.ts';
import { timedKindsMax } from '../shared-memory/request_times.ts';

/** The fetches of replicas have a histogram of their own, because they wait differently from those of consumers. */
export const FOLLOWER_FETCH = timedKindsMax - 1;

/** Returns the histogram of `RequestTimes` for an API that is served. Millrace's own APIs count down from the end. */
export function timedKindOf(apiKey: number): number {
  return apiKey < ApiKey.Probe ? apiKey : FOLLOWER_FETCH - 1 - (apiKey - ApiKey.Probe);
}
