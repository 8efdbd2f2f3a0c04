import type { Uuid } from '../base/uuid.ts';
import { charactersOf, Pattern, patternOf, type Acl, type AclIndex } from '../metadata/acl_index.ts';
import { METADATA_VERSION_OF, metadataVersionName } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import { RECORDS_PER_APPEND_MAX, type MetadataRecord } from '../metadata/records.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { CreateAclsRequest, CreateAclsResponse } from '../protocol/schema/30_create_acls.ts';
import type { DeleteAclsResponse } from '../protocol/schema/31_delete_acls.ts';
import { accessControlEntryRecord } from '../protocol/schema/metadata/access_control_entry_record.ts';
import { removeAccessControlEntryRecord } from '../protocol/schema/metadata/remove_access_control_entry_record.ts';
import { candidatesOf, selects, type AclFilter } from '../security/authorizer/acl_filter.ts';
import { isPortableNetwork } from '../security/authorizer/hosts.ts';
import { CLUSTER, Operation, Permission, Resource } from '../security/authorizer/operations.ts';
import type { DecisionRejection } from './decider.ts';

type AclState = Pick<MetadataImage, 'acls' | 'features'>;

/**
 * Plans CreateAcls. An ACL that exists already counts as created. The valid ones are created together or not at all, so
 * that a limit never lets a permission through without the denial that belongs to it.
 *
 * @param aclsMax `millrace.acls.max`
 */
export function planAclCreation(
  { acls, features }: AclState,
  creations: CreateAclsRequest['creations'],
  aclsMax: number,
  newId: () => Uuid,
):
  | { readonly records: readonly MetadataRecord[]; readonly results: CreateAclsResponse['results'] }
  | DecisionRejection {
  const known = new KnownAcls(acls.index);
  const created: Acl[] = [];
  const results: CreateAclsResponse['results'][number][] = [];
  for (const { resourcePatternType: patternType, ...rest } of creations) {
    const acl = { ...rest, patternType };
    const rejection = findFault(acl, features.metadataVersion);
    if (rejection === null && known.add(acl)) created.push(acl);
    // Checked at once, because control sends no heartbeats while it plans.
    if (created.length > RECORDS_PER_APPEND_MAX) return TOO_MANY_CREATED;
    results.push(rejection ?? DONE);
  }
  const characters = created.reduce((sum, acl) => sum + charactersOf(acl), acls.index.characters);
  const isFull = acls.entries.size + created.length > aclsMax || characters > aclsMax * CHARACTERS_PER_ACL;
  if (created.length > 0 && isFull) return tooMany(aclsMax);
  return {
    results,
    records: created.map((acl) => metadataRecord(accessControlEntryRecord, 0, { ...acl, id: newId() })),
  };
}

/** Plans DeleteAcls. As in Kafka, a request that is too large deletes nothing, because a part could be taken for all. */
export function planAclDeletion(
  { acls }: AclState,
  filters: readonly AclFilter[],
):
  | { readonly records: readonly MetadataRecord[]; readonly filterResults: DeleteAclsResponse['filterResults'] }
  | DecisionRejection {
  const ids = new Set<Uuid>();
  const filterResults: DeleteAclsResponse['filterResults'][number][] = [];
  let comparisons = 0;
  let listedBytes = 0;
  for (const filter of filters) {
    if (!hasKnownCodes(filter)) {
      filterResults.push({ ...invalid('The filter has an unknown type, operation or permission.'), matchingAcls: [] });
      continue;
    }
    if (comparisons > COMPARISONS_MAX) return TOO_MANY_FILTERS;
    const candidates = candidatesOf(filter, acls);
    const selected = candidates.filter((acl) => selects(filter, acl));
    comparisons += candidates.length;
    for (const acl of selected) {
      ids.add(acl.id);
      listedBytes += LISTED_ACL_BYTES + charactersOf(acl);
    }
    if (ids.size > RECORDS_PER_APPEND_MAX || listedBytes > LISTED_BYTES_MAX) return TOO_MANY_SELECTED;
    filterResults.push({ ...DONE, matchingAcls: selected.map((acl) => ({ ...DONE, ...acl })) });
  }
  return { filterResults, records: [...ids].map((id) => metadataRecord(removeAccessControlEntryRecord, 0, { id })) };
}

/** The ACLs that exist or are planned. It reads the existing ones of each principal and pattern only once. */
class KnownAcls {
  readonly #index: AclIndex;
  readonly #rules = new Map<string, Set<string>>();

  constructor(index: AclIndex) {
    this.#index = index;
  }

