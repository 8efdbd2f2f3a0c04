import { Call } from '../calls/table.ts';
import { isCoordinatorTopic } from '../metadata/topic_image.ts';
import { ADD_OF_BROKERS_FROM, type ErrorOf, topicResultsOf } from '../partition/transaction_verifier.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
} from '../protocol/schema/24_add_partitions_to_txn.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { askCoordinators, coordinatorHandler } from './coordinator_request.ts';
import { clusterDenial, denial } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

type Result = AddPartitionsToTxnResponse['resultsByTransaction'][number];

/**
 * AddPartitionsToTxn (24), versions 0 to 5: KIP-98, KIP-890 several transactions and verification.
 *
 * Up to version 3 a producer sends it, about its own transaction. Later versions come from the leaders of partitions,
 * and each transaction in them goes to its coordinator.
 *
 * The later versions need only ClusterAction, because the leader has authorized its producer.
 *
 *     served by  the transactions' coordinators, gathered
 *     bound      max.message.bytes of __transaction_state, millrace.transactions.bytes.max
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_REQUEST
 *                INVALID_PRODUCER_ID_MAPPING INVALID_PRODUCER_EPOCH PRODUCER_FENCED CONCURRENT_TRANSACTIONS
 *                UNKNOWN_TOPIC_OR_PARTITION TOPIC_AUTHORIZATION_FAILED OPERATION_NOT_ATTEMPTED TRANSACTION_ABORTABLE
 *                TRANSACTIONAL_ID_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
 */
export const addPartitionsToTxnHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const { apiVersion } = request;
    if (apiVersion < ADD_OF_BROKERS_FROM) return ofProducer.handle(request, host);
    const body = codecOf(addPartitionsToTxnRequest).decode(host.body(request), apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed AddPartitionsToTxn request');
    const errorCode = clusterDenial(request, host, Operation.ClusterAction);
    if (errorCode !== ErrorCode.NONE) {
      codecOf(addPartitionsToTxnResponse).encode(host.beginResponse(request), apiVersion, {
        errorCode,
      });
      return host.complete(request);
    }
    const { transactions } = body;
    askCoordinators(request, host, {
      keys: transactions.map(({ transactionalId }) => transactionalId),
      kind: Call.AddPartitionsToTxn,
      apiVersion,
      deniedAnswerOf: () => null,
      bodyOf: (index) => ({ transactions: [transactions[index]!] }),
      hasDetails: () => true,
      answerOf: (index, response) => response?.resultsByTransaction[0] ?? notAsked(transactions[index]!),
      write: (resultsByTransaction) =>
        codecOf(addPartitionsToTxnResponse).encode(host.beginResponse(request), apiVersion, {
          errorCode: ErrorCode.NONE,
          resultsByTransaction,
        }),
    });
  },
};

function notAsked({ transactionalId, topics }: AddPartitionsToTxnRequest['transactions'][number]): Result {
  return { transactionalId, topicResults: topicResultsOf(topics, () => ErrorCode.COORDINATOR_NOT_AVAILABLE) };
}

const ofProducer = coordinatorHandler(Call.AddPartitionsToTxn, (body, request, host) => {
  const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = body;
  const reject = (errorOf: ErrorOf) => ({
    response: { resultsByTopicV3AndBelow: topicResultsOf(topics, errorOf) },
  });
  const errorCode = denial(request, host, Operation.Write, Resource.TransactionalId, transactionalId);
  if (errorCode !== ErrorCode.NONE) return reject(() => errorCode);
  const isDenied = (name: string): boolean =>
    isCoordinatorTopic(name) || denial(request, host, Operation.Write, Resource.Topic, name) !== ErrorCode.NONE;
  const denied = new Set(
    topics.flatMap(({ name, partitions }) => (partitions.length > 0 && isDenied(name) ? [name] : [])),
  );
  if (denied.size === 0) return null;
  // Either all partitions are added, or none.
  return reject((name, partition) => {
    if (denied.has(name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    const exists = partition >= 0 && partition < (host.image.topicByName(name)?.partitionCount ?? 0);
    return exists ? ErrorCode.OPERATION_NOT_ATTEMPTED : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  });
});
