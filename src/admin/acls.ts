import { ErrorCode } from '../protocol/errors.ts';
import { describeAclsRequest, describeAclsResponse } from '../protocol/schema/29_describe_acls.ts';
import { createAclsRequest, createAclsResponse } from '../protocol/schema/30_create_acls.ts';
import { deleteAclsRequest, deleteAclsResponse } from '../protocol/schema/31_delete_acls.ts';
import { isPortableNetwork } from '../security/authorizer/hosts.ts';
import { aclWarnings } from './access_warnings.ts';
import { foreignHostWarnings } from './acl_hosts.ts';
import { CLUSTER_RESOURCE, OPERATIONS, PATTERNS, PERMISSIONS, RESOURCE_TYPES } from './acl_words.ts';
import { accepted, AdminError, type Rejectable, failingAfter } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';
import { batchesOf, wholePage } from './lists.ts';
import type { Acl } from './shapes/acls.ts';
import type { Page } from './shapes/common.ts';
import { withinLimit } from './text_limit.ts';

/** Returns all ACLs, by principal and resource. */
export async function listAcls(cluster: ClusterClient): Promise<Page<Acl>> {
  const response = await cluster.askAny(DESCRIBE_ACLS, EVERY_ACL);
  check(response, 'the ACLs');
  const acls = response.resources.flatMap((resource) => resource.acls.map((entry) => aclOf({ ...resource, ...entry })));
  return wholePage(acls, aclKey);
}

/** Returns the names of topics that have ACLs. A prefix ends with `*`. */
export async function topicsWithAcls(cluster: ClusterClient, nodeId?: number): Promise<string[]> {
  const resourceTypeFilter = FIRST_CODE + RESOURCE_TYPES.indexOf('topic');
  const body = { ...EVERY_ACL, resourceTypeFilter };
  const response = await (nodeId === undefined
    ? cluster.askAny(DESCRIBE_ACLS, body)
    : cluster.ask(nodeId, DESCRIBE_ACLS, body));
  check(response, 'the ACLs');
  return response.resources.map(({ resourceName, patternType }) =>
    PATTERNS[patternType - FIRST_PATTERN] === 'prefixed' ? `${resourceName}*` : resourceName,
  );
}

/** Creates those of the ACLs that do not exist yet. The warnings name ACLs that will not cover what they seem to. */
export async function createAcls(cluster: ClusterClient, acls: Acl[]): Promise<{ acls: Acl[]; warnings: string[] }> {
  for (const acl of acls) {
    const mistake = mistakeIn(acl);
    if (mistake !== null) throw new AdminError('invalid', mistake);
  }
  const all = inOrderOfCreation(acls)
    .map(codesOf)
    .map((codes) => ({ ...codes, resourcePatternType: codes.patternType }));
  let created = 0;
  for (const creations of batchesOf(all, namesOf)) {
    const { results } = await cluster.askAny(CREATE_ACLS, { creations }).catch(withProgress(created, 'created'));
    created += results.filter(({ errorCode }) => errorCode === ErrorCode.NONE).length;
    for (const result of results) check(result, `${created} of ${acls.length} ACLs were created`);
  }
  // This comes last, so that a silent broker delays no denial.
  const ofHosts = await foreignHostWarnings(cluster, acls);
  return { acls, warnings: [...new Set(acls.flatMap(aclWarnings).concat(ofHosts))] };
}

/** Returns what is wrong with an ACL, or null. The cluster would reject only that one, and create the others. */
function mistakeIn({ principal, resourceType, resourceName, host }: Acl): string | null {
  if (!/^[^:]+:./s.test(principal)) {
    return `the principal "${principal}" must have a type and a name, such as User:alice`;
  }
  if (resourceType === 'cluster' && resourceName !== CLUSTER_RESOURCE.resourceName) {
    return `the name of the cluster must be ${CLUSTER_RESOURCE.resourceName}`;
  }
  if (resourceName === '') return `the name of the ${resourceType} is empty; use * for all`;
  if (host === '') return 'the host is empty; use * for all';
  if (!host.includes('/') || isPortableNetwork(host)) return null;
  return `the host "${host}" is not a network such as 10.0.0.0/8 or 2001:db8::/32`;
}

/**
 * Orders a list that may take several requests. Denials come first, so that no permission is in force before its exceptions.
 * Each type of resource stays together: with `allow.everyone.if.no.acl.found`, a lone denial on the cluster would shut out the creator.
 */
function inOrderOfCreation(acls: readonly Acl[]): Acl[] {
  return [...Map.groupBy(acls, ({ resourceType }) => resourceType).values()].flatMap((ofType) => {
    const { deny = [], allow = [] } = Object.groupBy(ofType, ({ permission }) => permission);
    return [...deny, ...allow];
  });
}

