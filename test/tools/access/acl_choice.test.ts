import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl } from '../../../src/admin/shapes/acls.ts';
import { bearingOn } from '../../../src/tools/access/acl_choice.ts';

test('a list by address has the networks and other spellings that cover it', () => {
  const acls = ['*', '10.0.0.0/8', '0:0:0:0:0:0:0:1', '11.0.0.0/8', '10.1.2.4'].map((host) => ({ host }) as Acl);
  deepEqual(bearingOn(acls, { host: ['10.1.2.3', '::1'] }), acls.slice(0, 3));
});

test('a list by operation has the ACLs that imply it, which no denial does', () => {
  const acls = [
    { permission: 'allow', operation: 'read' },
    { permission: 'deny', operation: 'read' },
    { permission: 'allow', operation: 'alter-configs' },
  ] as Acl[];
  deepEqual(bearingOn(acls, { operation: ['describe'] }), [acls[0]]);
  deepEqual(bearingOn(acls, { operation: ['describe-configs'] }), [acls[2]]);
});
