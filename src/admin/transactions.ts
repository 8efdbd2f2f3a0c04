import { coordinatorPartition } from '../protocol/coordinator_partition.ts';
import { ErrorCode } from '../protocol/errors.ts';
import {
  initProducerIdRequest,
  initProducerIdResponse,
  type InitProducerIdResponse,
} from '../protocol/schema/22_init_producer_id.ts';
import { endTxnRequest, endTxnResponse } from '../protocol/schema/26_end_txn.ts';
import {
  describeTransactionsRequest,
  describeTransactionsResponse,
  type DescribeTransactionsResponse,
} from '../protocol/schema/65_describe_transactions.ts';
import {
  listTransactionsRequest,
  listTransactionsResponse,
  type ListTransactionsRequest,
} from '../protocol/schema/66_list_transactions.ts';
import { accepted, AdminError, failingAfter } from './admin_error.ts';
import { distinctNodes, gatherFromBrokers } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { atCoordinator, changeAtCoordinator, missingCoordinators } from './coordinators.ts';
import { listFeatures } from './features.ts';
import { batchesOf, wholePage } from './lists.ts';
import { known } from './partitions.ts';
import type { Page } from './shapes/common.ts';
import type { Transaction } from './shapes/transactions.ts';

/** What a list tells of a transactional id. The rest costs a question to its coordinator, and there can be 100,000 ids. */
type ListedId = Pick<Transaction, 'id' | 'state' | 'coordinator'>;

/** Returns the transactional ids that the user may describe, each with its latest transaction. */
export async function listTransactions(cluster: ClusterClient, { onlyOpen = false } = {}): Promise<Page<Transaction>> {
  const { items, missing } = await describeListed(cluster, await listIds(cluster, onlyOpen ? OPEN_STATES : []));
  // A transaction can end between the list and its description.
  const kept = items.filter(({ state }) => !onlyOpen || OPEN_STATES.includes(state));
  return { items: kept, total: kept.length, missing };
}

/** Returns each id once, without its description. Without `stateFilters`, all states count. */
export async function listIds(cluster: ClusterClient, stateFilters: string[] = []): Promise<Page<ListedId>> {
  const { items, missing } = await reportedIds(cluster, { stateFilters, producerIdFilters: [] });
  return wholePage(items, ({ id }) => id, await missingCoordinators(cluster, 'transaction', missing));
}

/** Returns what each broker reports. An id appears twice while its former coordinator has not heard of the new one. */
export async function reportedIds(
  cluster: ClusterClient,
  filters: Pick<ListTransactionsRequest, 'stateFilters' | 'producerIdFilters'>,
): Promise<Page<ListedId>> {
  const { answers, missing } = await gatherFromBrokers(cluster, async (coordinator) => {
    const listed = await cluster.ask(coordinator, LIST_TRANSACTIONS, filters);
    if (listed.errorCode === ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED) {
      throw new AdminError(
        'denied',
        "an open transaction has a transactional id that you may not describe; you need Describe on the transactional id '*', and no ACL that denies it for any id",
        listed.errorCode,
      );
    }
    const { transactionStates } = accepted(listed, `the transactions of broker ${coordinator}`);
    return transactionStates.map((one) => ({ id: one.transactionalId, state: one.transactionState, coordinator }));
  });
  const items = answers.flat();
  return { items, total: items.length, missing };
}

/** Describes the ids of a page, in their order. Leaves out those that have expired meanwhile, or whose broker fails. */
export async function describeListed(cluster: ClusterClient, page: Page<ListedId>): Promise<Page<Transaction>> {
  const byCoordinator = Map.groupBy(page.items, ({ coordinator }) => coordinator);
  const { answers, missing } = await cluster.gather(byCoordinator.keys(), async (nodeId) => {
    const ids = byCoordinator.get(nodeId)!.map(({ id }) => id);
    const found: Transaction[] = [];
    for (const batch of batchesOf(ids, (id) => [id])) found.push(...(await describe(cluster, nodeId, batch)));
    return found;
  });
  const ranks = new Map(page.items.map(({ id }, rank) => [id, rank]));
  const items = answers.flat().sort((one, other) => ranks.get(one.id)! - ranks.get(other.id)!);
  return { items, total: page.total, missing: distinctNodes(page.missing, missing) };
}

