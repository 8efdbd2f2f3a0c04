import { notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { aclKey } from '../../src/admin/acls.ts';

const REST = { resourceType: 'group', pattern: 'literal', permission: 'allow', operation: 'read' } as const;
const keyOf = (principal: string, resourceName: string, host = '*'): string =>
  aclKey({ ...REST, principal, resourceName, host });

test('control characters do not make the key of an ACL longer', () => {
  ok(keyOf('User:bob', '\x01'.repeat(1000)).length < 1100);
});

test('ACLs whose names contain the separator have different keys', () => {
  notEqual(keyOf('User:a\0group\0b', 'c'), keyOf('User:a', 'b\0group\0c'));
  const middle = '\0literal\0allow\0read\0';
  notEqual(keyOf('User:a', `b${middle}c`, 'd'), keyOf('User:a', 'b', `c${middle}d`));
});
