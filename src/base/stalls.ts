/** Values from outside, such as names and addresses. They are never part of a message. */
export type StallFields = Readonly<Record<string, string | number | boolean | null>>;

/**
 * What a program picks stalls by, so that messages can be reworded. DescribeStalls carries these words to other versions,
 * so never rename one. Add a kind when a program needs it.
 */
export type StallKind = 'transaction-too-large' | 'coordinator-retention' | 'other';

/** Something that keeps a partition, a group, a transaction, a replica or a node from making progress. */
export interface Stall {
  readonly kind: StallKind;
  /** What waits, why, and what to do about it. */
  readonly message: string;
  readonly fields: StallFields;
  /** Monotonic time at which the wait began. */
  readonly sinceMs: number;
}

/** A wait that ends sooner is normal, for example during an election, and is not worth a warning. */
export const STALL_PATIENCE_MS = 5000;

/**
 * The stalls of one thread. Code that cannot go on calls `report`, as often as it likes, and `clear` when it can. A stall
 * that lasts for `STALL_PATIENCE_MS` is logged once, and `millrace cluster status` shows it until it is cleared.
 *
 * The key names what waits, such as `isr orders-3`. If one cause holds up many partitions, report the cause once, with
 * their number and a few of their names as fields.
 */
export class Stalls {
  readonly #log: StallLog;
  readonly #clock: StallClock;
  readonly #entries = new Map<string, Entry>();
  #timer: { cancel(): void } | null = null;
  #isClosed = false;

  constructor(log: StallLog, clock: StallClock) {
    this.#log = log;
    this.#clock = clock;
  }

  /** The stalls that have been logged and still last, the oldest first. */
  get lasting(): Stall[] {
    const nowMs = this.#clock.monotonicMs();
    const lasting = [...this.#entries.values()].filter(({ logged, endMs }) => logged.length > 0 && nowMs < endMs);
    return lasting.toSorted((one, other) => one.sinceMs - other.sinceMs);
  }

  /** Says that `key` waits. New fields replace the old ones silently. A new message is a new cause, and is logged too. */
  report(key: string, message: string, fields: StallFields = {}, kind: StallKind = 'other'): void {
    if (this.#isClosed) return;
    const entry = this.#entries.get(key);
    if (entry === undefined) {
      const sinceMs = this.#clock.monotonicMs();
      this.#entries.set(key, { kind, message, fields, sinceMs, endMs: Infinity, logged: [] });
      this.#timer ??= this.#clock.schedule(STALL_PATIENCE_MS, () => this.#logDue());
      return;
    }
    entry.kind = kind;
    entry.message = message;
    entry.fields = fields;
    if (entry.logged.length > 0) this.#logOnce(entry);
  }

  /** Lists a stall at once, without a log line. For failures that are logged where they happen. */
  show(key: string, message: string, fields: StallFields = {}, { beganMs, quietMs = Infinity }: StallTimes = {}): void {
    if (this.#isClosed) return;
    const nowMs = this.#clock.monotonicMs();
    const former = this.#entries.get(key);
    const sinceMs = former !== undefined && nowMs < former.endMs ? former.sinceMs : (beganMs ?? nowMs);
    this.#entries.set(key, { kind: 'other', message, fields, sinceMs, endMs: nowMs + quietMs, logged: [message] });
  }

  /** Lists a stall that only a refused client reveals, and logs its start. It ends after `quietMs` without a refusal. */
  reportRefusal(key: string, message: string, fields: StallFields, quietMs: number): void {
    if (this.#isClosed) return;
    const endMs = this.#entries.get(key)?.endMs ?? -Infinity;
    if (this.#clock.monotonicMs() >= endMs) this.#log.warn(message, fields);
    this.show(key, message, fields, { quietMs });
  }

  /** Says that `key` no longer waits. Has no effect if it did not. */
  clear(key: string): void {
    this.#entries.delete(key);
  }

  /** Forgets all stalls and takes no new ones, because the thread ends. */
  close(): void {
    this.#isClosed = true;
    this.#entries.clear();
    this.#timer?.cancel();
  }

  #logDue(): void {
    this.#timer = null;
    const nowMs = this.#clock.monotonicMs();
    // The map has the order in which the stalls were reported, so the first that is not due is the next.
    for (const entry of this.#entries.values()) {
      const leftMs = entry.sinceMs + STALL_PATIENCE_MS - nowMs;
      if (leftMs <= 0) this.#logOnce(entry);
      else {
        this.#timer = this.#clock.schedule(Math.max(leftMs, CHECK_MS_MIN), () => this.#logDue());
        return;
      }
    }
  }

  #logOnce({ message, fields, logged }: Entry): void {
    if (logged.includes(message) || logged.length === CAUSES_MAX) return;
    logged.push(message);
    this.#log.warn(message, fields);
  }
}

interface StallTimes {
  /** Monotonic time at which the wait began, if the caller has been patient itself. */
  readonly beganMs?: number;
  /** Ends the stall unless it is shown again within this time. For a cause that only a refused client reveals. */
  readonly quietMs?: number;
}

interface Entry {
  kind: StallKind;
  message: string;
  fields: StallFields;
  readonly sinceMs: number;
  readonly endMs: number;
  /** The messages that were logged, so that two causes in turn do not fill the log. */
  readonly logged: string[];
}

interface StallLog {
  warn(message: string, fields: StallFields): void;
}

interface StallClock {
  monotonicMs(): number;
  schedule(delayMs: number, callback: () => void): { cancel(): void };
}

const CHECK_MS_MIN = 250;
/** Bounds the memory and the log lines of a stall whose message keeps changing. */
const CAUSES_MAX = 16;
