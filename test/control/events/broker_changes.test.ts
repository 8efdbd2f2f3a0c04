import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { brokerChanges } from '../../../src/control/events/broker_changes.ts';

const ACTIVE = { id: 2, epoch: 5, isFenced: false, isInControlledShutdown: false, logDirectories: ['a', 'b'] };

test('a lost directory and a removal are events of the broker', () => {
  const causes = (after?: typeof ACTIVE) => brokerChanges(ACTIVE, after).map(({ kind, cause }) => `${kind}: ${cause}`);
  deepEqual(causes({ ...ACTIVE, logDirectories: ['a'] }), ['directory: broker 2 has lost the log directory b']);
  deepEqual(causes({ ...ACTIVE, epoch: 6, logDirectories: ['b'] }), [
    'epoch: broker 2 has started again',
    'directory: broker 2 has started without the log directory a',
  ]);
  deepEqual(causes(), ['member: the broker was removed from the cluster']);
});
