import type { Link } from '../../../client/link.ts';
import type { Address } from '../../../config/address.ts';
import { SEED_CALL_MS } from '../../../seeds/joiner/earlier_cluster.ts';
import { controlClient } from '../../../client/node_clients.ts';
import type { ClientPorts, Peers } from '../../../client/peers.ts';
import { PROBE, type ProbeRequest, type ProbeResponse } from '../../../protocol/schema/millrace/20000_probe.ts';

export interface FirstSeedCallsOptions {
  readonly ports: ClientPorts;
  readonly nodeId: number;
  /** The only seed that may form a cluster. */
  readonly seed: Address;
  readonly link: Link;
  readonly probe: ProbeRequest;
  /** Whether this node follows a live leader. If so, probing the seed is that leader's job. */
  readonly isFollowing: () => boolean;
  /** Returns when a member last fetched from this node, or -Infinity. */
  readonly lastFetchMs: (nodeId: number) => number;
  /** Gets each response of another process. Gets null when a call fails, or none is needed. */
  readonly heard: (response: ProbeResponse | null) => void;
}

/**
 * Probes the first seed to tell it that this cluster exists. Otherwise a first seed that has lost its disk could form a
 * second cluster (see `EarlierCluster`). The leader probes while the seed is not fetching from it. While there is no
 * leader, every node probes.
 */
export class FirstSeedCalls {
  readonly #options: FirstSeedCallsOptions;
  readonly #peers: Peers;
  /** The member that last answered at the seed's address, or -1. */
  #seedNodeId = -1;
  /** Monotonic time of the next check. Infinity if this node is the first seed itself. */
  #dueMs = 0;
  #isFollowing = false;
  #isCalling = false;
  /** How many calls in a row the seed has accepted, but not answered in time. */
  #silences = 0;

  constructor(options: FirstSeedCallsOptions) {
    const { ports, nodeId, seed, link } = options;
    this.#options = options;
    this.#peers = controlClient(ports, nodeId, { link, ...LIMITS });
    this.#peers.setAddress(SEED, seed);
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return Math.min(this.#isFollowing ? Infinity : this.#dueMs, this.#peers.nextMs);
  }

  /** Probes the seed if that is due. Call it at `nextMs`, and when a leader has changed or stopped responding. */
  tick(nowMs: number): void {
    const { isFollowing, lastFetchMs, heard } = this.#options;
    this.#peers.tick(nowMs);
    this.#isFollowing = isFollowing();
    if (this.#isFollowing) return heard(null);
    if (nowMs < this.#dueMs) return;
    this.#dueMs = lastFetchMs(this.#seedNodeId) + FETCH_PAUSE_MS_MAX;
    if (nowMs >= this.#dueMs) this.#call(nowMs);
    else heard(null);
  }

  close(): void {
    this.#peers.close();
  }

  #call(nowMs: number): void {
    const { probe, heard } = this.#options;
    // Schedule the next probe now, because the response to this one triggers no `tick`.
    this.#dueMs = nowMs + SEED_CALL_MS;
    if (this.#isCalling) return;
    this.#isCalling = true;
    // One silence can be that of an old connection to a machine that is gone.
    const timeoutMs = this.#silences < 2 ? LIMITS.requestTimeoutMs : SLOW_CALL_MS;
    this.#peers.send(
      SEED,
      PROBE,
      probe,
      (outcome) => {
        this.#isCalling = false;
        this.#silences = 'failure' in outcome && outcome.cause === 'silence' ? this.#silences + 1 : 0;
        if ('failure' in outcome) return heard(null);
        const { instanceId, clusterId, nodeId } = outcome.response;
        this.#seedNodeId = clusterId === probe.clusterId ? nodeId : -1;
        if (instanceId === probe.instanceId) this.#dueMs = Infinity;
        heard(instanceId === probe.instanceId ? null : outcome.response);
      },
      timeoutMs,
    );
  }
}

/** A placeholder id in `Peers` for the seed. -1 is taken: it means "no node". */
const SEED = -2;
/** A member that has not fetched for this long is probed. A live one sends a fetch at least twice a second. */
const FETCH_PAUSE_MS_MAX = 750;
/** On an overloaded machine, the handshake and the login would never fit into the usual timeout. */
const SLOW_CALL_MS = 10_000;
const LIMITS = { requestTimeoutMs: 1000, responseBytesMax: 64 * 1024 };
