import { isatty } from 'node:tty';

/** Node resets the SIGHUP that `nohup` ignores. The only trace of `nohup` is that no standard stream is a terminal. */
const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));

/** The signals after which a command cleans up and ends. */
export const ENDING_SIGNALS: readonly NodeJS.Signals[] = hasTerminal
  ? ['SIGINT', 'SIGTERM', 'SIGHUP']
  : ['SIGINT', 'SIGTERM'];

let hasHungUp = false;

/** Lets a command that was started with `nohup` go on when the terminal is closed. */
export function honourNohup(): void {
  if (!hasTerminal) process.on('SIGHUP', () => (hasHungUp = true));
}

/** Whether this process has ignored a SIGHUP, which may have ended the other programs of its pipeline. */
export function hasIgnoredHangUp(): boolean {
  return hasHungUp;
}
