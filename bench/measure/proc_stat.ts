/**
 * Reads CPU time and memory from /proc on Linux. CPU time is in seconds, with the kernel's resolution of 0.01 s. On
 * systems without /proc all values are zero, and the reports show them as not measured.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';

/** USER_HZ, the unit of CPU time in /proc. It is 100 on every Linux that Node runs on. */
const TICKS_PER_SECOND = 100;
/** Largest rounding error of a difference: user and kernel time are each rounded down to a tick. */
const TICK_ROUNDING_SECONDS = 0.02;

export interface CpuSeconds {
  readonly user: number;
  readonly kernel: number;
}

export interface ThreadCpu extends CpuSeconds {
  readonly id: number;
  readonly name: string;
}

/** CPU time used so far. Pass two of these to `cpuBetween`. */
export interface CpuReading extends CpuSeconds {
  /** Nanoseconds of CPU time by thread id, for all threads that still run. Empty if the kernel does not provide it. */
  readonly nanosecondsOf: ReadonlyMap<number, number>;
}

/** The reading of a process before it started. */
export const NO_CPU: CpuReading = { user: 0, kernel: 0, nanosecondsOf: new Map() };

/** Reads the CPU time of all threads. `user` and `kernel` include threads that have ended. */
export function readProcessCpu(pid: number): CpuReading {
  const nanosecondsOf = new Map<number, number>();
  for (const id of threadsOf(pid)) {
    const text = read(`/proc/${pid}/task/${id}/schedstat`);
    if (text !== '') nanosecondsOf.set(id, Number(text.split(' ')[0]));
  }
  return { ...parseStat(read(`/proc/${pid}/stat`)), nanosecondsOf };
}

/**
 * Returns the CPU time used between two readings. The sum comes from the exact nanoseconds and is split into user and
 * kernel in the ratio of the ticks. Threads that ended in between are missing from the nanoseconds. So if the ticks
 * exceed them by more than the rounding error, the ticks are returned.
 */
export function cpuBetween(before: CpuReading, after: CpuReading): CpuSeconds {
  const user = after.user - before.user;
  const kernel = after.kernel - before.kernel;
  let nanoseconds = 0;
  for (const [id, now] of after.nanosecondsOf) {
    const then = before.nanosecondsOf.get(id) ?? 0;
    // A smaller value than before means that the kernel gave the id to a new thread.
    nanoseconds += now < then ? now : now - then;
  }
  const exact = nanoseconds / 1e9;
  if (exact <= 0 || user + kernel <= 0 || user + kernel > exact + TICK_ROUNDING_SECONDS) return { user, kernel };
  return { user: (exact * user) / (user + kernel), kernel: (exact * kernel) / (user + kernel) };
}

/** Returns user and kernel time together. */
export function cpuSecondsBetween(before: CpuReading, after: CpuReading): number {
  const { user, kernel } = cpuBetween(before, after);
  return user + kernel;
}

/** Returns the CPU time of each running thread. */
export function readThreadsCpu(pid: number): ThreadCpu[] {
  return threadsOf(pid).map((id) => {
    const text = read(`/proc/${pid}/task/${id}/stat`);
    return { id, name: text.slice(text.indexOf('(') + 1, text.lastIndexOf(')')), ...parseStat(text) };
  });
}

function threadsOf(pid: number): number[] {
  try {
    return readdirSync(`/proc/${pid}/task`).map(Number);
  } catch {
    return [];
  }
}

/**
 * Parses a stat line of a process or thread. Fields are counted after the name, because the name may contain anything.
 */
export function parseStat(text: string): CpuSeconds {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { user: Number(fields[11] ?? 0) / TICKS_PER_SECOND, kernel: Number(fields[12] ?? 0) / TICKS_PER_SECOND };
}

export function readMachineCpu(): { busy: number; stolen: number } {
  return parseMachineStat(read('/proc/stat'));
}

/** Parses the first line of /proc/stat: user nice system idle iowait irq softirq steal … */
export function parseMachineStat(text: string): { busy: number; stolen: number } {
  const fields = (text.split('\n', 1)[0] ?? '').split(/\s+/).slice(1).map(Number);
  const at = (index: number) => fields[index] ?? 0;
  const busy = at(0) + at(1) + at(2) + at(5) + at(6);
  return { busy: busy / TICKS_PER_SECOND, stolen: at(7) / TICKS_PER_SECOND };
}

/** Returns the peak resident memory of a process since its start or the last reset, in bytes. */
export function readPeakMemory(pid: number): number {
  const found = /^VmHWM:\s+(\d+) kB/m.exec(read(`/proc/${pid}/status`));
  return found === null ? 0 : Number(found[1]) * 1024;
}

/** Returns the current resident memory of a process, in bytes. `RssAnon` leaves out files, such as Node's own code. */
export function readResidentMemory(pid: number, part: 'VmRSS' | 'RssAnon' = 'VmRSS'): number {
  const found = new RegExp(`^${part}:\\s+(\\d+) kB`, 'm').exec(read(`/proc/${pid}/status`));
  return found === null ? 0 : Number(found[1]) * 1024;
}

/** Resets the peak memory of a process to its current memory. Does nothing if the system does not allow it. */
export function resetPeakMemory(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
  } catch {
    return;
  }
}

function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
