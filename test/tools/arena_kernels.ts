import { ArenaMemory } from '../../src/platform/arena_memory.ts';
import { createKernels } from '../../src/platform/kernels.ts';

const reserved = new ArenaMemory(2, 1024 * 1024);
const arena = reserved.allocate()[1]!;

/** The kernels of a shard, which check batches with WebAssembly. They need no copy of what `placed` returns. */
export const arenaKernels = createKernels();
arenaKernels.expectBatchesIn(() => ({ memory: reserved.memory!, ownPage: 1, arenas: arena.buffer }));
// They load WebAssembly only after they have checked many bytes.
arenaKernels.crc32c(new Uint8Array(100_000), 0, 100_000);

/** Returns a copy at the end of an arena, so that nothing behind it can be read. The next call overwrites it. */
export function placed(bytes: Uint8Array): Uint8Array {
  const view = arena.subarray(arena.length - bytes.length);
  view.set(bytes);
  return view;
}