export async function describeTransaction(cluster: ClusterClient, id: string): Promise<Transaction> {
  if (id === '') throw new AdminError('invalid', 'the transactional id must not be empty');
  const [found] = await atCoordinator(cluster, 'transaction', id, (nodeId) => describe(cluster, nodeId, [id]));
  if (found === undefined) {
    throw new AdminError('not-found', `transactional id ${id} does not exist`, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND);
  }
  return found;
}

/** Returns the transaction of an id if it can be aborted, or rejects. */
export async function openTransaction(cluster: ClusterClient, id: string): Promise<Transaction> {
  const found = await describeTransaction(cluster, id);
  if (found.state !== 'Ongoing') {
    const advice = found.state.startsWith('Prepare') ? "; if it stays so, 'millrace cluster status' says why" : '';
    throw new AdminError('conflict', `${id} has no transaction to abort: its state is ${found.state}${advice}`);
  }
  return found;
}

/** Aborts an open transaction, waits for its markers, and fences its producer. Rejects if it may have been committed. */
export async function abortTransaction(cluster: ClusterClient, open: Transaction): Promise<Transaction> {
  const { id } = open;
  const version = (await listFeatures(cluster)).find(({ name }) => name === 'transaction.version')?.level ?? 0;
  const unfinished = new AdminError('unavailable', `the abort of ${id} has not finished yet`);
  await changeAtCoordinator(cluster, 'transaction', id, async (nodeId) => {
    const [now] = await statesOf(cluster, nodeId, [id]);
    // Only the start tells a transaction from the next one of its producer.
    if (now?.transactionStartTimeMs !== open.startedMs || !/Ongoing|Abort|Fence/.test(now.transactionState)) {
      throw new AdminError('conflict', `the transaction of ${id} has ended meanwhile, and may be committed`);
    }
    if (now.transactionState === 'CompleteAbort') return;
    if (now.transactionState !== 'Ongoing' || !(await requestAbort(cluster, nodeId, open, version))) throw unfinished;
  });
  const aborted = `the transaction of ${id} is aborted`;
  // A producer can recover from the abort alone (KIP-360).
  await changeAtCoordinator(cluster, 'transaction', id, async (nodeId) => {
    const response = await fence(cluster, nodeId, open);
    if (response.errorCode === ErrorCode.CONCURRENT_TRANSACTIONS) throw unfinished;
    accepted(response, id, 'Write');
  }).catch(failingAfter(`${aborted}, but its producer may not be fenced`));
  return describeTransaction(cluster, id).catch(
    failingAfter(`${aborted} and its producer fenced, but its state cannot be shown`),
  );
}

/**
 * Asks the coordinator to abort. Returns true if the response proves the abort; otherwise the caller reads the state again.
 *
 * From `transaction.version` 2 on, it sends EndTxn, whose outcome stays in the state. InitProducerId can erase the outcome.
 * Below that level, EndTxn keeps the epoch, so the producer could commit its further records. InitProducerId fences it.
 */
async function requestAbort(
  cluster: ClusterClient,
  nodeId: number,
  open: Transaction,
  version: number,
): Promise<boolean> {
  const { id, producerId, producerEpoch } = open;
  const ending = { transactionalId: id, producerId: BigInt(producerId), producerEpoch, committed: false };
  const response = version >= 2 ? await cluster.ask(nodeId, END_TXN, ending) : await fence(cluster, nodeId, open);
  if (OVERTAKEN.has(response.errorCode)) return false;
  // Millrace responds to InitProducerId after the abort, which takes an epoch of its own.
  return accepted(response, `transaction ${id}`, 'Write').producerEpoch === producerEpoch + 2;
}

async function fence(
  cluster: ClusterClient,
  nodeId: number,
  { id, timeoutMs }: Transaction,
): Promise<InitProducerIdResponse> {
  const init = (transactionTimeoutMs: number): Promise<InitProducerIdResponse> =>
    cluster.ask(nodeId, INIT_PRODUCER_ID, { transactionalId: id, transactionTimeoutMs });
  const response = await init(timeoutMs);
  // `transaction.max.timeout.ms` may be lower by now. Any timeout will do, because the next producer brings its own.
  return response.errorCode === ErrorCode.INVALID_TRANSACTION_TIMEOUT ? init(1) : response;
}

