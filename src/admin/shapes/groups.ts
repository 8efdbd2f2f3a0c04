import * as v from 'valibot';

import { epoch, figure, index, missingNode, moment, position } from './common.ts';
import { configEntry } from './configs.ts';

export const topicPartitions = v.object({ topic: v.string(), partitions: v.array(v.number()) });
export type TopicPartitions = v.InferOutput<typeof topicPartitions>;

const listedGroup = v.object({
  id: v.string(),
  /** Such as `Stable` or `Empty`. */
  state: v.string(),
  /** `classic`, `consumer` (KIP-848), `share` or `streams`. */
  type: v.string(),
  /** Such as `consumer` or `connect`. Empty if the group has never had a member. */
  protocolType: v.string(),
  coordinator: v.number(),
});
export type ListedGroup = v.InferOutput<typeof listedGroup>;

/** Tasks as Kafka Streams names them: `1_3` is partition 3 of subtopology 1. */
const tasks = v.object({ active: v.array(v.string()), standby: v.array(v.string()), warmup: v.array(v.string()) });
export type Tasks = v.InferOutput<typeof tasks>;

const subtopology = v.object({
  id: v.string(),
  /** The topics that it reads, with those of a repartitioning. */
  sources: v.array(v.string()),
  repartitionSinks: v.array(v.string()),
  changelogs: v.array(v.string()),
});
export type Subtopology = v.InferOutput<typeof subtopology>;

const groupMember = v.object({
  id: v.string(),
  instanceId: v.nullable(v.string()),
  clientId: v.string(),
  host: v.string(),
  /** The type of its group, or `classic` during a migration. Null if the broker does not tell. */
  protocol: v.nullable(v.string()),
  /** Null in a classic group. A static member that has stopped and keeps its place has -2. */
  epoch: figure,
  /** Only consumer and share groups tell it. */
  subscription: v.nullable(v.object({ topics: v.array(v.string()), regex: v.nullable(v.string()) })),
  /** In a streams group, the partitions that its active tasks read. */
  assignment: v.array(topicPartitions),
  /** What the broker wants it to have. Null in classic and share groups. */
  target: v.nullable(v.array(topicPartitions)),
  /** Null unless its group is a streams group. `endpoint` is its `application.server`. */
  streams: v.nullable(v.object({ processId: v.string(), endpoint: v.nullable(v.string()), tasks, targetTasks: tasks })),
});
export type GroupMember = v.InferOutput<typeof groupMember>;

/**
 * What only the leader of a partition knows of a share group. A leader of Apache Kafka tells none of it. While a partition is
 * not in use, only `inFlight` is known.
 */
const shareFigures = v.object({
  /** Records that members hold. */
  inFlight: figure,
  /** Records that were found to be delayed, or are in back-off. */
  waiting: figure,
  /** Records whose dead letters are not written yet. */
  pendingLetters: figure,
  /** Since the partition has come into use at its leader. */
  redeliveries: figure,
});
export type ShareFigures = v.InferOutput<typeof shareFigures>;

const partitionLag = v.object({
  topic: v.string(),
  partition: v.number(),
  /**
   * Text, because a client may commit any 64-bit number. Null if the partition is assigned, but has no offset yet. For a share
   * group, its start offset.
   */
  committed: v.nullable(v.string()),
  startOffset: figure,
  endOffset: figure,
  lagRecords: figure,
  /** The age of the first unread record. */
  lagSeconds: figure,
  /** Null in a share group, whose members read a partition together. */
  memberId: v.nullable(v.string()),
  /** Only a share group has these. */
  ...v.partial(shareFigures).entries,
});
export type PartitionLag = v.InferOutput<typeof partitionLag>;

/** The input of `GET /group` and `DELETE /group`, and the output of the latter. */
export const groupId = v.object({ id: v.string() });

/** `GET /group?id=` */
export const groupDetail = v.object({
  ...listedGroup.entries,
  assignor: v.string(),
  /** Rises whenever the group needs a new target. Null in a classic group. */
  epoch: figure,
  /** The epoch for which the broker has computed the targets of the members. */
  targetEpoch: figure,
  /** Empty unless this is a streams group. */
  subtopologies: v.array(subtopology),
  members: v.array(groupMember),
  partitions: v.array(partitionLag),
  /** The sum over the partitions whose lag is known, or null if there are none. */
  lagRecords: figure,
  /** The maximum over the partitions. */
  lagSeconds: figure,
  /** Only a share group has these sums. They are null unless all leaders have told their part. */
  ...v.partial(shareFigures).entries,
  missing: v.array(missingNode),
});
export type GroupDetail = v.InferOutput<typeof groupDetail>;

/** `GET /group/configs?id=` */
export const groupConfigs = v.object({ id: v.string(), configs: v.array(configEntry) });
export type GroupConfigs = v.InferOutput<typeof groupConfigs>;

/** `POST /group/reset-plan`, which changes nothing and returns a `ResetPlan`. */
export const resetRequest = v.object({
  id: v.string(),
  to: v.variant('kind', [
    v.strictObject({ kind: v.picklist(['earliest', 'latest']) }),
    v.strictObject({ kind: v.literal('time'), timeMs: moment }),
    v.strictObject({ kind: v.literal('offset'), offset: position }),
    v.strictObject({ kind: v.literal('shift'), by: v.pipe(v.number(), v.safeInteger()) }),
    v.strictObject({ kind: v.literal('group'), id: v.string() }),
  ]),
  /**
   * If left out, the partitions in which the group has offsets, or the group that is copied. `earliest`, `latest`, `time`
   * and `offset` also take the other partitions of those topics.
   */
  topics: v.optional(v.array(v.strictObject({ topic: v.string(), partitions: v.optional(v.array(index)) }))),
});
export type ResetRequest = v.InferOutput<typeof resetRequest>;

const newOffset = v.object({
  topic: v.string(),
  /** If given, no offset is set unless the topic still has this id. */
  topicId: v.optional(v.string()),
  partition: index,
  offset: position,
  /** The epoch that the plan has for `offset`, or -1. If it shows that the log was cut since, no offset is set. */
  leaderEpoch: v.optional(epoch),
});

export const resetPlan = v.object({
  id: v.string(),
  /** The plan can be applied only while the group has no members. */
  members: v.number(),
  offsets: v.array(
    v.object({
      ...newOffset.entries,
      committed: v.nullable(v.string()),
      startOffset: v.number(),
      endOffset: v.number(),
      /** Why `offset` is not what was asked for, or `committed` not what is stored. */
      note: v.nullable(v.string()),
    }),
  ),
  warnings: v.array(v.string()),
});
export type ResetPlan = v.InferOutput<typeof resetPlan>;

/** The input of `PUT /group/offsets`. The `offsets` of a `ResetPlan` fit. */
export const groupOffsets = v.object({ id: v.string(), offsets: v.pipe(v.array(newOffset), v.nonEmpty()) });
export type GroupOffsets = v.InferOutput<typeof groupOffsets>;

/** The output of `PUT /group/offsets`. */
export const changedOffsets = v.object({ ...groupOffsets.entries, warnings: v.array(v.string()) });
