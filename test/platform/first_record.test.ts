import assert from 'node:assert/strict';
import { once } from 'node:events';
import net, { type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { FastPaths, newFastPathState } from '../../src/platform/fast_paths.ts';
import { proveForeignFunctions } from '../../src/platform/foreign_functions.ts';
import { awaitFirstRecord } from '../../src/platform/network/first_record.ts';

const foreign = proveForeignFunctions(new FastPaths(newFastPathState(true), null));
const skip = foreign === null && 'this Node has no foreign functions';

async function accept(t: TestContext): Promise<{ client: net.Socket; raw: net.Socket }> {
  const server = net.createServer({ pauseOnConnect: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const client = net.connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [raw] = (await once(server, 'connection')) as [net.Socket];
  t.after(() => [client, raw].forEach((socket) => socket.destroy()));
  server.close();
  return { client, raw };
}

test('a record that comes in two parts stays in the kernel', { skip }, async (t) => {
  const { client, raw } = await accept(t);
  const parts = ['1603010002', '0102'];
  const peek = (socket: number): Uint8Array | null => {
    const bytes = foreign!.peek(socket);
    if (parts.length === 2 || (parts.length === 1 && bytes !== null)) client.write(Buffer.from(parts.shift()!, 'hex'));
    return bytes;
  };
  assert.ok(await new Promise((resolve) => awaitFirstRecord(raw, { peek }, resolve)));
  assert.deepEqual([parts, raw.bytesRead], [[], 0]);
});

test('a record is read if looking does not find all of it, and is left for the next reader', async (t) => {
  const { client, raw } = await accept(t);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const arrived = new Promise((resolve) => awaitFirstRecord(raw, { peek: () => null }, resolve));
  for (let ms = 0; ms < 1100; ms++) t.mock.timers.tick(1);
  client.write(Buffer.from('160301000101', 'hex'));
  assert.ok(await arrived);
  assert.equal((raw.read() as Buffer).toString('hex'), '160301000101');
});

test('other bytes than those of TLS are noticed, and so is the end of a silent connection', { skip }, async (t) => {
  const [talking, silent] = [await accept(t), await accept(t)];
  talking.client.write('G');
  assert.equal(await new Promise((resolve) => awaitFirstRecord(talking.raw, foreign, resolve)), false);
  awaitFirstRecord(silent.raw, foreign, () => assert.fail('nothing has arrived'));
  silent.client.end();
  await once(silent.raw, 'end');
});