/** Whether an ACL for all transactional ids, or the lack of ACLs, lets the user describe them. Single ids may still be denied. */
export async function mayDescribeAllIds(cluster: ClusterClient, nodeId?: number): Promise<boolean> {
  const body = { transactionalIds: ['*'] };
  const { transactionStates } = await (nodeId === undefined
    ? cluster.askAny(DESCRIBE_TRANSACTIONS, body)
    : cluster.ask(nodeId, DESCRIBE_TRANSACTIONS, body));
  return transactionStates[0]!.errorCode !== ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
}

/**
 * Rejects unless each coordinator of Apache Kafka has loaded its partitions of the log. It calls itself their leader before it
 * begins to load them, and until then lists none of their transactions. Only a question about a single id gets an error.
 *
 * @param leaders by partition of the coordinators' log
 */
export async function checkLoaded(cluster: ClusterClient, leaders: readonly (number | null)[]): Promise<void> {
  const ids = new Map<number, string>();
  for (let number = 0; ids.size < leaders.length; number++) {
    // Java's hash counts in base 31, so these ids have consecutive hashes, and soon cover all partitions.
    const digits = number.toString(31).replace(/./g, (digit) => String.fromCharCode(0x40 + parseInt(digit, 31)));
    const id = `millrace-probe-${digits}`;
    ids.set(coordinatorPartition(id, leaders.length), id);
  }
  for (const [leader, led] of Map.groupBy(ids, ([partition]) => leaders[partition] ?? null)) {
    if (leader === null || (await cluster.versionsOf(leader)).isMillrace) continue;
    const transactionalIds = led.map(([, id]) => id);
    const { transactionStates } = await cluster.ask(leader, DESCRIBE_TRANSACTIONS, { transactionalIds });
    for (const one of transactionStates) {
      if (one.errorCode === ErrorCode.TRANSACTIONAL_ID_NOT_FOUND) continue;
      accepted(one, `broker ${leader} may not have loaded its transactions yet`);
    }
  }
}

async function describe(cluster: ClusterClient, coordinator: number, ids: string[]): Promise<Transaction[]> {
  return (await statesOf(cluster, coordinator, ids)).map((one) => ({
    id: one.transactionalId,
    state: one.transactionState,
    coordinator,
    producerId: String(one.producerId),
    producerEpoch: one.producerEpoch,
    timeoutMs: one.transactionTimeoutMs,
    startedMs: OPEN_STATES.includes(one.transactionState) ? known(one.transactionStartTimeMs) : null,
    // A coordinator of Apache Kafka lists them in the order of a hash table.
    topics: one.topics
      .map(({ topic, partitions }) => ({ topic, partitions: partitions.toSorted((first, second) => first - second) }))
      .sort((first, second) => (first.topic < second.topic ? -1 : 1)),
  }));
}

/** Leaves out the ids that the coordinator does not know. */
async function statesOf(
  cluster: ClusterClient,
  coordinator: number,
  transactionalIds: string[],
): Promise<DescribeTransactionsResponse['transactionStates']> {
  const { transactionStates } = await cluster.ask(coordinator, DESCRIBE_TRANSACTIONS, { transactionalIds });
  return transactionStates
    .filter(({ errorCode }) => errorCode !== ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
    .map((one) => accepted(one, `transaction ${one.transactionalId}`, 'Describe'));
}

/** Only Apache Kafka has the last one. */
const OPEN_STATES = ['Ongoing', 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence'];
/** The errors for a transaction that is ending, or has ended. */
const OVERTAKEN = new Set<number>([
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.PRODUCER_FENCED,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
]);
const END_TXN = { request: endTxnRequest, response: endTxnResponse, minVersion: 5 };
export const LIST_TRANSACTIONS = { request: listTransactionsRequest, response: listTransactionsResponse };
const DESCRIBE_TRANSACTIONS = { request: describeTransactionsRequest, response: describeTransactionsResponse };
const INIT_PRODUCER_ID = { request: initProducerIdRequest, response: initProducerIdResponse };
