import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { uuidOfWords } from '../../src/base/uuid.ts';
import { planAclCreation, planAclDeletion } from '../../src/controller/acl_changes.ts';
import { Pattern } from '../../src/metadata/acl_index.ts';
import type { MetadataImage } from '../../src/metadata/metadata_image.ts';
import { errorName } from '../../src/protocol/errors.ts';
import type { AclFilter } from '../../src/security/authorizer/acl_filter.ts';
import { Operation, Permission, Resource } from '../../src/security/authorizer/operations.ts';
import { commit, emptyImage } from './security_image.ts';

const ACL = {
  resourceType: Resource.Topic as number,
  resourceName: 'orders',
  resourcePatternType: Pattern.Literal as number,
  principal: 'User:alice',
  host: '*',
  operation: Operation.Read as number,
  permissionType: Permission.Allow as number,
};
const EVERYTHING: AclFilter = {
  resourceTypeFilter: Resource.Any,
  resourceNameFilter: null,
  patternTypeFilter: Pattern.Any,
  principalFilter: null,
  hostFilter: null,
  operation: Operation.Any,
  permissionType: Permission.Any,
};

let ids = 0;

/** Returns the error of each ACL, or that of the whole request. */
function create(image: MetadataImage, acls: readonly Partial<typeof ACL>[], aclsMax = 100): string[] | string {
  const creations = acls.map((acl) => ({ ...ACL, ...acl }));
  const plan = commit(
    image,
    planAclCreation(image, creations, aclsMax, () => uuidOfWords(1, 0, 0, ids++)),
  );
  return typeof plan === 'string' ? plan : plan.results.map(({ errorCode }) => errorName(errorCode));
}

/** Returns the names that each filter has selected, or the error of the whole request. */
function remove(image: MetadataImage, filters: readonly Partial<AclFilter>[]): string[] | string {
  const plan = commit(
    image,
    planAclDeletion(
      image,
      filters.map((filter) => ({ ...EVERYTHING, ...filter })),
    ),
  );
  if (typeof plan === 'string') return plan;
  return plan.filterResults.map(({ matchingAcls }) => matchingAcls.map(({ resourceName }) => resourceName).join());
}

test('an ACL is stored once, however often it is created', () => {
  const image = emptyImage();
  deepEqual(create(image, [{}, {}, { host: '::1' }]), ['NONE', 'NONE', 'NONE']);
  deepEqual(create(image, [{}, { permissionType: Permission.Deny }]), ['NONE', 'NONE']);
  equal(image.acls.entries.size, 3);
});

test('an invalid ACL is rejected alone', () => {
  const image = emptyImage();
  const invalid = [
    { resourceName: '' },
    { resourceName: '\uFFFD'.repeat(11_000) },
    { resourceType: Resource.Cluster },
    { principal: 'alice' },
    { host: '' },
    ...['10.0.0.0/33', '10.0.0.0/008', '::ffff:10.0.0.0/104', 'fe80::%eth0/64'].map((host) => ({ host })),
    { resourceType: 99 },
    { resourcePatternType: 99 },
    { operation: 99 },
    { permissionType: 99 },
    { operation: Operation.Any },
  ];
  deepEqual(create(image, [...invalid, {}]), [...invalid.map(() => 'INVALID_REQUEST'), 'NONE']);
  equal(image.acls.entries.size, 1);
});

test('a network as host waits for the metadata.version with which all nodes understand it', () => {
  deepEqual(create(emptyImage(31), [{ host: '10.0.0.0/8' }, { host: '10.0.0.1' }]), ['UNSUPPORTED_VERSION', 'NONE']);
  deepEqual(create(emptyImage(32), [{ host: '10.0.0.0/8' }, { host: '::1/128' }]), ['NONE', 'NONE']);
});

test('beyond the limit of their number or their length, no ACL of a request is created', () => {
  const image = emptyImage();
  equal(create(image, [{ resourceName: 'x'.repeat(600) }], 2), 'POLICY_VIOLATION');
  create(image, [{}], 2);
  equal(create(image, [{ resourceName: 'a' }, { resourceName: 'b' }], 2), 'POLICY_VIOLATION');
  deepEqual(create(image, [{ resourceName: 'a' }], 2), ['NONE']);
  deepEqual(create(image, [{}], 1), ['NONE']);
});

test('a filter selects by text, or with MATCH the ACLs that cover a name', () => {
  const selected = (filter: Partial<AclFilter>): string[] | string => {
    const image = emptyImage();
    const prefixed = { resourceName: 'or', resourcePatternType: Pattern.Prefixed };
    create(image, [
      {},
      prefixed,
      { resourceName: '*', principal: 'User:*' },
      { resourceName: 'o', host: '10.0.0.0/8' },
    ]);
    return remove(image, [filter]);
  };
  const alice = { principalFilter: 'User:alice', resourceTypeFilter: Resource.Topic };
  deepEqual(selected({ resourceNameFilter: 'orders', patternTypeFilter: Pattern.Match }), ['orders,or,*']);
  deepEqual(selected({ ...alice, resourceNameFilter: 'orders', patternTypeFilter: Pattern.Match }), ['orders,or']);
  deepEqual(selected({ ...alice, resourceNameFilter: 'or', patternTypeFilter: Pattern.Prefixed }), ['or']);
  deepEqual(selected({ resourceNameFilter: 'orders' }), ['orders']);
  deepEqual(selected({ principalFilter: 'User:*' }), ['*']);
  deepEqual(selected({ hostFilter: '10.0.0.0/8' }), ['o']);
  for (const filter of [
    { hostFilter: '10.0.0.1' },
    { operation: Operation.Describe },
    { permissionType: Permission.Deny },
    { resourceTypeFilter: Resource.Group },
  ]) {
    deepEqual(selected(filter), ['']);
  }
});

test('an ACL that two filters select is listed for both, and removed once', () => {
  const image = emptyImage();
  create(image, [{}]);
  deepEqual(remove(image, [{}, {}]), ['orders', 'orders']);
  equal(image.acls.entries.size, 0);
});

test('a deletion that is too large, or would hold up the controller, deletes nothing', () => {
  const image = emptyImage();
  const many = Array.from({ length: 10_001 }, (_, at) => ({ resourceName: `t${at}` }));
  equal(create(image, many, 20_000), 'POLICY_VIOLATION');
  // Those that exist do not count.
  for (const acls of [many.slice(0, 1), many]) create(image, acls, 20_000);
  const one = { resourceTypeFilter: Resource.Topic, resourceNameFilter: 't1', patternTypeFilter: Pattern.Literal };
  equal(remove(image, [{}]), 'INVALID_REQUEST');
  equal(
    remove(
      image,
      Array.from({ length: 600 }, () => ({ ...one, resourceTypeFilter: Resource.Group })),
    ),
    'INVALID_REQUEST',
  );
  equal(
    remove(
      image,
      Array.from({ length: 600 }, () => ({ ...one, principalFilter: 'User:alice' })),
    ).length,
    600,
  );
  equal(image.acls.entries.size, 10_000);
});
