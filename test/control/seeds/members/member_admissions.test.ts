import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PLAIN_LINK } from '../../../../src/client/link.ts';
import type { ClusterMetadata } from '../../../../src/control/cluster_metadata.ts';
import { MemberAdmissions, registeredNodes } from '../../../../src/control/seeds/members/member_admissions.ts';
import { Admissions } from '../../../../src/seeds/members/admissions.ts';
import { MemberUpkeep } from '../../../../src/seeds/members/member_upkeep.ts';
import { MembershipImage } from '../../../../src/seeds/members/membership_image.ts';
import { MemberState } from '../../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { apply, member } from '../../../seeds/members/membership_fixture.ts';

test('a lost controller without a broker is active again when it fetches, or leads', () => {
  const image = new MembershipImage();
  for (const id of [1, 2, 3, 4]) image.putMember(member(id, { state: MemberState.LOST, successorId: 9 }));
  const controllers = new Map([2, 3, 4].map((id) => [id, { id, endpoints: [] }]));
  const metadata = { image: { cluster: { controllers, brokers: new Map() } }, log: { voters: [] } };
  const lastFetches = new Map([
    [2, 9500],
    [3, 1000],
  ]);
  const registered = registeredNodes(metadata as unknown as ClusterMetadata, lastFetches, 10_000, 'PLAINTEXT');
  apply(
    image,
    new MemberUpkeep({ plan: () => [], differsFrom: () => false } as never).plan(
      image,
      member(1),
      registered,
      10_000,
      0,
    ),
  );
  assert.deepEqual(
    Array.from(image.nodes.values(), ({ state }) => state),
    [MemberState.ACTIVE, MemberState.ACTIVE, MemberState.LOST, MemberState.LOST],
  );
});

test('a connection that is still being opened serves the next attempt of the same process, and no other', (t) => {
  const connect = t.mock.fn(() => ({ destroy() {} }));
  const step = t.mock.method(Admissions.prototype, 'step');
  const clock = { monotonicMs: () => 0, wallMs: () => 0, defer() {} };
  const admissions = new MemberAdmissions({
    ports: { clock, network: { connect }, entropy: { fill() {} } },
    config: {},
    directories: {},
    links: { toControllers: PLAIN_LINK },
  } as never);
  const connectionsAfterProbing = (expected: string): number => {
    step.mock.mockImplementation(
      () => [{ kind: 'probe', to: member(1).address, isController: true, expected }] as never,
    );
    admissions.tick(0);
    return connect.mock.callCount();
  };
  assert.deepEqual(['first', 'first', 'second'].map(connectionsAfterProbing), [1, 1, 2]);
});
