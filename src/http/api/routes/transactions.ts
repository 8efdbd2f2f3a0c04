import * as v from 'valibot';

import { abortHanging, findHanging } from '../../../admin/hanging_transactions.ts';
import { comparePartitions, partitionName } from '../../../admin/partitions.ts';
import { pageOf } from '../../../admin/shapes/common.ts';
import {
  hangingPage,
  hangingTransaction,
  transaction,
  transactionAbort,
  transactionalId,
  transactionStart,
} from '../../../admin/shapes/transactions.ts';
import {
  abortTransaction,
  describeListed,
  describeTransaction,
  listIds,
  listTransactions,
  openTransaction,
} from '../../../admin/transactions.ts';
import { unstableTopics } from '../live/known_partitions.ts';
import { paged, pageQuery } from '../paging.ts';
import { route, type ApiHost, type ApiRoute } from '../route.ts';

export const transactionRoutes = (host: ApiHost): ApiRoute[] => [
  route({
    method: 'GET',
    path: '/transactions',
    summary: 'List the transactional ids',
    input: v.object(pageQuery(['id', 'state', 'startedMs', 'timeoutMs', 'coordinator'])),
    output: pageOf(transaction),
    async respond({ input, user }) {
      const { sort } = input;
      const textOf = ({ id, state }: { id: string; state: string }): string => `${id} ${state}`;
      // Only these orders need the description of every id. The console asks for its page every two seconds.
      if (sort === 'startedMs' || sort === 'timeoutMs') {
        const { items, missing } = await listTransactions(user.cluster);
        return paged(items, input, textOf, missing);
      }
      const { items, missing } = await listIds(user.cluster);
      return describeListed(user.cluster, paged(items, { ...input, sort }, textOf, missing));
    },
  }),
  route({
    method: 'GET',
    path: '/transaction',
    summary: 'Describe the latest transaction of a transactional id',
    input: transactionalId,
    output: transaction,
    respond: ({ input, user }) => describeTransaction(user.cluster, input.id),
  }),
  route({
    method: 'POST',
    path: '/transaction/abort',
    summary: 'Abort the open transaction of a transactional id, and fence its producer',
    input: transactionAbort,
    output: transaction,
    async respond({ input, user: { cluster } }) {
      const open = await openTransaction(cluster, input.id);
      return abortTransaction(cluster, { ...open, startedMs: input.startedMs ?? open.startedMs });
    },
  }),
  route({
    method: 'GET',
    path: '/transactions/hanging',
    summary: 'Find open transactions that no coordinator will end',
    input: v.object({
      ...pageQuery(['topic', 'lastWriteMs']),
      topic: v.optional(v.string()),
      olderThanMs: v.optional(v.number()),
    }),
    output: hangingPage,
    async respond({ input, user }) {
      const among = input.topic === undefined ? await unstableTopics(host, user) : undefined;
      const { items, missing, unreadableTopics } = await findHanging(user.cluster, { ...input, among });
      return { ...paged(items, input, partitionName, missing, comparePartitions), unreadableTopics };
    },
  }),
  route({
    method: 'POST',
    path: '/transactions/hanging/abort',
    summary: 'Abort a transaction that hangs in a partition',
    input: transactionStart,
    output: hangingTransaction,
    respond: ({ input, user }) => abortHanging(user.cluster, input),
  }),
];
