import { isatty } from 'node:tty';

/** What the node does on a signal. */
export interface SignalActions {
  /** Starts a clean stop. Called once. */
  readonly stop: (signal: string) => void;
  /** Ends the process at once, because a second signal came during the stop. */
  readonly exitNow: (signal: string) => void;
  /** Called for a signal that has no effect. */
  readonly ignored: (signal: string) => void;
}

/**
 * A repeated signal within this time counts as one. Ctrl-C under npm arrives twice, from the terminal and from npm, and
 * some supervisors signal every process of a group and its leader again.
 */
const repeatMsMax = 1000;

/** Without a handler, Node would end the process on these signals or, on SIGUSR1, open a port for a debugger. */
const ignoredSignals = ['SIGQUIT', 'SIGUSR1', 'SIGUSR2'] as const;

/**
 * Handles the signals of a node that has the process for itself. SIGINT and SIGTERM stop it, and end the process if
 * they are repeated later.
 *
 * SIGHUP stops a node that was started on a terminal, because it means that the terminal was closed. Other nodes ignore
 * it: a node that was started with `nohup` must keep running, and log rotation sends SIGHUP to daemons. Node.js hides
 * whether `nohup` was used, but `nohup` disconnects standard input from the terminal.
 */
export function onSignals(actions: SignalActions): void {
  const startedOnTerminal = isatty(0);
  let stoppedMs: number | null = null;
  const stop = (signal: string): void => {
    if (stoppedMs !== null) return;
    stoppedMs = performance.now();
    actions.stop(signal);
  };
  const stopOrExit = (signal: string): void => {
    if (stoppedMs === null) stop(signal);
    else if (performance.now() - stoppedMs > repeatMsMax) actions.exitNow(signal);
  };
  process.on('SIGINT', stopOrExit);
  process.on('SIGTERM', stopOrExit);
  process.on('SIGHUP', startedOnTerminal ? stop : actions.ignored);
  for (const signal of ignoredSignals) process.on(signal, actions.ignored);
}

/** Calls `stop` at the first of these signals. One that comes more than a second later ends the process. */
export function onFirstSignal(signals: readonly NodeJS.Signals[], stop: () => void): void {
  let isStopping = false;
  const take = (): void => {
    if (isStopping) return;
    isStopping = true;
    setTimeout(() => signals.forEach((signal) => process.off(signal, take)), repeatMsMax).unref();
    stop();
  };
  for (const signal of signals) process.on(signal, take);
}
