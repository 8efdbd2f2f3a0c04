import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import { codecOf } from '../../protocol/codec.ts';
import {
  shareSnapshotKey,
  shareSnapshotValue,
  type ShareSnapshotValue,
} from '../../protocol/schema/share_coordinator/00_share_snapshot.ts';
import { shareUpdateValue, type ShareUpdateValue } from '../../protocol/schema/share_coordinator/01_share_update.ts';
import type { SharePartition } from '../../protocol/share_partition.ts';
import type { RecordFormat } from '../coordinator_state.ts';

/** A record of `__share_group_state`: the whole state of a share partition, a change of it, or its end. */
export type ShareRecord =
  | { readonly key: SharePartition; readonly snapshot: ShareSnapshotValue | null }
  | { readonly key: SharePartition; readonly update: ShareUpdateValue };

/** Reads and writes records as Apache Kafka does, whose brokers can lead the same partition before and afterwards. */
export const shareFormat: RecordFormat<ShareRecord> = {
  read(keyBytes: ByteReader, value: ByteReader | null): ShareRecord | null | string {
    const type = keyBytes.int16();
    if (type !== SNAPSHOT && type !== UPDATE) return null;
    // Both types have the same key.
    const key = codecOf(shareSnapshotKey).decode(keyBytes, 0);
    if (key === null) return 'the key of a share partition is malformed';
    if (value === null) return type === SNAPSHOT ? { key, snapshot: null } : null;
    const version = value.int16();
    if (version !== 0) return `the state of a share partition has the unknown version ${version}`;
    if (type === SNAPSHOT) {
      const snapshot = codecOf(shareSnapshotValue).decode(value, version);
      return snapshot === null ? MALFORMED : { key, snapshot };
    }
    const update = codecOf(shareUpdateValue).decode(value, version);
    return update === null ? MALFORMED : { key, update };
  },

  writeKey(writer: ByteWriter, record: ShareRecord): void {
    writer.int16('update' in record ? UPDATE : SNAPSHOT);
    codecOf(shareSnapshotKey).encode(writer, 0, record.key);
  },

  writeValue(writer: ByteWriter, record: ShareRecord): boolean {
    if ('snapshot' in record && record.snapshot === null) return false;
    writer.int16(0);
    if ('update' in record) codecOf(shareUpdateValue).encode(writer, 0, record.update);
    else codecOf(shareSnapshotValue).encode(writer, 0, record.snapshot!);
    return true;
  },
};

/** Returns an upper bound for a batch with one snapshot. */
export function snapshotBytesBound({ groupId }: SharePartition, stateBatches: number): number {
  return FIXED_BYTES_MAX + 3 * groupId.length + STATE_BATCH_BYTES * stateBatches;
}

const SNAPSHOT = 0;
const UPDATE = 1;
const MALFORMED = 'the state of a share partition is malformed';
/** The heads of the batch and the record, and the fields of key and value that have a fixed size. */
const FIXED_BYTES_MAX = 192;
const STATE_BATCH_BYTES = 20;
