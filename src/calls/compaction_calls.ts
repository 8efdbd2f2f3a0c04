import {
  array,
  bigInt64,
  bool,
  float64,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
  type Decoded,
} from '../protocol/schema_language.ts';

/*
 * The messages of the calls by which control has logs compacted:
 *
 *     control ─ FindCompaction ────► every shard: its dirtiest log
 *             ─ PlanCompaction ────► the owner of the dirtiest one: what to compact
 *             ─ task ──────────────► background thread
 *             ─ ReplaceSegments ───► the owner: the new segments take the place of the old ones
 *          or ─ AbandonCompaction ─► the owner: nothing is replaced
 */

/** What the log and the stall say after a compaction that would fail again. */
export const CANNOT_COMPACT =
  'a log cannot be compacted before it is repaired, the configs of its topic change or the node restarts';

export const findRequest = message('FindCompactionRequest', { versions: '0', fields: {} });
/** The dirtiest log of a shard that is due. `slot` is -1 if there is none. A log that lets others go first states 0. */
export const findResponse = message('FindCompactionResponse', {
  versions: '0',
  fields: { slot: int32(), rowEpoch: int32(), dirtyRatio: float64() },
});
export type FoundLog = Decoded<typeof findResponse>;

export const planRequest = message('PlanCompactionRequest', { versions: '0', fields: {} });
/** `plan` is null if the log is no longer there or no longer due. */
export const planResponse = message('PlanCompactionResponse', {
  versions: '0',
  fields: {
    logDirectory: int32(),
    plan: struct(
      {
        directory: string(),
        segments: array({ baseOffset: int64(), nextOffset: int64(), bytes: int64() }),
        logStartOffset: int64(),
        firstDirtyOffset: int64(),
        endOffset: int64(),
        transactionIndexes: array({ baseOffset: int64(), entries: int32(), crc: int64() }),
        lastProducerBatches: array({ producerId: bigInt64(), lastOffset: int64(), epoch: int16() }),
        limits: struct({ segmentBytes: int64(), segmentIndexBytes: int64(), indexIntervalBytes: int64() }),
        deleteRetentionMs: float64(),
        keepsDeletions: bool(),
        latestLeaderEpoch: int32(),
        unpacking: struct({ recordBytesMax: int32(), batchBytesMax: int32() }),
      },
      { nullable: '0+' },
    ),
  },
});

/** The result of the background task, see `CompactionResult`. */
export const replaceRequest = message('ReplaceSegmentsRequest', {
  versions: '0',
  fields: { replaced: array({ old: array(int64()) }), cleanedTo: int64() },
});
/** `isReplaced` is false if the log has changed since it was planned, or is gone, or after an error. */
export const replaceResponse = message('ReplaceSegmentsResponse', {
  versions: '0',
  fields: { isReplaced: bool() },
});
export type ReplaceRequest = Decoded<typeof replaceRequest>;

/**
 * If `isHopeless` is true, another attempt would fail as well. The owner then leaves this log alone until the configs
 * of its topic change or the node starts again. `damagedSegment` is the segment in which damage was found, or -1. The
 * owner has it repaired, and then the log is compacted after all. `why` is empty if nothing is wrong.
 */
export const abandonRequest = message('AbandonCompactionRequest', {
  versions: '0',
  fields: { isHopeless: bool(), damagedSegment: int64(), why: string() },
});
/**
 * `isAsPlanned` is false if the log has changed since it was planned, or is gone. Why the task failed is then
 * irrelevant.
 */
export const abandonResponse = message('AbandonCompactionResponse', { versions: '0', fields: { isAsPlanned: bool() } });
