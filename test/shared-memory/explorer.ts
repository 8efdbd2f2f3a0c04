/**
 * Runs small programs over shared memory in all possible interleavings, with the real classes of the product.
 *
 * A program is plain synchronous code. While the explorer runs, it replaces `Atomics` and the Int32 methods of
 * `DataView`. An access to the scenario's buffers then does not touch the buffers, but calls the explorer; each access
 * is one step. JavaScript cannot suspend a function in the middle, so the explorer runs the program again for each
 * step. The state of a program is the list of results that its accesses have returned so far. To make one more step,
 * the explorer runs the program from its beginning, returns the recorded results, carries out the next access on the
 * memory of the current state, and aborts the program at the access after that.
 *
 * Atomics are sequentially consistent. Plain stores wait in a buffer of their thread and reach memory one by one in any
 * order, but all of them before the next atomic store or read-modify-write of that thread. JavaScript's memory model
 * allows a writer exactly this. Plain loads take effect at once. To keep a larger scenario small, plain accesses can be
 * joined to the atomic access before them. This misses nothing as long as no two threads touch the same bytes at the
 * same time, which smaller scenarios show.
 *
 * An access to a word that only one thread uses, or that no thread writes, is not a step of its own but part of the
 * step before. The explorer learns which words these are: it assumes this of every word, and starts the search again
 * when two threads meet at one.
 *
 * An exception is a failure. So is a state in which some program has not ended and no thread can continue: this is a
 * lost wake-up.
 */
import type { Threads } from '../../src/port/threads.ts';

export interface Program {
  /** Runs to its end, or throws. It must always do the same when its accesses return the same results. */
  (thread: ModelThread): unknown;
}

export interface Scenario {
  /** All shared memory that the programs use, in its initial state. */
  readonly buffers: readonly SharedArrayBuffer[];
  readonly programs: readonly Program[];
  /**
   * 'separate': each plain access is a step, and plain stores may reach memory late. 'joined': they are part of the
   * step before.
   */
  readonly plainAccesses: 'separate' | 'joined';
  /**
   * Throws unless the final state is right. Called when all programs have ended, with their return values and a way to
   * copy the memory.
   */
  check(results: readonly unknown[], copyOf: (buffer: SharedArrayBuffer) => SharedArrayBuffer): void;
}

export interface Exploration {
  readonly states: number;
  readonly endings: number;
  /** The first failure found, with the steps that lead to it, or null. */
  readonly failure: string | null;
}

/** What a program has besides shared memory: the port of its thread, which knows the thread's number and can wait. */
export interface ModelThread {
  readonly port: Threads;
  /** Blocks the program until its pending wait has been notified, then calls `woken`. */
  sleep(): void;
}

interface State {
  /** By address: the words that differ from the initial memory. */
  readonly memory: ReadonlyMap<number, number>;
  /** By thread: the results that its accesses have returned so far. */
  readonly histories: readonly (readonly number[])[];
  /** By thread: plain stores that have not reached memory yet, as alternating addresses and values. */
  readonly buffers: readonly (readonly number[])[];
  readonly ended: readonly boolean[];
  readonly results: readonly unknown[];
  /** The thread that made the last step, and the number of preemptions so far. */
  readonly last: number;
  readonly preemptions: number;
  readonly before: State | null;
  readonly step: string;
}

class Suspended extends Error {}
class Blocked extends Error {}
class NewlyShared extends Error {}

const intrinsics = {
  load: Atomics.load,
  store: Atomics.store,
  exchange: Atomics.exchange,
  compareExchange: Atomics.compareExchange,
  add: Atomics.add,
  sub: Atomics.sub,
  or: Atomics.or,
  getInt32: DataView.prototype.getInt32,
  setInt32: DataView.prototype.setInt32,
};

/**
 * Addresses of two words of the port: the address that a thread waits on, plus one; and whether the thread was
 * notified.
 */
const waitsOn = (thread: number): number => -1000 - thread;
const notifiedFlag = (thread: number): number => -2000 - thread;

/**
 * Explores the scenario. With `preemptionsMax`, it skips interleavings in which threads that could continue are
 * interrupted more often than that. Most bugs need only one or two preemptions, and longer programs become feasible.
 */
export function explore(scenario: Scenario, preemptionsMax = Infinity): Exploration {
  return new Explorer(scenario, preemptionsMax).run();
}

const statesMax = 2_000_000;

class Explorer {
  readonly #scenario: Scenario;
  readonly #preemptionsMax: number;
  readonly #bases = new Map<ArrayBufferLike, number>();
  readonly #initial: Int32Array;
  /** By address: the threads that have read the word and those that have written it, one bit per thread. */
  readonly #readers = new Map<number, number>();
  readonly #writers = new Map<number, number>();

