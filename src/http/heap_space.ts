import { collectGarbage } from '../platform/spare_heap.ts';
import { heap } from '../platform/threads.ts';

/**
 * Whether the heap of this thread can take so many more bytes. If not, it starts a collection, so that garbage does not keep
 * the next attempt out too.
 *
 * A full heap ends the thread, and a large allocation in a full heap ends the process. Clients choose the size of much that this
 * thread reads, and many requests hold copies of it at once, so limits on single requests are not enough.
 */
export function hasHeapFor(bytes: number): boolean {
  if (bytes <= UNCHECKED_BYTES_MAX) return true;
  const { usedBytes, limitBytes } = heap();
  if (usedBytes + bytes <= USED_SHARE_MAX * limitBytes) return true;
  if (!isCollecting) {
    isCollecting = true;
    void collectGarbage().then(() => setTimeout(() => (isCollecting = false), COLLECTION_PAUSE_MS).unref());
  }
  return false;
}

/** True during a collection, and the pause after it. */
let isCollecting = false;

/** Small requests go on while large ones are refused. */
const UNCHECKED_BYTES_MAX = 256 * 1024;
/** The rest is for what requests compute from the data that they already have. */
const USED_SHARE_MAX = 2 / 3;
const COLLECTION_PAUSE_MS = 500;
