/** Runs both sides of OAUTHBEARER and GSSAPI against each other, with the real ports and a clock that the test moves. */
import type { MechanismConfig } from '../../../src/config/sasl_config.ts';
import { kerberos } from '../../../src/platform/kerberos/kerberos.ts';
import { createOAuth } from '../../../src/platform/oauth/oauth.ts';
import type { Clock } from '../../../src/port/clock.ts';
import type { ClientExchange, ClientStep, ServerExchange, ServerStep } from '../../../src/security/sasl/mechanism.ts';
import type { ServerTools } from '../../../src/security/sasl/tools.ts';
import { createEntropy } from '../../../src/platform/entropy.ts';
import { simDigests } from '../../simulation/ports/sim_digests.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

type Texts = Readonly<Record<string, string>>;

export function mechanism(name: string, configs: Texts, options: Texts = {}): MechanismConfig {
  return { name, configs: new Map(Object.entries(configs)), options: new Map(Object.entries(options)) };
}

/** Only its monotonic time is moved, so tokens stay valid. */
class MovedClock implements Clock {
  #nowMs = 0;
  readonly #timers = new Set<{ readonly dueMs: number; readonly callback: () => void }>();
  readonly monotonicMs = (): number => this.#nowMs;
  readonly wallMs = Date.now;
  readonly defer = setImmediate;

  schedule(delayMs: number, callback: () => void): { cancel(): void } {
    const timer = { dueMs: this.#nowMs + delayMs, callback };
    this.#timers.add(timer);
    return { cancel: () => this.#timers.delete(timer) };
  }

  advance(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.#timers) if (timer.dueMs <= this.#nowMs && this.#timers.delete(timer)) timer.callback();
  }
}

export class Thread {
  readonly clock = new MovedClock();
  readonly lines: string[] = [];
  readonly tools: ServerTools;
  #fetches: Promise<void>[] = [];

  constructor() {
    const oauth = createOAuth();
    const keep = (message: string, fields?: object): void =>
      void this.lines.push(`${message} ${JSON.stringify(fields)}`);
    this.tools = {
      clock: this.clock,
      digests: simDigests,
      entropy: createEntropy(),
      kernels: simKernels,
      kerberos,
      oauth: {
        ...oauth,
        fetch: (request, done) => {
          this.#fetches.push(new Promise((resolve) => oauth.fetch(request, (outcome) => resolve(done(outcome)))));
        },
      },
      log: { info: keep, warn: keep, error: keep },
      keyFetcherOf: (endpoint) => (done) => this.tools.oauth.fetch(endpoint, done),
      users: () => null,
      tokenSecretKey: null,
    };
  }

  /** Moves the clock, and waits for all fetches that have begun. */
  async pass(ms: number): Promise<void> {
    this.clock.advance(ms);
    await Promise.all(this.#fetches.splice(0));
  }
}

export function serverStep(server: ServerExchange, token: Uint8Array | string): Promise<ServerStep> {
  return new Promise((resolve) => server.step(Buffer.from(token), resolve));
}

export function clientStep(client: ClientExchange, token: Uint8Array | null): Promise<ClientStep> {
  return new Promise((resolve) => client.step(token, resolve));
}

/** Returns the principal, or who has given up and why. */
export async function logIn(client: ClientExchange, server: ServerExchange): Promise<string> {
  try {
    for (let reply: ServerStep | null = null; ;) {
      const sent = await clientStep(client, reply?.token ?? null);
      if (sent.kind === 'failure') return `client: ${sent.why}`;
      if (sent.kind === 'success') return reply?.kind === 'success' ? reply.identity.principal : 'client: ends early';
      const next = await serverStep(server, sent.token);
      if (next.kind === 'failure') return `server: ${next.why}`;
      reply = next;
    }
  } finally {
    client.close?.();
    server.close?.();
  }
}
