/**
 * A file that keeps a broker down once it has read of its successor. A supervisor would restart it at once, and a start
 * cannot tell a successor on a copy of the disks from a backup that was restored.
 */
import { replaceFile } from '../log/atomic_file.ts';
import type { StoragePorts } from './storage_ports.ts';

/** Blocks. */
export function markReplaced(
  { disk, kernels, log }: Pick<StoragePorts, 'disk' | 'kernels' | 'log'>,
  metadataPath: string,
  why: string,
): void {
  const failure = replaceFile(disk, pathIn(metadataPath), kernels.encodeText(`${why}\n`));
  if (failure !== null)
    log.warn('cannot write a file; keep this node from being restarted', { why: failure.toString() });
}

/** Returns why the node must not start, or null. Blocks. */
export function findReplacedMark({ disk }: Pick<StoragePorts, 'disk'>, metadataPath: string): string | null {
  const path = pathIn(metadataPath);
  if (!disk.exists(path)) return null;
  return (
    'This broker was replaced by another process with its node.id, so the logs here may lack newer records. Keep this node ' +
    `stopped. If the other process was a mistake, stop it, keep its disks, and delete ${path}. The next start may then ask you to give up these disks.`
  );
}

function pathIn(metadataPath: string): string {
  return `${metadataPath}/millrace-replaced`;
}
