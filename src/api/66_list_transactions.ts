import { Call } from '../calls/table.ts';
import { TRANSACTIONS_TOPIC } from '../metadata/topic_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { listTransactionsRequest, listTransactionsResponse } from '../protocol/schema/66_list_transactions.ts';
import { Operation, Resource } from '../security/authorizer/operations.ts';
import { replicaState, RowPlacement } from '../shared-memory/partition_table.ts';
import { askAllShards, awaitsCoordinator } from './coordinator_request.ts';
import { denial, may, mayOnCluster } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

/**
 * ListTransactions (66), versions 0 to 2: KIP-664, KIP-994 the filter by duration, KIP-1152 the filter by a pattern.
 *
 * Asks every shard for the transactional ids that it coordinates, and waits for all shards. If one of them rejects the
 * request, nothing is listed.
 *
 * Leaves out the transactional ids that the client may not describe. But a client that asks by producer id and may write
 * markers gets an error, because it would abort the transaction of such an id as one that hangs.
 *
 *     served by  the transactions' coordinators, gathered
 *     bound      64 MiB for the response
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE INVALID_REGULAR_EXPRESSION
 *                TRANSACTIONAL_ID_AUTHORIZATION_FAILED
 */
export const listTransactionsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const { apiVersion } = request;
    const body = codecOf(listTransactionsRequest).decode(host.body(request), apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed ListTransactions request');
    // `find-hanging` asks by producer id, and advises aborting whatever is not listed, even if it is committed.
    if (body.producerIdFilters.length > 0 && lacksCoordinator(host)) {
      codecOf(listTransactionsResponse).encode(host.beginResponse(request), apiVersion, UNAVAILABLE);
      return host.complete(request);
    }
    const isLoading = awaitsCoordinator(TRANSACTIONS_TOPIC, host);
    askAllShards(request, host, Call.ListTransactions, body, (lists) => {
      const codes = lists.map((list) => list?.errorCode ?? ErrorCode.COORDINATOR_NOT_AVAILABLE);
      if (isLoading) codes.push(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
      const found = lists.flatMap((list) => list?.transactionStates ?? []);
      const { visible = [], hidden = [] } = Object.groupBy(found, ({ transactionalId: id }) =>
        may(request, host, Operation.Describe, Resource.TransactionalId, id) ? 'visible' : 'hidden',
      );
      const hidesOwner = body.producerIdFilters.length > 0 && hidden.length > 0;
      if (hidesOwner && MARKER_RIGHTS.some((operation) => mayOnCluster(request, host, operation))) {
        codes.push(denial(request, host, Operation.Describe, Resource.TransactionalId, hidden[0]!.transactionalId));
      }
      const errorCode = codes.find((code) => code !== ErrorCode.NONE) ?? ErrorCode.NONE;
      const complete = errorCode === ErrorCode.NONE ? lists : [];
      codecOf(listTransactionsResponse).encode(host.beginResponse(request), apiVersion, {
        errorCode,
        // All shards know the same states.
        unknownStateFilters: complete[0]?.unknownStateFilters ?? [],
        transactionStates: errorCode === ErrorCode.NONE ? visible : [],
      });
    });
  },
};

/** Whether a partition has no leader, or this node is its leader in name only, for example because the log is offline. */
function lacksCoordinator({ image, columns, table, node }: ApiHost): boolean {
  const placement = new RowPlacement();
  const isLed = (slot: number): boolean => {
    const leader = columns.leaderOf(slot);
    if (leader !== node.nodeId) return leader >= 0;
    return table.placement(slot, placement) && placement.state === replicaState.leader;
  };
  return image.topicByName(TRANSACTIONS_TOPIC)?.slots.some((slot) => slot >= 0 && !isLed(slot)) === true;
}

const MARKER_RIGHTS = [Operation.Alter, Operation.ClusterAction];
const UNAVAILABLE = {
  errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
  unknownStateFilters: [],
  transactionStates: [],
};
