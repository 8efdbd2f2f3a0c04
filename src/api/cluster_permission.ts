import { apiName, isOwnApi } from '../protocol/api_keys.ts';
import { CLUSTER, Operation, Resource } from '../security/authorizer/operations.ts';
import { Rights } from '../security/authorizer/rights.ts';
import type { ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { apiTable } from './table.ts';

/**
 * Returns whether a client may send an API that control executes. If the API's first permission in `table.ts` is about
 * the cluster, it covers the whole request, and the executor checks nothing more. Any other API passes, and its executor
 * checks each resource that the request names.
 *
 * @param isAudited whether a denial goes to the audit log
 */
export function mayAskControl(apiKey: number, rights: Rights, isAudited = true): boolean {
  const [permission] = apiTable.get(apiKey)!.permissions;
  if (permission === 'super user') return rights.isSuperUser;
  const [name, resource] = permission.split(' ');
  if (resource !== 'Cluster') return true;
  const operation = Operation[name as keyof typeof Operation];
  // Nodes ask each other for members and stalls. They can read all of the metadata anyway.
  const isAskedByNodes = isOwnApi(apiKey) && operation === Operation.Describe;
  if (isAskedByNodes && rights.wouldAllow(Operation.ClusterAction, Resource.Cluster, CLUSTER)) return true;
  return rights[isAudited ? 'allows' : 'wouldAllow'](operation, Resource.Cluster, CLUSTER);
}

/** Applies `mayAskControl` on the receiving shard, with this node's ACLs. A denial goes to the audit log. */
export function isPermittedHere({ apiKey, session }: Request, { authorizer, audit }: ApiHost): boolean {
  if (!authorizer.isEnabled || mayAskControl(apiKey, new Rights(authorizer, session))) return true;
  // The authorizer logs only what ACLs deny.
  if (apiTable.get(apiKey)!.permissions[0] === 'super user') {
    audit.denied(session.principal, session.address, apiName(apiKey), `Cluster:${CLUSTER}`);
  }
  return false;
}

/** Returns whether a client has any of the permissions that an API can need, on whichever resource. */
export function hasSomePermission(apiKey: number, rights: Rights): boolean {
  return apiTable.get(apiKey)!.permissions.some((permission) => {
    if (permission === 'none' || permission === 'super user') return rights.isSuperUser;
    const [name, resource] = permission.split(' ') as [keyof typeof Operation, keyof typeof Resource];
    // Create and Delete on the cluster stand in for those on topics.
    return [Resource[resource], Resource.Cluster].some((type) => rights.allowsSome(Operation[name], type));
  });
}

/** Tells a client what it lacks after `mayAskControl` has returned false. */
export function missingPermission(apiKey: number): string {
  const { name, permissions } = apiTable.get(apiKey)!;
  if (permissions[0] === 'super user') return `Only a principal in super.users may send ${name}.`;
  return `${name} needs the permission ${permissions[0].split(' ')[0]} on the cluster.`;
}