/** Deletes exactly these ACLs. Returns those that existed. */
export async function deleteAcls(cluster: ClusterClient, acls: readonly Acl[]): Promise<{ acls: Acl[] }> {
  const ordered = acls.toSorted((one, other) => rankInDeletion(one) - rankInDeletion(other));
  const all = ordered.map(codesOf).map((codes) => ({
    ...codes,
    resourceTypeFilter: codes.resourceType,
    resourceNameFilter: codes.resourceName,
    patternTypeFilter: codes.patternType,
    principalFilter: codes.principal,
    hostFilter: codes.host,
  }));
  const deleted: Acl[] = [];
  for (const filters of batchesOf(all, namesOf)) {
    const { filterResults } = await cluster
      .askAny(DELETE_ACLS, { filters })
      .catch(withProgress(deleted.length, 'deleted'));
    const matches = filterResults.flatMap(({ matchingAcls }) => matchingAcls);
    deleted.push(...matches.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(aclOf));
    for (const result of [...filterResults, ...matches]) {
      check(result, `${deleted.length} of ${acls.length} ACLs were deleted`);
    }
  }
  if (deleted.length === 0) throw new AdminError('not-found', 'there is no such ACL');
  return { acls: deleted };
}

/** Deletes permissions before the denials that limit them, and Alter on the cluster late, because it is the right to delete. */
function rankInDeletion({ resourceType, permission, operation }: Acl): number {
  if (resourceType !== 'cluster') return permission === 'allow' ? 0 : 1;
  if (permission === 'deny') return 4;
  return operation === 'alter' || operation === 'all' ? 3 : 2;
}

/**
 * Returns the other ACLs, once a broker has heard of this deletion. It then also knows all ACLs that were created before,
 * even if it was cut off from the controllers at that time.
 */
export function aclsAfterDeletion(cluster: ClusterClient, deleted: readonly Acl[]): Promise<Acl[]> {
  const keys = new Set(deleted.map(aclKey));
  return cluster.retrying(async () => {
    const { items } = await listAcls(cluster);
    const others = items.filter((acl) => !keys.has(aclKey(acl)));
    if (items.length - others.length < keys.size) return others;
    throw new AdminError('unavailable', 'the broker still lists what was deleted');
  });
}

/** Returns a text with all parts of an ACL, by which ACLs are sorted and told apart. */
export function aclKey({ principal, resourceType, resourceName, pattern, permission, operation, host }: Acl): string {
  const parts = [principal, resourceType, resourceName, pattern, permission, operation, host];
  // A name can contain the separator, so the lengths keep keys apart. Escapes could take six times the memory.
  return [...parts, principal.length, resourceName.length].join('\0');
}

type Coded = Pick<Acl, 'principal' | 'resourceName' | 'host'> &
  Record<'permissionType' | 'operation' | 'resourceType' | 'patternType', number>;

function codesOf(acl: Acl): Coded {
  return {
    principal: withinLimit(acl.principal, 'the principal'),
    permissionType: FIRST_CODE + PERMISSIONS.indexOf(acl.permission),
    operation: FIRST_CODE + OPERATIONS.indexOf(acl.operation),
    resourceType: FIRST_CODE + RESOURCE_TYPES.indexOf(acl.resourceType),
    resourceName: withinLimit(acl.resourceName, 'the name of the resource'),
    patternType: FIRST_PATTERN + PATTERNS.indexOf(acl.pattern),
    host: withinLimit(acl.host, 'the host'),
  };
}

function namesOf({ principal, resourceName, host }: Coded): string[] {
  return [principal, resourceName, host];
}

function aclOf({ principal, permissionType, operation, resourceType, resourceName, patternType, host }: Coded): Acl {
  const unknown = (): never => {
    throw new AdminError(
      'unsupported',
      `an ACL of ${principal} is of a kind that this version of Millrace does not know`,
    );
  };
  return {
    principal,
    permission: PERMISSIONS[permissionType - FIRST_CODE] ?? unknown(),
    operation: OPERATIONS[operation - FIRST_CODE] ?? unknown(),
    resourceType: RESOURCE_TYPES[resourceType - FIRST_CODE] ?? unknown(),
    resourceName,
    pattern: PATTERNS[patternType - FIRST_PATTERN] ?? unknown(),
    host,
  };
}

/** Adds to the failure of a request what the requests before it have changed, if anything. */
function withProgress(count: number, verb: 'created' | 'deleted'): ((error: unknown) => never) | null {
  return count === 0 ? null : failingAfter(`${count} ACLs were ${verb}, and then`);
}

function check(result: Rejectable, subject: string): void {
  if (result.errorCode === ErrorCode.SECURITY_DISABLED) {
    throw new AdminError(
      'unsupported',
      'the cluster does not use ACLs; authorizer.class.name turns them on',
      result.errorCode,
    );
  }
  accepted(result, subject);
}

const ANY = 1;
/** The lower codes are for filters. */
const FIRST_CODE = 2;
const FIRST_PATTERN = 3;
const EVERY_ACL = {
  resourceTypeFilter: ANY,
  resourceNameFilter: null,
  patternTypeFilter: ANY,
  principalFilter: null,
  hostFilter: null,
  operation: ANY,
  permissionType: ANY,
};
const DESCRIBE_ACLS = { request: describeAclsRequest, response: describeAclsResponse };
const CREATE_ACLS = { request: createAclsRequest, response: createAclsResponse };
const DELETE_ACLS = { request: deleteAclsRequest, response: deleteAclsResponse };
