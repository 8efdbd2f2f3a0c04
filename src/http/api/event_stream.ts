import type { Clock } from '../../port/clock.ts';
import { LATE, within } from '../time_limit.ts';
import { jsonText, type HttpError } from './responses.ts';

/** A failure within this time, and before the first event, gets its own status. */
const FIRST_EVENT_MS = 1000;
/** A silent stream sends a comment this often, so that neither a proxy nor this node takes it for dead. */
export const HEARTBEAT_MS = 10_000;

export interface StreamOptions {
  readonly clock: Pick<Clock, 'schedule'>;
  readonly signal: AbortSignal;
  /** Rejects if the user may get no further event. */
  readonly checkLogin: () => Promise<void>;
  readonly explain: (error: unknown) => HttpError;
}

/**
 * Returns the text of server-sent events. The last event is `end` or `failure`. The source is asked for an event only
 * when the client has taken the one before, so nothing piles up.
 */
export async function eventStream(
  source: AsyncIterable<unknown>,
  options: StreamOptions,
): Promise<AsyncIterable<Uint8Array>> {
  const events = source[Symbol.asyncIterator]();
  options.signal.addEventListener('abort', () => void events.return?.().catch(() => {}));
  let next = relay(events.next());
  let step = await within(FIRST_EVENT_MS, next(), options);
  return (async function* () {
    try {
      for (; step === LATE || step.done !== true; step = await within(HEARTBEAT_MS, next(), options)) {
        await options.checkLogin();
        yield Buffer.from(step === LATE ? ':\n\n' : `data: ${jsonText(step.value)}\n\n`);
        if (step !== LATE) next = relay(events.next());
      }
      yield Buffer.from('event: end\ndata: {}\n\n');
    } catch (error) {
      yield Buffer.from(`event: failure\ndata: ${jsonText(options.explain(error).body)}\n\n`);
    }
  })();
}

/**
 * Returns a function that makes a new promise of the outcome of `work` at each call, and abandons the one before. A pending
 * promise keeps all its callbacks in memory, so a silent stream would grow if each heartbeat waited for `work` itself.
 */
function relay<Result>(work: Promise<Result>): () => Promise<Result> {
  let isSettled = false;
  let resolveLatest: ((outcome: Promise<Result>) => void) | null = null;
  const settle = (): void => {
    isSettled = true;
    resolveLatest?.(work);
  };
  work.then(settle, settle);
  return () => (isSettled ? work : new Promise((resolve) => (resolveLatest = resolve)));
}
