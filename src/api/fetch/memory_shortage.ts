import { STALL_PATIENCE_MS } from '../../base/stalls.ts';
import type { ApiHost } from '../host.ts';

/** Reports a stall if fetches keep ending without their records, because other responses hold the memory. */
export class MemoryShortage {
  #firstMs = -Infinity;
  #latestMs = -Infinity;

  /** Notes such a fetch. A single one is no stall, because the client asks again at once. */
  note({ nowMs, stalls }: ApiHost): void {
    if (nowMs - this.#latestMs >= QUIET_MS) this.#firstMs = nowMs;
    this.#latestMs = nowMs;
    if (nowMs - this.#firstMs >= STALL_PATIENCE_MS) stalls.reportRefusal('memory for fetches', STARVED, {}, QUIET_MS);
  }

  /** Notes a fetch that has found memory. */
  end(): void {
    this.#latestMs = -Infinity;
  }
}

/** Longer than the `max.wait` of the usual clients, so that one shortage is logged once. */
const QUIET_MS = 30_000;
const STARVED =
  'fetches get no records, because responses to slow readers hold the memory; look for slow consumers of large ' +
  'batches, above all with TLS, or raise millrace.arena.bytes';
