import type { AuthorizerConfig } from '../../config/authorizer_config.ts';
import { Pattern, WILDCARD, type Acl, type AclIndex } from '../../metadata/acl_index.ts';
import type { AclsImage } from '../../metadata/security_image.ts';
import type { AuditLog } from '../audit_log.ts';
import { UNPROVEN, type Session } from '../session.ts';
import { ALLOW_ALL, type Authorizer } from './authorizer.ts';
import { ClientRights } from './client_rights.ts';
import { hostCovers, networkOf, parseNetwork, type Network } from './hosts.ts';
import { Operation, Permission, Resource } from './operations.ts';

/**
 * Returns the authorizer of a thread.
 *
 * @param isLoaded whether `acls` has caught up with the cluster since the start. Once true, it stays true.
 */
export function buildAuthorizer(
  config: AuthorizerConfig | null,
  acls: AclsImage,
  audit: Pick<AuditLog, 'denied'>,
  isLoaded: () => boolean,
): Authorizer {
  return config === null ? ALLOW_ALL : new AclAuthorizer(config, acls.index, audit, isLoaded);
}

/**
 * Decides by the rules of Kafka's `StandardAuthorizer` (KIP-801). The first one that applies counts:
 *
 * 1. A super user may do everything.
 * 2. Until the ACLs are loaded, nobody else may do anything.
 * 3. If no ACL covers the resource, for whichever principal, `allow.everyone.if.no.acl.found` decides. Unlike in Kafka, it
 *    opens no delegation tokens: with those of others, every user could log in as a super user.
 * 4. An ACL that denies the operation to the client wins over all that allow it.
 * 5. The client needs an ACL that allows the operation, or one that implies it.
 *
 * With `millrace.secure`, one rule comes before these: only nodes have ClusterAction, with which one votes, replicates and
 * registers.
 *
 * All operations on a resource are decided at once, and remembered until any ACL changes. A session points to what is
 * remembered of its client, so a repeated check costs one lookup of the name.
 */
class AclAuthorizer implements Authorizer {
  readonly isEnabled = true;
  readonly #superUsers: ReadonlySet<string>;
  readonly #earlyListeners: readonly string[];
  readonly #nodePrincipal: string | null;
  readonly #allowsEveryoneWithoutAcl: boolean;
  readonly #index: AclIndex;
  /** Parsing a host takes far longer than comparing it. */
  readonly #networks = new WeakMap<Acl, Network | null>();
  readonly #audit: Pick<AuditLog, 'denied'>;
  readonly #isLoaded: () => boolean;
  /** By address and principal. */
  readonly #clients = new Map<string, ClientRights>();
  /** The version of the index for which `#clients` holds. */
  #version = -1;
  #rememberedBytes = 0;

  constructor(config: AuthorizerConfig, index: AclIndex, audit: Pick<AuditLog, 'denied'>, isLoaded: () => boolean) {
    this.#superUsers = new Set(config.superUsers);
    this.#earlyListeners = config.earlyListeners;
    this.#nodePrincipal = config.nodePrincipal ?? null;
    this.#allowsEveryoneWithoutAcl = config.allowsEveryoneWithoutAcl;
    this.#index = index;
    this.#audit = audit;
    this.#isLoaded = isLoaded;
  }

  allows(session: Session, operation: Operation, resource: Resource, name: string): boolean {
    if (this.wouldAllow(session, operation, resource, name)) return true;
    const { principal, address } = session;
    this.#audit.denied(principal, address, nameOf(Operation, operation), `${nameOf(Resource, resource)}:${name}`);
    return false;
  }

  wouldAllow(session: Session, operation: Operation, resource: Resource, name: string): boolean {
    if (operation === Operation.ClusterAction && this.#nodePrincipal !== null) {
      return session.principal === this.#nodePrincipal;
    }
    const rights = this.#rightsOf(session);
    if (rights.isSuperUser) return true;
    const allowed = rights.allowed[resource]?.get(name) ?? this.#decide(session, rights, resource, name);
    return (allowed & bit(operation)) !== 0;
  }

