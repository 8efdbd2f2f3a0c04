import { aclWarnings } from '../../admin/access_warnings.ts';
import * as words from '../../admin/acl_words.ts';
import { nearestName } from '../../config/nearest.ts';
import { isPlaceholder } from '../../config/slips.ts';
import { hasLostCharacters } from '../../config/value.ts';
import type { CreateAclsRequest } from '../../protocol/schema/30_create_acls.ts';
import { parseNetwork } from '../../security/authorizer/hosts.ts';
import { CLUSTER, Operation, Permission, Resource } from '../../security/authorizer/operations.ts';
import type { AclOperation } from './security_options.ts';

/** The user as whom the nodes log in to each other. */
export const SUPER_USER = 'millrace';

/** One operation of an element of `acls`, with the name of that element in messages. */
export type AclCreation = CreateAclsRequest['creations'][number] & { readonly place: string };

/**
 * Checks the option `users` of a program in JavaScript, and returns the passwords by name.
 *
 * @param call the function that was given the option
 */
export function readUsers(call: string, users: Readonly<Record<string, unknown>>): Map<string, string> {
  const passwords = new Map<string, string>();
  for (const [name, password] of Object.entries(users)) {
    if (name === SUPER_USER) {
      throw new Error(
        `users (${call}) must not contain ${name}, the super user that exists anyway; choose another name`,
      );
    }
    if (name === '*' || !isText(name)) {
      throw new Error(`users (${call}) contains ${JSON.stringify(name)}, which cannot be the name of a user`);
    }
    if (!isText(password)) {
      throw new TypeError(`users.${name} (${call}) must be a password: a string that is not empty and has no NUL`);
    }
    // The node would refuse these too, but with advice about a login module that the program has not written.
    if (isPlaceholder(password)) {
      throw new Error(`users.${name} (${call}) is a \${…} that nothing replaces; pass the password itself`);
    }
    if (hasLostCharacters(password)) {
      throw new Error(`users.${name} (${call}) has lost a character; read the password as UTF-8`);
    }
    passwords.set(name, password);
  }
  return passwords;
}

/** Checks the option `acls`. A misspelled part is an error, because the rule would mean something else without it. */
export function readAcls(call: string, acls: readonly unknown[], users: readonly string[]): readonly AclCreation[] {
  return Array.from(acls).flatMap((acl, at) => readAcl(`acls[${at}] (${call})`, acl, users));
}

function readAcl(place: string, acl: unknown, users: readonly string[]): readonly AclCreation[] {
  const wrong = (requirement: string): Error => new Error(`${place} ${requirement}`);
  if (typeof acl !== 'object' || acl === null) throw wrong(`must be an object such as ${EXAMPLE}`);
  const fields = new Map<string, unknown>(Object.entries(acl).filter(([, value]) => value !== undefined));
  const choose = <Name extends string>(what: string, value: unknown, names: readonly Name[]): Name => {
    const found = names.find((name) => name === value);
    if (found !== undefined) return found;
    const nearest = typeof value === 'string' ? nearestName(value, names) : null;
    const advice = nearest === null ? `use one of ${names.join(', ')}` : `did you mean ${nearest}?`;
    throw wrong(
      `${value === undefined ? `has no ${what}` : `has the unknown ${what} ${JSON.stringify(value)}`}; ${advice}`,
    );
  };
  const oneOf = <Name extends string>(names: readonly Name[]): Name => {
    const [first, ...others] = names.filter((name) => fields.has(name));
    if (first !== undefined && others.length === 0) return first;
    throw wrong(`must have exactly one of ${names.join(', ')}, as in ${EXAMPLE}`);
  };
  for (const name of fields.keys()) choose('property', name, ['user', 'prefixed', 'host', ...VERDICTS, ...RESOURCES]);

  const user = choose('user', fields.get('user'), [...users, '*']);
  const [verdict, resource] = [oneOf(VERDICTS), oneOf(RESOURCES)];
  const isPrefixed = fields.get('prefixed') ?? false;
  if (typeof isPrefixed !== 'boolean') throw wrong('must have true or false for prefixed');
  if (resource === 'cluster' && fields.get(resource) !== true) throw wrong('must have true for cluster');
  const resourceName = resource === 'cluster' ? CLUSTER : fields.get(resource);
  if (!isText(resourceName)) throw wrong(`must have a name or * for ${resource}`);
  if (resourceName.endsWith('*') && (isPrefixed || resourceName !== '*')) {
    throw wrong(
      `has ${resourceName}, but * stands only for whole names; write a prefix without it, and prefixed: true`,
    );
  }
  const host = fields.get('host') ?? '*';
  // A host name would cover nobody, so a rule that denies would silently do nothing.
  if (!isText(host) || (host !== '*' && parseNetwork(host.replace(/\/.*/, '')) === null)) {
    throw wrong('must have an IP address, a network or * for host');
  }
  const operations = [fields.get(verdict)].flat();
  if (operations.length === 0) throw wrong(`must have at least one operation in ${verdict}`);
  return operations.map((operation) => ({
    place,
    resourceType: RESOURCE_TYPES[resource],
    resourceName,
    resourcePatternType: isPrefixed ? PREFIXED : LITERAL,
    principal: `User:${user}`,
    host,
    operation: Operation[choose('operation', operation, OPERATIONS)],
    permissionType: verdict === 'allow' ? Permission.Allow : Permission.Deny,
  }));
}

/** Says why a rule will not cover what it seems to, as `millrace acl` does. */
export function warningsOf(rule: AclCreation): string[] {
  return aclWarnings({
    // The user is known to exist, however odd the name looks.
    principal: 'User:*',
    host: rule.host,
    resourceType: words.RESOURCE_TYPES[rule.resourceType - Resource.Topic]!,
    resourceName: rule.resourceName,
    pattern: words.PATTERNS[rule.resourcePatternType - LITERAL]!,
    operation: words.OPERATIONS[rule.operation - Operation.All]!,
    permission: words.PERMISSIONS[rule.permissionType - Permission.Deny]!,
  }).map((warning) => `${rule.place}: ${warning}`);
}

/** PLAIN separates the parts of its token with NUL. */
function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '' && !value.includes('\0');
}

const EXAMPLE = "{ user: 'alice', allow: 'Read', topic: 'orders' }";
const VERDICTS = ['allow', 'deny'] as const;
const RESOURCE_TYPES = {
  topic: Resource.Topic,
  group: Resource.Group,
  transactionalId: Resource.TransactionalId,
  cluster: Resource.Cluster,
};
const RESOURCES = Object.keys(RESOURCE_TYPES) as readonly (keyof typeof RESOURCE_TYPES)[];
/** The operations on tokens belong to other types of resources. */
const OPERATIONS = Object.keys(Operation).filter((name) => !/^Any$|Tokens$/.test(name)) as readonly AclOperation[];
/** Codes of Kafka's `PatternType`. */
const LITERAL = 3;
const PREFIXED = 4;
