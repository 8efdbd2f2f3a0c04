import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ARRAY_ELEMENTS_MAX, ByteWriter } from '../../src/base/bytes.ts';
import { applyAll, DecisionRecords } from '../../src/controller/decision_records.ts';
import { BatchRecords, noSink } from '../../src/metadata/batch_records.ts';
import { IGNORED_CHANGES } from '../../src/metadata/metadata_changes.ts';
import type { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { metadataRecord } from '../../src/metadata/metadata_record.ts';
import { MetadataBatchWriter } from '../../src/metadata/records.ts';
import { beginTransactionRecord } from '../../src/protocol/schema/metadata/begin_transaction_record.ts';
import { delegationTokenRecord } from '../../src/protocol/schema/metadata/delegation_token_record.ts';
import { endTransactionRecord } from '../../src/protocol/schema/metadata/end_transaction_record.ts';
import { emptyImage } from '../controller/security_image.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';

const renewers = Array<string>(ARRAY_ELEMENTS_MAX + 1).fill('');
const times = { issueTimestamp: 0, maxTimestamp: 1n, expirationTimestamp: 1n };
const token = metadataRecord(delegationTokenRecord, 0, { ...times, tokenId: 'a', owner: '', requester: '', renewers });

const ways: Record<string, (image: MetadataImage) => void> = {
  'a batch'(image) {
    const writer = new ByteWriter(simKernels.encodeText);
    new MetadataBatchWriter(simKernels).records(writer, { baseOffset: 0, leaderEpoch: 0, timestampMs: 0 }, [token]);
    new BatchRecords(simKernels).read(writer.bytes, writer.view, 0, {
      ...noSink,
      record: (type, version, fields) => image.apply(type, version, fields, IGNORED_CHANGES),
    });
  },
  'a transaction'(image) {
    const begin = metadataRecord(beginTransactionRecord, 0, {});
    applyAll([begin, token, metadataRecord(endTransactionRecord, 0, {})], image, simKernels);
  },
  'a copy of an image': (image) => applyAll([token], image, simKernels),
  'a decision': (image) => (DecisionRecords.encode(simKernels, [token]) as DecisionRecords).applyTo(image, simKernels),
};

for (const [name, apply] of Object.entries(ways)) {
  test(`a record in ${name} can have a longer array than a request`, () => {
    const image = emptyImage();
    apply(image);
    equal(image.tokens.tokens.get('a')?.renewers.length, renewers.length);
  });
}
