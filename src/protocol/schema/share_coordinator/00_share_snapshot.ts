import { array, int16, int32, int64, int8, message, string, uuid, type Decoded } from '../../schema_language.ts';

/** Snapshot: the whole state of a share partition (KIP-932). */
export const shareSnapshotKey = message('ShareSnapshotKey', {
  apiKey: 0,
  versions: '0',
  fields: {
    groupId: string(),
    topicId: uuid(),
    partition: int32(),
  },
});
export type ShareSnapshotKey = Decoded<typeof shareSnapshotKey>;

export const shareSnapshotValue = message('ShareSnapshotValue', {
  apiKey: 0,
  versions: '0',
  flexible: '0+',
  fields: {
    /** Incremented with each snapshot. An update has the epoch of the snapshot to which it belongs. */
    snapshotEpoch: int32(),
    stateEpoch: int32(),
    leaderEpoch: int32(),
    startOffset: int64({ clamped: true }),
    deliveryCompleteCount: int32({ default: -1, tag: 0 }),
    createTimestamp: int64(),
    writeTimestamp: int64(),
    /** Ranges of offsets whose records are in the same state. */
    stateBatches: array({
      firstOffset: int64({ clamped: true }),
      lastOffset: int64({ clamped: true }),
      /** Delivery state of the records: 0 available, 2 acknowledged, 4 archived. */
      deliveryState: int8(),
      deliveryCount: int16(),
    }),
  },
});
export type ShareSnapshotValue = Decoded<typeof shareSnapshotValue>;
