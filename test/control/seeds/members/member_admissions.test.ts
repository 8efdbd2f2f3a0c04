import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterMetadata } from '../../../../src/control/cluster_metadata.ts';
import { registeredNodes } from '../../../../src/control/seeds/members/member_admissions.ts';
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
