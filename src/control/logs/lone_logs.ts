import { formatDirectoryName, parseDirectoryName } from '../../log/directory_name.ts';
import { partitionDirectories } from '../../log/log_directory.ts';
import { readPartitionMetadata } from '../../log/partition_metadata.ts';
import { DiskError } from '../../port/disk.ts';
import type { LogDirs } from '../../log-dirs/log_dirs.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { LocalReplicas } from './local_replicas.ts';

type Ports = Pick<ControlPorts, 'disk' | 'kernels'>;
type Replicas = Pick<LocalReplicas, 'withoutLog' | 'hosted'>;

/**
 * Returns why the node cannot start if a `-future` directory is the only log of a partition, or null. Blocks.
 *
 * Apache Kafka writes such a directory while it moves a replica to another log directory. Millrace leaves it alone, and
 * cannot know whether it is complete. With an empty log next to it, the partition would hide its records.
 */
export function findLoneFutureLog(ports: Ports, directories: LogDirs, replicas: Replicas): string | null {
  const [lone] = loneLogs(ports, directories, replicas, 'future');
  if (lone === undefined) return null;
  return (
    `The only log of partition ${lone.name} is ${lone.path}, which Apache Kafka has written to move the partition ` +
    `between log directories. To use its records, rename it to ${lone.name}. To start without them, move it away.`
  );
}

/**
 * Warns of each `-stray` directory whose replica starts empty. Blocks.
 *
 * The node does not take it back by itself, because other replicas may have other records at its offsets by now.
 */
export function warnOfLoneStrays(
  ports: Ports & Pick<ControlPorts, 'log'>,
  directories: LogDirs,
  replicas: Replicas,
): void {
  for (const { name, path } of loneLogs(ports, directories, replicas, 'stray')) {
    ports.log.warn('a replica starts empty, although this node has kept an earlier log of it', {
      partition: name,
      directory: path,
      advice: 'if no other replica has its records, see "Get records back from a stray directory" in the documentation',
    });
  }
}

/** Yields the directories in this state whose partitions have no log on this node, each with the name of its partition. */
function* loneLogs(
  { disk, kernels }: Ports,
  { all }: LogDirs,
  { withoutLog, hosted }: Replicas,
  state: 'future' | 'stray',
): Iterable<{ readonly name: string; readonly path: string }> {
  // If a directory has failed, the partitions without a log are offline.
  if (withoutLog.size === 0 || all.some(({ failure }) => failure !== null)) return;
  const missing = new Map(
    [...withoutLog].map((slot) => hosted.get(slot)!).map(({ topic, partition }) => [`${topic.id} ${partition}`, topic]),
  );
  for (const { path } of all) {
    const names = partitionDirectories(disk, path, state);
    for (const name of names instanceof DiskError ? [] : names) {
      const { partition } = parseDirectoryName(name)!;
      const topicId = readPartitionMetadata(disk, kernels, `${path}/${name}`);
      const topic = typeof topicId === 'string' ? missing.get(`${topicId} ${partition}`) : undefined;
      if (topic === undefined) continue;
      yield { name: formatDirectoryName(topic.name, partition), path: `${path}/${name}` };
    }
  }
}
