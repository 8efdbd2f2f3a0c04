import { deepEqual, equal, match } from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { get } from '../../http/http_client.ts';
import { hangLimitMs } from '../../processes/hang_limit.ts';
import { root } from '../../project/source_files.ts';

test('without a terminal, the command prints changes and reads commands', { timeout: hangLimitMs }, async () => {
  const child = spawn(process.execPath, [join(root, 'src/main.ts'), 'dev', '--port', '0', '--nodes', '1'], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  using _cleanup = { [Symbol.dispose]: () => child.kill('SIGKILL') };
  const exited = once(child, 'exit');
  const output = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const line = async (pattern: RegExp): Promise<string> => {
    for (;;) {
      const { value, done } = await output.next();
      if (done === true) throw new Error(`the command has ended without printing ${pattern}`);
      if (pattern.test(value)) return value;
    }
  };
  match(await line(/Millrace/), /^Millrace \S+: one node, started in [\d.]+ s$/);
  const metrics = /http:\S+/.exec(await line(/metrics of node 1 at/))![0];
  equal(await line(/./), `  console at ${new URL('/', metrics).href}`);
  const directory = /data in (\S+), removed/.exec(await line(/data in/))![1]!;
  equal(existsSync(directory), true);
  await line(/--create --topic orders/);
  await line(/node 1 leads the metadata quorum/);
  child.stdin.write('kill 1\n');
  await line(/node 1 was killed/);
  child.stdin.write('kill 2\nstart 1\n');
  await line(/Unknown command 'kill 2'/);
  await line(/node 1 is running/);
  equal((await get(metrics)).status, 200);
  child.stdin.write('quit\nhelp\n');
  await line(/stopping/);
  deepEqual(await Array.fromAsync(output), []);
  equal((await exited)[0], 0);
  equal(existsSync(directory), false);
});

test('under nohup, the cluster outlasts an unreadable input and a hang-up', { timeout: hangLimitMs }, async () => {
  const dev = [process.execPath, join(root, 'src/main.ts'), 'dev', '--port', '0', '--nodes', '1'];
  // nohup opens standard input for writing if it was a terminal.
  const child = spawn('sh', ['-c', 'exec "$@" 0>/dev/null', 'sh', ...dev]);
  using _cleanup = { [Symbol.dispose]: () => child.kill('SIGKILL') };
  const exited = once(child, 'exit');
  let node = '';
  let hasTopic = false;
  for await (const line of createInterface({ input: child.stdout })) {
    node ||= /http:\S+/.exec(line)?.[0] ?? '';
    if (line.includes('leads the metadata quorum')) {
      child.kill('SIGHUP');
      const create = await fetch(new URL('/api/v1/topics', node), {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: '{"name":"kept"}',
      });
      equal(create.status, 200);
    }
    if (line.includes('leads 1 partition')) {
      hasTopic = true;
      child.kill('SIGTERM');
    }
  }
  deepEqual([hasTopic, await exited], [true, [0, null]]);
});
