import { deepEqual, equal, match } from 'node:assert/strict';
import { mock, test } from 'node:test';
import { ByteReader } from '../../src/base/bytes.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { apiVersionsRequest } from '../../src/protocol/schema/18_api_versions.ts';
import { createDelegationTokenRequest } from '../../src/protocol/schema/38_create_delegation_token.ts';
import { renewDelegationTokenRequest } from '../../src/protocol/schema/39_renew_delegation_token.ts';
import {
  describeDelegationTokenRequest,
  describeDelegationTokenResponse,
  type DescribeDelegationTokenRequest,
} from '../../src/protocol/schema/41_describe_delegation_token.ts';
import { describeUserScramCredentialsRequest } from '../../src/protocol/schema/50_describe_user_scram_credentials.ts';
import { describeClusterRequest } from '../../src/protocol/schema/60_describe_cluster.ts';
import { ALLOW_ALL, type Authorizer } from '../../src/security/authorizer/authorizer.ts';
import { Operation } from '../../src/security/authorizer/operations.ts';
import { ANONYMOUS, Session } from '../../src/security/session.ts';
import type { Connection } from '../../src/shard/network/connection.ts';
import { ConnectionClaim } from '../../src/shared-memory/connection_limits.ts';
import { FakeSocket } from '../shard/fake_socket.ts';
import { CONTROLLER_LISTENER, frameOf, SmallShard } from '../shard/small_shard.ts';
import { decodeText } from '../metadata/metadata_fixture.ts';

function shardWith(authorizer: Partial<Authorizer>, hasTokens = true): SmallShard {
  const shard = new SmallShard();
  const tokenHmacOf = hasTokens ? () => Uint8Array.of(1) : null;
  Object.assign(shard.requests, { authorizer: { ...ALLOW_ALL, isEnabled: true, ...authorizer }, tokenHmacOf });
  return shard;
}

function send(shard: SmallShard, session: Session, frame: Uint8Array, listener = 0): Uint8Array {
  const socket = new FakeSocket();
  const started = mock.method(socket, 'start');
  shard.connections.add(listener, socket, new ConnectionClaim());
  (started.mock.calls[0]!.arguments[0] as Connection).session = session;
  socket.deliver(frame);
  shard.settle();
  return socket.takeSent();
}

const alice = new Session('User:alice', '::1');

test('before the ACLs are loaded, a request that needs them is not denied, but its connection is closed', () => {
  const shard = shardWith({ isReadyFor: () => false });
  equal(
    send(shard, alice, frameOf(apiVersionsRequest, 0, 1, { clientSoftwareName: '', clientSoftwareVersion: '' }))
      .length > 0,
    true,
  );
  equal(send(shard, alice, frameOf(describeUserScramCredentialsRequest, 0, 1, { users: null })).length, 0);
  match(shard.rejections.join(), /as User:alice before this node has loaded the ACLs.*super\.users/);
});

test('that holds for DescribeCluster at a controller too, where it needs a permission', () => {
  const shard = shardWith({ isReadyFor: () => false, allows: () => false });
  const frame = frameOf(describeClusterRequest, 1, 1, { includeClusterAuthorizedOperations: false, endpointType: 2 });
  equal(send(shard, alice, frame, CONTROLLER_LISTENER).length, 0);
  match(shard.rejections.join(), /DescribeCluster as User:alice before this node has loaded the ACLs/);
});

function describeTokens(shard: SmallShard, session: Session, owners: DescribeDelegationTokenRequest['owners'] = null) {
  const sent = send(shard, session, frameOf(describeDelegationTokenRequest, 3, 1, { owners }));
  const body = new ByteReader(decodeText).resetTo(sent.subarray(9));
  const { errorCode, tokens } = codecOf(describeDelegationTokenResponse).decode(body, 3)!;
  return errorCode === ErrorCode.NONE ? tokens.map(({ tokenId }) => tokenId) : errorCode;
}

test('a client sees the tokens in which it has a part, and those that an ACL shows it', () => {
  const shard = shardWith({
    wouldAllow: (_session, operation, _resource, name) =>
      name === (operation === Operation.DescribeTokens ? 'User:carol' : 'by id'),
  });
  const times = { issueTimestamp: 0, maxTimestamp: 2n ** 63n - 1n, expirationTimestamp: 1n };
  for (const token of [
    { tokenId: 'owned', owner: 'User:alice' },
    { tokenId: 'requested', requester: 'User:alice' },
    { tokenId: 'renewed', renewers: ['User:alice'] },
    { tokenId: 'by owner', owner: 'User:carol' },
    { tokenId: 'by id' },
    { tokenId: 'hidden' },
  ]) {
    shard.image.tokens.set({ owner: 'User:bob', requester: 'User:bob', renewers: [], ...times, ...token });
  }
  deepEqual(describeTokens(shard, alice), ['owned', 'requested', 'renewed', 'by owner', 'by id']);
  deepEqual(describeTokens(shard, alice, [{ principalType: 'User', principalName: 'carol' }]), ['by owner']);
  deepEqual(describeTokens(shard, alice, []), []);
  equal(describeTokens(shard, new Session('User:alice', '::1', true)), ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED);
  equal(describeTokens(shardWith({}, false), alice), ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED);
});

test('an HMAC that is far too long does not reach control whole, and still fits no token', () => {
  const shard = shardWith({});
  send(shard, alice, frameOf(renewDelegationTokenRequest, 2, 1, { hmac: new Uint8Array(20_000), renewPeriodMs: 1n }));
  const { body, apiVersion } = shard.calls[0]!;
  equal(codecOf(renewDelegationTokenRequest).decode(body, apiVersion)!.hmac.length, 65);
});

test('versions that have no field for the requester of a token are answered too', () => {
  const shard = shardWith({});
  const times = { issueTimestamp: 0, maxTimestamp: 1n, expirationTimestamp: 1n };
  shard.image.tokens.set({ tokenId: 'a', owner: 'User:alice', requester: 'User:bob', renewers: [], ...times });
  const creation = { ownerPrincipalType: '', ownerPrincipalName: '', renewers: [], maxLifetimeMs: -1n };
  for (const version of [1, 2]) {
    const described = send(shard, alice, frameOf(describeDelegationTokenRequest, version, 1, { owners: null }));
    const refused = send(
      shard,
      new Session(ANONYMOUS, '::1'),
      frameOf(createDelegationTokenRequest, version, 1, creation),
    );
    match(Buffer.concat([described, refused]).toString('latin1'), /alice.*ANONYMOUS/s);
  }
});
