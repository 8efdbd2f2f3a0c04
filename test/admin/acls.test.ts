import { deepEqual, match, notEqual, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { aclKey, createAcls, deleteAcls } from '../../src/admin/acls.ts';
import { AdminError } from '../../src/admin/admin_error.ts';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { LONG_NAME_BYTES, LONG_NAMES_MAX } from '../../src/protocol/long_names.ts';
import type { CreateAclsRequest } from '../../src/protocol/schema/30_create_acls.ts';
import type { DeleteAclsRequest } from '../../src/protocol/schema/31_delete_acls.ts';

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

test('a creation that stops halfway leaves no permission without its denial', async () => {
  const created: string[] = [];
  const cluster = {
    async askAny(_api: unknown, { creations }: CreateAclsRequest) {
      const errorCode = created.length === 0 ? ErrorCode.NONE : ErrorCode.POLICY_VIOLATION;
      if (errorCode === ErrorCode.NONE) created.push(...creations.map(({ resourceName }) => resourceName));
      return { results: creations.map(() => ({ errorCode, errorMessage: null })) };
    },
  } as unknown as ClusterClient;
  const all = { ...REST, principal: 'User:bob', resourceName: '*', host: '*' };
  const others = Array.from({ length: 600 }, (_, at) => ({ ...all, resourceName: `g${at}` }));
  const denial = { ...all, resourceName: 'secret', permission: 'deny' } as const;
  await rejects(createAcls(cluster, [all, ...others, denial]), /500 of 602 ACLs were created/);
  deepEqual(created.slice(0, 2), ['secret', '*']);
});

test('a creation whose connection ends halfway says how far it has come', async () => {
  let requests = 0;
  const cluster = {
    async askAny(_api: unknown, { creations }: CreateAclsRequest) {
      if (requests++ > 0) throw new AdminError('unavailable', 'closed');
      return { results: creations.map(() => ({ errorCode: ErrorCode.NONE })) };
    },
  } as unknown as ClusterClient;
  const acls = Array.from({ length: 600 }, (_, at) => ({
    ...REST,
    principal: 'User:bob',
    resourceName: `g${at}`,
    host: '*',
  }));
  await rejects(createAcls(cluster, acls), { message: '500 ACLs were created, and then: closed' });
});

test('no ACL is sent if one has an invalid name or host', async () => {
  const valid = { ...REST, principal: 'User:bob', resourceName: 'g', host: '*' };
  const slips = [
    [{ resourceName: '' }, /name of the group is empty/],
    [{ resourceType: 'cluster', resourceName: '*' }, /must be kafka-cluster/],
    [{ host: '' }, /host is empty/],
    [{ host: '10.0.0.0/88' }, /not a network/],
    [{ host: '::ffff:10.0.0.0/104' }, /not a network/],
  ] as const;
  for (const [slip, message] of slips) {
    await rejects(createAcls({} as ClusterClient, [valid, { ...valid, ...slip }]), { kind: 'invalid', message });
  }
});

test('denials of other types of resources do not separate the ACLs of the cluster', async () => {
  const created: string[] = [];
  const cluster = {
    async askAny(_api: unknown, { creations }: CreateAclsRequest) {
      created.push(...creations.map(({ principal }) => principal));
      return { results: creations.map(() => ({ errorCode: ErrorCode.NONE, errorMessage: null })) };
    },
  } as unknown as ClusterClient;
  const denial = { ...REST, principal: 'User:eve', resourceName: 'g', host: '*', permission: 'deny' } as const;
  const ofCluster = { ...denial, resourceType: 'cluster', resourceName: 'kafka-cluster', operation: 'all' } as const;
  await createAcls(cluster, [{ ...ofCluster, principal: 'User:bob', permission: 'allow' }, ofCluster, denial]);
  deepEqual(created, ['User:eve', 'User:bob', 'User:eve']);
});

test('a permission is deleted before its denial, and the ACLs of the cluster last', async () => {
  const cluster = {
    askAny: async (_api: unknown, { filters }: DeleteAclsRequest) => ({
      filterResults: filters.map((filter) => ({
        errorCode: ErrorCode.NONE,
        matchingAcls: [{ ...filter, errorCode: ErrorCode.NONE }],
      })),
    }),
  } as unknown as ClusterClient;
  const all = { ...REST, principal: 'User:bob', resourceName: '*', host: '*' };
  const denial = { ...all, resourceName: 'secret', permission: 'deny' } as const;
  deepEqual(await deleteAcls(cluster, [denial, all]), { acls: [all, denial] });
  const own = { ...all, resourceType: 'cluster', resourceName: 'kafka-cluster', operation: 'alter' } as const;
  deepEqual(await deleteAcls(cluster, [denial, own, all]), { acls: [all, denial, own] });
  const other = { ...own, operation: 'describe' } as const;
  const exception = { ...own, permission: 'deny' } as const;
  deepEqual(await deleteAcls(cluster, [exception, own, other]), { acls: [other, own, exception] });
});

test('a creation warns of slips, and of hosts that Apache Kafka ignores', async () => {
  const cluster = {
    gather: () => ({ answers: [{ isMillrace: false }], missing: [] }),
    askAny: async () => ({
      errorCode: ErrorCode.NONE,
      brokers: [],
      results: [{ errorCode: ErrorCode.NONE, errorMessage: null }],
    }),
  } as unknown as ClusterClient;
  const { warnings } = await createAcls(cluster, [{ ...REST, principal: 'user:bob', resourceName: 'g', host: '::1' }]);
  match(warnings.join(), /matches no user.*matches no client of Apache Kafka/);
});

test('no request has more long names than a broker accepts', async () => {
  const sizes: number[] = [];
  const cluster = {
    async askAny(_api: unknown, { creations, filters }: Partial<CreateAclsRequest & DeleteAclsRequest>) {
      const acls = creations ?? filters!;
      sizes.push(acls.length);
      return {
        results: acls.map(() => ({ errorCode: ErrorCode.NONE })),
        filterResults: acls.map((acl) => ({
          errorCode: ErrorCode.NONE,
          matchingAcls: [{ ...acl, errorCode: ErrorCode.NONE }],
        })),
      };
    },
  } as unknown as ClusterClient;
  const long = 'x'.repeat(LONG_NAME_BYTES + 1);
  // The first ACL has one long name and the others two, so the last one would exceed the limit by one.
  const acls = Array.from({ length: LONG_NAMES_MAX / 2 + 1 }, (_, at) => ({
    ...REST,
    principal: at === 0 ? 'User:bob' : `User:${long}`,
    resourceName: `${long}${at}`,
    host: '*',
  }));
  await createAcls(cluster, acls);
  await deleteAcls(cluster, acls);
  deepEqual(sizes, [LONG_NAMES_MAX / 2, 1, LONG_NAMES_MAX / 2, 1]);
});
