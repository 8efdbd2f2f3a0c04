import { assert } from '../../base/assert.ts';
import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import { UUID_BYTES, ZERO_UUID, type Uuid } from '../../base/uuid.ts';
import { Codec, codecOf } from '../../protocol/codec.ts';
import {
  offsetCommitKey,
  offsetCommitValue,
  type OffsetCommitKey,
  type OffsetCommitValue,
} from '../../protocol/schema/group_coordinator/01_offset_commit.ts';
import {
  groupMetadataKey,
  groupMetadataValue,
  type GroupMetadataValue,
} from '../../protocol/schema/group_coordinator/02_group_metadata.ts';
import type { RecordFormat } from '../coordinator_state.ts';
import type { OffsetFacts } from './committed_offsets.ts';
import { assignedRecord, type AssignedRecord } from './assigned/record_kind.ts';
import { CONSUMER_KINDS } from './consumer/consumer_records.ts';
import { SHARE_KINDS } from './share/share_records.ts';
import { STREAMS_KINDS } from './streams/streams_records.ts';

/** A record of `__consumer_offsets`. */
export type GroupRecord = OffsetRecord | ClassicGroupRecord | AssignedRecord | UnreadableRecord;

export interface OffsetRecord {
  readonly type: 'offset';
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  /** Null removes the offset, also from the transactions that have not ended. */
  readonly facts: OffsetFacts | null;
}

interface ClassicGroupRecord {
  readonly type: 'group';
  readonly group: string;
  /** Null removes the group. */
  readonly value: GroupMetadataValue | null;
  /** The memory of a joining or replaced member that is kept until this record has its outcome. It is not stored. */
  readonly heldBytes?: number;
}

/**
 * A value of a consumer, share or streams group in an unknown format, as previews of these protocols wrote them. Members restore what it
 * held by joining again, so it must not keep the offsets of a whole partition from loading.
 */
interface UnreadableRecord {
  readonly type: 'unreadable';
  readonly group: string;
}

/** Kinds of records in `__consumer_offsets`: the int16 that each key begins with. */
export const RecordNumber = {
  /** An offset, as brokers before 0.9 wrote it. The key has the same fields. */
  LEGACY_OFFSET_COMMIT: 0,
  OFFSET_COMMIT: 1,
  GROUP_METADATA: 2,
} as const;

/** Versions of values, as Apache Kafka 4.3 writes them. Each value begins with its version as int16. */
const OFFSET_VALUE_VERSION = 4;
/**
 * The only version with an expiry time. It has no field for the topic id, so that follows the value, where other brokers do not
 * look. Without the id, the next coordinator could take the offset for that of a new topic with the same name.
 */
const OFFSET_VALUE_WITH_EXPIRY_VERSION = 1;
const GROUP_VALUE_VERSION = 3;
const MALFORMED_GROUP_KEY = 'the key of a group is malformed';

export class GroupRecordFormat implements RecordFormat<GroupRecord> {
  /** Topic id of the offset that was read last. */
  #recentTopicId: Uuid = ZERO_UUID;

  read(key: ByteReader, value: ByteReader | null): GroupRecord | null | string {
    const kind = key.int16();
    switch (kind) {
      case RecordNumber.LEGACY_OFFSET_COMMIT:
      case RecordNumber.OFFSET_COMMIT:
        return this.#readOffsetRecord(key, value);
      case RecordNumber.GROUP_METADATA:
        return readGroupRecord(key, value);
      default:
        return readAssignedRecord(kind, key, value);
    }
  }

  writeKey(writer: ByteWriter, record: GroupRecord): void {
    if (record.type === 'offset') {
      writer.int16(RecordNumber.OFFSET_COMMIT);
      return codecOf(offsetCommitKey).encode(writer, 0, record);
    }
    if (record.type === 'group') {
      writer.int16(RecordNumber.GROUP_METADATA);
      return codecOf(groupMetadataKey).encode(writer, 0, record);
    }
    assert(record.type === 'assigned', 'the other records are only read');
    writer.int16(record.kind.number);
    writer.string(record.group);
    if (record.kind.subject !== 'group') writer.string(record.id);
  }

  writeValue(writer: ByteWriter, record: GroupRecord): boolean {
    if (record.type === 'offset' && record.facts !== null) writeOffset(writer, record.facts);
    else if (record.type === 'group' && record.value !== null) {
      writer.int16(GROUP_VALUE_VERSION);
      codecOf(groupMetadataValue).encode(writer, GROUP_VALUE_VERSION, record.value);
    } else if (record.type === 'assigned' && record.value !== null) record.kind.write(writer, record.value);
    else return false;
    return true;
  }

  /** The budget counts only the newest value of a key, but all that wait for the log stay in memory. */
  heldBytes(record: GroupRecord): number {
    if (record.type === 'group') return record.heldBytes ?? 0;
    return record.type === 'assigned' && record.value !== null ? record.kind.bytesOf(record.value) : 0;
  }

  #readOffsetRecord(key: ByteReader, value: ByteReader | null): OffsetRecord | string {
    const place = readOffsetKey(key);
    if (place === null) return 'the key of an offset is malformed';
    const { group, topic, partition } = place;
    if (value === null) return offsetRecord(group, topic, partition, null);
    const facts = readOffset(value, this.#recentTopicId);
    if (facts === null) return `an offset of group ${group} is malformed, or of a newer version`;
    this.#recentTopicId = facts.topicId;
    return offsetRecord(group, topic, partition, facts);
  }
}

