import type { Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import type { MetadataSink } from './batch_records.ts';
import { takeOver } from './image_takeover.ts';
import { IGNORED_CHANGES, type MetadataChanges } from './metadata_changes.ts';
import { MetadataImage } from './metadata_image.ts';
import { MetadataReader, type MetadataPosition } from './metadata_reader.ts';
import { privatePartitions } from './partition_store.ts';
import type { QuorumFacts } from '../consensus/voter.ts';
import { QuorumVoters } from './quorum_voters.ts';

/**
 * Keeps an image equal to the committed metadata. Reads a snapshot and the log after it, and applies the records. A
 * newer snapshot can replace records that the reader has not read yet.
 */
export class ImageReader {
  readonly image: MetadataImage;
  readonly #disk: Disk;
  readonly #kernels: Kernels;
  readonly #directory: string;
  readonly #partitionsMax: number;
  #quorum = new QuorumVoters();
  /** Null before the first start. */
  #reader: MetadataReader | null = null;
  /** `bytesRead` of the readers before. */
  #earlierBytes = 0;

  /**
   * @param directory directory of the metadata log
   * @param image an empty image
   * @param partitionsMax largest number of partitions in the image
   */
  constructor(disk: Disk, kernels: Kernels, directory: string, image: MetadataImage, partitionsMax: number) {
    this.#disk = disk;
    this.#kernels = kernels;
    this.#directory = directory;
    this.#partitionsMax = partitionsMax;
    this.image = image;
  }

  /** Offset after the last applied record; 0 before the first one. */
  get endOffset(): number {
    return this.#reader?.nextOffset ?? 0;
  }

  /** Epoch of the quorum at the last applied record; -1 before the first one. */
  get lastEpoch(): number {
    return this.#reader?.leaderEpoch ?? -1;
  }

  /** Size of all batches that were read from segments. */
  get bytesRead(): number {
    return this.#earlierBytes + (this.#reader?.bytesRead ?? 0);
  }

  /** The voters and the level of `kraft.version`. They come from control records, so the image does not contain them. */
  get quorum(): QuorumFacts {
    return this.#quorum;
  }

  /**
   * Continues from another start, because the log may have changed. Loads the snapshot only if it is ahead of the image.
   * Returns null, or the reason why the image cannot be used any more.
   */
  startFrom(start: MetadataPosition, changes: MetadataChanges): string | null {
    const from = { directory: this.#directory, ...start };
    const offset = start.snapshot?.endOffset ?? start.segmentBaseOffset;
    if (this.#reader === null) this.#reader = new MetadataReader(this.#disk, this.#kernels, from);
    else if (this.endOffset < offset) return this.#load(new MetadataReader(this.#disk, this.#kernels, from), changes);
    // The former files may have other records from here on, which were never committed.
    else if (this.endOffset === offset) this.#reader.moveTo(from);
    return null;
  }

  /** Applies all records below `endOffset`, which must be committed. Returns like `startFrom`. */
  readTo(endOffset: number, changes: MetadataChanges): string | null {
    return this.#reader!.readTo(endOffset, sinkOf(this.image, this.#quorum, changes));
  }

  close(): void {
    this.#reader?.close();
  }

  /** Loads a snapshot into a separate image, and then takes over what is different. */
  #load(reader: MetadataReader, changes: MetadataChanges): string | null {
    const { store, columns } = privatePartitions(this.#partitionsMax);
    const next = new MetadataImage(this.#kernels, store);
    const quorum = new QuorumVoters();
    const problem =
      reader.readSnapshot(sinkOf(next, quorum, IGNORED_CHANGES)) ?? takeOver(this.image, next, columns, changes);
    if (problem !== null) return problem;
    this.close();
    this.#earlierBytes = this.bytesRead;
    this.#reader = reader;
    this.#quorum = quorum;
    return null;
  }
}

function sinkOf(image: MetadataImage, quorum: QuorumVoters, changes: MetadataChanges): MetadataSink {
  return { ...appliedTo(image, changes), control: (type, fields) => quorum.apply(type, fields) };
}

/**
 * Creates a sink that applies metadata records to an image. It ignores control records, which do not concern the image.
 */
export function appliedTo(image: MetadataImage, changes: MetadataChanges): MetadataSink {
  return {
    record: (type, version, fields) => image.apply(type, version, fields, changes),
    control: () => null,
  };
}
