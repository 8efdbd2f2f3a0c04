import type { StallFields } from '../../base/stalls.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import type { Log } from '../../port/log.ts';
import { reportLeaderless } from './leaderless_partitions.ts';
import { sharedAddresses, type SharedAddress } from './shared_addresses.ts';
import { StuckMoves, type StuckMovesOptions } from './stuck_moves.ts';

export interface ClusterWatchOptions extends StuckMovesOptions {
  readonly metadata: { readonly image: MetadataImage; readonly appliedOffset: number };
  /** Name of the listener at which brokers reach each other. */
  readonly brokerListener: string;
  readonly log: Log;
}

/**
 * Looks in the metadata for what keeps clients waiting. Every node does so, because people read the log of the node that
 * they know, and because the active controller may be Apache Kafka.
 */
export class ClusterWatch {
  readonly #options: ClusterWatchOptions;
  readonly #moves: StuckMoves;
  #seenOffset = -1;
  #nextQuotasMs = 0;
  #nextLookMs = 0;
  /** The shared addresses of other listeners that the log has named. */
  #named: ReadonlySet<string> = new Set();

  constructor(options: ClusterWatchOptions) {
    this.#options = options;
    this.#moves = new StuckMoves(options);
  }

  tick(nowMs: number): void {
    const { metadata, columns, stalls } = this.#options;
    if (nowMs >= this.#nextQuotasMs) {
      this.#nextQuotasMs = nowMs + LOOK_INTERVAL_MS;
      this.#moves.checkQuotas(nowMs);
    }
    if (metadata.appliedOffset === this.#seenOffset || nowMs < this.#nextLookMs) return;
    this.#seenOffset = metadata.appliedOffset;
    this.#nextLookMs = nowMs + LOOK_INTERVAL_MS;
    reportLeaderless(metadata.image, columns, stalls);
    this.#moves.look(metadata.image);
    this.#checkAddresses();
  }

  #checkAddresses(): void {
    const { metadata, brokerListener, stalls, log } = this.#options;
    const shared = sharedAddresses(metadata.image.cluster.brokers.values());
    const ofBrokers = shared.find(({ listeners }) => listeners.has(brokerListener));
    if (ofBrokers === undefined) stalls.clear(SAME_ADDRESS);
    else stalls.report(SAME_ADDRESS, SAME_ADDRESS, fieldsOf(ofBrokers));
    // Some clusters have a further listener at localhost on each machine, for tools that only ask that broker. That is no stall.
    const others = shared.filter(({ listeners }) => !listeners.has(brokerListener));
    for (const one of others) if (!this.#named.has(one.address)) log.warn(SAME_ADDRESS, fieldsOf(one));
    this.#named = new Set(others.map(({ address }) => address));
  }
}

function fieldsOf({ address, listeners, brokers }: SharedAddress): StallFields {
  return { address, listener: [...listeners].join(', '), brokers: [...brokers].join(', ') };
}

/** A look reads a few words of each partition. */
const LOOK_INTERVAL_MS = 900;
const SAME_ADDRESS =
  'several brokers advertise the same address, so whoever uses it reaches only one of them; give each broker its own ' +
  'advertised.listeners';
