import { THREAD_METRICS } from '../../metrics/thread_metrics.ts';
import { counter } from '../../shared-memory/counters.ts';
import type { HttpHost, HttpPart } from '../http_part.ts';

export function threadSamples(host: HttpHost): HttpPart {
  return {
    collect(exposition) {
      const { node } = host;
      if (node === null) return;
      exposition.begin(THREAD_METRICS.turns);
      for (let thread = 0; thread <= node.config.shards; thread++) {
        exposition.sample(node.counters.of(thread, counter.turns), thread === 0 ? 'control' : `shard ${thread}`);
      }
    },
  };
}
