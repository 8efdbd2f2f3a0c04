import { enterShardThread } from '../../src/platform/threads.ts';
import { createNetwork } from '../../src/platform/network/network.ts';
import { CODEC_LZ4 } from '../../src/protocol/record_batch.ts';
import { realCodecs } from './real_codecs.ts';

/**
 * Replaces `workers/shard.ts` in tests. Its boot data selects what it does. Shared words: 0 bell, 1 counter, 2 port.
 */
export interface DoubleBoot {
  readonly task:
    | 'throw'
    | 'reject'
    | 'exit'
    | 'runDry'
    | 'processExit'
    | 'exhaust'
    | 'decompress'
    | 'echo'
    | 'listen'
    | 'blockInWrite';
  readonly words: Int32Array<SharedArrayBuffer>;
  readonly port?: number;
  readonly path?: string;
}

const { threads, boot } = await enterShardThread();
const { task, words, port = 0 } = boot as DoubleBoot;

/** Increments the counter and wakes control, which waits on that word. */
function tell(): void {
  Atomics.add(words, 1, 1);
  threads.notify(words, 1);
}

switch (task) {
  case 'throw':
    setImmediate(() => {
      throw new RangeError(`thread ${threads.self} has a bug`);
    });
    break;
  case 'reject':
    void Promise.reject(new TypeError('nobody caught this'));
    break;
  case 'exit':
    // This wait would keep the event loop alive forever if `exit` did not release it.
    threads.wait(words, 0, 0, () => {});
    setImmediate(() => threads.exit());
    break;
  case 'runDry':
    break;
  case 'processExit':
    process.exit(3);
    break;
  case 'exhaust': {
    const kept: unknown[] = [];
    for (;;) kept.push(Array.from({ length: 1000 }, (_, index) => ({ index })));
  }
  case 'decompress': {
    // Each of these would have a WebAssembly memory of its own.
    const all = Array.from({ length: 20 }, () => realCodecs());
    const packed = all[0]!.compress(CODEC_LZ4, new Uint8Array(1000), 0, 1000, 1);
    const outputs = all.map((codecs) => codecs.decompress(CODEC_LZ4, packed, 0, packed.length, 1000));
    if (outputs.every((output) => output instanceof Uint8Array && output.length === 1000)) threads.exit();
    break;
  }
  case 'echo': {
    // Sleeps until the bell changes, increments the counter, and repeats until it is 100.
    let heard = 0;
    const sleep = (): void => {
      const now = Atomics.load(words, 0);
      if (now !== heard) {
        heard = now;
        tell();
      }
      if (heard >= 100) threads.exit();
      else if (!threads.wait(words, 0, heard, sleep)) setImmediate(sleep);
    };
    sleep();
    break;
  }
  case 'listen': {
    const network = createNetwork();
    const listener = network.listen(
      { host: '127.0.0.1', port, backlog: 128, shared: true },
      {
        listening: (bound) => {
          Atomics.store(words, 2, bound);
          tell();
        },
        accepted: (socket) => {
          Atomics.add(words, 3 + threads.self, 1);
          socket.destroy();
        },
        failed: (code) => {
          throw new Error(code);
        },
        closed: () => threads.exit(),
      },
    );
    threads.wait(words, 0, 0, () => listener.close());
    break;
  }
  case 'blockInWrite': {
    const { openSync, writeSync } = await import('node:fs');
    tell();
    // A pipe holds at most 1 MiB by default.
    writeSync(openSync((boot as DoubleBoot).path as string, 'r+'), new Uint8Array(2 ** 21));
  }
}
