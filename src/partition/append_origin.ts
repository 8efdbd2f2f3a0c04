/**
 * Who an append comes from. One 32-bit number, so that it fits into the message that carries an append to another shard.
 * A positive number is a guard (`LeaderPartition.beginVerification`): the append comes from a client, and the transaction
 * coordinator has confirmed that the partition is part of its transaction.
 */
export type AppendOrigin = number;

/** A client without a guard. Its transactional batch is accepted only if the transaction is open in the partition. */
export const FROM_CLIENT = 0;
/** Like `FROM_CLIENT`, but the producer's first batch was just rejected. If the log lacks it, no other may begin. */
export const FROM_EARLY_CLIENT = -2;
/** Like `FROM_CLIENT`, but the client can overtake its own batches, and restores their order after a rejection. */
export const FROM_OVERTAKING_CLIENT = -3;
/** A coordinator of this node. Its base sequence is 0 and is not checked. It calls `checkTransactional` itself. */
export const FROM_COORDINATOR = -1;
