import type { Log } from '../port/log.ts';

/** What a node tells systemd. */
export interface ServiceManager {
  /** Shows how far the start has come, and gives it more time. */
  progressed(status: string): void;
  ready(): void;
  stopping(): void;
}

/**
 * Speaks systemd's notify protocol if `NOTIFY_SOCKET` is set, and returns null if not. If the unit has `WatchdogSec`, the
 * calling thread sends the signs of life.
 *
 * Node cannot send datagrams to a Unix socket, so `systemd-notify` does, and the unit needs `NotifyAccess=all`. A shell runs
 * it for each message: the node forks only once, while it is small, and never waits.
 */
export function connectServiceManager(environment: NodeJS.ProcessEnv, log: Log): ServiceManager | null {
  const { NOTIFY_SOCKET, PATH, WATCHDOG_USEC, WATCHDOG_PID } = environment;
  if (!NOTIFY_SOCKET) return null;
  const { spawn } = process.getBuiltinModule('node:child_process');
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { env: { NOTIFY_SOCKET, PATH }, stdio: ['pipe', 'ignore', 'pipe'] });
  let hasWarned = false;
  const warn = (why: string): void => {
    if (!hasWarned) log.warn('cannot notify systemd; the node needs the program systemd-notify for that', { why });
    hasWarned = true;
  };
  shell.on('error', (error) => warn(error.message)).unref();
  shell.stdin.on('error', (error) => warn(error.message));
  shell.stderr.setEncoding('utf8').on('data', (text: string) => warn(text.trim()));
  (shell.stderr as unknown as { unref(): void }).unref();
  const send = (...assignments: string[]): void => void shell.stdin.write(`${assignments.join('\n')}\n`);
  const watchdogMs = Number(WATCHDOG_USEC) / 1000;
  if (watchdogMs > 0 && [undefined, String(process.pid)].includes(WATCHDOG_PID)) {
    setInterval(() => send('WATCHDOG=1'), Math.min(watchdogMs / 3, ALIVE_MS_MAX)).unref();
  }
  let isStarting = true;
  let progressedMs = -Infinity;
  return {
    progressed(status) {
      if (!isStarting || performance.now() < progressedMs + PROGRESS_MS) return;
      progressedMs = performance.now();
      send(`STATUS=${status}`, `EXTEND_TIMEOUT_USEC=${EXTENSION_MS * 1000}`);
    },
    ready() {
      if (isStarting) send('READY=1', 'STATUS=serving clients');
      isStarting = false;
    },
    stopping() {
      isStarting = false;
      send('STOPPING=1', 'STATUS=handing over and closing the logs');
    },
  };
}

/** It outlives the signal that stops the unit, and ends when the node does. */
const SCRIPT = `trap '' TERM INT PIPE; while IFS= read -r line; do systemd-notify "$line"; done`;
const PROGRESS_MS = 1000;
const EXTENSION_MS = 300_000;
const ALIVE_MS_MAX = 60_000;
