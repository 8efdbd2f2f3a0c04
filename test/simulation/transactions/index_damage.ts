import { abortedTransactionBytes } from '../../../src/log/transaction_index.ts';
import { DiskError, type Disk } from '../../../src/port/disk.ts';
import { SimThread } from '../ports/sim_thread.ts';
import { logDirs } from '../product.ts';
import type { SimNode } from '../sim_node.ts';

/**
 * Deletes a transaction index of a stopped node, removes its last entry, or gives its first entry another producer.
 * Returns false if the node has no index.
 */
export function damageTransactionIndex(node: SimNode): boolean {
  const { world } = node;
  const disk = node.disk.portFor(new SimThread(world, 'operator'));
  const paths = logDirs
    .flatMap((directory) => pathsIn(disk, directory))
    .flatMap((directory) => pathsIn(disk, directory))
    .filter((path) => path.endsWith('.txnindex'));
  if (paths.length === 0) return false;
  const path = world.random.pick(paths);
  const stored = node.disk.file(path)!;
  const bytes = stored.contents().length;
  const damage = bytes < abortedTransactionBytes ? 'deletes' : world.random.pick(['deletes', 'shortens', 'changes']);
  world.note(() => `${node.host.name} ${damage} ${path}`);
  if (damage === 'deletes') return disk.unlink(path) === null;
  if (damage === 'changes') {
    stored.flipBit(PRODUCER_ID_END, 0);
    return true;
  }
  const file = disk.open(path, 'write');
  if (file instanceof DiskError) return false;
  const error = file.truncate(bytes - abortedTransactionBytes);
  file.close();
  return error === null;
}

function pathsIn(disk: Disk, directory: string): string[] {
  const entries = disk.list(directory);
  return entries instanceof DiskError ? [] : entries.map(({ name }) => `${directory}/${name}`);
}

const PRODUCER_ID_END = 9;
