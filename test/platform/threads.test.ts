import assert from 'node:assert/strict';
import net from 'node:net';
import { test, type TestContext } from 'node:test';

import { createNetwork } from '../../src/platform/network/network.ts';
import { createControlThreads, shardLimits, shardLimitsDefault } from '../../src/platform/threads.ts';
import type { ThreadFailure } from '../../src/port/threads.ts';
import { doublePath, run } from './process.ts';
import type { DoubleBoot } from './shard_double.ts';

const threads = createControlThreads({
  url: new URL('./shard_double.ts', import.meta.url),
  limits: { ...shardLimitsDefault, maxOldGenerationSizeMb: 32, maxYoungGenerationSizeMb: 8 },
});

function newWords(): Int32Array<SharedArrayBuffer> {
  return new Int32Array(new SharedArrayBuffer(64));
}

function spawned(thread: number, boot: DoubleBoot): Promise<ThreadFailure | null> {
  return new Promise((resolve) => threads.spawnShard(thread, boot, resolve));
}

/** Waits with `Threads.wait` until the counter has reached `count`. */
async function counted(words: Int32Array<SharedArrayBuffer>, count: number): Promise<void> {
  for (;;) {
    const seen = Atomics.load(words, 1);
    if (seen >= count) return;
    await new Promise<void>((woken) => {
      if (!threads.wait(words, 1, seen, woken)) woken();
    });
  }
}

test('reports the error of a shard that throws', async () => {
  const failure = await spawned(3, { task: 'throw', words: newWords() });
  assert.equal(failure?.thread, 3);
  assert.equal(failure?.name, 'RangeError');
  assert.equal(failure?.message, 'thread 3 has a bug');
  assert.match(failure?.stack ?? '', /shard_double/);
});

test('reports an unhandled rejection of a shard as its error', async () => {
  const failure = await spawned(1, { task: 'reject', words: newWords() });
  assert.equal(failure?.name, 'TypeError');
  assert.equal(failure?.message, 'nobody caught this');
});

test('reports an orderly exit as null, also during a pending wait', async () => {
  assert.equal(await spawned(1, { task: 'exit', words: newWords() }), null);
});

test('reports a failure if the event loop of a shard becomes empty', async () => {
  const failure = await spawned(1, { task: 'runDry', words: newWords() });
  assert.equal(failure?.message, 'the thread ended because its event loop was empty');
});

test('reports the exit code of a shard that calls process.exit', async () => {
  const failure = await spawned(2, { task: 'processExit', words: newWords() });
  assert.equal(failure?.message, 'the thread ended with exit code 3');
});

test('reports a shard that runs out of heap memory, and the process survives', async () => {
  const failure = await spawned(1, { task: 'exhaust', words: newWords() });
  assert.match(failure?.message ?? '', /memory/i);
});

/** Runs a shard in a process with limited address space, and returns how it has ended. */
async function endWithLimit(t: TestContext, task: 'exhaust' | 'decompress'): Promise<string> {
  const { lines } = run(t, 'sh', ['-c', 'ulimit -v 100000000; exec "$@"', 'sh', process.execPath, doublePath, task]);
  await lines.until((seen) => seen.length > 0);
  return lines.seen[0]!;
}

const onLinux = { skip: process.platform !== 'linux' && 'needs Linux' };

test('names a limit of the address space if a shard runs out of memory', onLinux, async (t) => {
  assert.match(await endWithLimit(t, 'exhaust'), /102400000000 bytes \(ulimit -v\)/);
});

test('a shard decompresses LZ4 although the address space is too small for WebAssembly', onLinux, async (t) => {
  assert.equal(await endWithLimit(t, 'decompress'), 'ended in order');
});

test('wait and notify lose no wake-up over many rounds', async () => {
  const words = newWords();
  const exited = spawned(1, { task: 'echo', words });
  for (let round = 1; round <= 100; round++) {
    Atomics.store(words, 0, round);
    threads.notify(words, 0);
    await counted(words, round);
  }
  assert.equal(await exited, null);
});

test('wait returns false if the word has changed, and a second pending wait is a bug', async () => {
  const words = newWords();
  let woken = 0;
  assert.equal(
    threads.wait(words, 0, 1, () => woken++),
    false,
  );
  const woke = new Promise<void>((resolve) => assert.equal(threads.wait(words, 0, 0, resolve), true));
  assert.throws(() => threads.wait(words, 0, 0, () => {}), /one word at a time/);
  threads.notify(words, 0);
  await woke;
  assert.equal(woken, 0);
});

test('exit ends a pending wait, so that nothing of a stopped broker stays in memory', async () => {
  const ending = createControlThreads({
    url: new URL('./shard_double.ts', import.meta.url),
    limits: shardLimitsDefault,
  });
  const words = newWords();
  let wakes = 0;
  assert.ok(ending.wait(words, 1, 0, () => wakes++));
  ending.exit();
  const woken = new Promise<void>((resolve) => threads.wait(words, 1, 0, resolve));
  Atomics.notify(words, 1);
  await woken;
  assert.equal(wakes, 0);
});

test(
  'two shards share a port, and both receive connections',
  { skip: !createNetwork().sharesPorts && 'needs SO_REUSEPORT' },
  async () => {
    const words = newWords();
    const first = spawned(1, { task: 'listen', words });
    await counted(words, 1);
    const port = Atomics.load(words, 2);
    const second = spawned(2, { task: 'listen', words, port });
    await counted(words, 2);
    // The kernel selects the shard by a hash of the addresses. With this many connections both get some.
    for (let round = 0; round < 8; round++) {
      await Promise.all(
        Array.from({ length: 8 }, () => {
          const client = net.connect(port, '127.0.0.1');
          client.on('error', () => {});
          return new Promise((resolve) => client.resume().once('close', resolve));
        }),
      );
    }
    const accepted = [Atomics.load(words, 4), Atomics.load(words, 5)];
    assert.ok(
      accepted.every((count) => count > 0),
      accepted.join(' and '),
    );
    Atomics.store(words, 0, 1);
    Atomics.notify(words, 0);
    assert.deepEqual(await Promise.all([first, second]), [null, null]);
  },
);

test('a prepared thread loads its program early, and starts when it receives its boot value', async () => {
  const own = createControlThreads({ url: new URL('./shard_double.ts', import.meta.url), limits: shardLimitsDefault });
  own.prepare(2);
  const words = newWords();
  const ended = new Promise((resolve) => own.spawnShard(1, { task: 'exit', words } satisfies DoubleBoot, resolve));
  assert.equal(await ended, null);
  own.abandonPrepared();
});

test('a prepared thread that has died early is reported when it is spawned', async () => {
  const own = createControlThreads({
    url: new URL('data:text/javascript,throw new RangeError("no such program")'),
    limits: shardLimitsDefault,
  });
  own.prepare(1);
  await new Promise((resolve) => setTimeout(resolve, 100));
  const failure = await new Promise<ThreadFailure | null>((resolve) => own.spawnShard(1, {}, resolve));
  assert.equal(failure?.message, 'no such program');
});

test('the heap of a shard stays below 2 GiB with the default budgets, and grows with those of transactions and share partitions', () => {
  const heapMb = (transactionsMb: number, sharesMb = 128) =>
    shardLimits(2 ** 30, transactionsMb * 2 ** 20, sharesMb * 2 ** 20).maxOldGenerationSizeMb;
  assert.deepEqual([heapMb(256), heapMb(1256), heapMb(256, 228)], [2024, 3024, 2124]);
});
