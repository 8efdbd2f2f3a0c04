/**
 * Notices a disk that was formatted with `--initial-controllers` a second time. It has the id of the disk that is lost or not
 * mounted, and so its vote. If both take turns, the cluster forgets committed metadata.
 *
 * The first start of a first voter leaves a mark, which stays until the node has seen the committed metadata. A node registers only
 * after that. So if the metadata has a registration while the mark exists, another disk has had this id.
 */
import type { NodeConfig } from '../config/node_config.ts';
import type { ReplicaKey } from '../consensus/replica_key.ts';
import type { QuorumFacts } from '../consensus/voter.ts';
import { readWholeFile, replaceFile } from '../log/atomic_file.ts';
import type { ClusterImage } from '../metadata/cluster_image.ts';
import { DiskError } from '../port/disk.ts';
import { metadataUnusable, reasonOf, type LogDirs } from './log_dirs.ts';
import type { StoragePorts } from './storage_ports.ts';

/**
 * Leaves the mark if the format has named this directory as a voter. Call it only for a metadata log that was never used. Blocks.
 *
 * The mark lists the other first voters, so it is empty after `--standalone`. It is beside the log, so it outlasts `millrace quorum rejoin`.
 */
export function markFirstStart(
  { disk, kernels }: Pick<StoragePorts, 'disk' | 'kernels'>,
  metadataPath: string,
  { quorum }: NodeConfig,
  { kraftVersion, voters }: QuorumFacts,
  self: ReplicaKey,
): DiskError | null {
  const isAlone = quorum.isOnlyMember && voters.length === 1;
  if (kraftVersion === 0 || isAlone || !isAmong(voters, self)) return null;
  const others = voters.filter(({ id }) => id !== self.id).map(({ id }) => `${id}\n`);
  return replaceFile(disk, pathIn(metadataPath), kernels.encodeText(others.join('')));
}

/** The mark as a start finds it. */
export class FirstStartMark {
  readonly #ports: Pick<StoragePorts, 'disk' | 'log'>;
  readonly #directories: LogDirs;
  /** Not null while the removal is being synced. */
  #waiting: (() => void)[] | null = null;

  constructor(ports: Pick<StoragePorts, 'disk' | 'log'>, directories: LogDirs) {
    this.#ports = ports;
    this.#directories = directories;
  }

  /** Returns why the node must not start, or removes the mark. Call it when the committed metadata is known. */
  check(nodeId: number, voters: readonly ReplicaKey[], cluster: ClusterImage): string | null {
    const { disk, log } = this.#ports;
    const { path } = this.#directories.metadata;
    if (!disk.exists(pathIn(path))) return null;
    const others = readWholeFile(disk, pathIn(path));
    if (others instanceof DiskError) return metadataUnusable(path, reasonOf(this.#ports, others));
    if (this.#mayHaveIdOfAnother(nodeId, others.length > 0, voters, cluster)) {
      return (
        `The log directory ${path} is newly formatted, but node ${nodeId} has run before on another disk, which may have the same id. ` +
        'Mount that disk, and take --initial-controllers out of the start script. If the disk is lost for good, move these files away, ' +
        "format the directory with --no-initial-controllers --ignore-formatted, and follow 'Replace a node that has lost its data' in docs/cluster.md. " +
        `If you have copied all files of that disk here, delete ${pathIn(path)}.`
      );
    }
    const failure = disk.unlink(pathIn(path));
    if (failure !== null) return metadataUnusable(path, reasonOf(this.#ports, failure));
    const waiting: (() => void)[] = (this.#waiting = []);
    disk.syncDirectoryLater(path, (error) => {
      const why = error?.toString();
      if (why !== undefined) log.warn('cannot sync; if millrace-first-start comes back, delete it', { why });
      this.#waiting = null;
      for (const proceed of waiting) proceed();
    });
    return null;
  }

  /** Calls `proceed` after the removal of the mark was synced. A mark that came back after the registration would refuse this disk. */
  whenRemoved(proceed: () => void): void {
    if (this.#waiting === null) proceed();
    else this.#waiting.push(proceed);
  }

  #mayHaveIdOfAnother(
    nodeId: number,
    hadOthers: boolean,
    voters: readonly ReplicaKey[],
    { brokers, controllers }: ClusterImage,
  ): boolean {
    const { all, metadata, placed } = this.#directories;
    // Apache Kafka and older builds do not remove the mark, but they create partitions.
    if (placed.values().some((logs) => logs.some(({ directory }) => all[directory] === metadata))) return false;
    const broker = brokers.get(nodeId);
    const hasVote = isAmong(voters, { id: nodeId, directoryId: metadata.id });
    // An only voter with old metadata was restored from a backup.
    if (hasVote && voters.length === 1) return false;
    // `--standalone` gives a new id. So a node that was the only first voter is suspect only if the cluster knows its directory.
    const mayBeOld = hadOthers || hasVote || broker?.logDirectories.includes(metadata.id) === true;
    return mayBeOld && (broker !== undefined || controllers.has(nodeId));
  }
}

function isAmong(voters: readonly ReplicaKey[], self: ReplicaKey): boolean {
  return voters.some(({ id, directoryId }) => id === self.id && directoryId === self.directoryId);
}

function pathIn(metadataPath: string): string {
  return `${metadataPath}/millrace-first-start`;
}
