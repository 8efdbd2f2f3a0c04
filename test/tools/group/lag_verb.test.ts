import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { withoutMembers } from '../../../src/admin/group_members.ts';
import { reportOf } from '../../../src/tools/group/lag_verb.ts';

test('does not deny that a group reads a topic while its members are withheld', () => {
  const textOf = (state: string, isNamed: boolean): string => {
    const group = withoutMembers({ id: 'g', state, type: 'consumer', protocolType: 'consumer', coordinator: 1 });
    const items = [{ ...group, partitions: [], missing: [], lagRecords: null, lagSeconds: null }];
    return reportOf({ items, total: 1, missing: [] }, isNamed, { topic: 't', output: 'text' }).text;
  };
  match(textOf('Stable', true), /^No named group has offsets in t\. Members that you may not see/);
  match(textOf('Stable', false), /^No group has offsets in t\. Members that you may not see/);
  equal(textOf('Empty', true), 'No named group reads t.\n');
});
