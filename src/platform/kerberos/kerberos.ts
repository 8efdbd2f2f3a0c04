import { accessSync, constants } from 'node:fs';
import { javaSecurityOption } from '../../base/java_options.ts';
import {
  KerberosFailure,
  type ContextStep,
  type Kerberos,
  type KerberosClient,
  type KerberosKeys,
  type SecurityContext,
} from '../../port/kerberos.ts';
import { allocatePartOfPool, PoolBudget, withinBudget, type PoolBudgetMemory } from '../disk/pool_budget.ts';
import {
  GssError,
  GssLibrary,
  inBuffer,
  KERBEROS_5,
  outBuffer,
  type Handle,
  type Out,
  type OutBuffer,
} from './gss_library.ts';

/**
 * Kerberos of the system's library, which is loaded on first use. Each exchange reads its keytab or ticket cache anew,
 * so both can be replaced at any time. The library renews the tickets that it gets with a keytab.
 */
export const kerberos: Kerberos = {
  checkService: (service) =>
    problemOf(() => {
      const credential: Out<Handle> = [null];
      const name = principalName(service.principal);
      try {
        library().call('gss_acquire_cred_from', ...acquiring(name, GSS_C_ACCEPT, serviceStore(service), credential));
      } finally {
        library().release('gss_release_name', name);
        library().release('gss_release_cred', credential);
      }
    }),

  checkClient(client) {
    const problem = problemOf(library);
    if (problem !== null || client.usesTicketCache || client.keytab === null) return problem;
    try {
      accessSync(client.keytab, constants.R_OK);
    } catch (error) {
      return `the keytab ${client.keytab} cannot be read (${(error as NodeJS.ErrnoException).code})`;
    }
    // The keys of a client are found in the same way as those of a service.
    return kerberos.checkService(client);
  },

  defaultRealm() {
    // The machine may have another realm, whose users the rule DEFAULT would take for those of this one.
    const named = javaSecurityOption(process.env, 'krb5.realm')?.value;
    if (named !== undefined) return named;
    const realm = valueOf(() => {
      const name = principalName('anybody');
      const canonical: Out<Handle> = [null];
      try {
        library().call('gss_canonicalize_name', name[0], KERBEROS_5, canonical);
        return library().displayName(canonical[0]).slice('anybody@'.length);
      } finally {
        library().release('gss_release_name', name);
        library().release('gss_release_name', canonical);
      }
    });
    return realm instanceof KerberosFailure ? null : realm;
  },

  accept: (service) =>
    new Context(accepting, async ({ context, credential, input, output }) => {
      if (!credential[0]) await acquire(service.principal, GSS_C_ACCEPT, serviceStore(service), credential);
      const client: Out<Handle> = [null];
      try {
        const values = [context, credential[0], input, null, client, null, output, null, null, null];
        const isEstablished = await library().callInPool('gss_accept_sec_context', ...values);
        return { isEstablished, client: isEstablished ? library().displayName(client[0]) : null };
      } finally {
        library().release('gss_release_name', client);
      }
    }),

  initiate: (client, service, host) =>
    new Context(initiating, async ({ context, credential, input, output }) => {
      if (!credential[0]) await acquireTickets(client, credential);
      const target = library().importName(`${service}@${host}`, 'service@host');
      try {
        const values = [credential[0], context, target[0], KERBEROS_5, FLAGS, 0, null, input, null, output, null, null];
        return { isEstablished: await library().callInPool('gss_init_sec_context', ...values), client: null };
      } finally {
        library().release('gss_release_name', target);
      }
    }),
};

/**
 * Limits the calls of all shards together. A node can have more shards than the pool has threads, so a KDC, keytab or replay
 * cache that hangs would otherwise stop all syncs, and with them the changes of ACLs.
 */
export type KerberosBudgets = Readonly<Record<'initiating' | 'accepting', PoolBudgetMemory>>;