  /** State of the step that is being carried out. */
  #thread = 0;
  #history: number[] = [];
  #position = 0;
  #live = false;
  #advanced = false;
  #memory = new Map<number, number>();
  #buffer: number[] = [];
  #description = '';

  constructor(scenario: Scenario, preemptionsMax: number) {
    this.#scenario = scenario;
    this.#preemptionsMax = preemptionsMax;
    let bytes = 0;
    for (const buffer of scenario.buffers) {
      this.#bases.set(buffer, bytes);
      bytes += buffer.byteLength;
    }
    this.#initial = new Int32Array(bytes / 4);
    for (const buffer of scenario.buffers) this.#initial.set(new Int32Array(buffer), this.#bases.get(buffer)! / 4);
  }

  run(): Exploration {
    this.#install();
    try {
      for (;;) {
        try {
          return this.#search();
        } catch (error) {
          if (!(error instanceof NewlyShared)) throw error;
        }
      }
    } finally {
      Object.assign(Atomics, {
        load: intrinsics.load,
        store: intrinsics.store,
        exchange: intrinsics.exchange,
        compareExchange: intrinsics.compareExchange,
        add: intrinsics.add,
        sub: intrinsics.sub,
        or: intrinsics.or,
      });
      DataView.prototype.getInt32 = intrinsics.getInt32;
      DataView.prototype.setInt32 = intrinsics.setInt32;
      this.#assertUntouched();
    }
  }

