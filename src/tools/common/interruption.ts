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