export function allocateKerberosBudgets(poolThreads: number): KerberosBudgets {
  return { initiating: allocatePartOfPool(poolThreads / 2), accepting: allocatePartOfPool(poolThreads / 4) };
}

/** Makes this thread keep to the budgets. */
export function shareKerberosBudgets(budgets: KerberosBudgets): void {
  initiating.budget = new PoolBudget(budgets.initiating);
  accepting.budget = new PoolBudget(budgets.accepting);
}

const [GSS_C_INITIATE, GSS_C_ACCEPT] = [1, 2];
/** Mutual authentication, sequence numbers and integrity, as RFC 4752 demands. */
const FLAGS = 2 | 8 | 32;

/** Where the library finds credentials: `keytab`, `client_keytab` or `ccache`. */
type Store = Readonly<Record<string, string | null>>;

/** The steps of one side run one after the other, so that they take a single thread of the pool from the disks. */
interface Lane {
  last: Promise<void>;
  budget?: PoolBudget;
}
const accepting: Lane = { last: Promise.resolve() };
/** A lane of its own, because a KDC that does not answer must not keep clients out. */
const initiating: Lane = { last: Promise.resolve() };

type Advance = (call: {
  readonly context: Out<Handle>;
  readonly credential: Out<Handle>;
  readonly input: object;
  readonly output: OutBuffer;
}) => Promise<Omit<ContextStep, 'token'>>;

class Context implements SecurityContext {
  readonly #lane: Lane;
  readonly #advance: Advance;
  readonly #context: Out<Handle> = [null];
  readonly #credential: Out<Handle> = [null];
  #isClosed = false;

  constructor(lane: Lane, advance: Advance) {
    this.#lane = lane;
    this.#advance = advance;
  }

  step(token: Uint8Array, done: (outcome: ContextStep | KerberosFailure) => void): void {
    // The caller may reuse its memory while the step waits.
    const copy = Buffer.from(token);
    this.#lane.last = this.#lane.last.then(async () => {
      if (this.#isClosed) return;
      const outcome = await withinBudget(this.#lane.budget, () => this.#run(copy).catch(failureOf));
      setImmediate(() => this.#isClosed || done(outcome));
    });
  }

  wrap(message: Uint8Array): Uint8Array | KerberosFailure {
    return outputOf((output) =>
      library().call('gss_wrap', this.#context[0], 0, 0, inBuffer(Buffer.from(message)), null, output),
    );
  }

  unwrap(token: Uint8Array): Uint8Array | KerberosFailure {
    return outputOf((output) =>
      library().call('gss_unwrap', this.#context[0], inBuffer(Buffer.from(token)), output, null, null),
    );
  }

  close(): void {
    this.#isClosed = true;
    // The pool may still be working with the handles.
    this.#lane.last = this.#lane.last.then(() => {
      loaded?.release('gss_delete_sec_context', this.#context);
      loaded?.release('gss_release_cred', this.#credential);
    });
  }

  async #run(token: Uint8Array): Promise<ContextStep> {
    const output = outBuffer();
    try {
      const state = await this.#advance({
        context: this.#context,
        credential: this.#credential,
        input: inBuffer(token),
        output,
      });
      return { ...state, token: library().take(output) };
    } finally {
      // A failed call may have made a token too.
      loaded?.take(output);
    }
  }
}

let loaded: GssLibrary | null = null;

function library(): GssLibrary {
  return (loaded ??= new GssLibrary());
}

