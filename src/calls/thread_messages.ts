/**
 * Messages between threads, sent through rings. Fields are 32-bit words in the machine's byte order; 64-bit values are
 * (high, low). Every message but `MESSAGE_PIECE` and `LATE_OUTCOME` is a request with exactly one answer, for which
 * space is reserved in advance.
 */

/** From a shard to the owner of a partition: append one partition's records, which are in the sender's arena. */
export const APPEND = 1;
/** A piece of a call or of its answer, in either direction (`thread_calls.ts`). Has no answer of its own. */
export const MESSAGE_PIECE = 2;
/** From control to a shard: listen on one of the configured listeners. */
export const LISTEN = 3;
/** From control to a shard: enter the given phase of the stop. Answered when the phase is complete. */
export const STOP = 4;

/**
 * From the owner of a partition to a shard: the outcome of an append that was answered with `OUTCOME_FOLLOWS`. Has no
 * answer.
 */
export const LATE_OUTCOME = 5;

export const APPEND_REQUEST = {
  slot: 0,
  rowEpoch: 4,
  /** Where the records are in the sender's arena. */
  place: 8,
  length: 12,
  acks: 16,
  /** An `AppendOrigin`. */
  origin: 20,
  bytes: 24,
} as const;

/** Begins with the fields of `APPEND_REQUEST`. Sent instead for a client with a quota of request time: its `Payer`. */
export const PAID_APPEND_REQUEST = { set: 24, tag: 28, amountPerMs: 32, usedMsMax: 40, bytes: 48 } as const;

export const APPEND_ANSWER = {
  errorCode: 0,
  baseOffsetHigh: 4,
  baseOffsetLow: 8,
  logAppendTimeHigh: 12,
  logAppendTimeLow: 16,
  logStartOffsetHigh: 20,
  logStartOffsetLow: 24,
  /** Position of the list of refused records in the sender's arena; -1 if there is no list. */
  recordErrorsAt: 28,
  bytes: 32,
} as const;

/**
 * `errorCode` of an append that has to wait long for other replicas. The sender may reuse its memory. Such an append must
 * not occupy the space for an answer, because the other appends need it. `baseOffsetLow` is the number that
 * `LATE_OUTCOME` will have.
 */
export const OUTCOME_FOLLOWS = -2;

/** Begins with the fields of `APPEND_ANSWER`. */
export const LATE_OUTCOME_MESSAGE = { number: APPEND_ANSWER.bytes, bytes: APPEND_ANSWER.bytes + 8 } as const;

export const LISTEN_REQUEST = { listener: 0, port: 4, bytes: 8 } as const;
/** `port` is the bound port, or -1 if the shard could not listen and has logged why. */
export const LISTEN_ANSWER = { port: 0, bytes: 8 } as const;

export const STOP_REQUEST = { phase: 0, bytes: 8 } as const;
export const STOP_ANSWER = { bytes: 8 } as const;

/** Phases of an orderly stop, in order. First phase: accept no more connections. */
export const STOP_ACCEPTING = 1;
/** Stop reading, execute and answer what was received, and answer parked fetches early. */
export const STOP_DRAIN = 2;
/** Flush and close the logs. */
export const STOP_CLOSE = 3;
