import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { CommittedLog } from './committed_logs.ts';
import { Ledger, Transaction } from './ledger.ts';

/** A transaction that was never committed sends an offset. The next begins at 100. The offset gets a commit marker. */
function brokenRules(isVersion2: boolean, wasAbandoned: boolean, storedMs: number): string[] {
  const ledger = new Ledger(() => {});
  const instance = { id: 'copier', startedMs: 0, readyMs: 0 };
  ledger.transactions.push(...[0, 1].map((at) => new Transaction(at, instance, '7:0', isVersion2, at * 100)));
  const { label } = Object.assign(ledger.transactions[0]!.write(null), { wasAbandoned });
  const log = new CommittedLog('__consumer_offsets', 'id', 0);
  const common = { producerId: 7, producerEpoch: 0, isTransactional: true, leaderEpoch: 0, maxTimestamp: 0 };
  const records = [{ offset: 0, key: '', value: label }];
  log.add({ ...common, baseOffset: 0, nextOffset: 1, marker: null, records }, storedMs);
  log.add({ ...common, baseOffset: 1, nextOffset: 2, marker: 'commit', records: [] }, 200);
  return ledger.check([log]).map(({ rule }) => rule);
}

test('only an abandoned offset of the old protocol may be stored first in a later transaction', () => {
  const seen = ['I7 a transaction is seen that was not committed'];
  deepEqual(brokenRules(false, true, 150), []);
  deepEqual(brokenRules(false, true, 50), seen);
  deepEqual(brokenRules(false, false, 150), seen);
  deepEqual(brokenRules(true, true, 150), seen);
});
