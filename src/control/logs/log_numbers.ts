import { descriptorShares } from '../../base/descriptor_shares.ts';
import { formatDirectoryName } from '../../log/directory_name.ts';
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/topic_image.ts';
import type { Log } from '../../port/log.ts';
import { replicaState, type PartitionSlots } from '../../shared-memory/partition_table.ts';

export interface LogNumbersOptions {
  readonly slots: PartitionSlots;
  readonly log: Log;
  /** `millrace.partitions.max` */
  readonly max: number;
  /** The limit of open files of the process. */
  readonly descriptorsMax: number;
  readonly shards: number;
  /** Called when a log that has waited gets its number. */
  readonly numbered: (slot: number) => void;
}

/** Why logs get no number, and what to do about it. */
export interface LogLimit {
  readonly message: string;
  readonly fields: Readonly<Record<string, number>>;
}

/**
 * Gives each log that is to be opened its number (`partition_table.ts`). There are `millrace.partitions.max` of them, or
 * fewer if the limit of open files demands it. In that case, the last ones are kept for the logs of consumer groups.
 * The logs of transaction coordinators come on top, as far as `storedLogsMax` allows: most nodes never have any.
 *
 * The controller rejects partitions that a node has no space for. But it only knows its own `millrace.partitions.max`, and
 * Apache Kafka's controller knows none. Logs without a number are offline, and their files stay as they are. Each opens
 * when another log has left.
 */
export class LogNumbers {
  /** The limit that waiting logs have met. */
  readonly limit: LogLimit;
  readonly #options: LogNumbersOptions;
  readonly #logsMax: number;
  readonly #storedLogsMax: number;
  /** So many of `#logsMax` are only for `__consumer_offsets`. */
  readonly #keptForGroups: number;
  /** Rows of the logs that have a number, or are promised one. */
  readonly #admitted = new Set<number>();
  /** Those of them that may not use the numbers for groups. */
  readonly #ordinary = new Set<number>();
  /** Those of the ordinary ones that belong to `__transaction_state`. */
  readonly #ofTransactions = new Set<number>();
  /** The topics of the logs that wait for a number, by row, in the order of their requests. */
  readonly #waiting = new Map<number, string>();
  /** Rows of the logs that keep their numbers only until their deletion is complete. */
  readonly #leaving = new Set<number>();
  /** Whether the administrator knows that logs are offline. */
  #isTold = false;

  constructor(options: LogNumbersOptions) {
    const { max, descriptorsMax, shards } = options;
    const { logsMax, storedLogsMax } = descriptorShares(descriptorsMax, shards);
    const keptForGroups = Math.min(KEPT_FOR_GROUPS_MAX, Math.floor(logsMax / 8));
    const lacksFiles = logsMax - keptForGroups < max;
    this.#options = options;
    this.#logsMax = Math.min(max, logsMax);
    this.#storedLogsMax = Math.min(max, storedLogsMax);
    this.#keptForGroups = lacksFiles ? this.#logsMax - (logsMax - keptForGroups) : 0;
    this.limit = lacksFiles
      ? { message: TOO_FEW_FILES, fields: { openFilesMax: descriptorsMax, partitionsMax: logsMax - keptForGroups } }
      : { message: TOO_MANY_PARTITIONS, fields: { 'millrace.partitions.max': max } };
  }

  isWaiting(slot: number): boolean {
    return this.#waiting.has(slot);
  }

  /**
   * Promises the log a number for its `request`. Returns false if none is free.
   *
   * @param isStored whether the start has found the log on disk
   */
  admit(slot: number, topic: string, isStored = false): boolean {
    if (this.#admitted.has(slot)) return true;
    const isOrdinary = topic !== OFFSETS_TOPIC || this.#keptForGroups === 0;
    const isOfTransactions = topic === TRANSACTIONS_TOPIC;
    const onTop = Math.min(ON_TOP_FOR_TRANSACTIONS_MAX, this.#ofTransactions.size);
    const isKept = isOfTransactions
      ? onTop < ON_TOP_FOR_TRANSACTIONS_MAX
      : !isOrdinary && this.#admitted.size - this.#ordinary.size < this.#keptForGroups;
    const logsMax = Math.min(this.#storedLogsMax, isStored || isKept ? Infinity : this.#logsMax + onTop);
    if (this.#admitted.size >= logsMax) return false;
    if (isOrdinary && this.#ordinary.size >= logsMax - this.#keptForGroups) return false;
    this.#admitted.add(slot);
    if (isOrdinary) this.#ordinary.add(slot);
    if (isOfTransactions) this.#ofTransactions.add(slot);
    return true;
  }

  /**
   * Gives the log a number, if one is free. Returns the new state of its row:
   *
   * - `opening` with a number;
   * - `recovering` if deleted logs will soon leave enough numbers, so that the row belongs to control until then;
   * - `offline` otherwise.
   */
  request(slot: number, topic: string, partition: number): number {
    const { slots, log } = this.#options;
    if (this.admit(slot, topic) && slots.numberLog(slot)) return replicaState.opening;
    if (this.#waiting.size === 0) this.#isTold = false;
    const isSoon = this.#leaving.size > this.#waiting.size;
    this.#waiting.set(slot, topic);
    if (isSoon) return replicaState.recovering;
    if (!this.#isTold) {
      this.#isTold = true;
      log.error(this.limit.message, { ...this.limit.fields, first: formatDirectoryName(topic, partition) });
    }
    return replicaState.offline;
  }

  /** The partition was deleted. */
  deleted(slot: number): void {
    this.#waiting.delete(slot);
    if (this.#ordinary.has(slot) && !this.#ofTransactions.has(slot)) this.#leaving.add(slot);
  }

  /** The log has left. Passes its number to the next one that waits. */
  left(slot: number): void {
    const { slots, numbered } = this.#options;
    this.#waiting.delete(slot);
    this.#leaving.delete(slot);
    this.#ordinary.delete(slot);
    this.#ofTransactions.delete(slot);
    if (!this.#admitted.delete(slot)) return;
    slots.freeLogNumber(slot);
    for (const [next, topic] of this.#waiting) {
      if (!this.admit(next, topic)) continue;
      this.#waiting.delete(next);
      slots.numberLog(next);
      return numbered(next);
    }
  }
}

/** The default of `offsets.topic.num.partitions`. */
const KEPT_FOR_GROUPS_MAX = 50;
/** The default of `transaction.state.log.num.partitions`. */
const ON_TOP_FOR_TRANSACTIONS_MAX = 50;
const TOO_MANY_PARTITIONS =
  'this node hosts as many partitions as millrace.partitions.max allows; further ones are offline: raise it and restart ' +
  'the node, or move partitions to other nodes';
const TOO_FEW_FILES =
  'this node hosts as many partitions as its limit of open files allows; further ones are offline: raise the hard limit ' +
  '(ulimit -Hn) and restart the node, or delete topics, or move partitions to other nodes';
