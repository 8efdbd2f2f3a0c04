import { RecordErrors } from '../partition/record_errors.ts';
import { CurrentLeader } from './current_leaders.ts';
import { EarlyBatches } from './produce/early_batches.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { NewPartitions } from './new_partitions.ts';
import { OpenTransactionCache } from './produce/open_transaction_cache.ts';
import { ProduceDistribution } from './produce/produce_distribution.ts';
import { completeProduce, noteOutcome, noteRecordErrors } from './produce/produce_outcomes.ts';
import type { ProduceVerification } from './produce/produce_verification.ts';
import { RejectionLog } from './produce/rejection_log.ts';
import type { Request } from './request.ts';

/**
 * Produce (0), versions 3 to 13: batches of magic 2 only (KIP-98), topic ids from version 13 on (KIP-516).
 *
 * Runs on the receiving shard, which checks compressed batches and hands each partition's records to the shard that
 * owns the partition (`produce/`). Waits until they are written and, with acks=all, until the high watermark has
 * passed them. Requests of a connection overlap only if all of them are Produce. A batch for a new partition
 * waits until its log is open (`NewPartitions`).
 *
 * The response is written at once as a template, in the order of the request. The outcome of each partition is patched
 * in when it arrives. Errors of single records (KIP-467) and current leaders (KIP-951) are inserted when all outcomes
 * are there. A producer that writes to a nearly full log directory is throttled (KIP-219): its response leaves at once
 * and states the throttle time, and its connection is not read until that time has passed.
 *
 * Transactional batches are verified first (KIP-890). From version 12 on, that adds their partitions to the
 * transaction.
 *
 * A request needs the permission for its transactional id if one of its batches is transactional, whatever its other
 * fields say.
 *
 *     served by  the owners of the partitions, gathered
 *     bound      max.message.bytes for each batch; 256 MiB for its decompressed records, and 32 times the size of
 *                the request more for those of all batches; 2 minutes of waiting for followers
 *     errors     UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR UNKNOWN_TOPIC_ID
 *                INVALID_TOPIC_EXCEPTION INVALID_REQUIRED_ACKS NOT_ENOUGH_REPLICAS REQUEST_TIMED_OUT CORRUPT_MESSAGE
 *                INVALID_RECORD INVALID_TIMESTAMP MESSAGE_TOO_LARGE RECORD_LIST_TOO_LARGE UNSUPPORTED_COMPRESSION_TYPE
 *                OUT_OF_ORDER_SEQUENCE_NUMBER DUPLICATE_SEQUENCE_NUMBER INVALID_PRODUCER_EPOCH INVALID_TXN_STATE
 *                TRANSACTIONAL_ID_AUTHORIZATION_FAILED INVALID_PRODUCER_ID_MAPPING CONCURRENT_TRANSACTIONS
 *                TRANSACTION_ABORTABLE INVALID_REQUEST TOPIC_AUTHORIZATION_FAILED
 */
export class ProduceHandler implements ApiHandler {
  readonly #recordErrors = new RecordErrors();
  readonly #shared = {
    rejections: new RejectionLog(),
    earlyBatches: new EarlyBatches(),
    newPartitions: new NewPartitions(LOG_WAIT_MS_MAX),
    openTransactions: new OpenTransactionCache(),
    leader: new CurrentLeader(),
    verifications: new Map<Request, ProduceVerification>(),
  };
  /** Reused for each request. A request that pauses keeps this object, and the next request gets a new one. */
  #distribution: ProduceDistribution | null = null;

  handle(request: Request, host: ApiHost): void {
    if ((this.#distribution ??= new ProduceDistribution(host, this.#shared)).begin(request)) return;
    this.#distribution = null;
    host.pause(request);
  }

  /** Takes the outcome of one partition, whichever thread sends it. */
  appended(
    request: Request,
    host: ApiHost,
    at: number,
    errorCode: number,
    baseOffset: number,
    logAppendTimeMs: number,
    logStartOffset: number,
    recordErrorsAt: number,
  ): void {
    request.parts--;
    if (request.done) return;
    if (recordErrorsAt >= 0) {
      // The partition's owner has put the errors of single records into the memory of the batch.
      this.#recordErrors.take(host.arenaView, recordErrorsAt);
      noteRecordErrors(request, host, at, errorCode, this.#recordErrors);
    }
    noteOutcome(request, at, errorCode, baseOffset, logAppendTimeMs, logStartOffset);
    if (request.parts === 0) completeProduce(request, host);
  }

  /** Partitions without an outcome by now keep REQUEST_TIMED_OUT. Their records may still be written. */
  expire(request: Request, host: ApiHost): void {
    const verification = this.#shared.verifications.get(request);
    if (verification === undefined) completeProduce(request, host);
    else verification.giveUp();
  }

  /** Lets the requests that wait for a verification go on without it, for the stop of the node. */
  giveUpVerifications(): void {
    for (const verification of this.#shared.verifications.values()) verification.giveUp();
  }
}

/**
 * Nearly as long as clients wait, because a rejection can lose records: with acks=0, and in kafkajs, which spreads them anew
 * under the same sequence numbers. `EarlyBatches` must remember a rejection for longer.
 */
const LOG_WAIT_MS_MAX = 25_000;