  allowsSome(session: Session, operation: Operation, resource: Resource): boolean {
    const rights = this.#rightsOf(session);
    if (rights.isSuperUser) return true;
    if (!this.#isLoaded()) return false;
    const allowed = (rights.allowedForSome[resource] ??= this.#decideForSome(session, rights, resource));
    return (allowed & bit(operation)) !== 0;
  }

  isSuperUser(session: Session): boolean {
    return this.#rightsOf(session).isSuperUser;
  }

  isReadyFor(session: Session, listener: string): boolean {
    return this.#isLoaded() || (this.isSuperUser(session) && this.#earlyListeners.includes(listener));
  }

  #rightsOf(session: Session): ClientRights {
    if (this.#version !== this.#index.version || this.#rememberedBytes > REMEMBERED_BYTES_MAX) this.#forget();
    const known = session.rights;
    if (known !== null && known.authorizer === this) return known;
    const { principal, address } = session;
    const key = `${address} ${principal}`;
    let rights = this.#clients.get(key);
    if (rights === undefined) {
      rights = new ClientRights(this, this.#superUsers.has(principal), parseNetwork(address)?.octets ?? []);
      this.#clients.set(key, rights);
      this.#rememberedBytes += CLIENT_BYTES + 2 * key.length;
    }
    session.rights = rights;
    return rights;
  }

  #forget(): void {
    for (const rights of this.#clients.values()) rights.drop();
    this.#clients.clear();
    this.#rememberedBytes = 0;
    this.#version = this.#index.version;
  }

  /** Returns the operations that the client may do with a resource, and remembers them. */
  #decide(session: Session, rights: ClientRights, resource: Resource, name: string): number {
    if (!this.#isLoaded()) return 0;
    const patterns = this.#index.patternsCovering(resource, name);
    const allowed = patterns.length === 0 ? this.#withoutAcls(resource) : this.#allowedBy(patterns, session, rights);
    if (name.length > REMEMBERED_NAME_LENGTH_MAX) return allowed;
    (rights.allowed[resource] ??= new Map()).set(name, allowed);
    this.#rememberedBytes += NAME_BYTES + 2 * name.length;
    return allowed;
  }

  /** Returns the operations that the client may do with at least one resource of a type. */
  #decideForSome(session: Session, rights: ClientRights, resource: Resource): number {
    const index = this.#index;
    let allowed = index.patternsCoveringAll(resource, '').length === 0 ? this.#withoutAcls(resource) : 0;
    for (const principal of [session.principal, EVERY_USER]) {
      for (const acls of index.of(principal).values()) {
        const { resourceType, patternType, resourceName } = acls[0]!;
        if (resourceType !== resource || acls.every((acl) => (operationsOf(acl) & ~allowed) === 0)) continue;
        // Under a prefix, only a denial of the whole prefix leaves no name.
        const patterns =
          patternType === Pattern.Literal && resourceName !== WILDCARD
            ? index.patternsCovering(resource, resourceName)
            : index.patternsCoveringAll(resource, patternType === Pattern.Prefixed ? resourceName : '');
        allowed |= this.#allowedBy(patterns, session, rights);
      }
    }
    return allowed;
  }

  /** Returns the operations that everybody may do with a resource that has no ACLs. */
  #withoutAcls(resource: Resource): number {
    const givesLogins = resource === Resource.User || resource === Resource.DelegationToken;
    return this.#allowsEveryoneWithoutAcl && !givesLogins ? EVERY_OPERATION : 0;
  }

  /** Returns the operations that the ACLs with these patterns allow the client, and do not deny. */
  #allowedBy(patterns: readonly string[], { principal, address }: Session, { octets }: ClientRights): number {
    // An unproven client could be any user at any address, so an ACL for `User:*` could get it past its own denials.
    if (principal.startsWith(UNPROVEN)) return 0;
    let allowed = 0;
    let denied = 0;
    for (const byPattern of [this.#index.of(principal), this.#index.of(EVERY_USER)]) {
      for (const pattern of patterns) {
        for (const acl of byPattern.get(pattern) ?? []) {
          if (!hostCovers(acl.host, address, octets, this.#networkOf(acl))) continue;
          if (acl.permissionType === Permission.Allow) allowed |= operationsOf(acl);
          else denied |= operationsOf(acl);
        }
      }
    }
    return allowed & ~denied;
  }

  #networkOf(acl: Acl): Network | null {
    let network = this.#networks.get(acl);
    if (network === undefined) this.#networks.set(acl, (network = networkOf(acl.host)));
    return network;
  }
}

/** Returns the operations that an ACL allows or denies. A denial implies no other operation. */
function operationsOf({ operation, permissionType }: Acl): number {
  if (operation === Operation.All) return EVERY_OPERATION;
  // A newer node may have stored an operation that this one never asks about.
  if (operation < 0 || operation > Operation.TwoPhaseCommit) return 0;
  return bit(operation) | (permissionType === Permission.Allow ? (IMPLIED.get(operation) ?? 0) : 0);
}

function bit(operation: number): number {
  return 1 << operation;
}

function nameOf(codes: Readonly<Record<string, number>>, code: number): string {
  return Object.keys(codes).find((name) => codes[name] === code)!;
}

/** Matches all principals, of whichever type. */
const EVERY_USER = 'User:*';
const EVERY_OPERATION = 0xffff;
const IMPLIED: ReadonlyMap<number, number> = new Map([
  [Operation.Read, bit(Operation.Describe)],
  [Operation.Write, bit(Operation.Describe)],
  [Operation.Delete, bit(Operation.Describe)],
  [Operation.Alter, bit(Operation.Describe)],
  [Operation.AlterConfigs, bit(Operation.DescribeConfigs)],
]);

/** Clients choose the names that they ask about. So a thread forgets all decisions when they take this much memory. */
const REMEMBERED_BYTES_MAX = 32 * 1024 * 1024;
/**
 * V8 hashes a text of more than 16,383 characters by its length alone, so a map of such names is searched one by one. No
 * usual name is nearly as long as this.
 */
const REMEMBERED_NAME_LENGTH_MAX = 1024;
/** Estimates, without the characters. */
const CLIENT_BYTES = 1024;
const NAME_BYTES = 64;

/** Says why an ACL has no effect on its principal, if a rule of `AclAuthorizer` always decides before it. Otherwise returns null. */
export function whyIneffective(
  { superUsers, nodePrincipal, allowsEveryoneWithoutAcl }: AuthorizerConfig,
  { principal, operation, permissionType }: Pick<Acl, 'principal' | 'operation' | 'permissionType'>,
): string | null {
  if (operation === Operation.ClusterAction && nodePrincipal !== undefined) {
    return 'with millrace.secure, only nodes have ClusterAction, whatever the ACLs say';
  }
  if (permissionType !== Permission.Deny || !superUsers.includes(principal)) return null;
  const why =
    'no ACL denies anything to a super user; remove the principal from super.users on all nodes, or use another one';
  if (!allowsEveryoneWithoutAcl) return why;
  return `${why}; like any ACL, it still ends allow.everyone.if.no.acl.found for the resources that it covers`;
}
