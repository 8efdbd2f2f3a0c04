import type { Clock } from '../port/clock.ts';
import type { Payer, QuotaBuckets } from '../shared-memory/quota_buckets.ts';
import type { ReceivedCall } from './call_header.ts';

/**
 * Charges the time that a thread works for a client to the client's quota of request time (KIP-124). Calls and appends
 * name their payer, so the time counts on whichever thread it is spent. Work without a payer reads no clock.
 */
export class WorkTimer {
  readonly #buckets: QuotaBuckets;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #payer: Payer | null = null;
  #sinceMs = 0;

  constructor(buckets: QuotaBuckets, clock: Pick<Clock, 'monotonicMs'>) {
    this.#buckets = buckets;
    this.#clock = clock;
  }

  /**
   * Charges the work so far, and lets `payer` pay from now on. Returns the former payer. Switch back to it when the work
   * is done, because work for one client can lie within that for another.
   */
  switchTo(payer: Payer | null): Payer | null {
    const former = this.#payer;
    if (payer === former) return former;
    this.settle();
    this.#payer = payer;
    return former;
  }

  /** Charges the work so far. */
  settle(): void {
    const nowMs = this.#clock.monotonicMs();
    if (this.#payer !== null) this.#charge(this.#payer, nowMs - this.#sinceMs, nowMs);
    this.#sinceMs = nowMs;
  }

  /** Makes the present work free, from its beginning. */
  waive(): void {
    this.#payer = null;
  }

  /** Executes a call at the expense of its client. */
  execute(call: ReceivedCall, executor: { execute(call: ReceivedCall): void }): void {
    const former = this.switchTo(call.client?.payer ?? this.#payer);
    executor.execute(call);
    this.switchTo(former);
  }

  /** Does work on `bytesTotal` bytes of several clients. Each payer is charged for the part that its bytes have of them. */
  share(bytesByPayer: readonly (readonly [Payer, number])[], bytesTotal: number, work: () => void): void {
    const startMs = this.#clock.monotonicMs();
    work();
    const nowMs = this.#clock.monotonicMs();
    for (const [payer, bytes] of bytesByPayer) {
      this.#charge(payer, ((nowMs - startMs) * bytes) / Math.max(bytes, bytesTotal), nowMs);
    }
  }

  #charge(payer: Payer, workMs: number, nowMs: number): void {
    this.#buckets.charge(payer, workMs / payer.amountPerMs, payer.usedMsMax, nowMs);
  }
}
