import { deepEqual, fail, match, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../../src/admin/cluster_client.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { aclsOf, namedBy, type AclChoice } from '../../../src/tools/access/acl_choice.ts';
import { deleteMatches } from '../../../src/tools/access/acl_verbs.ts';

const ENTRY = { principal: 'User:alice', host: '*', operation: 3, permissionType: 3 };
const topic = (resourceName: string) => ({ resourceType: 2, resourceName, patternType: 3, acls: [ENTRY] });

/** Deletes Alice's ACLs at a broker that lists one for the topic `old`, and then these topics in turn. Null is a denial. */
async function outcomeWith(...later: (string[] | null)[]): Promise<string> {
  const lists = [['old'], ...later];
  const cluster = {
    retrying: (work: () => Promise<unknown>) => work().catch(work),
    async askAny({ request }: { request: { apiKey: number } }) {
      if (request.apiKey === ApiKey.DeleteAcls) {
        return { filterResults: [{ errorCode: 0, matchingAcls: [{ errorCode: 0, ...topic('old'), ...ENTRY }] }] };
      }
      const resources = lists.shift()?.map(topic);
      return { errorCode: resources ? 0 : ErrorCode.CLUSTER_AUTHORIZATION_FAILED, resources };
    },
  } as unknown as ClusterClient;
  const report = await deleteMatches(cluster, { principal: [ENTRY.principal] }, { confirm: () => Promise.resolve() });
  deepEqual(report.text, 'Deleted 1 ACL.\n');
  return [report.exitCode ?? 0, ...(report.warnings ?? [])].join(' ');
}

test('a deletion fails if its broker did not know all ACLs that match', async () => {
  deepEqual(await outcomeWith(['old'], []), '0');
  match(await outcomeWith(['old'], ['new']), /^2 missed 1 ACL /);
});

test('a deletion fails if its broker does not catch up', async () => {
  match(await outcomeWith(['old'], ['old']), /^2 cannot check .* still lists/);
});

test('users who delete their own right to list ACLs get only a warning', async () => {
  match(await outcomeWith(null), /^0 cannot check /);
});

test('a deletion by host warns of the ACLs that spell that host differently', async () => {
  let hosts = ['::1', '0:0:0:0:0:0:0:1', '::2', '::/64', '*'];
  const cluster = {
    retrying: (work: () => Promise<unknown>) => work(),
    async askAny({ request }: { request: { apiKey: number } }) {
      const acls = hosts.map((host) => ({ ...ENTRY, host }));
      if (request.apiKey !== ApiKey.DeleteAcls) return { errorCode: 0, resources: [{ ...topic('t'), acls }] };
      hosts = hosts.slice(1);
      return { filterResults: [{ errorCode: 0, matchingAcls: [{ errorCode: 0, ...topic('t'), ...acls[0] }] }] };
    },
  } as unknown as ClusterClient;
  const remove = (principal: string, host = '::1', dryRun = false) =>
    deleteMatches(cluster, { principal: [principal], host: [host], dryRun }, { confirm: () => Promise.resolve() });
  for (const dryRun of [true, false]) {
    match((await remove(ENTRY.principal, '::1', dryRun)).warnings?.join() ?? '', /^[^,]+, use --host 0:0:0:0:0:0:0:1$/);
  }
  await rejects(remove(ENTRY.principal), /no ACL matches; .* use --host 0:0:0:0:0:0:0:1$/);
  await rejects(remove('User:bob'), /no ACL matches; denials/);
  hosts = ['10.0.0.1', '::ffff:10.0.0.1', '10.0.0.1/32', '10.0.0.1/31'];
  const { warnings } = await remove(ENTRY.principal, '10.0.0.1');
  deepEqual(
    warnings?.map((text) => text.split(' ').at(-1)),
    ['10.0.0.1/32', '::ffff:10.0.0.1'],
  );
});

test('a deletion that matches nothing advises only options that it lacks', async () => {
  const cluster = { askAny: async () => ({ errorCode: 0, resources: [] }) } as unknown as ClusterClient;
  const refuses = (options: AclChoice, message: string) =>
    rejects(deleteMatches(cluster, { principal: ['User:bob'], topic: ['t'], ...options }, { confirm: () => fail() }), {
      message,
    });
  await refuses({}, 'no ACL matches; prefixes need --prefixed; denials need --deny');
  await refuses(
    { prefixed: true, deny: true, producer: true },
    'no ACL matches; denials for a single host need --host',
  );
  await refuses({ prefixed: true, deny: true }, 'no ACL matches');
});

test('a role names the permissions of all hosts, but no denial of a single host', () => {
  const role = { principal: ['User:alice'], consumer: true, topic: ['t'], group: ['g'] };
  const host = ['*', '10.0.0.1'];
  const all = [...aclsOf({ ...role, host }), ...aclsOf({ ...role, host, deny: true })];
  deepEqual(namedBy(all, role), aclsOf({ ...role, host }));
  for (const choice of [{ host: ['*'] }, { host: ['10.0.0.1'] }, { deny: true }]) {
    deepEqual(namedBy(all, { ...role, ...choice }), aclsOf({ ...role, ...choice }));
  }
});

test('an empty prefix does not stand for the tokens of all users', () => {
  const nameOf = (owner: string): string =>
    aclsOf({ principal: ['User:alice'], operation: ['create-tokens'], tokensOf: [owner], prefixed: true })[0]!
      .resourceName;
  deepEqual(['', 'team-', 'User:'].map(nameOf), ['', 'User:team-', 'User:']);
});

test('a list quotes the names that begin or end with a space', async () => {
  const acls = [ENTRY, { ...ENTRY, principal: 'User:alice ', host: ' 10.0.0.1' }];
  const cluster = { askAny: async () => ({ errorCode: 0, resources: [{ ...topic('t\u00a0'), acls }] }) };
  const options = { principal: ['User:alice', 'User:alice '], dryRun: true };
  const { text } = await deleteMatches(cluster as unknown as ClusterClient, options, { confirm: () => fail() });
  match(text, /^User:alice +allow .* "t\u00a0" +literal +\*$/m);
  match(text, /^"User:alice " +allow .* " 10\.0\.0\.1"$/m);
});
