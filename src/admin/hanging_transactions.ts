import { ErrorCode } from '../protocol/errors.ts';
import type { MetadataResponse } from '../protocol/schema/03_metadata.ts';
import { writeTxnMarkersRequest, writeTxnMarkersResponse } from '../protocol/schema/27_write_txn_markers.ts';
import { describeProducersRequest, describeProducersResponse } from '../protocol/schema/61_describe_producers.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { accepted, AdminError, adviseIfDenied, orFailure } from './admin_error.ts';
import { DESCRIBE_CLUSTER, distinctNodes } from './brokers.ts';
import type { ClusterClient } from './cluster_client.ts';
import { COORDINATOR_LOGS, SHARE_STATE_LOG } from './coordinators.ts';
import { batchesOf } from './lists.ts';
import {
  byTopic,
  chosenPartitions,
  comparePartitions,
  existingTopics,
  leaderlessNodes,
  partitionName,
  partitionsOf,
  type PartitionState,
} from './partitions.ts';
import { settled } from './settling.ts';
import type { MissingNode } from './shapes/common.ts';
import type { HangingPage, HangingTransaction, Transaction, TransactionStart } from './shapes/transactions.ts';
import { checkLoaded, describeListed, mayDescribeAllIds, reportedIds } from './transactions.ts';

interface HangingSearch {
  readonly topic?: string | undefined;
  readonly partitions?: readonly number[] | undefined;
  /** Without `topic`: the only topics that can have an open transaction, if the caller knows them. */
  readonly among?: readonly string[] | undefined;
  /** Leaves out the producers that have written since. */
  readonly olderThanMs?: number | undefined;
}

/**
 * Finds transactions that are open in a partition, but unknown to the coordinators (KIP-664). Leaves out the topics that the
 * user may not read, and names them. A search of one `topic` rejects instead.
 */
export async function findHanging(
  cluster: ClusterClient,
  { topic, partitions, among, olderThanMs = 0 }: HangingSearch,
): Promise<HangingPage> {
  const unreadable = new Set<string>();
  const search = async (): ReturnType<typeof openIn> => {
    const searched =
      topic === undefined
        ? (among ? (await cluster.metadata(among)).topics : await existingTopics(cluster, null)).flatMap(partitionsOf)
        : await chosenPartitions(cluster, topic, partitions);
    // No transaction writes to these logs, and a search there would need Read on them.
    return openIn(
      cluster,
      searched.filter((one) => one.topic !== TRANSACTION_LOG && one.topic !== SHARE_STATE_LOG),
      topic === undefined ? unreadable : undefined,
    );
  };
  const { open, missing } = await settled(cluster, search, ({ isEarly }) => isEarly);
  const nowMs = cluster.options.clock.wallMs();
  const old = open.filter(({ lastWriteMs }) => Math.max(0, nowMs - lastWriteMs) >= olderThanMs);
  const owners = await ownersOf(cluster, old);
  const orphans = old.filter((one) => !owners.has(producerKey(one)));
  // A transaction that has ended between the two questions has no owner either.
  const [names, suspects] = [new Set(orphans.map(partitionName)), new Set(orphans.map(startKey))];
  // The leaders may have changed too, and a former one still answers, from a log that can lack the marker.
  const { topics } = await cluster.metadata([...new Set(orphans.map((one) => one.topic))]);
  const again = await openIn(
    cluster,
    topics.flatMap(partitionsOf).filter((one) => names.has(partitionName(one))),
  );
  const items = again.open
    .filter((one) => suspects.has(startKey(one)))
    .sort((one, other) => comparePartitions(one, other) || one.startOffset - other.startOffset);
  const unreadableTopics = [...unreadable].sort();
  return { items, total: items.length, missing: distinctNodes(missing, again.missing), unreadableTopics };
}

/** Returns the transaction that starts at an offset. Rejects unless it hangs. */
export async function hangingAt(cluster: ClusterClient, start: TransactionStart): Promise<HangingTransaction> {
  const partitions = await adviseIfDenied(chosenPartitions(cluster, start.topic, [start.partition]), CHECK_RIGHTS);
  const stillOpen = async (): Promise<HangingTransaction> => {
    const { open, missing } = await adviseIfDenied(openIn(cluster, partitions), CHECK_RIGHTS);
    if (missing[0] !== undefined) throw new AdminError('unavailable', missing[0].why);
    const found = open.find(({ startOffset }) => startOffset === start.startOffset);
    if (found === undefined) {
      throw new AdminError(
        'not-found',
        `no open transaction starts at offset ${start.startOffset} of ${partitionName(start)}`,
      );
    }
    return found;
  };
  const found = await stillOpen();
  const id = (await ownersOf(cluster, [found], { isForAbort: true })).get(producerKey(found));
  if (id !== undefined) {
    throw new AdminError(
      'conflict',
      `the transaction does not hang: its coordinator knows it as ${id}, so abort it by that id`,
    );
  }
  const now = await stillOpen();
  if (now.producerEpoch === found.producerEpoch && now.lastWriteMs === found.lastWriteMs) return now;
  // The marker would also abort the new transaction, which the coordinator may then commit.
  throw new AdminError('conflict', 'the producer of the transaction has written again; stop it first');
}

