import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { AdminError } from '../../../src/admin/admin_error.ts';
import { makeContact } from '../../../src/tools/common/first_contact.ts';
import { CLOSED } from '../../../src/tools/common/no_response.ts';

/** Makes contact with a cluster whose brokers close this many connections during a Metadata request. */
function contactAfter(closings: number): ReturnType<typeof makeContact> {
  const closed = (): Promise<never> => Promise.reject(new AdminError('unavailable', `it ${CLOSED.bareReason}`));
  let requests = 0;
  return makeContact({
    options: { link: { tls: null, login: null } },
    anyBroker: () => Promise.resolve(1),
    nameOf: () => 'it',
    versionsOf: () => ({ lists: () => true }),
    ask: closed,
    metadata: () => (requests++ < closings ? closed() : Promise.resolve({ clusterId: 'ours' })),
  } as never);
}

test('a broker that stops during the first request does not end the command', async () => {
  equal((await contactAfter(1)).clusterId, 'ours');
  await rejects(contactAfter(Infinity), { kind: 'unavailable' });
});
