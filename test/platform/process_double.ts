// Must be the first import, as in the entries of Millrace.
import '../../src/platform/thread_pool.ts';
import { lookup } from 'node:dns';
import { once } from 'node:events';
import { open, openSync, readdirSync, readSync, stat, writeSync } from 'node:fs';
import { Worker } from 'node:worker_threads';

import { holdLogDir } from '../../src/platform/log_dir_lock.ts';
import { prepareExit } from '../../src/platform/exit.ts';
import { createLog } from '../../src/platform/log.ts';
import { onSignals } from '../../src/platform/signals.ts';
import { createControlThreads, shardLimitsDefault } from '../../src/platform/threads.ts';
import { holdByPidFile } from '../../src/platform/pid_file.ts';

/** A separate process for tests of locks, signals and exit codes. Prints one line for each step, and then waits. */
const [task, path = ''] = process.argv.slice(2);
const say = (line: string): number => writeSync(1, `${line}\n`);
// Keeps the process alive until a test ends it.
setInterval(() => {}, 60_000);
const exitNow = prepareExit((why) => say(task === 'exitWhileLookingUp' ? why : 'killing'));

switch (task) {
  case 'hold': {
    const held = await holdLogDir(path);
    say('message' in held ? held.message : 'held');
    break;
  }
  case 'pidFile': {
    const held = holdByPidFile(path);
    say(typeof held === 'number' ? `held by ${held}` : 'held');
    break;
  }
  case 'logUnread': {
    const log = createLog({ format: 'human', thread: 'control', colour: false });
    for (let line = 0; line < 5000; line++) log.info(`line ${line}`);
    say('all said');
    await new Promise((resolve) => process.stdin.once('data', resolve));
    log.info('last');
    say('last said');
    break;
  }
  case 'threadPool': {
    const threadsBefore = readdirSync('/proc/self/task').length;
    stat(path, () => say(String(readdirSync('/proc/self/task').length - threadsBefore)));
    break;
  }
  case 'signals':
    onSignals({
      stop: (signal) => say(`stop ${signal}`),
      exitNow: (signal) => {
        say(`exit ${signal}`);
        exitNow(130);
      },
      ignored: (signal) => say(`ignored ${signal}`),
    });
    say('ready');
    break;
  case 'exhaust':
  case 'decompress': {
    const threads = createControlThreads({
      url: new URL('./shard_double.ts', import.meta.url),
      limits: { ...shardLimitsDefault, maxOldGenerationSizeMb: 32 },
    });
    const words = new Int32Array(new SharedArrayBuffer(64));
    threads.spawnShard(1, { task, words }, (failure) => say(failure?.message ?? 'ended in order'));
    break;
  }
  case 'exitWhilePoolBlocked':
    open(path, () => say('the call ended'));
    exitNow(70);
    break;
  case 'exitWhileLookingUp':
    // glibc reads this file during its first lookup.
    process.env['RESOLV_HOST_CONF'] = path;
    lookup('localhost', () => say('the call ended'));
    exitNow(0);
    setTimeout(() => exitNow(1, true), 50);
    break;
  case 'exitWhileBusy': {
    const worker = new Worker('for (;;);', { eval: true }).on('exit', () => say('the worker ended'));
    await once(worker, 'online');
    exitNow(70);
    exitNow(1);
    break;
  }
  case 'exitWhileBlocked': {
    process.on('exit', () => say('exit listener'));
    const words = new Int32Array(new SharedArrayBuffer(64));
    const threads = createControlThreads({
      url: new URL('./shard_double.ts', import.meta.url),
      limits: shardLimitsDefault,
    });
    threads.spawnShard(1, { task: 'blockInWrite', words, path }, () => say('the blocked thread ended'));
    await Atomics.waitAsync(words, 1, 0).value;
    // The first byte shows that the shard is in its write, which cannot end because nobody reads the rest.
    readSync(openSync(path, 'r'), new Uint8Array(1));
    exitNow(70);
  }
}
