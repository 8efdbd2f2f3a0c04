import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { startBroker } from '../../../src/index.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { askVoters } from '../../../src/tools/quorum/other_voters.ts';
import { FakeServer } from '../common/fake_server.ts';

const isUncertain = async ({ port }: { readonly port: number }): Promise<boolean> =>
  (await askVoters([{ host: '127.0.0.1', port }])).uncertain !== undefined;

test('a voter that needs TLS may have a leader', async () => {
  await using broker = await startBroker({ tls: true });
  equal(await isUncertain(broker), true);
});

test('a voter that denies the question may have a leader', async () => {
  const denial = { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, errorMessage: '', topics: [], nodes: [] };
  await using voter = await FakeServer.answering({
    isController: true,
    quorumVersion: 2,
    quorum: () => denial,
    cluster: null,
  });
  equal(await isUncertain(voter), true);
});

test('the proxy of a lost voter does not count as that voter', async () => {
  await using proxy = await FakeServer.receiving((socket) => socket.destroy());
  equal(await isUncertain(proxy), false);
});

test('a voter that ends the handshake with an alert, as TLS 1.2 does without a client certificate, may have a leader', async () => {
  const handshakeFailure = Uint8Array.of(21, 3, 3, 0, 2, 2, 40);
  await using voter = await FakeServer.receiving((socket) => socket.end(handshakeFailure));
  equal(await isUncertain(voter), true);
});

test('a voter that shares no version of TLS with the command may have a leader', async () => {
  const protocolVersion = Uint8Array.of(21, 3, 3, 0, 2, 2, 70);
  await using voter = await FakeServer.receiving((socket) => socket.end(protocolVersion));
  equal(await isUncertain(voter), true);
});
