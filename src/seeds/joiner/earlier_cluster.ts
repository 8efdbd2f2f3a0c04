import type { ProbeRequest } from '../../protocol/schema/millrace/20000_probe.ts';

/** How often a member probes the first seed while that seed is not known to be part of the cluster. */
export const SEED_CALL_MS = 250;
/** If nothing is heard of a cluster for this long, it no longer keeps the seeds from forming a new one. */
export const FORGET_MS = 60_000;
const LISTEN_MS = 4 * SEED_CALL_MS;
/**
 * The first seed waits this long for probes, instead of `LISTEN_MS`, if another seed is unreachable. That seed may have
 * led a cluster, whose other members start to probe only when they notice that their leader is gone.
 */
const LISTEN_MS_IN_DOUBT = 3000;
/** Whoever has connected but not asked yet may be an overloaded member. A stranger delays the cluster no longer than this. */
const LISTEN_MS_FOR_CALLER = 20_000;

/**
 * Keeps the first seed from forming a second cluster. Seeds with empty disks cannot know that a cluster exists whose
 * other members still run. Those members therefore probe the first seed (`FirstSeedCalls`), and the first seed waits
 * briefly for such a probe before it forms a cluster.
 */
export class EarlierCluster {
  readonly #chosenClusterId: string | null;
  #listeningSinceMs: number | null = null;
  #caller: { readonly clusterId: string; readonly untilMs: number } | null = null;

  /** @param chosenClusterId `CLUSTER_ID`. If it is set, probes from other clusters are ignored. */
  constructor(chosenClusterId: string | null) {
    this.#chosenClusterId = chosenClusterId;
  }

  /** Starts the wait, because this node now accepts connections. Later calls have no effect. */
  listening(nowMs: number): void {
    this.#listeningSinceMs ??= nowMs;
  }

  probed({ clusterId }: ProbeRequest, nowMs: number): void {
    if (clusterId === null || clusterId !== (this.#chosenClusterId ?? clusterId)) return;
    this.#caller = { clusterId, untilMs: nowMs + FORGET_MS };
  }

  /** Returns the cluster id of the member that probed this node last, or null if none has within `FORGET_MS`. */
  callerAt(nowMs: number): string | null {
    return this.#caller !== null && nowMs < this.#caller.untilMs ? this.#caller.clusterId : null;
  }

  /** Returns how much longer this node must wait for probes. At 0 or below it may form a cluster. */
  leftMs(areAllSeedsFresh: boolean, hasUnknownCaller: boolean, nowMs: number): number {
    const usualMs = areAllSeedsFresh ? LISTEN_MS : LISTEN_MS_IN_DOUBT;
    return (this.#listeningSinceMs ?? nowMs) + (hasUnknownCaller ? LISTEN_MS_FOR_CALLER : usualMs) - nowMs;
  }
}