/** Writes an abort marker into one partition, if the transaction hangs there. */
export async function abortHanging(cluster: ClusterClient, start: TransactionStart): Promise<HangingTransaction> {
  const hanging = await hangingAt(cluster, start);
  const marker = {
    producerId: BigInt(hanging.producerId),
    producerEpoch: hanging.producerEpoch,
    transactionResult: false,
    topics: [{ name: hanging.topic, partitionIndexes: [hanging.partition] }],
    // It is −1 until the producer has had its first marker.
    coordinatorEpoch: Math.max(0, hanging.coordinatorEpoch),
  };
  const { markers } = await cluster.ask(hanging.leader, WRITE_MARKERS, { markers: [marker] });
  accepted(markers[0]!.topics[0]!.partitions[0]!, partitionName(hanging), 'Alter');
  return hanging;
}

/**
 * Returns the open transactions. `isEarly` is true if a broker in `missing` has answered that it does not lead.
 *
 * @param unreadable collects the topics that the user may not read. Without it, such a topic fails the search.
 */
async function openIn(
  cluster: ClusterClient,
  partitions: readonly PartitionState[],
  unreadable?: Set<string>,
): Promise<{ open: HangingTransaction[]; missing: MissingNode[]; isEarly: boolean }> {
  const led = Map.groupBy(partitions, ({ leader }) => leader);
  const open: HangingTransaction[] = [];
  let isEarly = false;
  const { missing } = await cluster.gather(
    led.keys().filter((leader) => leader !== null),
    async (leader) => {
      for (const batch of batchesOf(led.get(leader)!)) {
        const topics = byTopic(batch, ({ partition }) => partition).map((one) => ({
          name: one.name,
          partitionIndexes: one.partitions,
        }));
        const response = await cluster.ask(leader, DESCRIBE_PRODUCERS, { topics });
        for (const { name: topic, partitions: answers } of response.topics) {
          // A topic may have been deleted meanwhile.
          for (const answer of answers.filter(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)) {
            if (unreadable !== undefined && answer.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) {
              unreadable.add(topic);
              continue;
            }
            isEarly ||= answer.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER;
            const place = { topic, partition: answer.partitionIndex, leader };
            for (const producer of accepted(answer, partitionName(place), 'Read').activeProducers) {
              const {
                currentTxnStartOffset: startOffset,
                lastTimestamp: lastWriteMs,
                producerEpoch,
                coordinatorEpoch,
              } = producer;
              const producerId = String(producer.producerId);
              if (startOffset >= 0) {
                open.push({ ...place, startOffset, producerId, producerEpoch, coordinatorEpoch, lastWriteMs });
              }
            }
          }
        }
      }
    },
  );
  return { open, missing: distinctNodes(missing, leaderlessNodes(partitions)), isEarly };
}

/** Returns the transactional ids by `producerKey`. Rejects if a coordinator has not answered, or may have hidden an owner. */
async function ownersOf(
  cluster: ClusterClient,
  open: readonly HangingTransaction[],
  { isForAbort = false } = {},
): Promise<Map<string, string>> {
  if (open.length === 0) return new Map();
  const witnesses = [...new Set(open.map(({ leader }) => leader))];
  const { leaders: before, silent } = await coordinators(cluster, witnesses);
  const unready = await orFailure(checkReady(cluster, before ?? [], open, isForAbort));
  const producerIdFilters = [...new Set(open.map(({ producerId }) => BigInt(producerId)))];
  const listed = await reportedIds(cluster, { stateFilters: [], producerIdFilters });
  const { items, missing } = await describeListed(cluster, listed);
  const isSettled =
    !before?.includes(null) && String(before) === String((await coordinators(cluster, witnesses)).leaders);
  const doubt = isSettled
    ? missing.find(({ nodeId }) => before?.includes(nodeId) ?? true)?.why
    : (silent[0]?.why ?? `a partition of ${TRANSACTION_LOG} has no leader that answers, or a new one`);
  if (doubt !== undefined) throw new AdminError('unavailable', `cannot tell which transactions hang: ${doubt}`);
  const epochs = new Map(open.map((one) => [producerKey(one), one.producerEpoch]));
  const owners = new Map<string, string>();
  for (const known of items) {
    for (const { topic, partitions } of known.topics) {
      for (const partition of partitions) {
        const key = producerKey({ topic, partition, producerId: known.producerId });
        if (epochs.has(key) && coversEpoch(known, epochs.get(key)!)) owners.set(key, known.id);
      }
    }
  }
  if (open.every((one) => owners.has(producerKey(one)))) return owners;
  if (before === null && (await isLogHidden(cluster))) throw cannotSee(`the topic ${TRANSACTION_LOG}`, isForAbort);
  if (!(await mayDescribeAllIds(cluster))) throw cannotSee("the transactional id '*'", isForAbort);
  if (!(unready instanceof AdminError)) return owners;
  throw new AdminError(
    unready.kind,
    `cannot ${isForAbort ? 'abort' : 'tell which transactions hang'}: ${unready.message}`,
  );
}

