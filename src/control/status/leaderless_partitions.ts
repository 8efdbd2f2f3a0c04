import { PartitionTally } from '../../base/partition_tally.ts';
import type { StallFields, Stalls } from '../../base/stalls.ts';
import type { MetadataImage } from '../../metadata/metadata_image.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/topic_image.ts';
import { PartitionState, type PartitionColumns } from '../../shared-memory/partition_columns.ts';

/** Reports the partitions without a leader as one stall, and those of each kind of coordinator as another. */
export function reportLeaderless(image: MetadataImage, columns: PartitionColumns, stalls: Stalls): void {
  const ofClients = new Leaderless();
  const ofGroups = new Leaderless();
  const ofTransactions = new Leaderless();
  const state = new PartitionState();
  for (const { name, slots } of image.topics()) {
    for (let partition = 0; partition < slots.length; partition++) {
      const slot = slots[partition]!;
      if (slot < 0 || columns.leaderOf(slot) >= 0 || !columns.read(slot, state)) continue;
      (name === OFFSETS_TOPIC ? ofGroups : name === TRANSACTIONS_TOPIC ? ofTransactions : ofClients).add(name, state);
    }
  }
  for (const [found, message] of [
    [ofClients, NO_LEADER],
    [ofGroups, NO_COORDINATOR],
    [ofTransactions, NO_TRANSACTION_COORDINATOR],
  ] as const) {
    if (found.tally.count === 0) stalls.clear(message);
    else stalls.report(message, message, found.fieldsIn(image));
  }
}

class Leaderless {
  readonly tally = new PartitionTally();
  /** The brokers that have, or last had, all committed records of one of the partitions. */
  readonly #brokers = new Set<number>();

  add(topic: string, { partition, replicas, isr, eligibleLeaderReplicas, lastKnownElr }: PartitionState): void {
    this.tally.add(topic, partition);
    const complete = [...isr, ...eligibleLeaderReplicas, ...lastKnownElr];
    for (const id of complete.length > 0 ? complete : replicas) this.#brokers.add(id);
  }

  /** The message says to start `brokers`, so those that run are named apart. */
  fieldsIn({ cluster }: MetadataImage): StallFields {
    const ids = [...this.#brokers].toSorted((one, other) => one - other);
    const running = ids.filter((id) => cluster.brokers.get(id)?.isFenced === false);
    const down = ids.filter((id) => !running.includes(id));
    return {
      ...this.tally.fields,
      ...(down.length > 0 && { brokers: down.join(', ') }),
      ...(running.length > 0 && { alreadyRunning: running.join(', ') }),
    };
  }
}

const NO_LEADER =
  'partitions have no leader, so their producers and consumers wait; start the brokers that have their records, or ' +
  'repair their disks. If they are lost for good, an unclean election lets another replica lead with what it has';
const NO_COORDINATOR =
  'partitions of __consumer_offsets have no leader, so the consumer groups that they store wait; start the brokers that ' +
  'have their records, or repair their disks. With three replicas of this topic, groups survive the loss of a broker';
const NO_TRANSACTION_COORDINATOR =
  'partitions of __transaction_state have no leader, so the transactions that they store cannot end, and read_committed ' +
  'consumers wait for them; start the brokers that have their records, or repair their disks. Abort no transaction by ' +
  'hand meanwhile, because it may be committed';
