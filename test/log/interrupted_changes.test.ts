import assert from 'node:assert/strict';
import { test } from 'node:test';
import { segmentPath } from '../../src/log/segment_names.ts';
import { encodeAbortedTransactions } from '../../src/log/transaction_index.ts';
import { directory, LogMachine } from './log_machine.ts';
import { writeMarker, writeRecord } from './transaction_writes.ts';

const first = segmentPath(directory, 0, '.log').slice(0, -'.log'.length);
const ABORTED = encodeAbortedTransactions([{ producerId: 1, firstOffset: 0, lastOffset: 1, lastStableOffset: 2 }]);

/** Returns a crashed log of three segments. The first has one transaction. */
function crashed(isAbort: boolean): LogMachine {
  const machine = new LogMachine(1);
  const log = machine.open({});
  writeRecord(machine, log, 1);
  writeMarker(machine, log, 1, isAbort);
  for (let count = 0; count < 2; count++) {
    assert.equal(log.roll(), null);
    writeRecord(machine, log, 2);
  }
  assert.equal(machine.flush(log), null);
  machine.crash(false);
  return machine;
}

for (const isAbort of [false, true]) {
  test(`a completed replacement ${isAbort ? 'keeps its own' : 'drops the old'} aborted transactions`, () => {
    const machine = crashed(isAbort);
    machine.put(`${first}.txnindex`, ABORTED);
    assert.equal(machine.disk.rename(`${first}.log`, `${first}.log.swap`), null);
    assert.equal(machine.open({}, { recoveryPoint: 4 }).producers.abortedTransactions, isAbort ? 1 : 0);
  });
}

for (const mark of ['.cleaned', '.swap']) {
  test(`a start never leaves a .txnindex.swap without its .log${mark}`, () => {
    const machine = crashed(true);
    const { disk } = machine;
    assert.equal(disk.link(`${first}.txnindex`, `${first}.txnindex.swap`), null);
    assert.equal(disk[mark === '.swap' ? 'rename' : 'link'](`${first}.log`, `${first}.log${mark}`), null);
    const unlink = disk.unlink.bind(disk);
    disk.unlink = (path) => {
      assert.ok(!disk.exists(`${first}.txnindex.swap`) || disk.exists(`${first}.log${mark}`));
      return unlink(path);
    };
    assert.equal(machine.open({}, { recoveryPoint: 4 }).producers.abortedTransactions, 1);
    assert.ok(!disk.exists(`${first}.txnindex.swap`));
  });
}
