import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Subscriptions } from '../../../src/api/telemetry/subscriptions.ts';
import type { ClientFacts } from '../../../src/api/telemetry/telemetry_messages.ts';
import type { ConfigsImage } from '../../../src/metadata/configs_image.ts';
import type { Log } from '../../../src/port/log.ts';

/** Each subscription names its own metric, and has a large expression that matches everybody. */
function subscribe(count: number, prefixLength: number) {
  const stored = new Map<string, ReadonlyMap<string, string>>();
  for (let at = 0; at < count; at++) {
    stored.set(
      `${at}`,
      new Map(Object.entries({ metrics: `${at}`.padEnd(prefixLength, 'm'), match: `client_id=${at}` })),
    );
  }
  const seen = { compiled: 0, warnings: 0 };
  const compile = () => {
    seen.compiled++;
    return { size: 1, weight: 10_000, matches: () => true, finds: () => true };
  };
  const configs = { changes: 0, ofType: () => stored } as unknown as ConfigsImage;
  const subscriptions = new Subscriptions(configs, { compile }, { warn: () => seen.warnings++ } as unknown as Log);
  const countMetrics = (): number => {
    const steps = subscriptions.demandOn({} as ClientFacts);
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value.metrics.length;
    }
  };
  return { seen, countMetrics };
}

test('expressions for which there is no memory are compiled for each use', () => {
  const { seen, countMetrics } = subscribe(30, 10);
  deepEqual([countMetrics(), countMetrics()], [30, 30]);
  deepEqual(seen, { compiled: 35, warnings: 0 });
});

test('subscriptions beyond a million characters are ignored with a warning', () => {
  const { seen, countMetrics } = subscribe(40, 30_000);
  equal(countMetrics(), 32);
  equal(seen.warnings, 1);
});
