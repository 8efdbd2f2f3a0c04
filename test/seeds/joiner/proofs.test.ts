import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isSameDigest } from '../../../src/base/same_digest.ts';
import { keyOfSecret, keyOfToken, Proofs, Verifier } from '../../../src/seeds/joiner/proofs.ts';
import type { JoinResult } from '../../../src/seeds/joiner/proven_facts.ts';
import { UnsaltedVerifier } from '../../../src/seeds/joiner/unsalted_proofs.ts';
import { createDigests } from '../../../src/platform/digests.ts';
import type { JoinRequest } from '../../../src/protocol/schema/millrace/20001_join.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

const ports = { digests: createDigests(), encodeText: simKernels.encodeText };
const proofs = new Proofs(ports, keyOfSecret(ports, 'secret'));
const address = { host: 'a', port: 1 };
const request: Omit<JoinRequest, 'proof'> = {
  clusterId: 'X',
  instanceId: 'AAAAAAAAAAAAAAAAAAAAAQ',
  nodeId: -1,
  directoryId: 'AAAAAAAAAAAAAAAAAAAAAg',
  address,
  isController: true,
  isBroker: true,
  challenge: Uint8Array.of(1, 2, 3),
  tokenId: '',
  salt: 'salt',
  channelBinding: new Uint8Array(),
};
const grant: JoinResult = {
  clusterId: 'X',
  nodeId: 2,
  topologyVersion: 3,
  peers: [{ nodeId: 1, address, isController: true }],
  groups: [{ topicName: 'g', topicId: 'AAAAAAAAAAAAAAAAAAAAAw', partition: 0, role: 0 }],
};

test('a proof is good for one secret, one cluster, one address and one challenge', () => {
  const proof = proofs.ofJoin(request);
  assert.ok(isSameDigest(proof, new Proofs(ports, keyOfSecret(ports, 'secret')).ofJoin({ ...request })));
  const others = [
    new Proofs(ports, keyOfSecret(ports, 'Secret')).ofJoin(request),
    new Proofs(ports, keyOfToken(ports, 'secret')).ofJoin(request),
    proofs.ofJoin({ ...request, clusterId: 'Y' }),
    proofs.ofJoin({ ...request, address: { host: 'a', port: 2 } }),
    proofs.ofJoin({ ...request, challenge: Uint8Array.of(1, 2, 4) }),
    proofs.ofJoin({ ...request, nodeId: 1 }),
    proofs.ofJoin({ ...request, salt: 'pepper' }),
    proofs.ofResult(request, grant),
  ];
  for (const other of others) assert.ok(!isSameDigest(proof, other));
  assert.ok(!isSameDigest(proof, proof.subarray(1)));
});

test('the proof of a join result covers all of it, and the process that asked for it', () => {
  const proof = proofs.ofResult(request, grant);
  const others = [
    proofs.ofResult({ ...request, instanceId: 'AAAAAAAAAAAAAAAAAAAABA' }, grant),
    proofs.ofResult(request, { ...grant, nodeId: 3 }),
    proofs.ofResult(request, { ...grant, topologyVersion: 4 }),
    proofs.ofResult(request, { ...grant, peers: [] }),
    proofs.ofResult(request, { ...grant, groups: [{ ...grant.groups[0]!, topicId: 'AAAAAAAAAAAAAAAAAAAABA' }] }),
  ];
  for (const other of others) assert.ok(!isSameDigest(proof, other));
});

