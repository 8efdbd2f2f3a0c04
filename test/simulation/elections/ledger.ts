import assert from 'node:assert/strict';
import { viewOf } from '../../../src/base/bytes.ts';
import type { AbortedTransaction } from '../../../src/log/transaction_index.ts';
import { recordCountOf } from '../../../src/protocol/record_batch.ts';
import { decodeBatches } from '../../log/compaction/compaction_machine.ts';
import type { ModelRecord } from '../../log/compaction/compaction_model.ts';
import type { Finding } from '../checkers/checkers.ts';
import { nameOf, type Broker } from './broker.ts';

/** A batch as its leader has written it. */
export interface Written {
  /** See `nameOf`. */
  readonly name: string;
  readonly nextOffset: number;
  /** -1 outside of a transaction. */
  readonly producerId: number;
  readonly marker: 'committed' | 'aborted' | null;
  readonly records: readonly ModelRecord[];
}

export const PRODUCER_IDS = [1, 2];

/** Knows what each leader has written, and which records the replicas in sync must have. */
export class Ledger {
  /** By producer, the marker that its coordinator sends again until it is committed. */
  readonly pendingMarkers = new Map<number, Written>();
  /** The log of the present leader, as it would be without deletions and compaction. */
  #history: readonly Written[] = [];
  /** For the name of each batch, the history that ends with it. */
  readonly #histories = new Map<string, readonly Written[]>();
  /** Records that were committed, and that neither a deletion nor an election has given up. */
  #owed = new Set<ModelRecord>();
  /** Records that a follower did not get, because compaction had removed them. See `docs/storage.md` for this limit. */
  readonly #skipped = new Set<ModelRecord>();
  #committedEnd = 0;
  /** End of the leader's log at the last election that could lose records. */
  #lossEnd = 0;
  readonly #compacts: boolean;

  constructor(compacts: boolean) {
    this.#compacts = compacts;
  }

  written(batch: Written): void {
    this.#history = [...this.#history, batch];
    if (batch.marker !== null) this.pendingMarkers.set(batch.producerId, batch);
    this.#histories.set(batch.name, this.#history);
  }