  #search(): Exploration {
    const { programs } = this.#scenario;
    const first: State = {
      memory: new Map(),
      histories: programs.map(() => []),
      buffers: programs.map(() => []),
      ended: programs.map(() => false),
      results: programs.map(() => undefined),
      last: -1,
      preemptions: 0,
      before: null,
      step: 'start',
    };
    const seen = new Set<string>();
    const stack = [first];
    let endings = 0;
    while (stack.length > 0) {
      const state = stack.pop()!;
      const key = keyOf(state, this.#preemptionsMax !== Infinity);
      if (seen.has(key)) continue;
      seen.add(key);
      if (seen.size > statesMax) return { states: seen.size, endings, failure: 'too many states' };
      let failed: string | null = null;
      const following: State[] = [];
      for (let thread = 0; thread < programs.length && failed === null; thread++) {
        for (let at = 0; at < state.buffers[thread]!.length; at += 2) {
          const next = flushed(state, thread, at);
          if (next !== null) following.push(next);
        }
        if (state.ended[thread]) continue;
        const next = this.#step(state, thread);
        if (typeof next === 'string') failed = next;
        else if (next !== null) following.push(next);
      }
      for (const next of this.#withinBound(state, following)) stack.push(next);
      if (failed === null && following.length === 0) {
        if (state.ended.every(Boolean)) {
          endings++;
          failed = this.#checkEnd(state);
        } else {
          failed = 'no thread can continue';
        }
      }
      if (failed !== null) return { states: seen.size, endings, failure: `${failed}\n${traceOf(state)}` };
    }
    return { states: seen.size, endings, failure: null };
  }

  /**
   * Returns the state after one more access of a thread, null if the thread is blocked, or a description of the
   * failure.
   */
  #step(state: State, thread: number): State | string | null {
    this.#thread = thread;
    this.#history = [...state.histories[thread]!];
    this.#position = 0;
    this.#live = true;
    this.#advanced = false;
    this.#memory = new Map(state.memory);
    this.#buffer = [...state.buffers[thread]!];
    this.#description = 'ends';
    let ended = false;
    let result: unknown;
    try {
      result = this.#scenario.programs[thread]!(this.#modelThread(thread));
      ended = true;
    } catch (error) {
      if (error instanceof Blocked) return null;
      if (error instanceof NewlyShared) throw error;
      if (!(error instanceof Suspended)) return `thread ${thread}, ${this.#description}: ${String(error)}`;
    }
    return {
      memory: this.#memory,
      histories: state.histories.with(thread, this.#history),
      buffers: state.buffers.with(thread, this.#buffer),
      ended: ended ? state.ended.with(thread, true) : state.ended,
      results: ended ? state.results.with(thread, result) : state.results,
      last: thread,
      preemptions: state.preemptions,
      before: state,
      step: `thread ${thread} ${this.#description}`,
    };
  }

  /**
   * Counts a preemption for each step of another thread than the last one, if the last one could continue. Removes the
   * steps that exceed the limit.
   */
  #withinBound(state: State, following: readonly State[]): readonly State[] {
    if (this.#preemptionsMax === Infinity || !following.some((next) => next.last === state.last)) return following;
    const preemptions = state.preemptions + 1;
    return following
      .map((next) => (next.last === state.last ? next : { ...next, preemptions }))
      .filter((next) => next.preemptions <= this.#preemptionsMax);
  }

  #checkEnd(state: State): string | null {
    try {
      this.#scenario.check(state.results, (buffer) => this.#copyOf(state, buffer));
      return null;
    } catch (error) {
      return String(error);
    }
  }

  #copyOf(state: State, buffer: SharedArrayBuffer): SharedArrayBuffer {
    const base = this.#bases.get(buffer)!;
    const copy = new Int32Array(new SharedArrayBuffer(buffer.byteLength));
    copy.set(this.#initial.subarray(base / 4, (base + buffer.byteLength) / 4));
    for (const [address, value] of state.memory) {
      if (address >= base && address < base + buffer.byteLength) copy[(address - base) / 4] = value;
    }
    return copy.buffer;
  }

  #modelThread(thread: number): ModelThread {
    let woken: (() => void) | null = null;
    const port: Threads = {
      self: thread,
      keepsLoadOrder: false,
      heap: () => ({ usedBytes: 0, limitBytes: Infinity }),
      spawnShard: () => {
        throw new Error('a model cannot start threads');
      },
      exit: () => {
        throw new Error('a model thread cannot exit');
      },
      wait: (words, index, expected, callback) => {
        const address = this.#bases.get(words.buffer)! + words.byteOffset + index * 4;
        const waits = this.#access(`waits at ${address}`, false, () => {
          this.#requireEmptyBuffer();
          if (this.#read(address) !== expected) return 0;
          this.#memory.set(waitsOn(thread), address + 1);
          this.#memory.set(notifiedFlag(thread), 0);
          return 1;
        });
        if (waits === 1) woken = callback;
        return waits === 1;
      },
      notify: (words, index) => {
        const address = this.#bases.get(words.buffer)! + words.byteOffset + index * 4;
        this.#access(`notifies ${address}`, false, () => {
          this.#requireEmptyBuffer();
          for (let other = 0; other < this.#scenario.programs.length; other++) {
            if (this.#memory.get(waitsOn(other)) !== address + 1) continue;
            this.#memory.set(waitsOn(other), 0);
            this.#memory.set(notifiedFlag(other), 1);
          }
          return 0;
        });
      },
    };
    return {
      port,
      sleep: () => {
        this.#access('wakes', false, () => {
          if (this.#memory.get(notifiedFlag(thread)) !== 1) throw new Blocked();
          this.#memory.set(notifiedFlag(thread), 0);
          return 0;
        });
        woken!();
      },
    };
  }

  /**
   * Handles one access of the running program. Returns its recorded result, or carries it out, or aborts the program if
   * the step is complete.
   */
  #access(description: string, isJoined: boolean, carryOut: () => number): number {
    if (this.#position < this.#history.length) return this.#history[this.#position++]!;
    if (!isJoined) {
      if (!this.#live) throw new Suspended();
      this.#live = false;
    }
    const result = carryOut();
    if (!isJoined) this.#description = `${description} = ${result}`;
    this.#history.push(result);
    this.#position++;
    this.#advanced = true;
    return result;
  }

  #wordAccess(description: string, address: number, writes: boolean, isPlain: boolean, carryOut: () => number): number {
    const joinsPlain = isPlain && this.#scenario.plainAccesses === 'joined';
    return this.#access(description, joinsPlain || !this.#isShared(address, writes), carryOut);
  }

  /** True if two threads use this word and one of them writes it. Records the access at hand. */
  #isShared(address: number, writes: boolean): boolean {
    const bit = 1 << this.#thread;
    const readers = this.#readers.get(address) ?? 0;
    const writers = this.#writers.get(address) ?? 0;
    const nowReaders = writes ? readers : readers | bit;
    const nowWriters = writes ? writers | bit : writers;
    this.#readers.set(address, nowReaders);
    this.#writers.set(address, nowWriters);
    const isShared = meet(nowReaders, nowWriters);
    if (isShared && !meet(readers, writers)) throw new NewlyShared();
    return isShared;
  }

  #read(address: number): number {
    return this.#memory.get(address) ?? this.#initial[address / 4]!;
  }

  /** Reads a word as its thread sees it, including the thread's own stores that have not reached memory yet. */
  #readOwn(address: number): number {
    const at = lastStoreTo(this.#buffer, address);
    return at >= 0 ? this.#buffer[at + 1]! : this.#read(address);
  }

  /**
   * Called before an atomic store, which must wait until all plain stores have reached memory. What the step has done
   * so far remains valid.
   */
  #requireEmptyBuffer(): void {
    if (this.#buffer.length > 0) throw this.#advanced ? new Suspended() : new Blocked();
  }

  #install(): void {
    const addressOf = (array: ArrayBufferView, offset: number): number => {
      const base = this.#bases.get(array.buffer);
      if (base === undefined) return -1;
      const address = base + array.byteOffset + offset;
      if (address % 4 !== 0) throw new Error(`an access at ${address} is not of one word`);
      return address;
    };
    const modify = (name: keyof typeof intrinsics, change: (old: number, a: number, b: number) => number) => {
      const original = intrinsics[name] as (...all: unknown[]) => number;
      return (array: Int32Array, index: number, a: number, b: number): number => {
        const address = addressOf(array, index * 4);
        if (address < 0) return name === 'compareExchange' ? original(array, index, a, b) : original(array, index, a);
        return this.#wordAccess(`${name} ${address} ${a ?? ''}`, address, true, false, () => {
          this.#requireEmptyBuffer();
          const old = this.#read(address);
          this.#memory.set(address, change(old, a | 0, b | 0) | 0);
          return old;
        });
      };
    };
    const replaced = {
      load: (array: Int32Array, index: number): number => {
        const address = addressOf(array, index * 4);
        if (address < 0) return intrinsics.load(array, index);
        return this.#wordAccess(`load ${address}`, address, false, false, () => this.#readOwn(address));
      },
      store: modify('store', (_old, value) => value),
      exchange: modify('exchange', (_old, value) => value),
      compareExchange: modify('compareExchange', (old, expected, value) => (old === expected ? value : old)),
      add: modify('add', (old, value) => old + value),
      sub: modify('sub', (old, value) => old - value),
      or: modify('or', (old, value) => old | value),
    };
    Object.assign(Atomics, replaced);
    const get = (view: DataView, offset: number, littleEndian?: boolean): number => {
      const address = addressOf(view, offset);
      if (address < 0) return intrinsics.getInt32.call(view, offset, littleEndian);
      return this.#wordAccess(`get ${address}`, address, false, true, () => this.#readOwn(address));
    };
    const set = (view: DataView, offset: number, value: number, littleEndian?: boolean): void => {
      const address = addressOf(view, offset);
      if (address < 0) return intrinsics.setInt32.call(view, offset, value, littleEndian);
      this.#wordAccess(`set ${address} ${value}`, address, true, true, () => {
        if (this.#scenario.plainAccesses === 'separate') this.#buffer.push(address, value | 0);
        else this.#memory.set(address, value | 0);
        return 0;
      });
    };
    DataView.prototype.getInt32 = function (this: DataView, offset, littleEndian) {
      return get(this, offset, littleEndian);
    };
    DataView.prototype.setInt32 = function (this: DataView, offset, value, littleEndian) {
      set(this, offset, value, littleEndian);
    };
  }

  /**
   * Checks that the buffers are unchanged. A change means that some access did not go through the replaced functions.
   */
  #assertUntouched(): void {
    for (const buffer of this.#scenario.buffers) {
      const start = this.#bases.get(buffer)! / 4;
      const words = new Int32Array(buffer);
      for (let index = 0; index < words.length; index++) {
        if (words[index] !== this.#initial[start + index]) {
          throw new Error(`word ${index} was written past the explorer`);
        }
      }
    }
  }
}

