import { fitsWhenEncoded } from '../record_text.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { EncodedCall } from '../../calls/call_kind.ts';
import { Call } from '../../calls/table.ts';
import { isCoordinatorTopic, OFFSETS_TOPIC } from '../../metadata/topic_image.ts';
import { ADD_OF_BROKERS_FROM, type ErrorOf, topicResultsOf } from '../../partition/transaction_verifier.ts';
import { coordinatorPartition } from '../../protocol/coordinator_partition.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { AddPartitionsToTxnRequest } from '../../protocol/schema/24_add_partitions_to_txn.ts';
import type { Fields } from '../../protocol/schema_language.ts';
import { coordinatorApi, type CoordinatorApi, type DecodedApi } from '../coordinator_kind.ts';
import { decideAdd, decideVerify } from './adding.ts';
import { decideEnd, producerAfter } from './ending.ts';
import { decideInit } from './initializing.ts';
import { ProducerReport } from './producer_report.ts';
import { BUMPING_VERSION, NO_EPOCH, NO_PRODUCER_ID, type Producer } from './transaction.ts';
import type { TransactionCoordinator } from './transaction_coordinator.ts';
import type { TransactionHost } from './transaction_host.ts';

type Api = CoordinatorApi<TransactionCoordinator>;

/** Returns the APIs of a transaction coordinator. They check requests, and translate between versions and the rules. */
export function transactionApis(host: TransactionHost): readonly Api[] {
  const report = new ProducerReport(host);
  return [
    initProducerId(host, report),
    addPartitions(host, report),
    addOffsets(host, report),
    endTxn(report),
    describe,
  ];
}

