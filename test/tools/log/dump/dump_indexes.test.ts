import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import {
  checksumOf,
  encodeAbortedTransactions,
  type AbortedTransaction,
} from '../../../../src/log/transaction_index.ts';
import { makeBatch } from '../../../log/batches.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';
import { DumpTest, joined } from './dump_machine.ts';

const segment = '/data/orders-0/00000000000000000010';
/** Producer 1 has begun in an earlier segment. The last marker is a repeat, which has no entry. */
const steps = [[1], [2], [1, 'abort'], [2, 'commit'], [2], [2, 'abort'], [2, 'abort']] as const;
const batches = steps.map(([id, end], index) =>
  makeBatch({
    baseOffset: 10 + index,
    timestamps: [1000],
    producer:
      end === undefined
        ? { id, epoch: 0, baseSequence: 0, isTransactional: true }
        : { id, epoch: 0, baseSequence: -1, marker: { isAbort: end === 'abort', coordinatorEpoch: 0 } },
  }),
);
const log = joined(...batches);
const first = { producerId: 1, firstOffset: 4, lastOffset: 12, lastStableOffset: 11 };
const second = { producerId: 2, firstOffset: 14, lastOffset: 15, lastStableOffset: 16 };

function machineWith(entries: readonly AbortedTransaction[]): DumpTest {
  const machine = new DumpTest();
  machine.put(`${segment}.log`, log);
  machine.put(`${segment}.txnindex`, encodeAbortedTransactions(entries));
  return machine;
}

test('a mark is compared with the transaction index, which may have grown', () => {
  const { crc } = checksumOf(simKernels, encodeAbortedTransactions([first]));
  const mark = `${segment}.aborted-1-${crc.toString(16).padStart(8, '0')}.deleted`;
  const outcomes = [[first], [first, second], [second], []].map((entries) => {
    const machine = machineWith(entries);
    machine.put(mark, new Uint8Array(0));
    return machine.dump([mark]).outcome;
  });
  deepEqual(outcomes, ['sound', 'sound', 'damaged', 'damaged']);
});

test('a transaction index is damaged if it does not hide an aborted transaction of its segment', () => {
  equal(machineWith([first, second]).dump([`${segment}.txnindex`]).outcome, 'sound');
  for (const rest of [[], [{ ...second, producerId: 3 }], [{ ...second, firstOffset: 15 }]]) {
    const { outcome, complained } = machineWith([first, ...rest]).dump([`${segment}.txnindex`]);
    equal(outcome, 'damaged');
    match(complained, /^[^\n]*producer 2 from offset 14 to 15 was aborted, but no entry says so[^\n]*\n$/);
  }
});

test('a transaction index is damaged if an entry reaches back into a committed transaction', () => {
  const { outcome, complained } = machineWith([first, { ...second, firstOffset: 11 }]).dump([`${segment}.txnindex`]);
  equal(outcome, 'damaged');
  match(complained, /its entry begins at offset 11: read_committed consumers can miss committed records/);
});

test('a check like that of a start does not read the segment', () => {
  equal(machineWith([first]).dump([`${segment}.txnindex`], { indexes: 'check' }).outcome, 'sound');
});

test('an entry that a running broker is about to write is not missed', () => {
  const machine = machineWith([first]);
  machine.onPause = () => machine.put(`${segment}.txnindex`, encodeAbortedTransactions([first, second]));
  equal(machine.dump([`${segment}.txnindex`]).outcome, 'sound');
});

test('a transaction index is printed without its segment', () => {
  const machine = new DumpTest();
  machine.put(`${segment}.txnindex`, encodeAbortedTransactions([first]));
  const { outcome, said } = machine.dump([`${segment}.txnindex`]);
  equal(outcome, 'sound');
  match(said, /producerId: 1 firstOffset: 4 lastOffset: 12/);
});

/** Returns a machine whose segments begin at these steps. They have no transaction index. */
function withoutIndex(starts: readonly number[]): DumpTest {
  const machine = new DumpTest();
  for (const [index, start] of starts.entries()) {
    const name = segment.replace(/10$/, String(10 + start));
    machine.put(`${name}.log`, joined(...batches.slice(start, starts[index + 1])));
    machine.put(`${name}.index`, new Uint8Array(0));
  }
  return machine;
}

test('each segment that aborts a transaction and has no transaction index is reported once', () => {
  for (const [starts, missing] of [
    [[0], ['10']],
    // The second segment has only a marker, the third only a commit, and the last only a repeat.
    [
      [0, 2, 3, 4, 6],
      ['12', '14'],
    ],
  ] as const) {
    const { outcome, complained } = withoutIndex(starts).dump(['/data/orders-0']);
    equal(outcome, 'damaged');
    deepEqual(complained.match(/\d\d(?=\.txnindex is missing)/g), missing);
  }
});

test('a transaction index is not missed in a copy of a segment, nor if a running broker is about to write it', () => {
  const copy = new DumpTest();
  copy.put(`${segment}.log`, log);
  equal(copy.dump([`${segment}.log`]).outcome, 'sound');
  const running = withoutIndex([0]);
  running.onPause = () => running.put(`${segment}.txnindex`, encodeAbortedTransactions([first, second]));
  equal(running.dump([`${segment}.log`]).outcome, 'sound');
});

test('a transaction is not followed across a segment that is not printed', () => {
  const paths = ['14', '16'].map((base) => `${segment.replace(/10$/, base)}.log`);
  equal(withoutIndex([4, 5, 6]).dump(paths).outcome, 'sound');
});
