import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MemberChanges } from '../../../../src/control/seeds/members/member_changes.ts';
import { ClusterSecret } from '../../../../src/seeds/members/cluster_secret.ts';
import { metadataRecord } from '../../../../src/metadata/metadata_record.ts';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import { MemberState } from '../../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { memberRecord } from '../../../../src/protocol/schema/millrace/records/member_record.ts';
import { ports } from '../../../seeds/members/admission_world.ts';
import { apply, member, tokenRequest } from '../../../seeds/members/membership_fixture.ts';
import { ModelMembers } from '../../model_members.ts';

const wish = tokenRequest();

function changesOf(group: ModelMembers | null, clock = { wallMs: () => 5000 }) {
  const changes = new MemberChanges({
    clock: { wallMs: () => clock.wallMs(), monotonicMs: () => 0 },
    secret: new ClusterSecret(null, 'salt'),
    proofPorts: ports,
    group,
    isController: true,
    rejectDecommissioning: ({ nodeId }) => (nodeId === 1 ? 'Node 1 is needed.' : null),
    decommissioningBegun: () => null,
  });
  const create = (request = wish) => {
    const responses: Parameters<Parameters<MemberChanges['createToken']>[1]>[0][] = [];
    changes.createToken(request, (response) => responses.push(response));
    assert.equal(responses.length, 1);
    return responses[0]!;
  };
  const revoke = (tokenId: string) => {
    const codes: number[] = [];
    changes.revokeToken({ tokenId }, ({ errorCode }) => codes.push(errorCode));
    return codes;
  };
  return { changes, create, revoke };
}

test('a node begins to leave, can still stay, and is never the wrong one', () => {
  const group = new ModelMembers();
  const { changes } = changesOf(group);
  apply(
    group.image,
    [1, 2].map((nodeId) => metadataRecord(memberRecord, 0, member(nodeId))),
  );
  const leave = (nodeId: number, isCancelled = false) => {
    const responses: [number, string | null, number][] = [];
    changes.leave({ nodeId, isCancelled, acceptsDataLoss: false }, (response) =>
      responses.push([response.errorCode, response.errorMessage, response.nodeId]),
    );
    return [...responses[0]!, group.image.nodes.get(nodeId)?.state];
  };
  assert.deepEqual(leave(2), [ErrorCode.NONE, null, 2, MemberState.LEAVING]);
  assert.deepEqual(leave(2), [ErrorCode.NONE, null, 2, MemberState.LEAVING]);
  assert.deepEqual(leave(2, true), [ErrorCode.NONE, null, 2, MemberState.ACTIVE]);
  const { version } = group.image;
  assert.deepEqual(leave(2, true), [ErrorCode.NONE, null, 2, MemberState.ACTIVE]);
  assert.ok(group.image.version > version, 'only a commit shows that no other leader lets the node leave');
  assert.deepEqual(leave(1), [ErrorCode.INVALID_REQUEST, 'Node 1 is needed.', 1, MemberState.ACTIVE]);
  assert.equal(leave(9)[0], ErrorCode.RESOURCE_NOT_FOUND);
  apply(group.image, [metadataRecord(memberRecord, 0, member(2, { state: MemberState.LEFT }))]);
  assert.match(String(leave(2, true)[1]), /has left already/);
});

suite('join tokens', () => {
  test('are created, listed until they expire, and revoked', () => {
    const clock = { now: 5000, wallMs: () => clock.now };
    const { changes, create, revoke } = changesOf(new ModelMembers(), clock);
    const { errorCode, tokenId, token, expiresMs } = create();
    assert.deepEqual([errorCode, token.startsWith(`${tokenId}.`), expiresMs], [ErrorCode.NONE, true, 6000]);
    const [listed, ...others] = changes.listTokens().tokens;
    assert.deepEqual([listed?.tokenId, others], [tokenId, []]);
    clock.now = 6000;
    assert.deepEqual(changes.listTokens().tokens, []);
    assert.deepEqual([revoke(tokenId), revoke(tokenId)], [[ErrorCode.NONE], [ErrorCode.RESOURCE_NOT_FOUND]]);
  });

  test('a refused token is not told', () => {
    const group = new ModelMembers();
    const { create } = changesOf(group);
    const impossible = create({ ...wish, lifetimeMs: -1 });
    assert.deepEqual([impossible.errorCode, impossible.token], [ErrorCode.INVALID_REQUEST, '']);
    group.rejection = 'the leader has changed';
    const { errorCode, errorMessage, token } = create();
    assert.deepEqual([errorCode, errorMessage, token], [ErrorCode.REQUEST_TIMED_OUT, 'the leader has changed', '']);
  });

  test('other nodes name the one that decides', () => {
    const group = new ModelMembers();
    const { create } = changesOf(group);
    apply(group.image, [metadataRecord(memberRecord, 0, member(2))]);
    group.leadership = { leaderId: 2, isLeader: false };
    const { errorCode, errorMessage } = create();
    assert.equal(errorCode, ErrorCode.NOT_CONTROLLER);
    assert.match(errorMessage!, /Node 2 at 10\.0\.0\.2:9093/);
    group.leadership = { leaderId: -1, isLeader: false };
    assert.match(create().errorMessage!, /Nobody decides/);
  });

  test('a cluster without the Raft group says so', () => {
    const { changes, create, revoke } = changesOf(null);
    assert.deepEqual(revoke('t'), [ErrorCode.UNSUPPORTED_VERSION]);
    for (const { errorCode, errorMessage } of [create(), changes.listTokens()]) {
      assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION);
      assert.match(errorMessage!, /millrace cluster voters/);
    }
  });
});