for (const salt of ['salt', '']) {
  test(`a verifier checks a proof ${salt === '' ? 'without' : 'with'} a salt, and proves join results, but cannot be used to join`, () => {
    const stored = proofs.verifierFor('salt');
    const verifier = new Verifier(ports, stored);
    const asked = { ...request, salt };
    const proof = proofs.ofJoin(asked);
    assert.ok(verifier.isProven({ ...asked, proof }));
    assert.ok(!verifier.isProven({ ...asked, nodeId: 1, proof }));
    assert.ok(!verifier.isProven({ ...asked, proof: proof.subarray(1) }));
    assert.deepEqual(verifier.ofResult(asked, grant), proofs.ofResult(asked, grant));
    const bytes = salt === '' ? stored.verifier : stored.saltedVerifier;
    for (const key of [bytes, bytes.slice(0, 32), bytes.slice(32)]) {
      assert.ok(!verifier.isProven({ ...asked, proof: new Proofs(ports, key).ofJoin(asked) }));
      assert.ok(!verifier.isProven({ ...asked, proof: new UnsaltedVerifier(ports, bytes).cover(asked, key) }));
    }
    const nothing = new Verifier(ports, { verifier: new Uint8Array(), salt: '', saltedVerifier: new Uint8Array() });
    assert.ok(!nothing.isProven({ ...asked, proof }));
  });
}

test('a stored verifier and an observed proof give a key only if the proof is unsalted', () => {
  const stored = proofs.verifierFor('salt');
  const unsalted = new UnsaltedVerifier(ports, stored.verifier);
  const isForged = (salt: string): boolean => {
    const key = unsalted.cover(request, proofs.ofJoin({ ...request, salt }));
    const other = { ...request, nodeId: 7, salt: '' };
    return new Verifier(ports, stored).isProven({ ...other, proof: unsalted.cover(other, key) });
  };
  assert.deepEqual([isForged('salt'), isForged('')], [false, true]);
});

test('the unsalted proofs are those of an older Millrace, byte for byte', () => {
  const asked = { ...request, salt: '' };
  const probe = { ...asked, seeds: [], proof: new Uint8Array() };
  const response = {
    errorCode: 0,
    errorMessage: null,
    instanceId: request.directoryId,
    state: 0,
    clusterId: null,
    nodeId: -1,
    leader: null,
    seeds: ['a:1'],
  };
  const made = [
    proofs.unsalted.verifier,
    proofs.ofJoin(asked),
    proofs.ofResult(asked, grant),
    proofs.unsalted.ofProbe(probe, response),
  ];
  assert.deepEqual(
    made.map((bytes) => Buffer.from(bytes).toString('base64')),
    [
      'jhxQHOAau5LWI6sd8V9L6WGbL3q3CVVtVne/iUBDwyKeYqlAplPL7vZMSF50dUxnVkUybMN710vbWNTjKZCZOw==',
      '03QkPTcuzlKTfa5oWT3qry5dlCctRrqukK19sEJUd8E=',
      'Pswg42eNQQCFv830hDhqF/aUmXARm1j7VMD1iAy8DAQ=',
      'uthYSPrmpjTD9sW1RQQ7O49j9GErUXswiWAStphOVSY=',
    ],
  );
});

test('signatures are those of Ed25519 (RFC 8032, first vector)', () => {
  const key = Buffer.from('9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60', 'hex');
  const publicKey = ports.digests.publicKeyOf(key);
  assert.equal(
    Buffer.from(publicKey).toString('hex'),
    'd75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a',
  );
  assert.ok(ports.digests.isSigned(publicKey, new Uint8Array(), ports.digests.sign(key, new Uint8Array())));
  assert.ok(!ports.digests.isSigned(new Uint8Array(32).fill(255), new Uint8Array(), new Uint8Array(64)));
});

test('a proof for one TLS session holds neither for another, nor without one', () => {
  const own = new Proofs(ports, keyOfSecret(ports, 'secret'));
  const proof = own.ofJoin({ ...request, channelBinding: Uint8Array.of(1) });
  const checker = new Verifier(ports, own.verifierFor(request.salt));
  const outcomes = [[1], [2], []].map((bytes) =>
    checker.isProven({ ...request, proof, channelBinding: Uint8Array.from(bytes) }),
  );
  assert.deepEqual(outcomes, [true, false, false]);
});
