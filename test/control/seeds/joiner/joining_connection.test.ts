import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { JoiningConnection } from '../../../../src/control/seeds/joiner/joining_connection.ts';
import type { Clock } from '../../../../src/port/clock.ts';
import { metadataRequest } from '../../../../src/protocol/schema/03_metadata.ts';
import { saslHandshakeRequest } from '../../../../src/protocol/schema/17_sasl_handshake.ts';
import { saslAuthenticateRequest } from '../../../../src/protocol/schema/36_sasl_authenticate.ts';
import { Session } from '../../../../src/security/session.ts';
import { bytesOf, LoginBench } from '../../../security/sasl/login_bench.ts';
import { FakeSocket } from '../../../shard/fake_socket.ts';
import { frameOf } from '../../../shard/small_shard.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';

const REQUEST = frameOf(metadataRequest, 1, 1, { topics: [] });
const handshake = (version = 1): Uint8Array => frameOf(saslHandshakeRequest, version, 2, { mechanism: 'PLAIN' });
const token = (password: string): Uint8Array =>
  frameOf(saslAuthenticateRequest, 1, 3, { authBytes: bytesOf(`\0alice\0${password}`) });

/** Sends frames after a TLS handshake with a certificate. `served` has the principal of each request that was served. */
function connect(protocol: 'SSL' | 'SASL_SSL', ...frames: Uint8Array[]) {
  const bench = new LoginBench();
  const deadlines = new Set<() => void>();
  const clock: Clock = {
    ...bench.tools.clock,
    schedule: (_delayMs, callback) => (deadlines.add(callback), { cancel: () => void deadlines.delete(callback) }),
  };
  const socket = new FakeSocket();
  const served: string[] = [];
  const connection = new JoiningConnection(socket, {
    ports: { clock, kernels: simKernels },
    landing: new Uint8Array(1024),
    sessionOf: (_tls, address) => new Session('User:certified', address),
    sasl: protocol === 'SSL' ? null : bench.listener({ failureDelayMs: 0 }),
    hidesFailedLogins: false,
    handshakeFailed() {},
    serve: ({ session }) => served.push(session.principal) > 0,
    closed() {},
  });
  socket.start(connection);
  connection.connected();
  for (const frame of frames) socket.deliver(frame);
  const survivesDeadline = (): boolean => {
    for (const callback of deadlines) callback();
    return !socket.isDestroyed;
  };
  return { socket, served, survivesDeadline };
}

test('a client is who has logged in, and only without SASL who its certificate says', () => {
  const clients = [connect('SASL_SSL', handshake(), token('secret'), REQUEST), connect('SSL', REQUEST)];
  deepEqual(
    clients.map(({ served, survivesDeadline }) => [served, survivesDeadline()]),
    [
      [['User:alice'], true],
      [['User:certified'], true],
    ],
  );
});

test('nothing is served before a login, during one, or after one that has failed', () => {
  for (const before of [[], [handshake()], [handshake(), token('guess')]]) {
    const { socket, served } = connect('SASL_SSL', ...before, REQUEST);
    deepEqual([served, socket.isDestroyed], [[], true]);
  }
});

test('a client that does not finish its login, or would send bare tokens, is closed', () => {
  const { socket, survivesDeadline } = connect('SASL_SSL', handshake());
  deepEqual([socket.isDestroyed, survivesDeadline()], [false, false]);
  equal(connect('SASL_SSL', handshake(0)).socket.isDestroyed, true);
});
