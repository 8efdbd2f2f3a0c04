import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader } from '../../src/base/bytes.ts';
import { Call } from '../../src/calls/table.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { frameOf, SmallShard, splitResponses } from '../shard/small_shard.ts';

const { NONE, COORDINATOR_NOT_AVAILABLE } = ErrorCode;
const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';

test('if one of several writes to a partition fails, all their results say so', () => {
  const { request, response } = Call.WriteShareGroupState;
  const writes = [
    { partition: 0, errorCode: NONE },
    { partition: 1, errorCode: NONE },
    { partition: 0, errorCode: COORDINATOR_NOT_AVAILABLE },
  ];
  let asked = 0;
  const shard = new SmallShard({
    execute(call) {
      const results = [{ topicId, partitions: [writes[asked++]!] }];
      call.answer((writer) => codecOf(response).encode(writer, call.apiVersion, { results }));
    },
  });
  const client = shard.connect();
  const change = { stateEpoch: 1, leaderEpoch: 0, startOffset: 0, stateBatches: [] };
  const partitions = writes.map(({ partition }) => ({ partition, ...change }));
  client.deliver(frameOf(request, 1, 1, { groupId: 'g', topics: [{ topicId, partitions }] }));
  shard.settle();
  // The first byte ends the header.
  const reader = new ByteReader(() => '').resetTo(splitResponses(client.takeSent())[0]!.body.slice(1));
  const [result] = codecOf(response).decode(reader, 1)!.results;
  deepEqual(
    result!.partitions.map(({ errorCode }) => errorCode),
    [COORDINATOR_NOT_AVAILABLE, NONE, COORDINATOR_NOT_AVAILABLE],
  );
});
