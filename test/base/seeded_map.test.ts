import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { distinctNumbers, SeededMap, SeededSet, shortKeyOf } from '../../src/base/seeded_map.ts';

test('a seeded map works like a Map, also for keys with the same low bits', async () => {
  const keys = [0, -1, 7, 8, -(2 ** 31), 2 ** 32, 7 + 2 ** 32, 7 + 2 ** 52, 2n ** 60n, 2n ** 60n + 7n, -(2n ** 63n)];
  const step = fc.tuple(fc.constantFrom(...keys), fc.option(fc.nat(), { freq: 2 }));
  await fc.assert(
    fc.property(fc.array(step, { size: 'medium' }), (steps) => {
      const map = new SeededMap<number | bigint, number>();
      const model = new Map<number | bigint, number>();
      for (const [key, value] of steps) {
        if (value === null) assert.equal(map.delete(key), model.delete(key));
        else for (const each of [map, model]) each.set(key, value);
        for (const one of keys) assert.deepEqual([map.has(one), map.get(one)], [model.has(one), model.get(one)]);
        assert.deepEqual([map.size, ...map, ...map.values()], [model.size, ...model, ...model.values()]);
      }
    }),
  );
});

test('a seeded set has each key once, also keys with the same low bits', () => {
  const set = new SeededSet<number | bigint>([7, 7 + 2 ** 32, 7]);
  set.add(2n ** 60n);
  assert.deepEqual([set.delete(7), set.delete(7), set.has(7), set.has(7 + 2 ** 32)], [true, false, false, true]);
  assert.deepEqual([set.size, ...set], [2, 7 + 2 ** 32, 2n ** 60n]);
});

test('distinct numbers keep the order of their first mention', () => {
  assert.deepEqual(distinctNumbers([5, -1, 5, 0, -1, 2 ** 31 - 1, 0]), [5, -1, 0, 2 ** 31 - 1]);
});

test('different numbers of 32 bits have different short keys', () => {
  const numbers = [0, ...Array.from({ length: 32 }, (_, bit) => 1 << bit)];
  assert.equal(new Set(numbers.map(shortKeyOf)).size, numbers.length);
});

test('numbers that share a bucket of V8 have short keys in many buckets', () => {
  const colliding: number[] = [];
  for (let number = 0; colliding.length < 2000; number++) if (bucketOf(number) === 0) colliding.push(number);
  // By chance, 2,000 keys take about 880 of the buckets.
  assert.ok(new Set(colliding.map((number) => bucketOf(shortKeyOf(number)))).size > 100);
});

/** Returns the bucket of a small integer in a map that has 1,024 of them, by V8's hash. */
function bucketOf(key: number): number {
  let bits = ~key + (key << 15);
  bits = Math.imul(bits ^ (bits >>> 12), 5);
  bits = Math.imul(bits ^ (bits >>> 4), 2057);
  return (bits ^ (bits >>> 16)) & 1023;
}
