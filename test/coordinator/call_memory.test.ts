import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ReceivedCall } from '../../src/calls/call_header.ts';
import { Call } from '../../src/calls/table.ts';
import { CallMemory } from '../../src/coordinator/call_memory.ts';
import type { CoordinatorApi } from '../../src/coordinator/coordinator_kind.ts';

test('waiting calls count by their size, their elements and their client id, each sort in its own share', () => {
  const memory = new CallMemory();
  const waiting: ReceivedCall[] = [];
  const api: CoordinatorApi<null> = {
    kind: Call.OffsetCommit,
    waitsDecoded: true,
    execute(call, _state, keeps) {
      keeps?.(call.body.elementsRead);
      waiting.push(call);
    },
    reject() {},
  };
  const admitted = (remaining: number, elementsRead: number, clientId = ''): number => {
    const before = waiting.length;
    const call = { body: { remaining, elementsRead }, client: { clientId }, fail() {} } as ReceivedCall;
    for (let count = 0; count < 2000; count++) memory.execute(call, api, null);
    return waiting.length - before;
  };
  deepEqual(
    [admitted(2_000_000, 600_000), admitted(4000, 1024), admitted(64, 1, 'c'.repeat(32_704)), admitted(100, 2)],
    [2, 1025, 513, 2000],
  );
  waiting[0]!.fail();
  equal(admitted(2_000_000, 600_000), 1);
});
