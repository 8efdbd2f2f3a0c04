import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { deleteOffsets, fetchOffsets, setOffsets } from '../../src/admin/group_offsets.ts';
import { ByteReader } from '../../src/base/bytes.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import type { Message } from '../../src/protocol/schema_language.ts';
import { commandPorts } from '../../src/tools/common/command_ports.ts';

test('a commit that has timed out stays in doubt, even if its coordinator is gone afterwards or refuses it', async () => {
  const errorCode = ErrorCode.COORDINATOR_NOT_AVAILABLE;
  let results: number[] = [];
  const commit = (...lookups: number[]) => {
    const cluster = {
      retrying: (work: () => Promise<void>) => work().catch(work),
      learn() {},
      gather: () => ({ missing: [] }),
      metadata: () => ({ topics: [] }),
      askAny: () => ({ coordinators: [{ errorCode: lookups.shift() }] }),
      ask: () => ({
        topics: [{ name: 't', partitions: [{ partitionIndex: 0, errorCode: results.shift() ?? errorCode }] }],
      }),
    };
    return setOffsets(cluster as unknown as ClusterClient, {
      id: 'g',
      offsets: [{ topic: 't', partition: 0, offset: 1 }],
    });
  };
  const message = /^group g: .*; the change may still take effect$/;
  await rejects(commit(ErrorCode.NONE, ErrorCode.NONE), { message });
  await rejects(commit(ErrorCode.NONE, errorCode), { message });
  await rejects(commit(errorCode, errorCode), /NOT_AVAILABLE\)$/);
  results = [errorCode, ErrorCode.UNKNOWN_MEMBER_ID];
  await rejects(commit(ErrorCode.NONE, ErrorCode.NONE), /; an earlier attempt may have taken effect$/);
});

test('an offset of 2^63 - 1, which Apache Kafka can return, keeps every digit', async () => {
  // Version 9, with group g, topic t and partition 3.
  const hex = '00000000 02 0267 02 0274 02 00000003 7fffffffffffffff ffffffff 01 0000 00 00 0000 00 00';
  const reader = new ByteReader((...text) => commandPorts().kernels.decodeText(...text)).resetTo(
    Buffer.from(hex.replaceAll(' ', ''), 'hex'),
  );
  const cluster = { ask: (_: number, api: { response: Message }) => codecOf(api.response).decode(reader, 9) };
  const offsets = await fetchOffsets(cluster as unknown as ClusterClient, 1, ['g']);
  deepEqual(offsets.get('g'), [{ topic: 't', partition: 3, committed: 2n ** 63n - 1n, leaderEpoch: -1, trail: [] }]);
});

test('no offset is committed without its epoch only because memory was short', async () => {
  const cluster = {
    refusedResponses: 0,
    retrying: (work: () => unknown) => work(),
    metadata: () => ({ topics: [] }),
    gather() {
      this.refusedResponses++;
      return { missing: [] };
    },
  };
  const request = { id: 'g', offsets: [{ topic: 't', partition: 0, offset: 1 }] };
  await rejects(setOffsets(cluster as unknown as ClusterClient, request), { kind: 'unavailable' });
});

test('no planned offset is committed unless its epoch can be checked', async () => {
  const commit = (leaderId: number, leaderEpoch: number) => {
    const partitions = [{ partitionIndex: 0, leaderId, leaderEpoch: 2 }];
    const cluster = {
      retrying: (work: () => unknown) => work(),
      metadata: () => ({ topics: [{ name: 't', errorCode: 0, partitions }] }),
    };
    const offsets = [{ topic: 't', partition: 0, offset: 1, leaderEpoch }];
    return setOffsets(cluster as unknown as ClusterClient, { id: 'g', offsets });
  };
  await rejects(commit(-1, 0), /t-0 has no leader/);
  await rejects(commit(1, 3), /for another log/);
});

test('a planned offset does not reach a topic that is created again just before the commit', async () => {
  const cluster = {
    retrying: (work: () => unknown) => work(),
    learn() {},
    askAny: () => ({ coordinators: [{ errorCode: 0 }] }),
    metadataAt: () => ({ topics: [{ name: 't', errorCode: 0, topicId: 'former' }] }),
    ask(_: number, { maxVersion = 10 }, { topics }: { topics: { topicId: string }[] }) {
      const errorCode = maxVersion >= 10 ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.NONE;
      return { topics: [{ name: '', topicId: topics[0]!.topicId, partitions: [{ partitionIndex: 0, errorCode }] }] };
    },
  };
  const offsets = [{ topic: 't', topicId: 'former', partition: 0, offset: 1, leaderEpoch: -1 }];
  await rejects(
    setOffsets(cluster as unknown as ClusterClient, { id: 'g', offsets }),
    /0 of 1 .* t-0: .*UNKNOWN_TOPIC_ID/,
  );
});

test('a denied deletion of offsets names the permission', async () => {
  const cluster = {
    retrying: (work: () => unknown) => work(),
    learn() {},
    askAny: () => ({ coordinators: [{ errorCode: 0 }] }),
    ask: () => ({ errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }),
  };
  await rejects(deleteOffsets(cluster as unknown as ClusterClient, 'g', []), /permission Delete on the group/);
});

test('two offsets for one partition are rejected', async () => {
  const offsets = [1, 20].map((offset) => ({ topic: 't', partition: 0, offset }));
  await rejects(setOffsets({} as ClusterClient, { id: 'g', offsets }), /t-0 is in the plan twice/);
});

test('offsets for thousands of unknown topics fail at the first of them', async () => {
  const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  const cluster = { metadata: (names: string[]) => ({ topics: names.map((name) => ({ name, errorCode })) }) };
  const offsets = Array.from({ length: 5000 }, (_, at) => ({ topic: `t${at}`, partition: 0, offset: 1 }));
  await rejects(setOffsets(cluster as unknown as ClusterClient, { id: 'g', offsets }), /topic t0 does not exist/);
});
