import { accessSync, constants, existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const endingSignals = ['SIGHUP', 'SIGINT', 'SIGTERM'] as const;

export interface WorkingDirectory {
  readonly path: string;
  remove(): void;
}

/**
 * Creates a temporary directory on the volume of a log directory: next to it, or inside if the log directory is a
 * mount point. It is removed when the process ends, except after SIGKILL. Returns an error message if no directory can
 * be created.
 */
export function workingDirectoryFor(dataDirectory: string): WorkingDirectory | string {
  let place = resolve(dataDirectory);
  while (!existsSync(place)) place = dirname(place);
  const beside = dirname(place);
  if (place === resolve(dataDirectory) && isWritable(beside) && statSync(beside).dev === statSync(place).dev) {
    place = beside;
  }
  if (!isWritable(place)) return `cannot write to ${place}, which tune needs for temporary data: permission denied`;
  const path = mkdtempSync(join(place, '.millrace-tune-'));
  const erase = (): void => rmSync(path, { recursive: true, force: true, maxRetries: 5 });
  const interrupted = (): void => {
    // Run `erase` as the last exit handler, after those that kill the brokers, because these would write on.
    process.off('exit', erase);
    process.once('exit', erase);
    process.exit(130);
  };
  process.once('exit', erase);
  // Handle repeated signals, too, so that a second one does not end the process before its brokers.
  for (const signal of endingSignals) process.on(signal, interrupted);
  return {
    path,
    remove() {
      process.off('exit', erase);
      for (const signal of endingSignals) process.off(signal, interrupted);
      erase();
    },
  };
}

function isWritable(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK);
    return true;
  } catch {
    return false;
  }
}
