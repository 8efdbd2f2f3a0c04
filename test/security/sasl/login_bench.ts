import assert from 'node:assert/strict';
import { ScramImage, TokensImage } from '../../../src/metadata/security_image.ts';
import type { ListenerMechanism, ListenerSasl } from '../../../src/config/sasl_config.ts';
import type { Clock } from '../../../src/port/clock.ts';
import type { LogFields } from '../../../src/port/log.ts';
import { AuditLog } from '../../../src/security/audit_log.ts';
import type { ClientExchange, ClientStep, ServerExchange, ServerStep } from '../../../src/security/sasl/mechanism.ts';
import { SaslListener } from '../../../src/security/sasl/sasl_listener.ts';
import type { ServerTools } from '../../../src/security/sasl/tools.ts';
import { SCRAM_MECHANISMS, scramKeys } from '../../../src/security/scram_credential.ts';
import { simDigests } from '../../simulation/ports/sim_digests.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';
import { simLogins } from '../../simulation/ports/sim_logins.ts';

export const WALL_ORIGIN_MS = 1_700_000_000_000;

export const bytesOf = (text: string): Uint8Array => simKernels.encodeText(text);
export const textOf = (bytes: Uint8Array): string => simKernels.decodeText(bytes, 0, bytes.length);

export function mechanism(
  name: string,
  options: Record<string, string> = {},
  sessionMsMax = Infinity,
): ListenerMechanism {
  return { name, options: new Map(Object.entries(options)), configs: new Map(), sessionMsMax };
}

export const PLAIN_USERS = { user_alice: 'secret', user_bob: 'other' };

/** The surroundings of logins: users, delegation tokens, an audit log, and a clock that the test moves. */
export class LoginBench {
  nowMs = 1000;
  hasMetadata = true;
  readonly scram = new ScramImage();
  readonly tokens = new TokensImage();
  readonly audited: LogFields[] = [];
  readonly tools: ServerTools;
  #timers: { readonly atMs: number; readonly callback: () => void }[] = [];

  constructor(overrides: Partial<ServerTools> = {}) {
    let draws = 0;
    const clock: Clock = {
      monotonicMs: () => this.nowMs,
      wallMs: () => WALL_ORIGIN_MS + this.nowMs,
      schedule: (delayMs, callback) => {
        this.#timers.push({ atMs: this.nowMs + delayMs, callback });
        return { cancel: () => assert.fail('logins cancel no timer') };
      },
      defer: () => assert.fail('logins defer nothing'),
    };
    this.tools = {
      clock,
      digests: simDigests,
      entropy: { fill: (bytes) => bytes.fill(++draws), uint32: () => ++draws },
      kernels: simKernels,
      users: () => (this.hasMetadata ? this : null),
      tokenSecretKey: 'the key of the cluster',
      ...simLogins(clock),
      log: { info() {}, warn() {}, error() {} },
      keyFetcherOf: () => assert.fail('no listener has an issuer'),
      ...overrides,
    };
  }

  listener(config: Partial<ListenerSasl> = {}): SaslListener {
    const mechanisms = [mechanism('PLAIN', PLAIN_USERS), mechanism('SCRAM-SHA-256')];
    const log = { info() {}, error() {}, warn: (_: string, fields: LogFields = {}) => this.audited.push(fields) };
    const all = { mechanisms, tokenBytesMax: 524_288, failureDelayMs: 100, ...config };
    return new SaslListener('SECURE', all, this.tools, new AuditLog(log, this.tools.clock));
  }

  addUser(
    name: string,
    password: string,
    mechanismName = 'SCRAM-SHA-256',
    salt = bytesOf('salt4' + name.length),
  ): void {
    const { digest, type } = SCRAM_MECHANISMS.find((one) => one.name === mechanismName)!;
    const { digests } = this.tools;
    const keys = scramKeys(digests, digest, digests.pbkdf2(digest, bytesOf(password), salt, 4096));
    this.scram.set({ name, mechanism: type, salt, iterations: 4096, ...keys });
  }

  pass(ms: number): void {
    this.nowMs += ms;
    const due = this.#timers.filter(({ atMs }) => atMs <= this.nowMs);
    this.#timers = this.#timers.filter(({ atMs }) => atMs > this.nowMs);
    for (const { callback } of due) callback();
  }
}

/** Returns what an operation that does not wait passes to its callback. */
export function atOnce<Result>(operation: (done: (result: Result) => void) => void): Result {
  const results: Result[] = [];
  operation((result) => results.push(result));
  assert.equal(results.length, 1);
  return results[0]!;
}

export function serverStep(server: ServerExchange, text: string): ServerStep {
  return atOnce((done) => server.step(bytesOf(text), done));
}

export function clientStep(client: ClientExchange, text: string | null): ClientStep {
  return atOnce((done) => client.step(text === null ? null : bytesOf(text), done));
}

export function tokenOf(step: ClientStep | ServerStep): string {
  assert.ok('token' in step, JSON.stringify(step));
  return textOf(step.token);
}

/** Runs a whole exchange. Returns the principal, or why the server has refused. */
export function converse(client: ClientExchange, server: ServerExchange): string {
  for (let sent = clientStep(client, null); ;) {
    const step = serverStep(server, tokenOf(sent));
    if (step.kind === 'failure') return step.why;
    sent = clientStep(client, tokenOf(step));
    if (step.kind === 'challenge') continue;
    assert.equal(sent.kind, 'success');
    return step.identity.principal;
  }
}
