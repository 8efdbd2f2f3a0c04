/** Node gives V8 this many threads for its work in the background. */
const V8_THREADS = 4;

/**
 * Leaves a core to the shard while V8 marks its heap, on a machine with few cores. Otherwise the marking threads push the
 * shard off its core: on two cores for 4 to 14 ms in each full collection, against 1 ms with a single such thread.
 *
 * Call it before the shards start, and only in a process of Millrace's own, because the flag holds for all its threads.
 * The start then takes 10 ms longer, since Node's compiled modules fit only the default flags. That pays with TLS, whose
 * closed sockets cause full collections.
 */
export function limitMarkingThreads(cores: number): void {
  const threads = Math.max(1, Math.floor(cores) - 1);
  if (threads >= V8_THREADS) return;
  process.getBuiltinModule('node:v8').setFlagsFromString(`--concurrent-marking-max-worker-num=${threads}`);
}
