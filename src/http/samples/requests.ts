import { requestCounts } from '../../api/request_counts.ts';
import { apiTable } from '../../api/table.ts';
import { FOLLOWER_FETCH, timedKindOf } from '../../api/timed_kinds.ts';
import type { Exposition } from '../../metrics/exposition.ts';
import { quantileOf, Recent } from '../../metrics/recent.ts';
import { REQUEST_METRICS } from '../../metrics/request_metrics.ts';
import { RequestCountSums } from '../../shared-memory/request_counts.ts';
import { requestBoundsMs, RequestTimes } from '../../shared-memory/request_times.ts';
import type { ObservedNode } from '../observed_node.ts';

/** The number and the duration of requests, by API. */
export class RequestSamples {
  readonly #kinds: readonly { readonly name: string; readonly kind: number; readonly recent: Recent }[];

  constructor(startMs: number) {
    const named = [...apiTable.values()].map(({ name, key }) => ({
      name: name === 'Fetch' ? 'FetchConsumer' : name,
      kind: timedKindOf(key),
    }));
    this.#kinds = [...named, { name: 'FetchFollower', kind: FOLLOWER_FETCH }].map(({ name, kind }) => ({
      name,
      kind,
      recent: new Recent(startMs),
    }));
  }

  write(exposition: Exposition, { shared }: ObservedNode, nowMs: number): void {
    const counted = requestCounts(new RequestCountSums(shared.requestCounts));
    exposition.begin(REQUEST_METRICS.requests);
    for (const { api, version, count } of counted) if (api !== null) exposition.sample(count, api, version);
    exposition.single(REQUEST_METRICS.unserved, counted.find(({ api }) => api === null)?.count ?? 0);

    const times = new RequestTimes(shared.requestTimes);
    const used = [];
    for (const { name, kind, recent } of this.#kinds) {
      const { counts, sumMs } = times.read(kind);
      if (counts.every((count) => count === 0)) continue;
      used.push({ name, counts, sumMs, recent: recent.growth(nowMs, counts).by });
    }
    exposition.begin(REQUEST_METRICS.duration);
    for (const { name, counts, sumMs } of used) exposition.distribution(BOUNDS_SECONDS, counts, sumMs / 1000, name);
    exposition.begin(REQUEST_METRICS.quantiles);
    for (const { name, recent } of used) {
      for (const quantile of QUANTILES) {
        exposition.sample(quantileOf(requestBoundsMs, recent, Number(quantile)), name, quantile);
      }
    }
  }
}

const BOUNDS_SECONDS = requestBoundsMs.map((ms) => ms / 1000);
/** Spelled as in the dashboards of Kafka. */
const QUANTILES = ['0.50', '0.95', '0.99', '0.999'];
