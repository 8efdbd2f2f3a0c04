import { assert } from '../base/assert.ts';

/**
 * What each thread is doing. Control uses this to notice a shard that is stuck on a slow disk, and the watchdog logs it.
 *
 * | word of a thread's 128 bytes | field |
 * | --- | --- |
 * | 0 | turn: number of turns so far |
 * | 1 | stage, an index of `stageNames` |
 * | 2 | the request that is being handled: (API key + 1) × 65536 + version; 0 for none |
 *
 * There is no version, because the words of a stuck thread do not change. The words of a running thread may belong to
 * two turns.
 */
export const stageStride = 128;

export const stageNames = ['starting', 'asleep', 'rings', 'sockets', 'log', 'answers', 'timers', 'stopping'] as const;
export type StageName = (typeof stageNames)[number];

export class StageWriter {
  readonly #words: Int32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer, thread: number) {
    this.#words = new Int32Array(memory, thread * stageStride, stageStride / 4);
  }

  enter(stage: number): void {
    assert(stage >= 0 && stage < stageNames.length, 'each stage has a name');
    Atomics.store(this.#words, 1, stage);
  }

  /** Plain stores, because this happens for each request, and only a thread that has stood for a second is read. */
  beginRequest(apiKey: number, version: number): void {
    this.#words[2] = ((apiKey + 1) << 16) | (version & 0xffff);
  }

  endRequest(): void {
    this.#words[2] = 0;
  }

  countTurn(): void {
    Atomics.store(this.#words, 0, (this.#words[0]! + 1) | 0);
  }
}

export class StageReader {
  turn = 0;
  stage: StageName = 'starting';
  request: { readonly key: number; readonly version: number } | null = null;
  readonly #words: Int32Array<SharedArrayBuffer>;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
  }

  /** Reads a thread's words into the fields of this object. */
  read(thread: number): void {
    const start = (thread * stageStride) / 4;
    this.turn = Atomics.load(this.#words, start);
    this.stage = stageNames[Atomics.load(this.#words, start + 1)] as StageName;
    const request = Atomics.load(this.#words, start + 2);
    this.request = request === 0 ? null : { key: (request >>> 16) - 1, version: request & 0xffff };
  }
}
