import { shortened } from '../base/visible_text.ts';
import type { NodeConfig } from '../config/node_config.ts';
import type { Clock } from '../port/clock.ts';
import type { Log, LogFields } from '../port/log.ts';
import { counter } from '../shared-memory/counters.ts';
import type { ThreadMemory } from '../shared-memory/thread_memory.ts';

/** Counts denials and logins for the metrics, including those that the log leaves out. */
interface AuditCounts {
  denied(): void;
  login(listener: string, isAccepted: boolean): void;
}

export function auditCounts(
  { listeners }: Pick<NodeConfig, 'listeners'>,
  { counters, listenerFacts }: Pick<ThreadMemory, 'counters' | 'listenerFacts'>,
): AuditCounts {
  const names = listeners.map(({ name }) => name);
  return {
    denied: () => counters.add(counter.operationsDenied, 1),
    login: (listener, isAccepted) => listenerFacts.countLogin(names.indexOf(listener), isAccepted),
  };
}

/**
 * Logs denied operations and failed logins, each as a line with the field `audit`. A client that retries cannot flood the
 * log: the same line is written once in ten seconds, and the next line says how many were left out.
 *
 * Each line is remembered, so the names that clients choose are shortened. `Topic:` and the longest name of a topic still fit.
 */
export class AuditLog {
  readonly #log: Log;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #counts: AuditCounts | null;
  /** The lines that were written since `#sinceMs`. */
  readonly #written = new Set<string>();
  #sinceMs = -Infinity;
  #leftOut = 0;

  constructor(log: Log, clock: Pick<Clock, 'monotonicMs'>, counts: AuditCounts | null = null) {
    this.#counts = counts;
    this.#log = log;
    this.#clock = clock;
  }

  /** @param resource type and name, such as `Topic:orders` */
  denied(user: string, address: string, operation: string, resource: string): void {
    this.#counts?.denied();
    this.#write('an operation was denied', {
      audit: 'denied',
      user: shortened(user, USER_LENGTH_MAX),
      address,
      operation,
      resource: shortened(resource),
    });
  }

  /** @param user the name that the client has claimed, if it got so far */
  loginFailed(user: string | null, address: string, listener: string, mechanism: string, why: string): void {
    this.#counts?.login(listener, false);
    const fields = { user: user && shortened(user), address, listener, mechanism: shortened(mechanism), why };
    this.#write('a login has failed', { audit: 'login-failed', ...fields });
  }

  /** A login that succeeds is only counted. */
  loggedIn(listener: string): void {
    this.#counts?.login(listener, true);
  }

  #write(message: string, fields: LogFields): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sinceMs >= WINDOW_MS) {
      this.#sinceMs = nowMs;
      this.#written.clear();
    }
    const key = this.#written.size < LINES_MAX ? JSON.stringify(fields) : null;
    if (key === null || this.#written.has(key)) {
      this.#leftOut++;
      return;
    }
    this.#written.add(key);
    this.#log.warn(message, this.#leftOut === 0 ? fields : { ...fields, leftOut: this.#leftOut });
    this.#leftOut = 0;
  }
}

/** Enough for the subject of a certificate. The log would cut a longer field again. */
const USER_LENGTH_MAX = 1024;
const WINDOW_MS = 10_000;
/** Different lines in a window. A shard has one `AuditLog` for denials, and another for logins. */
const LINES_MAX = 1000;
