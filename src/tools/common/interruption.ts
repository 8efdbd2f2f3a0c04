import { isatty } from 'node:tty';

/** Node resets the SIGHUP that `nohup` ignores. The only trace of `nohup` is that no standard stream is a terminal. */
const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));

/** The signals after which a command cleans up and ends. */
export const ENDING_SIGNALS: readonly NodeJS.Signals[] = hasTerminal
  ? ['SIGINT', 'SIGTERM', 'SIGHUP']
  : ['SIGINT', 'SIGTERM'];

/** Lets a command that was started with `nohup` go on when the terminal is closed. */
export function honourNohup(): void {
  if (!hasTerminal) process.on('SIGHUP', () => {});
}

/** `timeout` and npm deliver one signal twice: to the process, and to its group. */
const REPEAT_MS_MAX = 1000;

/** Calls `stop` at the first of these signals. One that comes more than a second later ends the process. */
export function onFirstSignal(signals: readonly NodeJS.Signals[], stop: () => void): void {
  let isStopping = false;
  const take = (): void => {
    if (isStopping) return;
    isStopping = true;
    setTimeout(() => signals.forEach((signal) => process.off(signal, take)), REPEAT_MS_MAX).unref();
    stop();
  };
  for (const signal of signals) process.on(signal, take);
}
