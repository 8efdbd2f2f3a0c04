import assert from 'node:assert/strict';
import { once } from 'node:events';
import net from 'node:net';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import tls from 'node:tls';
import { TlsContext } from '../../../src/platform/tls/context.ts';
import { fixture, fixtureKeys, settings } from './fixtures.ts';

test('a damaged record right behind a refused certificate does not end the thread', async (t) => {
  // Early versions of Node 24 leave a socket without a listener for errors once its handshake is done.
  const prototype = tls.TLSSocket.prototype as tls.TLSSocket & { _finishInit(): void };
  const { _finishInit: finishInit } = prototype;
  t.mock.method(prototype, '_finishInit', function (this: tls.TLSSocket) {
    if (this.remotePort !== undefined) this.removeAllListeners('error');
    finishInit.call(this);
  });
  const trust = { pemCertificates: fixture('middle.pem').toString() };
  const context = TlsContext.load(settings({ keys: fixtureKeys('ec'), trust, clientAuth: 'requested' })) as TlsContext;
  const reasons: string[] = [];
  const server = net.createServer((accepted) =>
    context.accept(accepted, {
      secured: () => assert.fail('the certificate is not trusted'),
      failed(reason) {
        reasons.push(reason);
        accepted.destroy();
      },
    }),
  );
  t.after(() => server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');

  const raw = net.connect((server.address() as net.AddressInfo).port, '127.0.0.1');
  const damaged = Buffer.concat([Buffer.from([23, 3, 3, 0, 32]), Buffer.alloc(32)]);
  let flights = 0;
  const socket = new Duplex({
    read() {},
    write: (bytes: Buffer, _, done) => void raw.write(++flights === 2 ? Buffer.concat([bytes, damaged]) : bytes, done),
  });
  raw.on('data', (bytes) => socket.push(bytes));
  const credentials = { key: fixture('admin.key'), cert: fixture('admin.pem') };
  tls.connect({ socket, ...credentials, rejectUnauthorized: false }).on('error', () => {});
  await new Promise((closed) => raw.on('error', () => {}).on('close', closed));
  assert.match(reasons[0]!, /not signed/);
});
