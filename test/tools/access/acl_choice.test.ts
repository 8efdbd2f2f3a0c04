import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { Acl } from '../../../src/admin/shapes/acls.ts';
import { bearingOn, namedBy } from '../../../src/tools/access/acl_choice.ts';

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

test('a deletion for the cluster also names the ACLs that have its name as a prefix', () => {
  const granted = { principal: 'User:alice', permission: 'allow', operation: 'alter', host: '*' } as const;
  const acls: Acl[] = [
    { ...granted, resourceType: 'cluster', resourceName: 'kafka-cluster', pattern: 'literal' },
    { ...granted, resourceType: 'cluster', resourceName: 'kafka-cluster', pattern: 'prefixed' },
    { ...granted, resourceType: 'topic', resourceName: 'orders', pattern: 'prefixed' },
  ];
  const choice = { principal: ['User:alice'], cluster: true };
  deepEqual(namedBy(acls, choice), acls.slice(0, 2));
  deepEqual(namedBy(acls, { ...choice, prefixed: true }), acls.slice(0, 2));
  deepEqual(namedBy(acls, { ...choice, producer: true, topic: ['orders'], operation: ['alter'] }), acls.slice(0, 2));
});
