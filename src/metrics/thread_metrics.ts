import { counter, THREAD } from './metric.ts';

export const THREAD_METRICS = {
  turns: counter('millrace_thread_turns_total', 'Turns that the thread has taken.', THREAD),
};
