import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader } from '../../src/base/bytes.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { updateFeaturesRequest, updateFeaturesResponse } from '../../src/protocol/schema/57_update_features.ts';
import { frameOf, SmallShard, splitResponses } from '../shard/small_shard.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';

test('an error that the controller gives only for one feature reaches clients of all versions', () => {
  const success = { errorCode: ErrorCode.NONE, errorMessage: null };
  const error = { errorCode: ErrorCode.INVALID_UPDATE_VERSION, errorMessage: 'Not supported.' };
  const results = [
    { feature: 'metadata.version', ...success },
    { feature: 'group.version', ...error },
  ];
  const featureUpdates = results.map(({ feature }) => ({ feature, maxVersionLevel: 1 }));
  const responses = codecOf(updateFeaturesResponse);
  for (const version of [0, 1, 2]) {
    const shard = new SmallShard();
    const client = shard.connect();
    client.deliver(frameOf(updateFeaturesRequest, version, 1, { featureUpdates }));
    shard.settle();
    const call = shard.calls[0]!;
    call.answer((writer) => responses.encode(writer, call.apiVersion, { ...success, results }));
    shard.settle();
    const [answer] = splitResponses(client.takeSent());
    const reader = new ByteReader((bytes, start, end) => simKernels.decodeText(bytes, start, end));
    // The header of the response ends with its empty tag section.
    const response = responses.decode(reader.resetTo(answer!.body.slice(1)), version);
    const expected = version < 2 ? { ...success, results } : { ...error, results: [] };
    deepEqual(response, { throttleTimeMs: 0, ...expected });
  }
});
