import { isWellFormedHost } from '../config/address.ts';
import { realmMistake, SUBJECT_ADVICE, subjectMistake } from '../config/subject_spelling.ts';
import { hasLostCharacters } from '../config/value.ts';
import { implies } from './acl_words.ts';
import type { Acl } from './shapes/acls.ts';
import type { QuotaEntity } from './shapes/quotas.ts';

/** Says why an ACL will not cover what it seems to. Brokers accept such ACLs, and a denial then denies nothing. */
export function aclWarnings({
  principal,
  permission,
  operation,
  resourceType,
  resourceName,
  pattern,
  host,
}: Acl): string[] {
  const warnings: string[] = [];
  if (resourceName.includes('*') && (resourceName !== '*' || pattern === 'prefixed')) {
    warnings.push(`the * in "${resourceName}" is no wildcard; use a prefixed name without it, or a literal * alone`);
  } else if (resourceType === 'topic' && /[^\w.*-]/.test(resourceName)) {
    warnings.push(`"${resourceName}" matches no topic; an ACL takes one name, of letters, digits, '.', '_' and '-'`);
  } else if (OUTER_SPACE.test(resourceName)) {
    warnings.push(`the space in "${resourceName}" counts as a part of the name`);
  } else if (resourceType !== 'user' && QUOTE_OR_VARIABLE.test(resourceName)) {
    warnings.push(`${resourceName} counts letter by letter; leave out quotes and variables`);
  } else if (permission === 'deny' && resourceType !== 'user' && resourceName.includes(',')) {
    warnings.push(`"${resourceName}" counts as one name; each ${resourceType} needs its own ACL`);
  }
  const operations = OPERATIONS_OF[resourceType];
  if (operation !== 'all' && !operations.includes(operation)) {
    const describes = permission === 'allow' && implies(operation, 'describe') && operations.includes('describe');
    const effect = describes ? '; the ACL allows describe all the same' : '';
    warnings.push(`${operation} is no operation of a ${resourceType}, which has: ${operations.join(', ')}${effect}`);
  }
  warnings.push(...spellingWarnings(principal));
  if (permission === 'deny') warnings.push(...realmWarnings(principal), ...orderWarnings(principal));
  if (resourceType === 'user' && resourceName.startsWith('User:')) warnings.push(...spellingWarnings(resourceName));
  for (const name of [principal, resourceName].filter(hasLostCharacters)) {
    warnings.push(`"${name}" was not entered in UTF-8, and has lost a character; enter it again`);
  }
  if (resourceType === 'user' && !/^User:|^\*$/.test(resourceName)) {
    warnings.push(`"${resourceName}" matches no owner of tokens; put User: in front of it`);
  }
  if (resourceType === 'user' && resourceName === 'User:' && pattern === 'prefixed' && permission === 'allow') {
    warnings.push(
      'the prefix "User:" covers the tokens of all users, even super users; delete this ACL if a name is missing',
    );
  }
  if (OUTER_SPACE.test(principal)) warnings.push(`the space in "${principal}" counts as a part of the name`);
  if (principal.includes('*') && !/^[^:]+:\*$/.test(principal)) {
    warnings.push(`the * in "${principal}" is no wildcard; name one user, or all with User:*`);
  }
  if (host !== '*' && !isAddressOfClients(host)) {
    warnings.push(`the host "${host}" matches no client; use an IP address, a network such as 10.0.0.0/8, or * alone`);
  }
  return warnings;
}

/** Says why a principal is not the user that it seems to be. */
function spellingWarnings(principal: string): string[] {
  if (/^user:/i.test(principal) && !principal.startsWith('User:')) {
    return [`"${principal}" matches no user; write the type as User`];
  }
  const mistake = subjectMistake(principal);
  if (mistake !== null) return [`"${principal}" ${mistake}`];
  if (/^(?!\s*User:).*[:=]/.test(principal)) return [`"${principal}" matches no user; put User: in front of it`];
  if (/^[^=]*[,;]|[,;]\s*User:|[^\\];/.test(principal)) {
    return [`"${principal}" counts as one name; each user needs its own ACL`];
  }
  if (QUOTE_OR_VARIABLE.test(principal) || principal.startsWith('User:User:')) {
    return [`the name in ${principal} counts letter by letter; leave out quotes, variables and a second User:`];
  }
  return [];
}

/** Warns of a subject in the order that OpenSSL prints by default. It is only a doubt, because some subjects have that order. */
function orderWarnings(principal: string): string[] {
  if (!/^User:(?:C|ST|L|O|OU|DC)=.*[^\\],CN=(?:\\.|[^\\,])*$/.test(principal)) return [];
  return [`"${principal}" may be in reverse order, and would then deny nothing; ${SUBJECT_ADVICE}`];
}

/** Says where a quota is named in the way of an ACL or of the log, so that it will limit nobody. */
export function quotaWarnings({ user, clientId }: QuotaEntity): string[] {
  const warnings = [user, clientId]
    .filter((name) => name?.includes('*'))
    .map((name) => `the * in "${name}" is no wildcard; to limit all, set the default quota`);
  if ([user, clientId].includes('<default>')) {
    warnings.push('"<default>" counts as a name here; to limit all, set the default quota');
  }
  if (user?.startsWith('User:')) warnings.push(`a quota takes the name of a user alone; remove User: from "${user}"`);
  const mistake = subjectMistake(`User:${user ?? ''}`);
  if (mistake !== null) warnings.push(`"${user}" ${mistake}`);
  if (OUTER_SPACE.test(user ?? '')) warnings.push(`the space in "${user}" counts as a part of the name`);
  return [...warnings, ...realmWarnings(user ?? '')];
}

function realmWarnings(name: string): string[] {
  const mistake = realmMistake(name);
  return mistake === null ? [] : [`"${name}" ${mistake}`];
}

function isAddressOfClients(host: string): boolean {
  if (!LIKE_AN_ADDRESS.test(host) || PADDED_OCTET.test(host) || UNSPECIFIED.test(host)) return false;
  return isWellFormedHost(host.replace(/[%/].*/, ''));
}

const OF_CONFIGS = ['describe-configs', 'alter-configs'] as const;
/** The operations for which brokers check each type of resource. */
const OPERATIONS_OF: Readonly<Record<Acl['resourceType'], readonly Acl['operation'][]>> = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', ...OF_CONFIGS],
  group: ['read', 'delete', 'describe', ...OF_CONFIGS],
  cluster: ['create', 'delete', 'alter', 'describe', 'cluster-action', 'idempotent-write', ...OF_CONFIGS],
  'transactional-id': ['write', 'describe', 'two-phase-commit'],
  'delegation-token': ['describe'],
  user: ['create-tokens', 'describe-tokens'],
};

const OUTER_SPACE = /^(?:User:)?\s|\s$/;
const QUOTE_OR_VARIABLE = /^(?:User:)?["'‘“„$]|\$[{(A-Z]/;
const PADDED_OCTET = /^(?:\d+\.)*0\d[\d.]*$/;
/** `0.0.0.0` and `::` stand for all addresses in a listener, but for none in an ACL. */
const UNSPECIFIED = /^[0.:]+$/;
/** IPv4 or IPv6, also as a network. */
const LIKE_AN_ADDRESS = /^(?:\d+(?:\.\d+){3}|(?:[\da-f]*:){2}[\da-f:.]*(?:%[\w.-]+)?)(?:\/\d+)?$/i;
