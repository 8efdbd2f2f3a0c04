import { SeededSet } from '../../../base/seeded_map.ts';
import { directoryOf } from '../../../log/atomic_file.ts';
import type { ProducerId } from '../../../log/producer_id.ts';
import { baseOffsetOf, segmentFileName, segmentPath } from '../../../log/segment_names.ts';
import { TransactionMarker } from '../../../log/transaction_marker.ts';
import type { BatchWalk } from './batch_walk.ts';
import type { DumpContext } from './dump_request.ts';
import type { BatchHeaderFields } from './printer.ts';

/**
 * Follows the transactions in the batches that are printed, and reports a segment that aborts one but has no `.txnindex`.
 * A broker takes a missing file to mean that nothing was aborted.
 */
export class MissingIndexCheck {
  readonly #context: DumpContext;
  readonly #marker = new TransactionMarker();
  /** The producers with records behind their last marker. */
  #open = new SeededSet<ProducerId>();
  #directory = '';
  #nextOffset = -1;
  /** Base offset of the segment, or -1 if the file is none or was checked already. */
  #baseOffset = -1;

  constructor(context: DumpContext) {
    this.#context = context;
  }

  /** Begins with another file. Transactions stay open only if it continues the one before. */
  begin(path: string): void {
    const absolute = this.#context.absolutePath(path);
    const directory = directoryOf(absolute);
    this.#baseOffset = baseOffsetOf(absolute.slice(absolute.lastIndexOf('/') + 1), '.log');
    if (directory !== this.#directory || this.#baseOffset !== this.#nextOffset) this.forget();
    this.#directory = directory;
  }

  /** Forgets the open transactions, because their markers may be among bytes that were not read. */
  forget(): void {
    this.#open = new SeededSet();
  }

  /** Takes the batch at the position of the walk into account. */
  take({ view, at }: BatchWalk, header: BatchHeaderFields): void {
    const { producerId, lastOffset } = header;
    this.#nextOffset = lastOffset + 1;
    if (!header.isValid) return this.forget();
    if (!header.isTransactional) return;
    if (!header.isControl) {
      if (header.count !== 0) this.#open.add(producerId);
      return;
    }
    const isAbort = this.#open.delete(producerId) && this.#marker.read(view, at) && this.#marker.isAbort;
    if (isAbort && this.#baseOffset >= 0) this.#check(header);
  }

  #check({ position, producerId, lastOffset }: BatchHeaderFields): void {
    const { disk, problems } = this.#context;
    const baseOffset = this.#baseOffset;
    this.#baseOffset = -1;
    const has = (suffix: '.index' | '.txnindex'): boolean =>
      disk.exists(segmentPath(this.#directory, baseOffset, suffix));
    // Without an offset index, the segment is a copy, or the next start rebuilds all its indexes.
    if (has('.txnindex') || !has('.index')) return;
    // A running broker writes the marker first.
    this.#context.pause();
    if (has('.txnindex')) return;
    problems.add(
      position,
      `a transaction of producer ${producerId} was aborted at offset ${lastOffset}, but ` +
        `${segmentFileName(baseOffset, '.txnindex')} is missing: read_committed consumers get its records. To have the ` +
        'file rebuilt, stop the broker, delete the .index and .timeindex of the same name, and start the broker again',
    );
  }
}