  /** Returns false if an equal ACL is known already. */
  add(acl: Acl): boolean {
    const pattern = patternOf(acl);
    // JSON would escape control characters, and so make keys longer than `long_names.ts` allows for.
    const key = `${acl.principal.length} ${acl.principal}${pattern}`;
    const rules = this.#rules.get(key) ?? new Set(this.#index.of(acl.principal).get(pattern)?.map(ruleOf));
    this.#rules.set(key, rules);
    const before = rules.size;
    return rules.add(ruleOf(acl)).size > before;
  }
}

function ruleOf({ permissionType, operation, host }: Acl): string {
  return `${permissionType} ${operation} ${host}`;
}

/** Returns why an ACL cannot be created, or null. */
function findFault(acl: Acl, metadataVersion: number): DecisionRejection | null {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl;
  if (!isCodeOf(Resource, resourceType)) return invalid(`The resource type ${resourceType} is unknown.`);
  if (!isCodeOf(Pattern, patternType)) return invalid(`The pattern type ${patternType} is unknown.`);
  if (!isCodeOf(Operation, operation)) return invalid(`The operation ${operation} is unknown.`);
  if (!isCodeOf(Permission, permissionType)) return invalid(`The permission type ${permissionType} is unknown.`);
  if (hasCodeOfFilter(acl)) return invalid('The ACL contains ANY or MATCH, which only filters can.');
  if ([resourceName, principal, host].some(({ length }) => length > TEXT_CHARACTERS_MAX)) {
    return invalid(`The name, principal and host of an ACL can each have at most ${TEXT_CHARACTERS_MAX} characters.`);
  }
  if (resourceName === '') return invalid('The name of the resource is empty. Use * for all of its type.');
  if (resourceType === Resource.Cluster && resourceName !== CLUSTER) {
    return invalid(`The resource of the type Cluster has the name ${CLUSTER}.`);
  }
  if (!principal.includes(':')) return invalid(`The principal "${principal}" needs a type, as in User:alice.`);
  if (host === '') return invalid('The host is empty. Use * for all hosts.');
  if (!host.includes('/')) return null;
  if (metadataVersion < METADATA_VERSION_OF.networksInAcls) {
    const needed = metadataVersionName(METADATA_VERSION_OF.networksInAcls);
    const errorMessage = `A network as the host of an ACL needs metadata.version ${needed} or later.`;
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
  }
  if (isPortableNetwork(host)) return null;
  return invalid(`The host "${host}" is not a network such as 10.0.0.0/8 or 2001:db8::/32.`);
}

function hasCodeOfFilter({ resourceType, patternType, operation, permissionType }: Acl): boolean {
  return (
    resourceType === Resource.Any ||
    patternType === Pattern.Any ||
    patternType === Pattern.Match ||
    operation === Operation.Any ||
    permissionType === Permission.Any
  );
}

function hasKnownCodes({ resourceTypeFilter, patternTypeFilter, operation, permissionType }: AclFilter): boolean {
  return (
    isCodeOf(Resource, resourceTypeFilter) &&
    isCodeOf(Pattern, patternTypeFilter) &&
    isCodeOf(Operation, operation) &&
    isCodeOf(Permission, permissionType)
  );
}

function isCodeOf(codes: Readonly<Record<string, number>>, code: number): boolean {
  return Object.values(codes).includes(code);
}

function invalid(errorMessage: string): DecisionRejection {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}

function tooMany(aclsMax: number): DecisionRejection {
  return {
    errorCode: ErrorCode.POLICY_VIOLATION,
    errorMessage:
      `The cluster can have ${aclsMax} ACLs, with ${CHARACTERS_PER_ACL} characters on average. None was created. ` +
      'Replace some by prefixed ACLs, or raise millrace.acls.max on the controllers.',
  };
}

const DONE = { errorCode: ErrorCode.NONE, errorMessage: null };
const TOO_MANY_CREATED = {
  errorCode: ErrorCode.POLICY_VIOLATION,
  errorMessage: `A request can create at most ${RECORDS_PER_APPEND_MAX} ACLs. None was created. Split it into smaller requests.`,
};
const TOO_MANY_SELECTED = invalid(
  `The filters select more than ${RECORDS_PER_APPEND_MAX} ACLs, or more than a response can list. None was deleted. Use narrower filters.`,
);
const TOO_MANY_FILTERS = invalid(
  'The request has too many broad filters for this many ACLs. None was deleted. Split it, or name a principal in each filter.',
);

const CHARACTERS_PER_ACL = 256;
/** A character takes up to 3 bytes, and a text in a response or a record at most 32,767. */
const TEXT_CHARACTERS_MAX = 10_000;
/** Control does nothing else while it compares filters with ACLs. */
const COMPARISONS_MAX = 5_000_000;
const LISTED_BYTES_MAX = 4 * 1024 * 1024;
/** An ACL in a response, without its texts. */
const LISTED_ACL_BYTES = 16;
