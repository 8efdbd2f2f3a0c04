import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientCall } from '../../src/calls/call_header.ts';
import { Call } from '../../src/calls/table.ts';
import { OvertakenCalls } from '../../src/shard/overtaken_calls.ts';
import { MARKER_WAITS } from '../../src/shard/transactions/marker_waits.ts';

test('a marker is refused behind its repeat, which has the client id of another track (I7)', () => {
  const overtaken = new OvertakenCalls();
  const admit = (track: number, arrivalMs: number): boolean => {
    const clientId = `broker-1-${MARKER_WAITS[track]!.sender}`;
    const client = { principal: 'User:node', isByToken: false, clientId, address: '::1', listener: 0, arrivalMs };
    return overtaken.admit(clientCall(Call.WriteTxnMarkers, client));
  };
  assert.equal(admit(1, 35_000), true);
  assert.equal(admit(0, 0), false);
  assert.equal(admit(0, 34_900), true);
});
