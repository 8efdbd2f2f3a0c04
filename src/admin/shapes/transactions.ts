import * as v from 'valibot';

import { index, pageOf } from './common.ts';
import { topicPartitions } from './groups.ts';

/** `GET /transaction`, which returns a `Transaction`. */
export const transactionalId = v.object({ id: v.string() });

/** `POST /transaction/abort`, which returns a `Transaction`. With `startedMs`, it spares a later one of the same id. */
export const transactionAbort = v.object({ ...transactionalId.entries, startedMs: v.optional(v.number()) });

/** An item of `GET /transactions`. */
export const transaction = v.object({
  id: v.string(),
  /** Such as `Ongoing` or `CompleteCommit`. */
  state: v.string(),
  coordinator: v.number(),
  producerId: v.string(),
  producerEpoch: v.number(),
  timeoutMs: v.number(),
  /** Null unless a transaction is open. */
  startedMs: v.nullable(v.number()),
  topics: v.array(topicPartitions),
});
export type Transaction = v.InferOutput<typeof transaction>;

/** `POST /transactions/hanging/abort`, which returns the `HangingTransaction`. */
export const transactionStart = v.object({ topic: v.string(), partition: index, startOffset: v.number() });
export type TransactionStart = v.InferOutput<typeof transactionStart>;

/** An item of `GET /transactions/hanging?olderThanMs=`: it is open in a partition, and no coordinator will end it. */
export const hangingTransaction = v.object({
  ...transactionStart.entries,
  leader: v.number(),
  producerId: v.string(),
  producerEpoch: v.number(),
  coordinatorEpoch: v.number(),
  lastWriteMs: v.number(),
});
export type HangingTransaction = v.InferOutput<typeof hangingTransaction>;

/** `GET /transactions/hanging`. */
export const hangingPage = v.object({
  ...pageOf(hangingTransaction).entries,
  /** The topics that the search has left out, because the user may not read them. */
  unreadableTopics: v.array(v.string()),
});
export type HangingPage = v.InferOutput<typeof hangingPage>;
