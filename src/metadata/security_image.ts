import type { Uuid } from '../base/uuid.ts';
import type { AccessControlEntryRecord } from '../protocol/schema/metadata/access_control_entry_record.ts';
import type { DelegationTokenRecord } from '../protocol/schema/metadata/delegation_token_record.ts';
import type { UserScramCredentialRecord } from '../protocol/schema/metadata/user_scram_credential_record.ts';
import { AclIndex } from './acl_index.ts';
import { replaceEntries } from './replaced_entries.ts';

/** Codes of Kafka's `ScramMechanism` (KIP-554). */
const scramMechanism = { sha256: 1, sha512: 2 } as const;

const MECHANISMS: readonly number[] = Object.values(scramMechanism);

/** The SCRAM credentials of the users (RFC 5802). A user has at most one for each mechanism. */
export class ScramImage {
  readonly #byMechanism = new Map<number, Map<string, UserScramCredentialRecord>>(
    MECHANISMS.map((mechanism) => [mechanism, new Map()]),
  );

  #hasHadCredentials = false;

  /** True from the first credential on. The log still contains one after it was removed. */
  get hasHadCredentials(): boolean {
    return this.#hasHadCredentials;
  }

  get size(): number {
    return this.#byMechanism.values().reduce((sum, { size }) => sum + size, 0);
  }

  of(mechanism: number, user: string): UserScramCredentialRecord | undefined {
    return this.#byMechanism.get(mechanism)?.get(user);
  }

  /** Returns the credential of the mechanism's oldest user. */
  first(mechanism: number): UserScramCredentialRecord | undefined {
    return this.#byMechanism.get(mechanism)?.values().next().value;
  }

  *credentials(): IterableIterator<UserScramCredentialRecord> {
    for (const byUser of this.#byMechanism.values()) yield* byUser.values();
  }

  /** Returns false if the mechanism is unknown. */
  set(credential: UserScramCredentialRecord): boolean {
    this.#hasHadCredentials = true;
    return this.#byMechanism.get(credential.mechanism)?.set(credential.name, credential) !== undefined;
  }

  /** Returns false if the mechanism is unknown. */
  remove(mechanism: number, user: string): boolean {
    const byUser = this.#byMechanism.get(mechanism);
    byUser?.delete(user);
    return byUser !== undefined;
  }

  takeOver(next: ScramImage): void {
    this.#hasHadCredentials ||= next.#hasHadCredentials;
    // The order is taken over too, because all threads and nodes must agree on `first`.
    for (const [mechanism, byUser] of next.#byMechanism) this.#byMechanism.set(mechanism, new Map(byUser));
  }
}

/** The access control entries of the cluster, by id. */
export class AclsImage {
  readonly #entries = new Map<Uuid, AccessControlEntryRecord>();
  /** Null until somebody asks, because a node without an authorizer never does. */
  #index: AclIndex | null = null;

  get entries(): ReadonlyMap<Uuid, AccessControlEntryRecord> {
    return this.#entries;
  }

  /** Follows all later changes. */
  get index(): AclIndex {
    if (this.#index === null) {
      this.#index = new AclIndex();
      for (const entry of this.#entries.values()) this.#index.add(entry);
    }
    return this.#index;
  }

  add(entry: AccessControlEntryRecord): void {
    this.remove(entry.id);
    this.#entries.set(entry.id, entry);
    this.#index?.add(entry);
  }

  /** Returns false if the entry does not exist. */
  remove(id: Uuid): boolean {
    const entry = this.#entries.get(id);
    if (entry !== undefined) this.#index?.remove(entry);
    return this.#entries.delete(id);
  }

  takeOver(next: AclsImage): void {
    for (const id of this.#entries.keys()) if (!next.#entries.has(id)) this.remove(id);
    // Indexing 100,000 ACLs again would block the thread for up to seconds.
    for (const entry of next.#entries.values()) if (!isSameAcl(entry, this.#entries.get(entry.id))) this.add(entry);
  }
}

function isSameAcl(one: AccessControlEntryRecord, other: AccessControlEntryRecord | undefined): boolean {
  const fields = Object.keys(one) as (keyof AccessControlEntryRecord)[];
  return other !== undefined && fields.every((field) => one[field] === other[field]);
}

/** Delegation tokens by id (KIP-48). */
export class TokensImage {
  readonly #tokens = new Map<string, DelegationTokenRecord>();
  #bytes = 0;

  /** The memory of all tokens. */
  get bytes(): number {
    return this.#bytes;
  }

  get tokens(): ReadonlyMap<string, DelegationTokenRecord> {
    return this.#tokens;
  }

  set(token: DelegationTokenRecord): void {
    this.#bytes += tokenBytes(token) - tokenBytes(this.#tokens.get(token.tokenId));
    this.#tokens.set(token.tokenId, token);
  }

  remove(id: string): void {
    this.#bytes -= tokenBytes(this.#tokens.get(id));
    this.#tokens.delete(id);
  }

  takeOver(next: TokensImage): void {
    replaceEntries(this.#tokens, next.#tokens);
    this.#bytes = next.#bytes;
  }
}

/** Estimates the memory of a token, with two bytes a character. */
export function tokenBytes(token: DelegationTokenRecord | undefined): number {
  if (token === undefined) return 0;
  const renewerBytes = token.renewers.reduce((sum, { length }) => sum + RENEWER_BYTES + 2 * length, 0);
  return TOKEN_BYTES + 2 * (token.owner.length + token.requester.length) + renewerBytes;
}

const TOKEN_BYTES = 384;
const RENEWER_BYTES = 32;
