import { TransactionalOffsets } from '../../../src/coordinator/group/transactional_offsets.ts';
import { OpenTransactions } from '../../../src/coordinator/transaction/open_transactions.ts';
import { answer, LAST_EPOCH, write } from '../../../src/coordinator/transaction/transaction.ts';
import { TransactionCoordinator } from '../../../src/coordinator/transaction/transaction_coordinator.ts';
import { TransactionStore } from '../../../src/coordinator/transaction/transaction_store.ts';
import { AbortedTransactions } from '../../../src/log/aborted_transactions.ts';
import { LogProducers } from '../../../src/log/log_producers.ts';
import { UndecidedTransactions } from '../../../src/log/undecided_transactions.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { Attempt } from '../../../src/shard/transactions/marker_delivery.ts';
import { bugIn, replaceGetter, replaceMethod, type PlantedBug } from '../planted/planted_bug.ts';
import { changeDecisions } from './decisions.ts';

const bug = bugIn('transactions');

/** A transaction that is torn, lost or wrongly seen. */
const ATOMICITY = /^I7 (an acknowledged commit|a part of|a transaction is seen)/;
const HANGS = /^I7 a transaction hangs/;
const COPY = /^I7 the copy/;

export const transactionBugs: readonly PlantedBug[] = [
  bug('commit-answered-early', 20, 'EndTxn is answered before its record is committed', ATOMICITY, () =>
    replaceMethod(
      OpenTransactions.prototype,
      'write',
      (original) =>
        function (this: OpenTransactions, id, next, settled) {
          const isEarly = next.phase === 'PrepareCommit';
          original.call(this, id, next, isEarly ? undefined : settled);
          if (isEarly) settled!(ErrorCode.NONE);
        },
    ),
  ),
  bug('successor-does-nothing', 1, 'a new coordinator does not take over the open transactions', HANGS, () =>
    replaceMethod(TransactionCoordinator.prototype, 'loaded', () => () => {}),
  ),
  bug('time-out-forgotten', 2, 'an ongoing transaction has no time-out', HANGS, () =>
    replaceMethod(
      TransactionStore.prototype,
      'replay',
      (original) =>
        function (this: TransactionStore, { transactionalId, transaction }) {
          original.call(this, { transactionalId, transaction: transaction && { ...transaction, timeoutMs: 1e9 } });
        },
    ),
  ),
  bug('late-end-accepted', 38, 'in version 2, an EndTxn of the epoch before ends the next transaction', ATOMICITY, () =>
    changeDecisions((decide) => (current, at) => {
      const decision = decide(current, at);
      if (decision.kind !== 'answer' || current?.phase !== 'Ongoing' || current.version < 2) return decision;
      const earlier = decide({ ...current, producerEpoch: current.producerEpoch - 1 }, at);
      if (earlier.kind !== 'write' || earlier.next.phase === 'Ongoing') return decision;
      return write({ ...earlier.next, producerEpoch: current.producerEpoch + 1 });
    }),
  ),
  bug('zombie-not-fenced', 11, 'the coordinator takes any older epoch for the current one', /^I7 a zombie/, () =>
    changeDecisions((decide) => (current, at) => {
      const decision = decide(current, at);
      if (current === undefined || decision.kind !== 'answer' || decision.errorCode === ErrorCode.NONE) return decision;
      const older = [1, 2, 3].map((back) => decide({ ...current, producerEpoch: current.producerEpoch - back }, at));
      return older.find(({ kind }) => kind === 'write') ?? decision;
    }),
  ),
  bug('epoch-overflows', 3, 'a producer keeps its id after the last epoch', /^I7 .* unusable epoch/, () =>
    changeDecisions((decide) => (current, at) => {
      const decision = decide(current, at);
      if (decision.kind !== 'write' || current?.producerEpoch !== LAST_EPOCH) return decision;
      return write({ ...decision.next, nextProducerId: -1n });
    }),
  ),
  bug('marker-not-repeated', 33, 'a marker that a partition has rejected counts as written', HANGS, () =>
    replaceMethod(
      Attempt.prototype,
      'read',
      (original) =>
        function (this: Attempt, response, take) {
          original.call(this, response, (delivery) => take(delivery, ErrorCode.NONE));
        },
    ),
  ),
  bug('fenced-producer-verified', 4, 'the coordinator confirms the partitions of a fenced producer', HANGS, () =>
    changeDecisions((decide) => (current, at) => {
      const decision = decide(current, at);
      if (current === undefined || decision.kind !== 'answer') return decision;
      const older = [1, 2].map((back) => decide({ ...current, producerEpoch: current.producerEpoch - back }, at));
      return older.some((one) => one.kind === 'write' && one.next.phase === 'Ongoing')
        ? answer(ErrorCode.NONE)
        : decision;
    }),
  ),
  bug(
    'open-producer-expires',
    13,
    'a partition forgets a producer whose transaction is open',
    /^I7 a (consumer|reader)/,
    () =>
      replaceMethod(
        LogProducers.prototype,
        'expire',
        () =>
          function (this: LogProducers, nowMs, expirationMs) {
            for (const entry of this.state.entries()) {
              if (entry.isInTransaction && nowMs - entry.lastTimestampMs >= expirationMs) this.state.remove(entry);
            }
          },
      ),
  ),
  bug(
    'stable-before-marker-commits',
    2,
    'a marker ends a transaction before it is committed',
    /^I7 a consumer passes/,
    () =>
      replaceGetter(
        UndecidedTransactions.prototype,
        'firstOffset',
        () =>
          function (this: UndecidedTransactions) {
            return this.oldestOpen?.transactionFirstOffset ?? Infinity;
          },
      ),
  ),
  bug(
    'later-abort-not-listed',
    2,
    'a fetch lists only aborts whose markers it contains',
    /^I7 .* an aborted record/,
    () =>
      replaceMethod(
        AbortedTransactions.prototype,
        'collect',
        (original) =>
          function (this: AbortedTransactions, row, offset, endOffset, out) {
            const status = original.call(this, row, offset, endOffset, out);
            out.splice(0, out.length, ...out.filter(({ lastOffset }) => lastOffset < endOffset));
            return status;
          },
      ),
  ),
  bug('aborted-offsets-count', 5, 'the offsets of an aborted transaction take effect', COPY, () =>
    replaceMethod(
      TransactionalOffsets.prototype,
      'end',
      (original) =>
        function (this: TransactionalOffsets, producerId) {
          original.call(this, producerId, true);
        },
    ),
  ),
  bug('pending-offsets-ignored', 2, 'OffsetFetch does not wait for pending offsets', COPY, () =>
    replaceMethod(TransactionalOffsets.prototype, 'isUnstable', () => () => false),
  ),
];
