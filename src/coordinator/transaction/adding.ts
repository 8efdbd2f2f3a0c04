import type { TopicPartitions } from '../../partition/transaction_verifier.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import {
  answer,
  BUMPING_VERSION,
  changed,
  hasMissedNewId,
  interim,
  isPrepared,
  MARKER_EPOCH,
  WAIT,
  write,
  type Circumstances,
  type Decision,
  type Producer,
  type Transaction,
} from './transaction.ts';

export interface Addition extends Producer {
  readonly topics: readonly TopicPartitions[];
  /** The transaction version that the client speaks. */
  readonly version: number;
}

/** Decides AddPartitionsToTxn and AddOffsetsToTxn. The first addition begins a transaction. */
export function decideAdd(current: Transaction | undefined, request: Addition, { now }: Circumstances): Decision {
  // The producer may already use the id that it gets when the last transaction is complete.
  if (current !== undefined && isPrepared(current)) return WAIT;
  const errorCode = checkProducer(current, request);
  if (current === undefined || errorCode !== ErrorCode.NONE) return answer(errorCode);
  const isOngoing = current.phase === 'Ongoing';
  if (isOngoing && current.partitions.hasAll(request.topics)) {
    // Before version 2, the request may belong to a later transaction of the same epoch, which only a successor can know.
    return request.version < BUMPING_VERSION ? answer(ErrorCode.NONE) : interim(ErrorCode.NONE);
  }
  // No higher epoch would be left for the markers.
  if (!isOngoing && current.producerEpoch === MARKER_EPOCH) return answer(ErrorCode.PRODUCER_FENCED);
  return write(
    changed(current, now, {
      phase: 'Ongoing',
      partitions: current.partitions.with(request.topics),
      version: request.version,
      started: isOngoing ? current.started : now,
    }),
  );
}

/** Decides a verification (KIP-890) up to its partitions. After NONE, those in `current.partitions` are verified. */
export function decideVerify(current: Transaction | undefined, request: Addition): Decision {
  const errorCode = checkProducer(current, request);
  if (current === undefined || errorCode !== ErrorCode.NONE) return answer(errorCode);
  if (isPrepared(current)) return interim(ErrorCode.CONCURRENT_TRANSACTIONS);
  // The caller rejects a missing partition, and that is a final answer.
  return current.partitions.hasAll(request.topics) ? interim(ErrorCode.NONE) : answer(ErrorCode.NONE);
}

function checkProducer(current: Transaction | undefined, producer: Producer): ErrorCode {
  const { producerId, producerEpoch } = producer;
  // After a timeout in the last epoch, the producer can still abort and learn its new id. A wrong id would be fatal for it.
  if (current !== undefined && hasMissedNewId(current, producer)) return ErrorCode.PRODUCER_FENCED;
  if (current?.producerId !== producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING;
  return current.producerEpoch === producerEpoch ? ErrorCode.NONE : ErrorCode.PRODUCER_FENCED;
}
