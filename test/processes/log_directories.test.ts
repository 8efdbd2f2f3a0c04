/**
 * One of several log directories fails or is full. Only its own partitions may be affected (I1, I13, I18, I21). strace
 * injects disk errors, and a small file system stands in for a full disk. Tests are skipped if the user may not do
 * that.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { test } from 'node:test';
import { BrokerProcess, skipOnKafka, temporaryDirectory } from './broker_process.ts';
import { CommandRunner } from './commands/command_runner.ts';
import { hangLimitMs } from './hang_limit.ts';
import { recordBatch } from './record_batch.ts';
import { mountSmallVolume } from './small_volume.ts';
import { ErrorCode } from './wire.ts';
import { WireClient } from './wire_client.ts';

/** Time limit that only protects against hanging. */
const limited = { timeout: hangLimitMs, skip: skipOnKafka };
const mebibyte = 1 << 20;
const topic = 'spread';
const partitions = 6;

/** Three log directories, with the metadata log in the first one. Unmounts what was mounted in them at the end. */
class Directories implements Disposable {
  readonly root = temporaryDirectory();
  readonly paths = ['a', 'b', 'c'].map((name) => join(this.root, name));
  readonly #mounted: Disposable[] = [];

  constructor() {
    for (const path of this.paths) mkdirSync(path);
  }

  /** Mounts a small file system. Returns false if the user may not mount. */
  mountSmall(index: number, bytes: number): boolean {
    const volume = mountSmallVolume(this.paths[index]!, bytes);
    if (volume !== null) this.#mounted.push(volume);
    return volume !== null;
  }

  start(overrides: Readonly<Record<string, string | number>> = {}): Promise<BrokerProcess> {
    return BrokerProcess.start({
      dataDirectory: this.root,
      // Turn off the disk throttle, so that disks fill up quickly.
      overrides: { ...overrides, 'millrace.disk.brake.percent': 100, 'log.dirs': this.paths.join(',') },
    });
  }

  /** Partitions of the topic that are stored in a directory. */
  partitionsIn(index: number): number[] {
    const names = readdirSync(this.paths[index]!).filter((name) => /^spread-\d+$/.test(name));
    return names.map((name) => Number(name.slice(topic.length + 1)));
  }