export function offsetRecord(group: string, topic: string, partition: number, facts: OffsetFacts | null): OffsetRecord {
  return { type: 'offset', group, topic, partition, facts };
}

/** A tombstone for an offset that cannot exist, because no topic has an empty name. */
export const NO_CHANGE = offsetRecord('', '', 0, null);

/**
 * Limits the offsets of one request, because each record repeats the id of the group, which the request has only once.
 * That allows 100,000 partitions if the id has 160 characters.
 */
export const REPEATED_ID_BYTES_MAX = 16 * 1024 * 1024;

/** Identifies the partition within the group. Topic names have no slash. */
export function partitionKey(topic: string, partition: number): string {
  return `${partition}/${topic}`;
}

function readAssignedRecord(number: number, key: ByteReader, value: ByteReader | null): GroupRecord | null | string {
  const kind = ASSIGNED_KINDS.get(number);
  // This version does not need kinds of records that later versions may add.
  if (kind === undefined) return null;
  const group = key.string();
  const id = kind.subject === 'group' ? '' : key.string();
  if (key.failed) return MALFORMED_GROUP_KEY;
  const stored = value && kind.read(value);
  if (value !== null && stored === null) return { type: 'unreadable', group };
  return assignedRecord(kind, group, id, stored);
}

const ASSIGNED_KINDS = new Map(
  [...CONSUMER_KINDS.all, ...SHARE_KINDS.all, ...STREAMS_KINDS.all].map((kind) => [kind.number, kind]),
);

function readGroupRecord(key: ByteReader, value: ByteReader | null): ClassicGroupRecord | string {
  const group = readGroupKey(key);
  if (group === null) return MALFORMED_GROUP_KEY;
  if (value === null) return { type: 'group', group, value };
  const stored = readGroup(value);
  if (stored === null) return `the state of group ${group} is malformed, or of a newer version`;
  if (new Set(stored.members.map(({ memberId }) => memberId)).size < stored.members.length) {
    return `group ${group} has two members with the same id`;
  }
  return { type: 'group', group, value: stored };
}

export function readOffsetKey(key: ByteReader): OffsetCommitKey | null {
  return codecOf(offsetCommitKey).decode(key, 0);
}

/** @param recentTopicId returned in the result if the topic id is equal, so that offsets of a topic share one string */
export function readOffset(value: ByteReader, recentTopicId: Uuid): OffsetFacts | null {
  const version = value.int16();
  if (!codecOf(offsetCommitValue).has(version)) return null;
  const { view, bytes, position, end } = value;
  const decoded =
    codecOf(offsetCommitValue).decode(value, version) ??
    readWideOffset(value.reset(view, bytes, position, end), version);
  if (decoded === null) return null;
  const { offset, leaderEpoch, metadata, commitTimestamp, expireTimestamp } = decoded;
  const isIdBehind = version === OFFSET_VALUE_WITH_EXPIRY_VERSION && value.remaining === UUID_BYTES;
  const storedId = isIdBehind ? value.uuid() : decoded.topicId;
  const topicId = storedId === recentTopicId ? recentTopicId : storedId;
  return { offset, leaderEpoch, metadata, commitTimeMs: commitTimestamp, expiryTimeMs: expireTimestamp, topicId };
}

/**
 * Reads an offset whose numbers do not fit into 53 bits. Apache Kafka stores any offset and any retention time that a
 * client sends. The nearest exact number means the same: no log and no clock reaches it. The record stays as it is.
 */
function readWideOffset(value: ByteReader, version: number): OffsetCommitValue | null {
  const decoded = WIDE_OFFSET_VALUE.decode(value, version);
  if (decoded === null) return null;
  const { offset, commitTimestamp, expireTimestamp } = decoded;
  return {
    ...decoded,
    offset: nearestExact(offset),
    commitTimestamp: nearestExact(commitTimestamp),
    expireTimestamp: nearestExact(expireTimestamp),
  };
}

/** Decodes `int64` fields as bigints. */
const WIDE_OFFSET_VALUE = new Codec(offsetCommitValue, { wide: true, keepUnknownTags: false });

function nearestExact(value: number | bigint): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number(value), Number.MAX_SAFE_INTEGER));
}

export function readGroupKey(key: ByteReader): string | null {
  return codecOf(groupMetadataKey).decode(key, 0)?.group ?? null;
}

function readGroup(value: ByteReader): GroupMetadataValue | null {
  const version = value.int16();
  return codecOf(groupMetadataValue).has(version) ? codecOf(groupMetadataValue).decode(value, version) : null;
}

function writeOffset(writer: ByteWriter, facts: OffsetFacts): void {
  const version = facts.expiryTimeMs < 0 ? OFFSET_VALUE_VERSION : OFFSET_VALUE_WITH_EXPIRY_VERSION;
  writer.int16(version);
  codecOf(offsetCommitValue).encode(writer, version, {
    offset: facts.offset,
    leaderEpoch: facts.leaderEpoch,
    metadata: facts.metadata,
    commitTimestamp: facts.commitTimeMs,
    expireTimestamp: facts.expiryTimeMs,
    topicId: version === OFFSET_VALUE_VERSION ? facts.topicId : ZERO_UUID,
  });
  if (version === OFFSET_VALUE_WITH_EXPIRY_VERSION) writer.uuid(facts.topicId);
}
