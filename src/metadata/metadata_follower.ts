import type { Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import { ImageReader } from './image_reader.ts';
import type { MetadataChanges } from './metadata_changes.ts';
import type { MetadataImage } from './metadata_image.ts';
import type { MetadataPosition } from './metadata_reader.ts';
import type { PublishedMetadata, PublishedOffset } from './published_offset.ts';

/**
 * Keeps the image of a shard up to date. The image is empty until control announces where the metadata starts. Then the
 * follower reads the snapshot and the log up to control's published offset, and applies the records.
 * It publishes its own position, so that control does not remove files that the shard still needs.
 *
 * Everything below the published offset was valid when it was written. So any problem is damage, and the shard must
 * stop. The only exception are files that control has replaced: it withdraws the start before, and announces another
 * one afterwards.
 */
export class MetadataFollower {
  readonly #reader: ImageReader;
  readonly #publishedOffset: PublishedOffset;
  readonly #thread: number | null;
  /** Number of the last announcement that was followed. */
  #announcement = 0;
  #seenVersion = 0;
  /** The committed end of that version. The image stays below it while the start is withdrawn. */
  #seenEnd = 0;

  /**
   * See `ImageReader` for the other parameters.
   *
   * @param thread null for a reader that control does not wait for before it removes files. If it misses one, it
   *   continues with the newest snapshot.
   */
  constructor(
    disk: Disk,
    kernels: Kernels,
    directory: string,
    publishedOffset: PublishedOffset,
    thread: number | null,
    image: MetadataImage,
    partitionsMax: number,
  ) {
    this.#reader = new ImageReader(disk, kernels, directory, image, partitionsMax);
    this.#publishedOffset = publishedOffset;
    this.#thread = thread;
  }

  /** Whether control has published something new. Called in each turn, and costs only one load. */
  get isBehind(): boolean {
    return this.#publishedOffset.version !== this.#seenVersion;
  }

  /** Whether the image is as new as everything that was read from the columns so far. Control writes those first. */
  get isCurrent(): boolean {
    return !this.#publishedOffset.isApplying && !this.isBehind && !this.lacksRecords;
  }

  /** Whether the last `catchUp` has left committed records unread, because control had withdrawn the start. */
  get lacksRecords(): boolean {
    return this.endOffset < this.#seenEnd;
  }

  /** Level of the feature `kraft.version`. */
  get kraftVersion(): number {
    return this.#reader.quorum.kraftVersion;
  }

  /** Offset after the last applied record; 0 before the first one. */
  get endOffset(): number {
    return this.#reader.endOffset;
  }

  /** Applies all committed records. Returns null, or the reason why the shard must stop. */
  catchUp(changes: MetadataChanges): string | null {
    const { version } = this.#publishedOffset;
    // It is read first, so that it is not above the committed end.
    const newest = this.#thread === null ? this.#publishedOffset.newestStart() : null;
    const { announcement, committed, start } = this.#published();
    if (start !== null) {
      let problem = this.#follow(announcement, start, changes) ?? this.#reader.readTo(committed, changes);
      if (problem !== null && (newest?.snapshot?.endOffset ?? -1) >= this.endOffset) {
        problem = this.#reader.startFrom(newest!, changes) ?? this.#reader.readTo(committed, changes);
      }
      if (problem !== null && this.#thread === null && this.#isOvertaken(newest)) return this.catchUp(changes);
      if (problem !== null) return this.#publishedOffset.announcement === announcement ? problem : null;
      if (this.#thread !== null) this.#publishedOffset.applied(this.#thread, committed);
    }
    this.#seenVersion = version;
    this.#seenEnd = committed;
    return null;
  }

  close(): void {
    this.#reader.close();
  }

  /** Tries again while control is storing, which takes a few instructions. The caller would otherwise go on with an old image. */
  #published(): PublishedMetadata {
    for (;;) {
      const published = this.#publishedOffset.published();
      if (published !== null) return published;
    }
  }

  /** Whether control has offered another start since this one, and so may have removed its files. */
  #isOvertaken(offered: MetadataPosition | null): boolean {
    return this.#publishedOffset.newestStart()?.snapshot?.endOffset !== offered?.snapshot?.endOffset;
  }

  #follow(announcement: number, start: MetadataPosition, changes: MetadataChanges): string | null {
    if (announcement === this.#announcement) return null;
    const problem = this.#reader.startFrom(start, changes);
    // After a failure, the reader is still in the former log, whose further records may never have been committed.
    if (problem === null) this.#announcement = announcement;
    return problem;
  }
}
