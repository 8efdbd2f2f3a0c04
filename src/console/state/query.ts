import { useEffect, useState } from 'preact/hooks';

import { apiEvents, type ApiError, get } from './api.ts';
import { type Parameters, queryOf } from './place.ts';

/** The survey of the cluster has new figures about this often. */
const PAUSE_MS = 2000;
const PENDING_PAUSE_MS = 300;

export interface Query<Data> {
  /** The last response. It stays while the node cannot be reached, and while another page of a list loads. */
  readonly data?: Data;
  readonly error?: ApiError;
}

/**
 * Reads from the API, and again after each pause and after an event of `apiEvents`. A hidden tab asks nothing.
 * A slow node is asked less often, because the pause starts with its response.
 */
export function useQuery<Data>(
  path: string,
  parameters: Parameters = {},
  { pauseMs = PAUSE_MS, alsoAfter = ['changed', 'applied'] } = {},
): Query<Data> {
  const [query, setQuery] = useState<Query<Data>>({});
  useEffect(() => {
    let request = new AbortController();
    let timer: number | undefined;
    const stop = (): void => {
      request.abort();
      clearTimeout(timer);
    };
    const poll = (): void => {
      stop();
      if (document.hidden) return;
      const { signal } = (request = new AbortController());
      const settle = ({ data, error }: Query<Data>): void => {
        if (signal.aborted) return;
        setQuery((old) => ({ data: error?.mayPass ? old.data : data, error }));
        // Each denial is a line in the broker's audit log.
        if (error?.kind === 'denied') return;
        if (error) timer = setTimeout(poll, PAUSE_MS);
        else timer = setTimeout(poll, isPending(data) ? PENDING_PAUSE_MS : pauseMs);
      };
      get<Data>(path, parameters, signal).then(
        (data) => settle({ data }),
        (error: ApiError) => settle({ error }),
      );
    };
    poll();
    document.addEventListener('visibilitychange', poll);
    for (const name of alsoAfter) apiEvents.addEventListener(name, poll);
    return () => {
      stop();
      document.removeEventListener('visibilitychange', poll);
      for (const name of alsoAfter) apiEvents.removeEventListener(name, poll);
    };
  }, [path + queryOf(parameters), pauseMs]);
  return query;
}

/** Returns the value once it has stopped changing, so that typing does not send a request for each key. */
export function useSettled(value: string): string {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), 150);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

/** Whether a response says that the node is still gathering its first figures. */
export function isPending(data: unknown): boolean {
  return (data as { isPending?: boolean } | undefined)?.isPending === true;
}