/**
 * Returns the state after a plain store has reached memory, or null if an earlier store to the same address must arrive
 * first.
 */
function flushed(state: State, thread: number, at: number): State | null {
  const buffer = state.buffers[thread]!;
  const address = buffer[at]!;
  for (let earlier = 0; earlier < at; earlier += 2) if (buffer[earlier] === address) return null;
  const memory = new Map(state.memory);
  memory.set(address, buffer[at + 1]!);
  return {
    ...state,
    memory,
    buffers: state.buffers.with(thread, buffer.toSpliced(at, 2)),
    last: thread,
    before: state,
    step: `thread ${thread}'s store to ${address} arrives`,
  };
}

function meet(readers: number, writers: number): boolean {
  const all = readers | writers;
  return writers !== 0 && (all & (all - 1)) !== 0;
}

function lastStoreTo(buffer: readonly number[], address: number): number {
  for (let at = buffer.length - 2; at >= 0; at -= 2) if (buffer[at] === address) return at;
  return -1;
}

function keyOf(state: State, bounded: boolean): string {
  const memory = [...state.memory].sort((a, b) => a[0] - b[0]);
  const path = bounded ? `${state.last},${state.preemptions}` : '';
  return `${path}|${memory.join(';')}|${state.histories.join('|')}|${state.buffers.join('|')}|${state.ended.join()}`;
}

function traceOf(state: State): string {
  const steps: string[] = [];
  for (let at: State | null = state; at !== null; at = at.before) steps.push(at.step);
  return steps.reverse().join('\n');
}
