import type { Command } from 'commander';
import { coversAddress } from '../../admin/acl_hosts.ts';
import { CLUSTER_RESOURCE, implies, OPERATIONS } from '../../admin/acl_words.ts';
import { aclKey } from '../../admin/acls.ts';
import { AdminError } from '../../admin/admin_error.ts';
import { wholePage } from '../../admin/lists.ts';
import type { Acl } from '../../admin/shapes/acls.ts';
import { repeated } from '../common/argument_parsers.ts';
import { mustBe } from '../common/commander_errors.ts';

/** The options with which the verbs of `acl` say which ACLs they mean. */
export interface AclChoice {
  readonly principal?: string[];
  readonly host?: string[];
  readonly operation?: Acl['operation'][];
  readonly topic?: string[];
  readonly group?: string[];
  readonly transactionalId?: string[];
  readonly delegationToken?: string[];
  readonly tokensOf?: string[];
  readonly cluster?: boolean;
  readonly prefixed?: boolean;
  readonly deny?: boolean;
  readonly producer?: boolean;
  readonly consumer?: boolean;
}

type Resource = Pick<Acl, 'resourceType' | 'resourceName' | 'pattern'>;

export function addAclChoice(verb: Command): Command {
  return verb
    .option('--principal <principal>', 'such as User:alice, or just alice', principals)
    .option('--operation <operations>', OPERATIONS.join(', '), operations)
    .option('-t, --topic <topic>', "a topic, or '*'", repeated)
    .option('-g, --group <group>', "a group, or '*'", repeated)
    .option('--transactional-id <id>', "a transactional id, or '*'", repeated)
    .option('--cluster', 'the cluster itself')
    .option('--delegation-token <id>', 'a delegation token', repeated)
    .option('--tokens-of <principal>', 'the delegation tokens of a user', repeated)
    .option('--prefixed', 'the names are prefixes')
    .option('--host <address>', 'the IP address of the client', repeated)
    .option('--deny', 'ACLs that deny');
}

export function addRoles(verb: Command): Command {
  return verb
    .option('--producer', 'write, describe and create on the topics; write and describe on the transactional ids')
    .option('--consumer', 'read and describe on the topics; read on the groups');
}

/** Returns an ACL for each combination of principal, resource, operation and host. */
export function aclsOf(choice: AclChoice): Acl[] {
  const { principal: names = refuse('name a user with --principal'), host: hosts = ['*'] } = choice;
  const resources = resourcesOf(choice);
  if (choice.consumer && !(choice.topic && choice.group)) refuse('--consumer needs --topic and --group');
  if (choice.producer && !choice.topic) refuse('--producer needs --topic');
  if (resources.length === 0) refuse('name a resource, for example with --topic, --group or --cluster');
  const permission = choice.deny ? 'deny' : 'allow';
  const acls = resources.flatMap((resource) =>
    operationsOn(resource, choice).flatMap((operation) =>
      names.flatMap((principal) => hosts.map((host): Acl => ({ principal, permission, operation, ...resource, host }))),
    ),
  );
  return wholePage(acls, aclKey).items;
}

/** Returns the ACLs that bear on the choice, also through a wildcard, a prefix, a network or an implied operation. */
export function bearingOn(acls: readonly Acl[], choice: AclChoice): Acl[] {
  const resources = resourcesOf(choice);
  return acls.filter(
    (acl) =>
      (admits(choice.principal, acl.principal) || acl.principal === 'User:*') &&
      (choice.host?.some((address) => coversAddress(acl, address)) ?? true) &&
      (choice.operation?.some((operation) => coversOperation(acl, operation)) ?? true) &&
      (!choice.deny || acl.permission === 'deny') &&
      (!choice.prefixed || acl.pattern === 'prefixed') &&
      (resources.length === 0 || resources.some((resource) => covers(acl, resource))),
  );
}