/** Rejects if a coordinator would leave out transactions or their topics without an error. One that is cut off has old ACLs. */
async function checkReady(
  cluster: ClusterClient,
  leaders: readonly (number | null)[],
  open: readonly HangingTransaction[],
  isForAbort: boolean,
): Promise<void> {
  const names = [...new Set(open.map(({ topic }) => topic))];
  const checks = Array.from(new Set(leaders.filter((one) => one !== null)), async (nodeId) => {
    if (isForAbort) await checkMarkerRights(cluster, nodeId);
    const { topics } = await cluster.metadataAt(nodeId, names);
    const hidesTopic = topics.some(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    if (!hidesTopic && (await mayDescribeAllIds(cluster, nodeId))) return;
    throw new AdminError(
      'denied',
      `broker ${nodeId} gives you fewer rights than the others, so it may have old ACLs; try again later`,
    );
  });
  await Promise.all(checks);
  await checkLoaded(cluster, leaders);
}

/** Rejects unless a coordinator states that the user may write markers. Only then does it report that it hides an owner. */
async function checkMarkerRights(cluster: ClusterClient, nodeId: number): Promise<void> {
  const response = await cluster.ask(nodeId, DESCRIBE_CLUSTER, { includeClusterAuthorizedOperations: true });
  if ((response.clusterAuthorizedOperations & MARKER_RIGHTS) !== 0) return;
  throw new AdminError(
    'denied',
    `an abort needs Alter and Describe on the cluster; if you have both, broker ${nodeId} may have old ACLs`,
  );
}

/** Whether the user cannot see who the coordinators are. One could then be missing unnoticed, or not know of its election. */
async function isLogHidden(cluster: ClusterClient): Promise<boolean> {
  const [log] = (await cluster.metadata([TRANSACTION_LOG])).topics;
  return log?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
}

function cannotSee(resource: string, isForAbort: boolean): AdminError {
  const needs = isForAbort ? `${CHECK_RIGHTS}; the change itself needs Alter on the cluster` : CHECK_RIGHTS;
  return new AdminError(
    'denied',
    `cannot tell which transactions hang without the right to describe ${resource}; ${needs}`,
  );
}

/**
 * Whether batches of this epoch can belong to the coordinator's transaction, whose end may have raised its epoch. After a
 * loss of records, the coordinator and the partition can be in different transactions of one producer.
 */
function coversEpoch({ state, producerEpoch }: Transaction, epoch: number): boolean {
  return state === 'Ongoing' ? producerEpoch === epoch : producerEpoch >= epoch;
}

/**
 * Returns the leader of each partition of the coordinators' log, or null if the user cannot see that topic. A leader counts
 * only if it says so itself: one that has not heard of its election lists no transactions, and reports no error. The replicas
 * in sync must agree, because one that has not heard of its successor lists old transactions.
 *
 * @param witnesses brokers that must agree too, because such a leader may have been alone in sync
 */
async function coordinators(
  cluster: ClusterClient,
  witnesses: readonly number[],
): Promise<{ leaders: (number | null)[] | null; silent: MissingNode[] }> {
  const partitions = (await cluster.metadata([TRANSACTION_LOG])).topics.flatMap(partitionsOf);
  if (partitions.length === 0) return { leaders: null, silent: [] };
  const { answers, missing } = await cluster.gather(
    new Set(partitions.flatMap(({ leader, isr }) => (leader === null ? [] : [leader, ...isr, ...witnesses]))),
    async (nodeId) => [nodeId, leadersIn(await cluster.metadataAt(nodeId, [TRANSACTION_LOG]))] as const,
  );
  const ownViews = new Map<number | null, (number | null)[]>(answers);
  const leaders = partitions.map(({ partition, leader, isr }) =>
    [leader, ...isr, ...witnesses].every((nodeId) => ownViews.get(nodeId)?.[partition] === leader) ? leader : null,
  );
  return { leaders, silent: missing };
}

function leadersIn({ topics }: MetadataResponse): (number | null)[] {
  return topics.flatMap(partitionsOf).map(({ leader }) => leader);
}

const producerKey = (one: Pick<HangingTransaction, 'topic' | 'partition' | 'producerId'>): string =>
  `${partitionName(one)} ${one.producerId}`;
const startKey = (one: TransactionStart): string => `${partitionName(one)} ${one.startOffset}`;

/** The authorized operations (KIP-430) that allow a user to write markers. */
const MARKER_RIGHTS = (1 << Operation.Alter) | (1 << Operation.ClusterAction);
const TRANSACTION_LOG = COORDINATOR_LOGS.transaction;
const CHECK_RIGHTS = `the whole check needs Read on the topic, and Describe on the topic ${TRANSACTION_LOG} and on the transactional id '*'`;
const DESCRIBE_PRODUCERS = { request: describeProducersRequest, response: describeProducersResponse };
const WRITE_MARKERS = { request: writeTxnMarkersRequest, response: writeTxnMarkersResponse };
