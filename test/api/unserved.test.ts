import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader } from '../../src/base/bytes.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { fetchRequest } from '../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest } from '../../src/protocol/schema/02_list_offsets.ts';
import { saslHandshakeRequest } from '../../src/protocol/schema/17_sasl_handshake.ts';
import { describeAclsRequest, describeAclsResponse } from '../../src/protocol/schema/29_describe_acls.ts';
import { createAclsRequest, createAclsResponse } from '../../src/protocol/schema/30_create_acls.ts';
import { deleteAclsRequest, deleteAclsResponse } from '../../src/protocol/schema/31_delete_acls.ts';
import { decodeText } from '../metadata/metadata_fixture.ts';
import { frameOf, SmallShard } from '../shard/small_shard.ts';

function send(shard: SmallShard, frame: Uint8Array): Uint8Array {
  const socket = shard.connect();
  socket.deliver(frame);
  shard.settle();
  return socket.takeSent();
}

const fetchFrom = (rackId: string): Uint8Array =>
  frameOf(fetchRequest, 11, 1, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    topics: [],
    forgottenTopicsData: [],
    rackId,
  });

test('each kind of thing that is not served is logged once, with the client', () => {
  const shard = new SmallShard({ hasReplicaSelector: true });
  const kinds: readonly [Uint8Array, RegExp][] = [
    [frameOf(saslHandshakeRequest, 1, 1, { mechanism: 'PLAIN' }), /for SASL on a listener/],
    [frameOf(listOffsetsRequest, 1, 1, { replicaId: -1, topics: [] }).fill(0, 6, 8), /for ListOffsets version 0,/],
    [fetchFrom('a'), /for a replica in its rack,/],
  ];
  send(shard, fetchFrom(''));
  for (const [frame, what] of kinds) {
    send(shard, frame);
    send(shard, frame);
    const [line, ...more] = shard.unserved.splice(0);
    match(line!.message, what);
    deepEqual([Object.keys(line!.fields), more], [['client', 'peer', 'remedy'], []]);
  }
});

test('a rack alone is not logged', () => {
  const shard = new SmallShard();
  send(shard, fetchFrom('a'));
  equal(shard.unserved.length, 0);
});

test('requests about ACLs are answered as without an authorizer', () => {
  const shard = new SmallShard();
  const rule = { operation: 3, permissionType: 3 };
  const filter = { ...rule, resourceTypeFilter: 1, resourceNameFilter: null, principalFilter: null, hostFilter: null };
  const acl = { ...rule, resourceType: 2, resourceName: 't', principal: 'User:a', host: '*' };
  for (const version of [1, 2, 3]) {
    const bodyOf = (frame: Uint8Array): ByteReader =>
      // The size, the correlation id, and in flexible versions the tagged fields of the header.
      new ByteReader(decodeText).resetTo(send(shard, frame).subarray(version === 1 ? 8 : 9));
    const described = bodyOf(frameOf(describeAclsRequest, version, 1, filter));
    const created = bodyOf(frameOf(createAclsRequest, version, 1, { creations: [acl, acl] }));
    const deleted = bodyOf(frameOf(deleteAclsRequest, version, 1, { filters: [filter] }));
    const outcomes = [
      codecOf(describeAclsResponse).decode(described, version)!,
      ...codecOf(createAclsResponse).decode(created, version)!.results,
      ...codecOf(deleteAclsResponse).decode(deleted, version)!.filterResults,
    ];
    deepEqual(
      outcomes.map(({ errorCode }) => errorCode),
      Array.from({ length: 4 }, () => ErrorCode.SECURITY_DISABLED),
    );
  }
});
