import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { withoutMembers } from '../../../src/admin/group_members.ts';
import { groupText, membersText } from '../../../src/tools/group/group_text.ts';

test('does not speak of commits for a share group', () => {
  const group = withoutMembers({ id: 'g', state: 'Empty', type: 'share', protocolType: 'share', coordinator: 1 });
  match(
    groupText({ ...group, partitions: [], missing: [], lagRecords: null, lagSeconds: null }),
    /has no start offsets/,
  );
});

test('a group whose description was refused is not shown as one without members', () => {
  const group = withoutMembers({
    id: 'g',
    state: 'Stable',
    type: 'consumer',
    protocolType: 'consumer',
    coordinator: 1,
  });
  match(membersText(group), /does not show the members/);
  match(groupText({ ...group, partitions: [], lagRecords: null, lagSeconds: null, missing: [] }), /^members +-$/m);
  match(membersText({ ...group, state: 'Empty' }), /has no members/);
});
