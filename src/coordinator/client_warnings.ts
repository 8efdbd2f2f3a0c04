import { shortened } from '../base/visible_text.ts';
import type { Clock } from '../port/clock.ts';
import type { Log, LogFields } from '../port/log.ts';

/** Where a request came from. */
interface Origin {
  readonly clientId: string;
  readonly clientHost: string;
}

/**
 * Logs problems of clients that end only when somebody changes a config, an id or a topic. The error codes of the protocol
 * do not say which one, and some problems cause no error. Clients try again and again, so each warning about an id is
 * logged once a minute.
 */
export class ClientWarnings {
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #idField: string;
  readonly #loggedMs = new Map<string, number>();

  constructor(clock: Clock, log: Log, idField: 'group' | 'transactionalId') {
    this.#clock = clock;
    this.#log = log;
    this.#idField = idField;
  }

  /** @param origin null if a broker has asked for the client */
  warn(id: string, origin: Origin | null, message: string, fields: LogFields = {}): void {
    const nowMs = this.#clock.monotonicMs();
    const key = `${message} ${shortened(id)}`;
    if (nowMs - (this.#loggedMs.get(key) ?? -Infinity) < INTERVAL_MS) return;
    if (this.#loggedMs.size >= LOGGED_MAX) this.#loggedMs.clear();
    this.#loggedMs.set(key, nowMs);
    const ofClient = origin && { client: origin.clientId, host: origin.clientHost };
    this.#log.warn(message, { [this.#idField]: id, ...ofClient, ...fields });
  }
}

const INTERVAL_MS = 60_000;
/** With more ids than this, warnings are repeated sooner. None is dropped. */
const LOGGED_MAX = 1000;
