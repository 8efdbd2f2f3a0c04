import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { NODE_KEYS } from '../../src/config/keys.ts';
import { nearestName } from '../../src/config/nearest.ts';

test('another last word, such as size in place of a unit, leads to the key', () => {
  const names = NODE_KEYS.map(({ name }) => name);
  for (const [written, meant] of [
    ['log.retention.size', 'log.retention.bytes'],
    ['log.retention.time', 'log.retention.ms'],
    ['log.segment.size', 'log.segment.bytes'],
    ['message.max.size', 'message.max.bytes'],
    ['log.cleanup.mode', 'log.cleanup.policy'],
  ] as const) {
    equal(nearestName(written, names), meant);
  }
});

test('only a name that asks for remote clients leads to the key that admits them', () => {
  const names = NODE_KEYS.map(({ name }) => name);
  const opens = (written: string) =>
    nearestName(`millrace.http.${written}`, names) === 'millrace.http.api.remote.enable';
  for (const written of ['api.enable', 'api.enabled', 'enable']) equal(opens(written), false, written);
  for (const written of ['api.remote.enabled', 'api.remoet.enable']) equal(opens(written), true, written);
});
