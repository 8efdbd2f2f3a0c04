import assert from 'node:assert/strict';
import { test } from 'node:test';
import { segmentPath } from '../../src/log/segment_names.ts';
import { removePadding } from '../../src/log/stray_padding.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { makeBatch } from './batches.ts';
import { concatenated, directory, LogMachine } from './log_machine.ts';

test('the zeros behind a stray log are removed, but no damaged records', () => {
  const machine = new LogMachine(1);
  const path = segmentPath(directory, 5, '.log');
  const [first, second] = [5, 6].map((baseOffset) => makeBatch({ baseOffset, timestamps: [1] }));
  const zeros = new Uint8Array(500);
  machine.disk.makeDirectory(directory);
  const trimmed = (parts: Uint8Array[]): Uint8Array => {
    machine.put(path, concatenated(parts));
    machine.storage.waits = () => assert.fail('control must not wait for a sync (I18)');
    assert.equal(removePadding(machine.disk, simKernels, directory), null);
    machine.storage.waits = () => {};
    machine.world.runAll();
    return machine.contents(path);
  };
  assert.deepEqual(trimmed([first!, second!, zeros]), concatenated([first!, second!]));
  assert.deepEqual(trimmed([first!, zeros, second!]), concatenated([first!, zeros, second!]));
});
