import { PartitionTally } from '../../../base/partition_tally.ts';
import type { Stalls } from '../../../base/stalls.ts';
import type { Evacuation, Obstacle } from '../../../controller/evacuation.ts';

/** Says which partitions keep a node from leaving, and what the operator can do. */
export function describeObstacles(nodeId: number, obstacles: Evacuation['obstacles']): string[] {
  return Array.from(obstacles, ([obstacle, held]) => {
    const partitions = held.tally.text;
    const down = [...held.brokerIds].map((id) => `node ${id}`).join(' and ');
    switch (obstacle) {
      case 'last copy':
        return (
          `no leader for ${partitions}, whose records may be only on this node: start it with all its disks ` +
          `and let it leave again, or give them up with 'millrace leave --node ${nodeId} --accept-data-loss'`
        );
      case 'other copy':
        return `${down} may still have the records of ${partitions}: start it, or use --accept-data-loss for it too`;
      case 'offline copy':
        return `no leader for ${partitions}: repair or replace the disk of ${down} and restart it, or remove it too`;
      case 'no leader':
        return `no leader for ${partitions}: start ${down}, or remove it too`;
      case 'older node':
        return `the logs of ${partitions} cannot be compared: upgrade ${down}, or risk a shorter one with an unclean election`;
      case 'no broker':
        return `no other broker can take ${partitions}: start one, or let a new one join`;
      case 'broker down':
        return `${down} is missing for the move of ${partitions}: start it, or remove it too`;
    }
  });
}

/** Says what the elections of given-up partitions wait for. The metadata does not show that a single log is offline. */
export function describeElections({ topicPartitions }: NonNullable<Evacuation['elections']>): string {
  const tally = new PartitionTally();
  for (const { topic, partitions } of topicPartitions ?? []) for (const index of partitions) tally.add(topic, index);
  return (
    `the election for ${tally.text} waits for the logs on all running nodes: if one is offline, repair it, or give it ` +
    'up with an unclean election'
  );
}

/** Reports to `Stalls` what blocks the decommissioning of one node, or that it has made no progress for a minute. */
export class DecommissioningStalls {
  readonly #stalls: Pick<Stalls, 'report' | 'clear'>;
  readonly #nodeId: number;
  /** The description of the remaining work, and since when it has not changed. */
  #left: { readonly text: string; readonly sinceMs: number } | null = null;

  constructor(stalls: Pick<Stalls, 'report' | 'clear'>, nodeId: number) {
    this.#stalls = stalls;
    this.#nodeId = nodeId;
  }

  /** @param left the remaining work, as `millrace cluster status` shows it */
  report(obstacles: Evacuation['obstacles'], left: string, nowMs: number): void {
    const node = this.#nodeId;
    for (const [obstacle, message] of MESSAGES) {
      const held = obstacles.get(obstacle);
      if (held === undefined) this.#stalls.clear(this.#keyOf(obstacle));
      else {
        const field = obstacle === 'older node' ? 'older' : 'down';
        const awaited = held.brokerIds.size === 0 ? {} : { [field]: [...held.brokerIds].join() };
        this.#stalls.report(this.#keyOf(obstacle), message, { node, ...held.tally.fields, ...awaited });
      }
    }
    if (this.#left?.text !== left) this.#left = { text: left, sinceMs: nowMs };
    const isSlow = obstacles.size === 0 && nowMs - this.#left.sinceMs >= SLOW_MS;
    if (isSlow) this.#stalls.report(this.#keyOf('slow'), SLOW, { node, left });
    else this.#stalls.clear(this.#keyOf('slow'));
  }

  clear(): void {
    for (const cause of [...MESSAGES.keys(), 'slow']) this.#stalls.clear(this.#keyOf(cause));
  }

  #keyOf(cause: string): string {
    return `leave ${this.#nodeId} ${cause}`;
  }
}

const MESSAGES: ReadonlyMap<Obstacle, string> = new Map([
  [
    'last copy',
    'a node cannot leave, because partitions have no leader and their records may be only there; start it and let it ' +
      'leave again, or give them up with millrace leave --node ID --accept-data-loss',
  ],
  [
    'other copy',
    'a node cannot leave, because partitions have no leader and other leaving nodes may have their records; start ' +
      'these, or use --accept-data-loss for them too',
  ],
  [
    'offline copy',
    'a node cannot leave, because partitions have no leader while their replicas on other nodes are offline; repair or ' +
      'replace the disks of these and restart them, or remove them too',
  ],
  [
    'no leader',
    'a node cannot leave, because partitions have no leader while other nodes are down; start these, or remove them too',
  ],
  [
    'older node',
    'a node cannot leave, because Apache Kafka or an older Millrace cannot compare the remaining logs of its ' +
      'partitions; upgrade those nodes, or risk a shorter log with an unclean election',
  ],
  [
    'no broker',
    'a node cannot leave, because no other broker can take its partitions; start one, or let a new one join',
  ],
  [
    'broker down',
    'a node cannot leave, because moves of its partitions wait for nodes that are down; start these, or remove them too',
  ],
]);
const SLOW =
  'a node that leaves has come no further for a minute; large partitions take that long, otherwise see ' +
  'millrace cluster reassign, the replication throttles and the log of that node';
const SLOW_MS = 60_000;
