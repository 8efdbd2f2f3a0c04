import { BroadcastChannel, receiveMessageOnPort } from 'node:worker_threads';

/** What a thread has read from the file of a trust store. */
export interface TrustReading {
  readonly path: string;
  /** `process.hrtime` before the reading. All threads have the same clock. */
  readonly atNs: bigint;
  readonly pemCertificates: string;
  /** Whether a listener that asks for certificates can use this many. */
  readonly fitsIntoHandshake: boolean;
}

/**
 * The newest good content of each trust store, whichever thread has read it. A thread that finds the file damaged may have
 * missed that content, and would go on trusting an authority that the others have dropped.
 */
export class SharedTrust {
  readonly #newest = new Map<string, TrustReading>();
  readonly #newestThatFits = new Map<string, TrustReading>();
  readonly #channel = new BroadcastChannel('millrace trust stores');

  constructor() {
    this.#channel.addEventListener('message', (event) => this.#keep((event as MessageEvent).data as TrustReading));
    this.#channel.unref();
  }

  publish(reading: TrustReading): void {
    this.#keep(reading);
    this.#channel.postMessage(reading);
  }

  newest(path: string, mustFitIntoHandshake: boolean): TrustReading | null {
    // A handshake can come before the event of an earlier message.
    for (let next; (next = receiveMessageOnPort(this.#channel as never));) this.#keep(next.message as TrustReading);
    return (mustFitIntoHandshake ? this.#newestThatFits : this.#newest).get(path) ?? null;
  }

  #keep(reading: TrustReading): void {
    keepIfNewer(this.#newest, reading);
    if (reading.fitsIntoHandshake) keepIfNewer(this.#newestThatFits, reading);
  }
}

function keepIfNewer(byPath: Map<string, TrustReading>, reading: TrustReading): void {
  if (reading.atNs >= (byPath.get(reading.path)?.atNs ?? 0n)) byPath.set(reading.path, reading);
}