async function acquireTickets(client: KerberosClient, credential: Out<Handle>): Promise<void> {
  const { principal, keytab } = client;
  if (client.usesTicketCache) {
    try {
      const leftSeconds: Out<number> = [0];
      await acquire(principal, GSS_C_INITIATE, { ccache: client.ticketCache }, credential, leftSeconds);
      // The library also returns tickets that have expired. Java takes the keytab then.
      if (leftSeconds[0] > 0 || !client.usesKeytab) return;
      library().release('gss_release_cred', credential);
    } catch (error) {
      if (!client.usesKeytab) throw error;
    }
  }
  // The tickets stay in memory, where the next login of this thread finds them.
  const owner = `${CACHE_ID} ${principal} ${keytab}`;
  const ccache = `MEMORY:millrace ${countClockJumps()} ${owner}`;
  const keys = keytab ?? process.env['KRB5_KTNAME'] ?? '/etc/krb5.keytab';
  try {
    await acquire(principal, GSS_C_INITIATE, { client_keytab: keys, ccache }, credential);
    filledCaches.set(owner, ccache);
  } catch (error) {
    const { why } = failureOf(error);
    // Without keys, the library blames the cache in memory that it should have filled.
    if (why.includes('No credentials cache found')) {
      throw new GssError(`there are no credentials; the keytab ${keys} cannot be read, or has no key for ${principal}`);
    }
    const former = filledCaches.get(owner) ?? ccache;
    if (former === ccache || !why.includes('Cannot contact any KDC')) throw error;
    // The tickets from before the clock has jumped may still be valid.
    await acquire(principal, GSS_C_INITIATE, { client_keytab: keys, ccache: former }, credential);
  }
}

/** Caches in memory belong to the process. Each thread and bundle has its own lane, so it must not share them. */
const CACHE_ID = Math.random();
/** The cache that last had tickets, for each principal and keytab. */
const filledCaches = new Map<string, string>();

const CLOCK_JUMP_MS_MIN = 60_000;
let clockOriginMs = Date.now() - performance.now();
let clockJumps = 0;

/**
 * Returns how often the wall clock has jumped. With its tickets, the library stores by how much the clock differs from that of
 * the KDC. After a wrong clock is corrected, it would use the wrong time for as long as it keeps them.
 */
function countClockJumps(): number {
  const originMs = Date.now() - performance.now();
  if (Math.abs(originMs - clockOriginMs) < CLOCK_JUMP_MS_MIN) return clockJumps;
  clockOriginMs = originMs;
  return ++clockJumps;
}

async function acquire(
  principal: string | null,
  usage: number,
  store: Store,
  credential: Out<Handle>,
  leftSeconds?: Out<number>,
): Promise<void> {
  const name = principalName(principal);
  try {
    await library().callInPool('gss_acquire_cred_from', ...acquiring(name, usage, store, credential, leftSeconds));
  } finally {
    library().release('gss_release_name', name);
  }
}

/** Returns the arguments of `gss_acquire_cred_from`. */
function acquiring(
  name: Out<Handle>,
  usage: number,
  store: Store,
  credential: Out<Handle>,
  leftSeconds?: Out<number>,
): unknown[] {
  const elements = Object.entries(store).flatMap(([key, value]) => (value === null ? [] : [{ key, value }]));
  const entries = elements.length === 0 ? null : { count: elements.length, elements };
  return [name[0], 0, { count: 1, elements: KERBEROS_5 }, usage, entries, credential, null, leftSeconds ?? null];
}

function serviceStore({ keytab }: KerberosKeys): Store {
  return { keytab };
}

function principalName(principal: string | null): Out<Handle> {
  return principal === null ? [null] : library().importName(principal, 'principal');
}

function outputOf(call: (output: OutBuffer) => void): Uint8Array | KerberosFailure {
  const output = outBuffer();
  const failure = valueOf(() => call(output));
  const bytes = library().take(output);
  return failure instanceof KerberosFailure ? failure : bytes;
}

function problemOf(call: () => unknown): string | null {
  const outcome = valueOf(call);
  return outcome instanceof KerberosFailure ? outcome.why : null;
}

function valueOf<Value>(call: () => Value): Value | KerberosFailure {
  try {
    return call();
  } catch (error) {
    return failureOf(error);
  }
}

function failureOf(error: unknown): KerberosFailure {
  if (error instanceof GssError) return new KerberosFailure(error.message);
  throw error;
}
