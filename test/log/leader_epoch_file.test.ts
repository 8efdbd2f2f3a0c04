import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inArena, makeBatch } from './batches.ts';
import { directory, LogMachine } from './log_machine.ts';

test('a closed log does not write its epochs into the directory of its successor', () => {
  const machine = new LogMachine(1, { syncMs: [50, 50] });
  const log = machine.open();
  const batches = [0, 1].map((offset) => makeBatch({ baseOffset: offset, timestamps: [1e15], leaderEpoch: offset }));
  const { memory, start, end } = inArena(batches);
  log.stage(memory, start, end);
  log.commit(() => {});
  log.close(false);
  assert.equal(machine.disk.rename(directory, `${directory}.old`), null);
  assert.equal(machine.disk.makeDirectory(directory), null);
  machine.world.runFor(1000);
  assert.deepEqual(machine.names(), []);
});