  [Symbol.dispose](): void {
    for (const volume of this.#mounted) volume[Symbol.dispose]();
    rmSync(this.root, { recursive: true, force: true });
  }
}

/** Makes system calls of a process on a path fail. Returns null if the user may not trace. */
async function failCalls(pid: number, calls: string, when: string, path: string): Promise<Strace | null> {
  if (spawnSync('strace', ['-o', '/dev/null', 'true']).status !== 0) return null;
  const inject = `inject=${calls}:error=EIO:when=${when}`;
  const child = spawn('strace', ['-f', '-p', String(pid), '-P', path, '-e', `trace=${calls}`, '-e', inject], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const strace = new Strace(child);
  return (await strace.attached()) ? strace : null;
}

class Strace implements AsyncDisposable {
  readonly lines: string[] = [];
  readonly #child: ChildProcess;
  #heard = Promise.withResolvers<boolean>();

  constructor(child: ChildProcess) {
    this.#child = child;
    createInterface({ input: child.stderr as Readable }).on('line', (line) => {
      this.lines.push(line);
      if (line.includes('attached')) this.#heard.resolve(true);
    });
    child.on('error', () => this.#heard.resolve(false));
    child.on('close', () => this.#heard.resolve(false));
  }

  attached(): Promise<boolean> {
    return this.#heard.promise;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const closed = once(this.#child, 'close');
    this.#child.kill('SIGINT');
    await closed;
  }
}

/** Acknowledged values by partition. */
class Written {
  readonly acknowledged = Array.from({ length: partitions }, (): string[] => []);

  async produce(client: WireClient, partition: number, value: string): Promise<number> {
    const { errorCode, baseOffset } = await client.produce(topic, partition, recordBatch([value]));
    if (errorCode === ErrorCode.none) assert.equal(baseOffset, this.acknowledged[partition]!.push(value) - 1);
    return errorCode;
  }

  /** Retries, because the broker checks for free space only now and then. */
  async produceWhenThereIsSpace(client: WireClient, partition: number, value: string): Promise<void> {
    for (;;) {
      const errorCode = await this.produce(client, partition, value);
      if (errorCode !== ErrorCode.kafkaStorageError) return assert.equal(errorCode, ErrorCode.none);
      await pause(50);
    }
  }

  async check(client: WireClient, partition: number): Promise<void> {
    const values = (await client.readAll(topic, partition)).map(({ value }) => value.toString());
    assert.deepEqual(values, this.acknowledged[partition]);
  }
}

for (const { calls, promise } of [
  { calls: 'fdatasync', promise: 'a single failed sync takes its log directory offline' },
  { calls: 'pwritev,pwrite64,write,writev', promise: 'a failed write takes its log directory offline' },
]) {
  test(`${promise} until a restart, and no other directory`, limited, async (context) => {
    using directories = new Directories();
    const overrides = { 'millrace.flush.policy': 'acknowledged' };
    const written = new Written();
    {
      await using broker = await directories.start(overrides);
      using client = await WireClient.connect(broker.port);
      await client.createTopic(topic, partitions);
      for (let partition = 0; partition < partitions; partition++) {
        assert.equal(await written.produce(client, partition, 'before'), ErrorCode.none);
      }
      const [broken, neighbour] = directories.partitionsIn(1) as [number, number];
      const others = [...directories.partitionsIn(0), ...directories.partitionsIn(2)];
      {
        const path = join(directories.paths[1]!, `${topic}-${broken}`, '00000000000000000000.log');
        await using strace = await failCalls(broker.pid, calls, '1', path);
        if (strace === null) return context.skip('needs the right to trace');
        assert.equal(await written.produce(client, broken, 'lost'), ErrorCode.kafkaStorageError);
        assert.equal(strace.lines.filter((line) => line.includes('INJECTED')).length, 1);
      }
      const line = await broker.line(/a log directory is offline until the node starts again/);
      assert.match(line, /EIO/);
      // The disk works again, but the directory stays offline, including its other partition.
      for (const partition of [broken, neighbour, broken]) {
        assert.equal(await written.produce(client, partition, 'refused'), ErrorCode.kafkaStorageError);
      }
      for (const partition of others) {
        assert.equal(await written.produce(client, partition, 'goes on'), ErrorCode.none);
        await written.check(client, partition);
      }
      assert.equal(broker.lines.filter((said) => said.includes('a log directory is offline')).length, 1);
      await broker.stop();
    }
    await using broker = await directories.start(overrides);
    using client = await WireClient.connect(broker.port);
    for (let partition = 0; partition < partitions; partition++) {
      // The failed record may or may not be there. The acknowledged ones must be.
      const values = (await client.readAll(topic, partition)).map(({ value }) => value.toString());
      assert.deepEqual(
        values.filter((value) => value !== 'lost'),
        written.acknowledged[partition],
      );
      const { errorCode } = await client.produce(topic, partition, recordBatch(['after']));
      assert.equal(errorCode, ErrorCode.none);
    }
    await broker.stop();
  });
}

test('if no working log directory is left, the node ends and prints the reason', limited, async (context) => {
  await using broker = await BrokerProcess.start({ overrides: { 'millrace.flush.policy': 'acknowledged' } });
  using client = await WireClient.connect(broker.port);
  await client.createTopic(topic, 1);
  const path = join(broker.dataDirectory, `${topic}-0`, '00000000000000000000.log');
  await using strace = await failCalls(broker.pid, 'fdatasync', '1', path);
  if (strace === null) return context.skip('needs the right to trace');
  void client.produce(topic, 0, recordBatch(['lost'])).catch(() => {});
  assert.deepEqual(await broker.end(), { code: 1, signal: null }, broker.output);
  assert.match(broker.output, /directory .*failed.*EIO|No log directory is left.*EIO/);
});

test(
  'a full log directory refuses records until it has space, and the others keep working',
  limited,
  async (context) => {
    using directories = new Directories();
    if (!directories.mountSmall(1, 12 * mebibyte)) return context.skip('needs the right to mount');
    const ballast = join(directories.paths[1]!, 'ballast');
    writeFileSync(ballast, Buffer.alloc(4 * mebibyte));
    await using broker = await directories.start();
    using client = await WireClient.connect(broker.port);
    await client.createTopic(topic, partitions);
    const written = new Written();
    const [full, neighbour] = directories.partitionsIn(1) as [number, number];
    const others = [...directories.partitionsIn(0), ...directories.partitionsIn(2)];
    // Smaller than the broker's probe for free space. Otherwise the probe could fit where a record did not.
    const value = 'x'.repeat(200_000);
    // On a busy machine the broker measures its disks. That file takes space for a moment, and can make a record fail early.
    const fitting = Math.floor((8 * mebibyte) / value.length);
    for (let count = 0; count < fitting; count++) {
      await written.produceWhenThereIsSpace(client, full, `${count} ${value}`);
    }
    assert.equal(await written.produce(client, full, value), ErrorCode.kafkaStorageError);
    await broker.line(/a log directory is full/);
    for (const partition of others) assert.equal(await written.produce(client, partition, value), ErrorCode.none);
    // Existing records can be read. Refused ones are not there.
    await written.check(client, full);
    await new CommandRunner(`127.0.0.1:${broker.port}`).expect('cluster health', /has a full log directory/, 1);
    // Each shard learns of the full directory in its next turn. Until then, it stores a record that fits.
    assert.equal(await written.produce(client, neighbour, 'small'), ErrorCode.kafkaStorageError);
    const linesWhileFull = broker.lines.length;
    rmSync(ballast);
    for (let partition = 0; partition < partitions; partition++) {
      await written.produceWhenThereIsSpace(client, partition, 'space again');
      await written.check(client, partition);
    }
    await broker.line(/a log directory has space again/, linesWhileFull);
    await broker.stop();
  },
);

test('a topic that is created again has no records of the deleted one', limited, async () => {
  using directories = new Directories();
  await using broker = await directories.start({ 'log.segment.delete.delay.ms': 0 });
  using client = await WireClient.connect(broker.port);
  for (let life = 0; life < 5; life++) {
    await client.createTopic(topic, partitions);
    for (let partition = 0; partition < partitions; partition++) {
      assert.deepEqual(await client.readAll(topic, partition), []);
      const { errorCode, baseOffset } = await client.produce(topic, partition, recordBatch([`life ${life}`]));
      assert.deepEqual([errorCode, baseOffset], [ErrorCode.none, 0]);
    }
    await client.deleteTopic(topic);
  }
  let removed = 0;
  await broker.line(
    (line) => line.includes('removed the directory of a deleted partition') && ++removed === 5 * partitions,
  );
  for (const path of directories.paths) {
    assert.deepEqual(
      readdirSync(path).filter((name) => name.startsWith(topic)),
      [],
    );
  }
  await broker.stop();
});

test('I13: a directory of an unknown partition is renamed, not deleted', limited, async () => {
  using directories = new Directories();
  {
    await using broker = await directories.start();
    await broker.stop();
  }
  const unknown = join(directories.paths[2]!, 'somebodys-7');
  mkdirSync(unknown);
  writeFileSync(join(unknown, '00000000000000000000.log'), 'kept');
  await using broker = await directories.start();
  assert.equal(existsSync(unknown), false);
  const names = readdirSync(directories.paths[2]!).filter((name) => name.startsWith('somebodys-7.'));
  assert.equal(names.length, 1);
  assert.match(names[0]!, /^somebodys-7\.[0-9a-f]{32}-stray$/);
  assert.equal(existsSync(join(directories.paths[2]!, names[0]!, '00000000000000000000.log')), true);
  await broker.stop();
});

test('a start names the partitions whose directories were removed', limited, async () => {
  using directories = new Directories();
  {
    await using broker = await directories.start();
    using client = await WireClient.connect(broker.port);
    for (const topic of ['removed', 'empty', 'kept']) await client.createTopic(topic, 1);
    for (const topic of ['removed', 'kept']) await client.produce(topic, 0, recordBatch(['one']));
    await broker.stop();
  }
  for (const path of directories.paths) {
    for (const name of ['removed-0', 'empty-0']) rmSync(join(path, name), { recursive: true, force: true });
  }
  await using broker = await directories.start();
  const lines = broker.lines.filter((line) => line.includes('start again without records'));
  assert.equal(lines.length, 1);
  assert.match(lines[0]!, /partitions\W+removed-0\W*$/);
  await broker.stop();
});
