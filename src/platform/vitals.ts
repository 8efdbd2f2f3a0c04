/** The state of the event loop and the heap of one thread. */
export interface Vitals {
  /** Time since the start of the thread in which its event loop did not wait. */
  readonly busyMs: number;
  /** How late this measurement is. */
  readonly lagMs: number;
  /** Sum of the pauses for garbage collection, since the first measurement. */
  readonly collectingMs: number;
  readonly heapUsedBytes: number;
  readonly heapTotalBytes: number;
  readonly heapLimitBytes: number;
  readonly externalBytes: number;
}

export const VITALS_INTERVAL_MS = 1000;

/**
 * Measures the calling thread every second, for as long as it lives. The first time is after a second too, so that the
 * start loads no module for it.
 */
export function watchVitals(measured: (vitals: Vitals) => void): void {
  const { performance } = globalThis;
  let dueMs = performance.now() + VITALS_INTERVAL_MS;
  let collectingMs = 0;
  let collections: PerformanceObserver | null = null;
  setInterval(() => {
    const nowMs = performance.now();
    if (collections === null) {
      collections = new PerformanceObserver((list) => {
        for (const { duration } of list.getEntries()) collectingMs += duration;
      });
      collections.observe({ entryTypes: ['gc'] });
    }
    const heap = process.getBuiltinModule('node:v8').getHeapStatistics();
    measured({
      busyMs: performance.eventLoopUtilization().active,
      lagMs: Math.max(0, nowMs - dueMs),
      collectingMs,
      heapUsedBytes: heap.used_heap_size,
      heapTotalBytes: heap.total_heap_size,
      heapLimitBytes: heap.heap_size_limit,
      externalBytes: heap.external_memory,
    });
    dueMs = nowMs + VITALS_INTERVAL_MS;
  }, VITALS_INTERVAL_MS).unref();
}
