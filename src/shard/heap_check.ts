import type { Threads } from '../port/threads.ts';

/**
 * Whether the heap has space to decode and answer a request of this size. Each kind of state has a limit of its own, but
 * together these limits exceed the heap, and a full heap ends the node.
 */
export function fitsIntoHeap(requestBytes: number, threads: Pick<Threads, 'heap'>): boolean {
  if (requestBytes <= UNCHECKED_BYTES_MAX) return true;
  const { usedBytes, limitBytes } = threads.heap();
  const neededBytes = Math.min(HEAP_BYTES_PER_BYTE * requestBytes, REQUEST_SHARE_MAX * limitBytes);
  return usedBytes + neededBytes <= USED_SHARE_MAX * limitBytes;
}

const UNCHECKED_BYTES_MAX = 16 * 1024;
/** An element of four bytes can become several objects. */
const HEAP_BYTES_PER_BYTE = 64;
/** What the longest request takes of the default heap, with its two million elements. */
const REQUEST_SHARE_MAX = 1 / 3;
/** The rest is for Produce, for short requests, and for the work of the shard itself. */
const USED_SHARE_MAX = 0.9;
