import * as v from 'valibot';

import { epoch, index, missingNode, moment, position, wholeNumber } from './common.ts';
import { configEntry } from './configs.ts';

export const topicName = v.pipe(v.string(), v.minLength(1), v.maxLength(249));
export const replicationFactor = wholeNumber(1, 2 ** 15 - 1);
const partitionCount = v.pipe(index, v.minValue(1));

export const topicPartition = v.object({ topic: topicName, partition: index });
export type TopicPartition = v.InferOutput<typeof topicPartition>;

/** `GET /topics/:topic` */
export const topicDescription = v.object({
  name: v.string(),
  topicId: v.string(),
  isInternal: v.boolean(),
  replicationFactor: v.number(),
  partitions: v.array(
    v.object({
      partition: v.number(),
      leader: v.nullable(v.number()),
      replicas: v.array(v.number()),
      isr: v.array(v.number()),
      startOffset: v.nullable(v.number()),
      endOffset: v.nullable(v.number()),
      /** Of the leader's replica. Null also for a user who may not describe the cluster. */
      sizeBytes: v.nullable(v.number()),
    }),
  ),
  /** Null for a user who may not see them. */
  configs: v.nullable(v.array(configEntry)),
  missing: v.array(missingNode),
});
export type TopicDescription = v.InferOutput<typeof topicDescription>;

/** Names the topic of a change. With its id, the change fails if the topic was deleted and created again. */
export const seenTopic = v.object({ topic: topicName, topicId: v.optional(v.pipe(v.string(), v.nonEmpty())) });
export type SeenTopic = v.InferOutput<typeof seenTopic>;

/** The body of `POST /topics`. The cluster's defaults apply to what is left out. */
export const newTopic = v.object({
  name: topicName,
  partitions: v.optional(partitionCount),
  replicationFactor: v.optional(replicationFactor),
  configs: v.optional(v.record(v.string(), v.string())),
  dryRun: v.optional(v.boolean()),
});
export type NewTopic = v.InferOutput<typeof newTopic>;

export const createdTopic = v.object({
  name: v.string(),
  partitions: v.nullable(v.number()),
  replicationFactor: v.nullable(v.number()),
  dryRun: v.boolean(),
  warnings: v.array(v.string()),
});
export type CreatedTopic = v.InferOutput<typeof createdTopic>;

/** The result of `POST /topics/:topic/partitions`, and its input without `topicId`. `count` includes the present partitions. */
export const newPartitions = v.object({ topic: topicName, count: partitionCount, dryRun: v.optional(v.boolean()) });
export type NewPartitions = v.InferOutput<typeof newPartitions>;

/** `POST /topics/:topic/records-delete`. `DELETE /topics/:topic` deletes the topic itself, and returns `{topic}`. */
export const recordDeletion = v.object({
  ...seenTopic.entries,
  /** All, if left out. */
  partitions: v.optional(v.array(index)),
  before: v.union([
    v.literal('end'),
    v.strictObject({ offset: position }),
    v.strictObject({ timeMs: moment }),
    // The `partitions` of a dry run.
    v.strictObject({
      plan: v.array(
        v.object({
          partition: index,
          startOffset: v.optional(position),
          newStartOffset: position,
          leaderEpoch: v.optional(epoch),
        }),
      ),
    }),
  ]),
  dryRun: v.optional(v.boolean()),
});
export type RecordDeletion = v.InferOutput<typeof recordDeletion>;

export const deletedRecords = v.object({
  topic: v.string(),
  topicId: v.string(),
  partitions: v.array(
    v.object({
      partition: v.number(),
      startOffset: v.number(),
      newStartOffset: v.number(),
      /** That of the last record to delete, or -1. Nothing is deleted if the leader has lost that record since. */
      leaderEpoch: v.optional(v.number()),
      endOffset: v.number(),
      error: v.nullable(v.string()),
    }),
  ),
  dryRun: v.boolean(),
});
export type DeletedRecords = v.InferOutput<typeof deletedRecords>;
