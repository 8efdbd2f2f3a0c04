import { RECOVERY_EPOCHS } from '../consensus/other_history.ts';
import { ImageReader } from '../metadata/image_reader.ts';
import type { MetadataChanges } from '../metadata/metadata_changes.ts';
import { MetadataImage } from '../metadata/metadata_image.ts';
import type { MetadataPosition } from '../metadata/metadata_reader.ts';
import type { PartitionIndex } from '../metadata/partition_index.ts';
import { WrittenPartitions, type WrittenPartitionsOptions } from '../metadata/partition_store.ts';
import type { PublishedOffset } from '../metadata/published_offset.ts';
import type { Disk } from '../port/disk.ts';
import type { Kernels } from '../port/kernels.ts';
import type { PartitionColumns, PartitionColumnsWriter } from '../shared-memory/partition_columns.ts';
import type { LocalReplicas } from './logs/local_replicas.ts';

export interface CommittedMetadataOptions {
  readonly disk: Disk;
  readonly kernels: Kernels;
  /** Directory of the metadata log. */
  readonly directory: string;
  readonly columns: PartitionColumns;
  readonly columnsWriter: PartitionColumnsWriter;
  readonly index: PartitionIndex;
  readonly localReplicas: LocalReplicas;
  readonly publishedOffset: PublishedOffset;
  readonly changes: MetadataChanges;
  /** Called when a record has changed a partition. See `WrittenPartitionsOptions.changed`. */
  readonly partitionChanged: WrittenPartitionsOptions['changed'];
  /** Wakes every thread that follows the metadata. */
  readonly published: () => void;
}

/**
 * The committed metadata, as control knows it and publishes it to the shards:
 *
 *     follow ─► advance … ─► suspend ─ a snapshot replaces the log ─► follow ─► advance …
 *
 * Control applies everything first. So each partition has its row and its columns, and each replica of this node its
 * shard and its log directory, before another thread learns of it. `follow` and `advance` return null, or the reason
 * why the node must end.
 */
export class CommittedMetadata {
  readonly image: MetadataImage;
  readonly #options: CommittedMetadataOptions;
  readonly #reader: ImageReader;

  constructor(options: CommittedMetadataOptions) {
    const { disk, kernels, directory, columns, columnsWriter: writer, index, localReplicas } = options;
    this.#options = options;
    const partitions = new WrittenPartitions({
      writer,
      columns,
      index,
      allocate: (topic, partition) => localReplicas.allocate(topic, partition),
      assigned: (topic, partition, slot, values) => localReplicas.assigned(topic, partition, slot, values),
      changed: options.partitionChanged,
      removed: (topic, partition, slot) => localReplicas.removed(topic, partition, slot),
      replicaCounts: null,
    });
    this.image = new MetadataImage(kernels, partitions);
    this.#reader = new ImageReader(disk, kernels, directory, this.image, columns.partitionsMax);
  }

  /** Offset after the last applied record. */
  get endOffset(): number {
    return this.#reader.endOffset;
  }

  /** Size of all batches that were read from segments. */
  get bytesRead(): number {
    return this.#reader.bytesRead;
  }

  /**
   * Reads the metadata from `start` up to `committed`, and announces both. A newer snapshot replaces what was known.
   * `applied` is called before the announcement, which it can prevent by returning a reason.
   */
  follow(start: MetadataPosition, committed: number, applied: () => string | null = () => null): string | null {
    const { localReplicas, publishedOffset, changes, published } = this.#options;
    publishedOffset.beginApplying();
    const unreadable = this.#reader.startFrom(start, changes) ?? this.#reader.readTo(committed, changes);
    if (unreadable !== null) return unreadable;
    const hasReadRecovery = this.#reader.lastEpoch - (start.snapshot?.epoch ?? 0) >= RECOVERY_EPOCHS;
    localReplicas.begin(hasReadRecovery);
    const problem = applied();
    if (problem !== null) return problem;
    localReplicas.leaving?.skippedTo(committed);
    publishedOffset.announce(start, committed);
    published();
    return null;
  }

  /** Applies and publishes the records below `committed`. */
  advance(committed: number): string | null {
    const { publishedOffset, changes, published } = this.#options;
    publishedOffset.beginApplying();
    const problem = this.#reader.readTo(committed, changes);
    if (problem !== null) return problem;
    publishedOffset.advance(committed);
    published();
    return null;
  }

  /** Stops the shards from reading, before the files of the log are replaced. `follow` lets them continue. */
  suspend(): void {
    this.#options.publishedOffset.withdrawStart();
  }

  close(): void {
    this.#reader.close();
  }
}