function initProducerId({ config, kernels }: TransactionHost, report: ProducerReport): Api {
  return transactionApi(Call.InitProducerId, {
    execute(body, client, coordinator, answer) {
      const { transactionalId: id, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = body;
      const isNew = producerId === NO_PRODUCER_ID;
      if (id === null || id === '' || !fitsWhenEncoded(id, kernels) || isNew !== (producerEpoch === NO_EPOCH)) {
        return answer(withProducer(ErrorCode.INVALID_REQUEST));
      }
      if (timeoutMs <= 0 || timeoutMs > config.timeoutMsMax) {
        report.badTimeout(id, client, timeoutMs);
        return answer(withProducer(ErrorCode.INVALID_TRANSACTION_TIMEOUT));
      }
      const claim = isNew ? null : { producerId, producerEpoch };
      let metOngoing = false;
      coordinator.execute(
        id,
        (current, at) => {
          metOngoing ||= current?.phase === 'Ongoing';
          const knowsAllEpochs = current !== undefined && coordinator.store.firstEpochOf(current) !== undefined;
          return decideInit(current, { timeoutMs, claim, knowsAllEpochs }, at);
        },
        (errorCode, state) => {
          // The abort is stored also if its markers take too long for this request.
          const hasAborted =
            metOngoing && (errorCode === ErrorCode.NONE || errorCode === ErrorCode.CONCURRENT_TRANSACTIONS);
          if (isNew && hasAborted) report.tookOver(id, client);
          report.answered(id, client, errorCode);
          answer(withProducer(knownError(errorCode, client.apiVersion >= FENCED_FROM.initProducerId), state));
        },
      );
    },
    rejection: (_body, errorCode) => withProducer(errorCode),
  });
}

/** Clients send versions up to 3. Brokers send the later ones, of which the receiving shard passes on one transaction at a time. */
function addPartitions({ partitionCount, topicId }: TransactionHost, report: ProducerReport): Api {
  return transactionApi(Call.AddPartitionsToTxn, {
    waitsDecoded: true,
    execute(body, client, coordinator, answer) {
      const { transactionalId: id, producerId, producerEpoch, topics, verifyOnly } = transactionIn(body);
      const isFromBroker = client.apiVersion >= ADD_OF_BROKERS_FROM;
      const knowsFenced = client.apiVersion >= FENCED_FROM.addPartitions;
      const respond = (errorOf: ErrorOf): void => answer(withResults(body, errorOf));
      const check: ErrorOf = (name, partition) => {
        if (!isFromBroker && isCoordinatorTopic(name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
        return partition >= 0 && partition < partitionCount(name)
          ? ErrorCode.NONE
          : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      };
      if (
        topics.some(({ name, partitions }) => partitions.some((partition) => check(name, partition) !== ErrorCode.NONE))
      ) {
        return respond((name, partition) => check(name, partition) || ErrorCode.OPERATION_NOT_ATTEMPTED);
      }
      const recreated = topics.find((topic) => topic.topicId !== ZERO_UUID && topic.topicId !== topicId(topic.name));
      if (recreated !== undefined) {
        return respond((name) =>
          name === recreated.name ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.OPERATION_NOT_ATTEMPTED,
        );
      }
      if (id === '') return respond(() => ErrorCode.INVALID_REQUEST);
      const request = { producerId, producerEpoch, topics, version: isFromBroker ? BUMPING_VERSION : 0 };
      coordinator.execute(
        id,
        (current, at) => (verifyOnly ? decideVerify(current, request) : decideAdd(current, request, at)),
        (decided, state) => {
          const errorCode = fencingReplaced(coordinator, request, decided, state);
          if (isFromBroker) report.answeredLeader(id, errorCode);
          else report.answered(id, client, errorCode);
          respond((name, partition) => {
            if (errorCode !== ErrorCode.NONE || !verifyOnly) return knownError(errorCode, knowsFenced);
            return state!.partitions.has(name, partition) ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE;
          });
        },
      );
    },
    rejection: (body, errorCode) => withResults(body, () => errorCode),
  });
}

function addOffsets({ partitionCount, offsetsPartitions }: TransactionHost, report: ProducerReport): Api {
  return transactionApi(Call.AddOffsetsToTxn, {
    execute({ transactionalId: id, producerId, producerEpoch, groupId }, client, coordinator, answer) {
      if (id === '') return answer({ errorCode: ErrorCode.INVALID_REQUEST });
      const partition = coordinatorPartition(groupId, partitionCount(OFFSETS_TOPIC) || offsetsPartitions);
      const request = {
        producerId,
        producerEpoch,
        topics: [{ name: OFFSETS_TOPIC, partitions: [partition] }],
        version: 0,
      };
      coordinator.execute(
        id,
        (current, at) => decideAdd(current, request, at),
        (decided, state) => {
          const errorCode = fencingReplaced(coordinator, request, decided, state);
          report.answered(id, client, errorCode);
          answer({ errorCode: knownError(errorCode, client.apiVersion >= FENCED_FROM.addOffsets) });
        },
      );
    },
    rejection: (_body, errorCode) => ({ errorCode }),
  });
}

function endTxn(report: ProducerReport): Api {
  return transactionApi(Call.EndTxn, {
    execute({ transactionalId: id, producerId, producerEpoch, committed }, client, coordinator, answer) {
      if (id === '') return answer(withProducer(ErrorCode.INVALID_REQUEST));
      const version = client.apiVersion >= END_BUMPS_FROM ? BUMPING_VERSION : 0;
      const knowsFenced = client.apiVersion >= FENCED_FROM.endTxn;
      const arrivalMs = client.identity?.arrivalMs ?? Infinity;
      const request = { producerId, producerEpoch, isCommit: committed, version, arrivalMs, clientId: client.clientId };
      coordinator.execute(
        id,
        (current, at) => decideEnd(current, request, at),
        (decided, state) => {
          const errorCode = fencingReplaced(coordinator, request, decided, state);
          report.answered(id, client, errorCode);
          answer(withProducer(knownError(errorCode, knowsFenced), state && producerAfter(state)));
        },
      );
    },
    rejection: (_body, errorCode) => withProducer(errorCode),
  });
}

/** The receiving shard asks for one id at a time. */
const describe = transactionApi(Call.DescribeTransactions, {
  execute({ transactionalIds: [id = ''] }, _client, { store, open }, answer) {
    const state = store.committed(id);
    if (state === undefined) {
      return answer(undescribed(id, id === '' ? ErrorCode.INVALID_REQUEST : ErrorCode.TRANSACTIONAL_ID_NOT_FOUND));
    }
    const described = {
      errorCode: ErrorCode.NONE,
      transactionalId: id,
      transactionState: state.phase,
      transactionTimeoutMs: state.timeoutMs,
      transactionStartTimeMs: state.started.wallMs,
      producerId: state.producerId,
      producerEpoch: state.producerEpoch,
      topics: open.unmarked(id, state).map(({ name, partitions }) => ({ topic: name, partitions })),
    };
    answer({ transactionStates: [described] });
  },
  rejection: ({ transactionalIds: [id = ''] }, errorCode) => undescribed(id, errorCode),
});

function transactionApi<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  api: DecodedApi<TransactionCoordinator, Q, R>,
): Api {
  return coordinatorApi(kind, api);
}

/**
 * Turns INVALID_PRODUCER_ID_MAPPING into PRODUCER_FENCED if the producer's id was replaced (see `decideInit`). Clients expect
 * that error after a takeover, and Flink fails with the other one when it repeats the commits of its checkpoint at a restore.
 * No record keeps the former ids. So an id counts as replaced if its epoch is lower than the new id's first one, or if its
 * epochs had nearly run out.
 */
function fencingReplaced(
  { store }: TransactionCoordinator,
  producer: Producer,
  errorCode: ErrorCode,
  state?: Producer,
): ErrorCode {
  if (errorCode !== ErrorCode.INVALID_PRODUCER_ID_MAPPING || state === undefined) return errorCode;
  const isReplaced = producer.producerEpoch < (store.firstEpochOf(state) ?? state.producerEpoch);
  return isReplaced || producer.producerEpoch >= LATE_EPOCHS_FROM ? ErrorCode.PRODUCER_FENCED : errorCode;
}

/** Old versions call a fenced producer's error INVALID_PRODUCER_EPOCH. */
function knownError(errorCode: ErrorCode, knowsFenced: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !knowsFenced ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode;
}

/** Returns a response to InitProducerId or EndTxn. */
function withProducer(errorCode: ErrorCode, producer?: Producer) {
  const { producerId, producerEpoch } = errorCode === ErrorCode.NONE ? producer! : NO_PRODUCER;
  return { errorCode, producerId, producerEpoch };
}

function transactionIn(body: AddPartitionsToTxnRequest): AddPartitionsToTxnRequest['transactions'][number] {
  return (
    body.transactions[0] ?? {
      transactionalId: body.v3AndBelowTransactionalId,
      producerId: body.v3AndBelowProducerId,
      producerEpoch: body.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: body.v3AndBelowTopics,
    }
  );
}

function withResults(body: AddPartitionsToTxnRequest, errorOf: ErrorOf) {
  return {
    errorCode: ErrorCode.NONE,
    resultsByTransaction: body.transactions.map(({ transactionalId, topics }) => ({
      transactionalId,
      topicResults: topicResultsOf(topics, errorOf),
    })),
    resultsByTopicV3AndBelow: topicResultsOf(body.v3AndBelowTopics, errorOf),
  };
}

function undescribed(transactionalId: string, errorCode: ErrorCode) {
  const nothing = {
    transactionState: '',
    transactionTimeoutMs: 0,
    transactionStartTimeMs: 0,
    producerId: 0n,
    producerEpoch: 0,
  };
  return { transactionStates: [{ errorCode, transactionalId, ...nothing, topics: [] }] };
}

/** The first version of each API whose clients know PRODUCER_FENCED (KIP-588). */
const FENCED_FROM = { initProducerId: 4, addPartitions: 2, addOffsets: 2, endTxn: 2 } as const;
/** From this version on, EndTxn raises the producer's epoch (KIP-890). */
const END_BUMPS_FROM = 5;
/**
 * An id is replaced when its epochs run out. A Flink job that keeps failing before its next checkpoint uses an epoch for each start,
 * so the commit that it repeats can be from well before the last epoch. The margin is an estimate.
 */
const LATE_EPOCHS_FROM = 32_000;
const NO_PRODUCER: Producer = { producerId: NO_PRODUCER_ID, producerEpoch: NO_EPOCH };
