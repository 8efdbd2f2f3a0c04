import { counter, type CounterBlock } from '../../shared-memory/counters.ts';

/** For each cause of a throttle time, the counter of such times and that of their sum in milliseconds. */
export const THROTTLE_COUNTERS = {
  produce: [counter.produceThrottles, counter.produceThrottleMs],
  fetch: [counter.fetchThrottles, counter.fetchThrottleMs],
  request: [counter.requestThrottles, counter.requestThrottleMs],
  mutation: [counter.mutationThrottles, counter.mutationThrottleMs],
  connection: [counter.connectionThrottles, counter.connectionThrottleMs],
  disk: [counter.diskThrottles, counter.diskThrottleMs],
} as const;

export type ThrottleCause = keyof typeof THROTTLE_COUNTERS;

export function countThrottle(counters: CounterBlock, cause: ThrottleCause, throttleMs: number): void {
  const [times, sumMs] = THROTTLE_COUNTERS[cause];
  counters.add(times, 1);
  counters.add(sumMs, throttleMs);
}
