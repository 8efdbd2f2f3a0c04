import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { withoutMembers } from '../../../src/admin/group_members.ts';
import { groupText } from '../../../src/tools/group/group_text.ts';

test('does not claim that a share group has no offsets', () => {
  const group = withoutMembers({ id: 'g', state: 'Empty', type: 'share', protocolType: 'share', coordinator: 1 });
  match(groupText({ ...group, partitions: [], missing: [], lagRecords: null, lagSeconds: null }), /are not shown/);
});
