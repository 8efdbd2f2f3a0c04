import { abortedTransactionBytes } from '../../../src/log/transaction_index.ts';
import type { SimNode } from '../sim_node.ts';

/**
 * Deletes a transaction index of a stopped node, removes its last entry, or gives its first entry another producer.
 * Returns false if the node has no index. Bypasses the disk's port, whose armed faults are meant for the node.
 */
export function damageTransactionIndex({ world, disk, host }: SimNode): boolean {
  const indexes = disk.tree.files().filter(({ path }) => path.endsWith('.txnindex'));
  if (indexes.length === 0) return false;
  const { path, file } = world.random.pick(indexes);
  const bytes = file.size;
  const damage = bytes < abortedTransactionBytes ? 'deletes' : world.random.pick(['deletes', 'shortens', 'changes']);
  world.note(() => `${host.name} ${damage} ${path}`);
  if (damage === 'changes') {
    file.flipBit(PRODUCER_ID_END, 0);
  } else if (damage === 'shortens') {
    file.truncate(bytes - abortedTransactionBytes);
    disk.usedBytes -= abortedTransactionBytes;
  } else {
    disk.tree.apply([{ ...disk.tree.parentOf(path)!, entry: null }]);
    disk.usedBytes -= bytes;
  }
  return true;
}

const PRODUCER_ID_END = 9;