  committed(highWatermark: number): void {
    for (const batch of this.#history) {
      const { nextOffset, records, producerId } = batch;
      if (nextOffset <= this.#committedEnd || nextOffset > highWatermark) continue;
      if (this.pendingMarkers.get(producerId) === batch) this.pendingMarkers.delete(producerId);
      for (const record of records) if (record.offset >= this.#lossEnd) this.#owed.add(record);
    }
    this.#committedEnd = Math.max(this.#committedEnd, highWatermark);
  }

  /** Gives up the records below `offset` in the history of this broker. Another history can use the same offsets. */
  deleting(broker: Broker, offset: number): void {
    for (const { records } of this.#historyOf(broker) ?? []) {
      for (const record of records) if (record.offset < offset) this.#owed.delete(record);
    }
  }

  /** Notes that a follower has appended batches from `from` on. */
  copied(broker: Broker, from: number): void {
    const { logEndOffset } = broker.log;
    if (!this.#compacts || logEndOffset <= from) return;
    const stored = this.#recordsOf(broker);
    for (const record of this.#history.flatMap(({ records }) => records)) {
      if (record.offset >= from && record.offset < logEndOffset && !stored.has(record)) this.#skipped.add(record);
    }
  }

  elected(leader: Broker, mayLose: boolean): void {
    const { logEndOffset } = leader.log;
    const deleted = mayLose
      ? openTransactionsOf(leader)
      : this.#history.filter(({ nextOffset }) => nextOffset <= logEndOffset);
    this.#history = this.#historyOf(leader) ?? deleted;
    if (!mayLose) return;
    this.#owed = this.#owed.intersection(this.#recordsOf(leader)).difference(this.#skipped);
    this.#committedEnd = leader.highWatermark;
    this.#lossEnd = logEndOffset;
  }

  /** Whether the history of the broker has all owed records. Its compaction may have replaced them by records of its own. */
  isInHistoryOf(broker: Broker): boolean {
    const records = this.#historyOf(broker)?.flatMap((batch) => batch.records) ?? [];
    return this.#owed.isSubsetOf(new Set(records.filter(({ offset }) => offset >= broker.log.logStartOffset)));
  }

  isOpen(producerId: number): boolean {
    const last = this.#history.findLast((batch) => batch.producerId === producerId);
    return last?.marker === null;
  }

  /** Returns a record that the broker must have and lacks, or null. */
  findLoss(broker: Broker): Finding | null {
    const stored = this.#recordsOf(broker);
    const effective = this.#history.flatMap((batch) => (this.#fateOf(batch) === 'committed' ? batch.records : []));
    for (const batch of this.#history) {
      for (const record of batch.records) {
        if (stored.has(record) || !this.#owed.has(record)) continue;
        if (this.#compacts && record.offset < broker.log.logEndOffset && record.offset >= broker.log.logStartOffset) {
          const others = effective.filter(({ key }) => key === record.key);
          if (this.#fateOf(batch) === 'aborted' || others.some(({ offset }) => offset > record.offset)) continue;
          if (record.value === null && !others.some((other) => other.value !== null && stored.has(other))) continue;
        }
        return { rule: 'I1 a committed record is lost', detail: `offset ${record.offset} in ${broker.toString()}` };
      }
    }
    return null;
  }

  /** Returns a batch of the broker that is not in the leader's history, or null. */
  findStranger(broker: Broker, from: number): Finding | null {
    const names = broker.batches(Math.max(from, broker.log.logStartOffset)).map(nameOf);
    const stranger = names.find((name) => !this.#history.some((batch) => batch.name === name));
    return stranger === undefined ? null : { rule: 'I3 logs differ', detail: `${stranger} in ${broker.toString()}` };
  }

  /** Compares the open and aborted transactions of a broker whose whole log is committed. */
  findWrongFate(broker: Broker, leader: Broker): Finding | null {
    const { log, machine } = broker;
    const wrong = (what: string): Finding => ({
      rule: 'I7 transactions differ',
      detail: `${what} in ${broker.toString()}`,
    });
    for (const id of PRODUCER_IDS) {
      if (isOpenAt(broker, id) && !this.isOpen(id)) return wrong(`the transaction of producer ${id} stays open`);
    }
    const aborted: AbortedTransaction[] = [];
    const status = machine
      .abortedTransactions()
      .collect(machine.snapshot(), log.logStartOffset, log.logEndOffset, aborted);
    assert.equal(status, 'found');
    const stored = this.#recordsOf(broker);
    for (const batch of this.#history) {
      const offset = batch.records.find((record) => stored.has(record))?.offset;
      if (offset === undefined || offset < leader.log.logStartOffset) continue;
      const fate = this.#fateOf(batch);
      const isAborted = aborted.some(
        ({ producerId, firstOffset, lastOffset }) =>
          producerId === batch.producerId && firstOffset <= offset && offset < lastOffset,
      );
      const isStable = offset < log.lastStableOffset(broker.highWatermark);
      if (isAborted !== (fate === 'aborted') || (fate === 'open' && isStable)) {
        return wrong(`${batch.name} is not ${fate}`);
      }
    }
    return null;
  }

  #fateOf({ producerId, nextOffset }: Written): 'committed' | 'aborted' | 'open' {
    if (producerId < 0) return 'committed';
    const ends = (batch: Written): boolean => batch.producerId === producerId && batch.marker !== null;
    return this.#history.find((batch) => batch.nextOffset > nextOffset && ends(batch))?.marker ?? 'open';
  }

  #historyOf(broker: Broker): readonly Written[] | null {
    const last = broker.batches().at(-1);
    return last === undefined ? null : this.#histories.get(nameOf(last))!;
  }

  #recordsOf(broker: Broker): Set<ModelRecord> {
    const records = broker.batches().flatMap((batch) => {
      const written = this.#histories.get(nameOf(batch))!.at(-1)!;
      const isWhole = recordCountOf(viewOf(batch.bytes), 0) >= written.records.length;
      const offsets = (isWhole ? written : decodeBatches(batch.bytes)[0]!).records.map(({ offset }) => offset);
      return written.records.filter(({ offset }) => offset >= broker.log.logStartOffset && offsets.includes(offset));
    });
    return new Set(records);
  }
}

function isOpenAt({ log }: Broker, producerId: number): boolean {
  return log.producers.state.get(producerId)?.isInTransaction === true;
}

/** Returns all that is left of the history of an emptied log. */
function openTransactionsOf(broker: Broker): Written[] {
  const open = PRODUCER_IDS.filter((id) => isOpenAt(broker, id));
  return open.map((producerId) => ({ name: 'deleted', nextOffset: 0, producerId, marker: null, records: [] }));
}