/** Returns the ACLs that have the very values of the choice. Deleting a denial grants access, so that needs `--deny`. */
export function namedBy(acls: readonly Acl[], choice: AclChoice): Acl[] {
  if (choice.producer || choice.consumer) {
    const keys = new Set(aclsOf(choice).map(aclKey));
    // A permission for a single host would keep the role alive. A denial for one is safer to keep.
    const isForAllHosts = choice.host === undefined && !choice.deny;
    return acls.filter((acl) => keys.has(aclKey(asChosen(isForAllHosts ? { ...acl, host: '*' } : acl))));
  }
  const resources = new Set(resourcesOf(choice).map(resourceKey));
  if (resources.size === 0 && !choice.principal) refuse('name a --principal or a resource, such as a --topic');
  return acls.filter(
    (acl) =>
      admits(choice.principal, acl.principal) &&
      admits(choice.host, acl.host) &&
      admits(choice.operation, acl.operation) &&
      acl.permission === (choice.deny ? 'deny' : 'allow') &&
      (resources.size === 0
        ? !choice.prefixed || acl.pattern === 'prefixed'
        : resources.has(resourceKey(asChosen(acl)))),
  );
}

/** Returns the ACL as a choice names it. Some tools give the cluster's name as a prefix, which has the same effect. */
function asChosen(acl: Acl): Acl {
  return acl.resourceType === 'cluster' ? { ...acl, ...CLUSTER_RESOURCE } : acl;
}

export function resourcesOf(choice: AclChoice): Resource[] {
  const named = (resourceType: Acl['resourceType'], names: string[] = []): Resource[] =>
    names.map((resourceName) => ({ resourceType, resourceName, pattern: choice.prefixed ? 'prefixed' : 'literal' }));
  return [
    ...named('topic', choice.topic),
    ...named('group', choice.group),
    ...named('transactional-id', choice.transactionalId),
    ...named('delegation-token', choice.delegationToken),
    ...named(
      'user',
      // An unset variable must stay empty, so that it is refused. The prefix `User:` would cover the super users too.
      choice.tokensOf?.flatMap((name) => (name === '*' || name === '' ? name : principals(name))),
    ),
    ...(choice.cluster ? [CLUSTER_RESOURCE] : []),
  ];
}

function operationsOn(
  { resourceType }: Resource,
  { operation = [], producer, consumer }: AclChoice,
): Acl['operation'][] {
  const all = [
    ...operation,
    ...((producer && OF_PRODUCERS[resourceType]) || []),
    ...((consumer && OF_CONSUMERS[resourceType]) || []),
  ];
  return all.length > 0 ? all : refuse(`name an --operation for the ${resourceType}`);
}

function covers(acl: Acl, { resourceType, resourceName }: Resource): boolean {
  if (acl.resourceType !== resourceType) return false;
  return acl.pattern === 'prefixed'
    ? resourceName.startsWith(acl.resourceName)
    : [resourceName, '*'].includes(acl.resourceName);
}

function coversOperation({ operation, permission }: Acl, wanted: Acl['operation']): boolean {
  if (operation === wanted || operation === 'all') return true;
  return permission === 'allow' && implies(operation, wanted);
}

function principals(text: string, before: readonly string[] = []): string[] {
  return [...before, text.includes(':') ? text : `User:${text}`];
}

/** Also takes Kafka's spellings, such as `DescribeConfigs` and `DESCRIBE_CONFIGS`. */
function operations(text: string, before: readonly Acl['operation'][] = []): Acl['operation'][] {
  const words = text.toLowerCase().replace(/[-_ ]/g, '').split(',');
  const found = words.map((word) => OPERATIONS.find((known) => known.replaceAll('-', '') === word));
  return [...before, ...found.map((one) => one ?? mustBe(`one or more of ${OPERATIONS.join(', ')}`))];
}

function refuse(why: string): never {
  throw new AdminError('invalid', why);
}

const admits = (chosen: readonly string[] | undefined, value: string): boolean => chosen?.includes(value) ?? true;
const resourceKey = (one: Resource): string => `${one.resourceType} ${one.pattern} ${one.resourceName}`;

type Role = Partial<Record<Acl['resourceType'], Acl['operation'][]>>;
const OF_PRODUCERS: Role = { topic: ['write', 'describe', 'create'], 'transactional-id': ['write', 'describe'] };
const OF_CONSUMERS: Role = { topic: ['read', 'describe'], group: ['read'] };
