import type { Clock } from '../../port/clock.ts';

/** The questions of one kind that control has not answered yet. */
export class ControlQuestions<Answer> {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  readonly #open = new Map<number, (answer: Answer | null) => void>();
  #last = 0;

  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /**
   * Returns the answer, or null if there is none in time or too many questions are open.
   *
   * @param send sends the question with this number, and returns whether it could
   */
  ask(send: (number: number) => boolean): Promise<Answer | null> {
    const number = ++this.#last;
    if (this.#open.size >= OPEN_MAX || !send(number)) return Promise.resolve(null);
    const { promise, resolve } = Promise.withResolvers<Answer | null>();
    const timer = this.#clock.schedule(this.#patienceMs, () => this.answer(number, null));
    this.#open.set(number, (answer) => {
      timer.cancel();
      resolve(answer);
    });
    return promise;
  }

  answer(number: number, answer: Answer | null): void {
    this.#open.get(number)?.(answer);
    this.#open.delete(number);
  }
}

const OPEN_MAX = 64;
