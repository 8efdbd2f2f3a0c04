import * as v from 'valibot';

import { quotaWarnings } from '../../../admin/access_warnings.ts';
import { createAcls, deleteAcls, listAcls } from '../../../admin/acls.ts';
import { changeQuota, entityText, listQuotas } from '../../../admin/quotas.ts';
import { acl, aclList, createdAcls, newAcls } from '../../../admin/shapes/acls.ts';
import { pageOf } from '../../../admin/shapes/common.ts';
import { changedQuota, quota, quotaChange } from '../../../admin/shapes/quotas.ts';
import { savedUser, scramUser, userName, userPassword } from '../../../admin/shapes/users.ts';
import { deleteUser, listUsers, setPassword } from '../../../admin/users.ts';
import { paged, pageQuery } from '../paging.ts';
import { route, type ApiRoute } from '../route.ts';

/** ACLs, users and quotas. */
export const securityRoutes: readonly ApiRoute[] = [
  route({
    method: 'GET',
    path: '/acls',
    summary: 'List the ACLs',
    input: v.object(
      pageQuery(['principal', 'permission', 'operation', 'resourceType', 'resourceName', 'pattern', 'host']),
    ),
    output: pageOf(acl),
    respond: async ({ input, user }) =>
      paged((await listAcls(user.cluster)).items, input, (one) => Object.values(one).join(' ')),
  }),
  route({
    method: 'POST',
    path: '/acls',
    summary: 'Create ACLs',
    input: newAcls,
    output: createdAcls,
    respond: ({ input, user }) => createAcls(user.cluster, input.acls),
  }),
  route({
    method: 'DELETE',
    path: '/acls',
    summary: 'Delete one ACL',
    input: acl,
    output: aclList,
    respond: ({ input, user }) => deleteAcls(user.cluster, [input]),
  }),
  route({
    method: 'GET',
    path: '/users',
    summary: 'List the SCRAM users',
    input: v.object(pageQuery(['name'])),
    output: pageOf(scramUser),
    respond: async ({ input, user }) => paged((await listUsers(user.cluster)).items, input, ({ name }) => name),
  }),
  route({
    method: 'PUT',
    path: '/users',
    summary: 'Create a user, or replace its password',
    input: userPassword,
    output: savedUser,
    respond: ({ input, user }) => setPassword(user.cluster, input.name, input.password, input),
  }),
  route({
    method: 'DELETE',
    path: '/users',
    summary: 'Delete a user, but not its ACLs and quotas',
    input: userName,
    output: userName,
    respond: ({ input, user }) => deleteUser(user.cluster, input.name),
  }),
  route({
    method: 'GET',
    path: '/quotas',
    summary: 'List the quotas',
    input: v.object(pageQuery(['entity'])),
    output: pageOf(quota),
    async respond({ input, user }) {
      const rows = (await listQuotas(user.cluster)).items.map((item) => ({ item, entity: entityText(item.entity) }));
      const page = paged(rows, input, ({ entity }) => entity);
      return { ...page, items: page.items.map(({ item }) => item) };
    },
  }),
  route({
    method: 'PATCH',
    path: '/quotas',
    summary:
      'Set or remove limits of a user, a client id or an IP address. Null removes a limit, and as a name it means the default',
    input: quotaChange,
    output: changedQuota,
    respond: async ({ input, user }) => ({
      ...(await changeQuota(user.cluster, input)),
      warnings: quotaWarnings(input.entity),
    }),
  }),
];
