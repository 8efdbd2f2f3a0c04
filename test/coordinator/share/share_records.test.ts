import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, ByteWriter } from '../../../src/base/bytes.ts';
import { Call } from '../../../src/calls/table.ts';
import { shareFormat, type ShareRecord } from '../../../src/coordinator/share/share_records.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { batch, TOPIC_ID } from './machine.ts';

const LIMIT = Number.MAX_SAFE_INTEGER;

/** Returns the written bytes, with the largest int64 in place of each 2^53 − 1. */
function widened(write: (writer: ByteWriter) => void): ByteReader {
  const writer = new ByteWriter((text) => simKernels.encodeText(text), 256);
  write(writer);
  const hex = Buffer.from(writer.written()).toString('hex').replaceAll('001fffffffffffff', '7fffffffffffffff');
  const reader = new ByteReader((from, start, end) => simKernels.decodeText(from, start, end));
  return reader.resetTo(Uint8Array.from(Buffer.from(hex, 'hex')));
}

test('offsets beyond 2^53, which Apache Kafka stores, are loaded as the limit', () => {
  const key = { groupId: 'workers', topicId: TOPIC_ID, partition: 0 };
  const offsets = { startOffset: LIMIT, stateBatches: [batch(LIMIT, LIMIT)] };
  const update = { snapshotEpoch: 0, leaderEpoch: 0, deliveryCompleteCount: 0, ...offsets };
  const snapshot = { ...update, stateEpoch: 1, createTimestamp: 0, writeTimestamp: 0 };
  const records: ShareRecord[] = [
    { key, update },
    { key, snapshot },
  ];
  for (const record of records) {
    const keyBytes = widened((writer) => shareFormat.writeKey(writer, record));
    const value = widened((writer) => shareFormat.writeValue(writer, record));
    equal(JSON.stringify(shareFormat.read(keyBytes, value)).split(`${LIMIT}`).length - 1, 3);
  }
});

test('a reset to an offset beyond 2^53 is a reset to the limit', () => {
  const codec = codecOf(Call.InitializeShareGroupState.request);
  const topics = [{ topicId: TOPIC_ID, partitions: [{ partition: 0, stateEpoch: 1, startOffset: LIMIT }] }];
  const request = widened((writer) => codec.encode(writer, 0, { groupId: 'workers', topics }));
  equal(codec.decode(request, 0)?.topics[0]!.partitions[0]!.startOffset, LIMIT);
});
