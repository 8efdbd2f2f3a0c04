import { ZERO_UUID } from '../../base/uuid.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { NO_NODE } from '../../consensus/replica_key.ts';
import type { QuorumClient } from '../../consensus/wire/quorum_client.ts';
import type { QuorumLog } from '../../metadata/quorum_log.ts';
import type { Log } from '../../port/log.ts';

export interface SecondClusterOptions {
  readonly nodeId: number;
  readonly files: Pick<QuorumLog, 'group' | 'voters'>;
  readonly consensus: Pick<Consensus, 'leadership'>;
  readonly client: Pick<QuorumClient, 'send'>;
  readonly bootstrapNodes: readonly number[];
  readonly log: Pick<Log, 'error'>;
}

/**
 * Tells the administrator if several controllers have each founded a cluster, because all were formatted with
 * `--standalone`. Nothing else would show it: each of them leads, and no other controller ever joins. A sole voter looks
 * for that once after its start.
 */
export class SecondCluster {
  readonly #options: SecondClusterOptions;
  #dueMs: number | null = null;

  constructor(options: SecondClusterOptions) {
    this.#options = options;
  }

  /** Call it at least once a second. */
  tick(nowMs: number): void {
    this.#dueMs ??= nowMs + OTHERS_START_MS;
    if (nowMs < this.#dueMs) return;
    this.#dueMs = Infinity;
    const { nodeId, files, consensus, client, bootstrapNodes, log } = this.#options;
    if (!consensus.leadership.isLeader || files.voters.length > 1) return;
    const found = new Set([NO_NODE, nodeId]);
    for (const node of bootstrapNodes) {
      client.send(node, files.group, WHO_LEADS, ({ response }) => {
        const leaderId = response?.leaderId ?? NO_NODE;
        if (found.has(leaderId)) return;
        found.add(leaderId);
        log.error(`node ${leaderId} leads another cluster with the same id as that of this node`, {
          advice: 'keep one of them, and format empty disks with --no-initial-controllers for its other controllers',
        });
      });
    }
  }
}

/** Every controller answers this with the leader that it knows. */
export const WHO_LEADS = {
  kind: 'fetch',
  replica: { id: NO_NODE, directoryId: ZERO_UUID },
  epoch: 0,
  fetchOffset: 0,
  lastEpoch: 0,
  highWatermark: Infinity,
  maxBytes: 0,
  maxWaitMs: 0,
} as const;

/** The nodes of a cluster usually start together. */
const OTHERS_START_MS = 10_000;
