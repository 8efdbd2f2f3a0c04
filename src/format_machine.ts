import type { FormatMachine } from './cli/format_command.ts';
import { holdDirectories } from './held_directories.ts';
import { createClock } from './platform/clock.ts';
import { createDigests } from './platform/digests.ts';
import { createDisk } from './platform/disk/disk.ts';
import { allocatePoolBudget } from './platform/disk/pool_budget.ts';
import { createEntropy } from './platform/entropy.ts';
import { createKernels } from './platform/kernels.ts';
import { logToTerminal } from './platform/log.ts';
import { poolThreads } from './platform/thread_pool.ts';

/** Creates the access to the machine that `millrace format` needs. It uses no threads and no sockets. */
export function createFormatMachine(): FormatMachine {
  const log = logToTerminal('format');
  const poolBudget = allocatePoolBudget(poolThreads, 1);
  const disk = createDisk({ poolBudget, dataDirectories: [], metadataLogDirectory: null });
  const ports = {
    clock: createClock(),
    disk,
    entropy: createEntropy(),
    kernels: createKernels(),
    log,
    digests: createDigests(),
  };
  return { ports, hold: (directories) => holdDirectories(disk, directories) };
}
