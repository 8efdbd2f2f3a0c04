import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ProducerEntry } from '../../src/log/producer_entry.ts';
import { UndecidedTransactions } from '../../src/log/undecided_transactions.ts';

test('a long replay keeps only its latest transactions apart, and holds back readers for the older ones as a whole', () => {
  const undecided = new UndecidedTransactions();
  const entry = { transactionFirstOffset: -1 } as ProducerEntry;
  for (let offset = 0; offset < 4_000_000; offset += 2) {
    entry.transactionFirstOffset = offset;
    undecided.began(entry);
    entry.transactionFirstOffset = -1;
    undecided.ended(offset, offset + 1);
  }
  const stableOffsets = [1_000_001, 3_000_001, 4_000_000].map((highWatermark) => {
    undecided.decideBelow(highWatermark);
    return undecided.firstOffset;
  });
  deepEqual(stableOffsets, [0, 3_000_000, Infinity]);
});
