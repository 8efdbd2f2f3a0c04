import { Pattern, type Acl } from '../../../src/metadata/acl_index.ts';
import { Operation, Permission, type Resource } from '../../../src/security/authorizer/operations.ts';
import type { MetadataTruth } from '../checkers/metadata_truth.ts';
import type { SimNode } from '../sim_node.ts';

/** What the committed metadata says about security, from one batch on. */
export interface SecurityState {
  /** Offset after that batch. */
  readonly offset: number;
  readonly acls: readonly Acl[];
  /** The value of each thing that an administrator can set, by the keys below. */
  readonly facts: ReadonlyMap<string, string>;
}

export const aclKey = (acl: Acl): string =>
  `acl ${acl.principal} ${acl.host} ${acl.permissionType} ${acl.operation} ${acl.resourceType} ${acl.patternType} ${acl.resourceName}`;
/** Its value is the password, because this suite uses each password as its own salt. */
export const userKey = (user: string, mechanism: number): string => `user ${user} ${mechanism}`;
export const tokenKey = (id: string): string => `token ${id}`;
export const quotaKey = (user: string | null, quota: string): string => `quota ${user ?? '<default>'} ${quota}`;
/** The value of an ACL or a token. */
export const EXISTS = 'exists';

export interface Asker {
  readonly user: string;
  readonly address: string;
}

/**
 * All committed states of the ACLs, users, tokens and quotas, and which of them a node may use for a request. That *window*
 * begins at `floorOf` the node when the request is sent, and ends with what is committed when the response arrives.
 */
export class SecurityTruth {
  readonly #truth: MetadataTruth;
  readonly #allowsWithoutAcl: boolean;
  readonly #states: SecurityState[] = [{ offset: 0, acls: [], facts: new Map() }];
  readonly #floors = new Map<SimNode, number>();

  constructor(truth: MetadataTruth, nodes: readonly SimNode[], allowsWithoutAcl: boolean) {
    this.#truth = truth;
    this.#allowsWithoutAcl = allowsWithoutAcl;
    truth.changed = () => this.#add();
    for (const node of nodes) node.starting = () => void this.#floors.set(node, truth.endOffset);
  }

  get latest(): SecurityState {
    return this.#states.at(-1)!;
  }

  /**
   * Returns the oldest state by which a node may still decide. It never goes back behind what all its threads have applied,
   * and a new process serves nobody before it has all that was committed at its start.
   */
  floorOf(node: SimNode): number {
    const applied = node.process === null ? 0 : this.#truth.appliedBy(node);
    const floor = Math.max(this.#floors.get(node) ?? 0, Number.isFinite(applied) ? applied : 0);
    this.#floors.set(node, floor);
    return floor;
  }

  /** Returns the states from the one at this offset to the latest. */
  since(floor: number): readonly SecurityState[] {
    return this.#states.slice(this.#states.findLastIndex(({ offset }) => offset <= floor));
  }

  /** Decides by the rules of docs/acls.md, for a user that is no super user. It shares no code with the product. */
  allows({ acls }: SecurityState, asker: Asker, operation: Operation, resource: Resource, name: string): boolean {
    const covering = acls.filter(
      ({ resourceType, patternType, resourceName }) =>
        resourceType === resource &&
        (patternType === Pattern.Prefixed ? name.startsWith(resourceName) : [name, '*'].includes(resourceName)),
    );
    if (covering.length === 0) return this.#allowsWithoutAcl;
    const has = (permission: number, operations: readonly number[]): boolean =>
      covering.some(
        (acl) =>
          acl.permissionType === permission &&
          [`User:${asker.user}`, 'User:*'].includes(acl.principal) &&
          [asker.address, '*'].includes(acl.host) &&
          [Operation.All, operation, ...operations].includes(acl.operation),
      );
    const { Read, Write, Delete, Alter, Describe } = Operation;
    return (
      !has(Permission.Deny, []) && has(Permission.Allow, operation === Describe ? [Read, Write, Delete, Alter] : [])
    );
  }

  #add(): void {
    const { image, endOffset } = this.#truth;
    const acls = [...image.acls.entries.values()];
    const facts = new Map(acls.map((acl) => [aclKey(acl), EXISTS]));
    for (const { name, mechanism, salt } of image.scram.credentials()) {
      facts.set(userKey(name, mechanism), Buffer.from(salt).toString());
    }
    for (const id of image.tokens.tokens.keys()) facts.set(tokenKey(id), EXISTS);
    for (const { parts, values } of image.quotas.entities()) {
      for (const [quota, value] of values) facts.set(quotaKey(parts[0]!.entityName, quota), String(value));
    }
    const before = this.latest.facts;
    if (before.size === facts.size && [...facts].every(([key, value]) => before.get(key) === value)) return;
    this.#states.push({ offset: endOffset, acls, facts });
  }
}
