import type { Disk, DiskError } from '../port/disk.ts';
import { createMarkFile } from './log_start_mark.ts';
import type { Segment } from './segment.ts';
import { baseOffsetOf, deletedSuffix } from './segment_names.ts';
import type { IndexChecksum } from './transaction_index.ts';

/**
 * The marks of a log's transaction indexes. Kafka's format has no checksum, and a missing index means that nothing was
 * aborted. So a segment with aborted transactions has an empty file whose name says what its index must contain:
 *
 *     00000000000000000300.aborted-12-8a9136aa.deleted      12 entries, with this CRC-32C
 *
 * An opening rebuilds an index that fits none of its marks. So an outdated mark costs one rebuild and does no other harm.
 * Apache Kafka and builds that do not know the marks delete them, like all files that end with `.deleted`.
 *
 * The mark of the active segment is exact only after a clean stop. After a crash, its index is rebuilt anyway.
 */
export class TransactionIndexMarks {
  readonly #disk: Disk;
  readonly #directory: string;
  /** The marks that are in the directory. */
  #names: string[];

  /** @param names the files in the directory */
  constructor(disk: Disk, directory: string, names: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#names = names.filter((name) => parseIndexMark(name) !== null);
  }

  /** Returns what the marks say, by base offset. A segment has two marks while it is being replaced. */
  read(): Map<number, IndexChecksum[]> {
    const checksums = new Map<number, IndexChecksum[]>();
    for (const name of this.#names) {
      const mark = parseIndexMark(name)!;
      checksums.set(mark.baseOffset, [...(checksums.get(mark.baseOffset) ?? []), mark]);
    }
    return checksums;
  }

  /**
   * Gives these segments their marks, and removes all others. Does not sync. Asks the disk only if something has
   * changed. After an error, the next call does the rest.
   */
  update(segments: readonly Segment[]): DiskError | null {
    const wanted = new Set<string>();
    for (const segment of segments) if (segment.aborted.entries > 0) wanted.add(nameOf(segment));
    if (wanted.size + this.#names.length === 0) return null;
    const present = new Set(this.#names);
    const error = this.#create(wanted, present) ?? this.#removeOthers(wanted, present);
    this.#names = [...present];
    return error;
  }

  #create(wanted: ReadonlySet<string>, present: Set<string>): DiskError | null {
    for (const name of wanted) {
      if (present.has(name)) continue;
      const error = createMarkFile(this.#disk, this.#directory, `${this.#directory}/${name}`);
      if (error !== null) return error;
      present.add(name);
    }
    return null;
  }

  #removeOthers(wanted: ReadonlySet<string>, present: Set<string>): DiskError | null {
    for (const name of present) {
      if (wanted.has(name)) continue;
      const error = this.#disk.unlink(`${this.#directory}/${name}`);
      if (error !== null && error.code !== 'ENOENT') return error;
      present.delete(name);
    }
    return null;
  }
}

/** The checksum of the transaction index of the segment with this base offset. */
export interface SegmentChecksum extends IndexChecksum {
  readonly baseOffset: number;
}

/** Returns what the name of a mark says, or null if the file is not such a mark. */
export function parseIndexMark(name: string): SegmentChecksum | null {
  const parts = name.endsWith(deletedSuffix) ? MARK.exec(name) : null;
  if (parts === null) return null;
  return { baseOffset: baseOffsetOf(parts[1]!, ''), entries: Number(parts[2]), crc: Number.parseInt(parts[3]!, 16) };
}

function nameOf({ baseOffset, aborted: { entries, crc } }: Segment): string {
  const hex = crc.toString(16).padStart(8, '0');
  return `${String(baseOffset).padStart(20, '0')}.aborted-${entries}-${hex}${deletedSuffix}`;
}

const MARK = /^(\d{20})\.aborted-(\d+)-([\da-f]{8})\.deleted$/;
