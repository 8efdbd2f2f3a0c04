import { deepEqual, equal } from 'node:assert/strict';
import type { Socket } from 'node:net';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { PiecedWriting } from '../../src/platform/network/pieced_writing.ts';
import { collectGarbage } from '../../src/platform/spare_heap.ts';

test('a connection that always has pending bytes does not keep those that it has written', async () => {
  const taken: number[] = [];
  let finishWrite!: () => void;
  const stream = new Writable({
    write(chunk: Buffer, _encoding, done) {
      taken.push(...chunk);
      finishWrite = done;
    },
  });
  const writing = new PiecedWriting(stream as Socket, () => {}, 1);
  const references = Array.from({ length: 10 }, (_, index) => {
    const view = Uint8Array.of(index);
    writing.write([view], 1);
    if (index >= 2) finishWrite();
    return new WeakRef(view);
  });
  await setImmediate();
  await collectGarbage();
  equal(references[3]!.deref(), undefined);
  deepEqual([taken, writing.pendingBytes], [[0, 1, 2, 3, 4, 5, 6, 7, 8], 2]);
});
