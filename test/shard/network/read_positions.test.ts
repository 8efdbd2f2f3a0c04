import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PositionBudget, ReadPositions } from '../../../src/shard/network/read_positions.ts';

/** Simulates a read from `offset` that ends at `next`. */
function read(positions: ReadPositions, slot: number, offset: number, next: number): void {
  const position = positions.of(slot, offset);
  position.rowEpoch = 1;
  position.offset = next;
  position.position = next * 100;
}

test('several readers of a partition each continue where they ended', () => {
  const positions = new ReadPositions(new PositionBudget());
  for (const start of [0, 1000, 2000, 3000]) read(positions, 7, start, start + 10);
  for (let round = 1; round < 5; round++) {
    for (const start of [0, 1000, 2000, 3000]) {
      const at = start + 10 * round;
      assert.equal(positions.of(7, at).position, at * 100, 'the position is known');
      read(positions, 7, at, at + 10);
    }
  }
});

test('I2: a reader that comes back to the same records finds no position, even if two reads have ended there', () => {
  const positions = new ReadPositions(new PositionBudget());
  for (const start of [0, 5]) read(positions, 7, start, 10);
  read(positions, 7, 10, 20);
  assert.equal(positions.of(7, 10).offset, -1);
});

test('a reader that seeks does not disturb the others, and only the latest four positions are kept', () => {
  const positions = new ReadPositions(new PositionBudget());
  read(positions, 7, 0, 10);
  read(positions, 8, 0, 10);
  for (const start of [100, 200, 300]) read(positions, 7, start, start + 10);
  for (const known of [10, 110, 210, 310]) assert.equal(positions.of(7, known).offset, known);
  read(positions, 7, 400, 410);
  for (const known of [110, 210, 310, 410]) assert.equal(positions.of(7, known).offset, known);
  assert.equal(positions.of(8, 10).position, 1000, 'another partition');
  const fresh = positions.of(7, 10);
  assert.deepEqual([fresh.offset, fresh.rowEpoch], [-1, -1], 'a position to overwrite is empty');
  assert.equal(positions.of(7, 20), fresh, 'an empty position is returned until it is filled');
});

test('I14: connections share a budget, and the oldest gives way', () => {
  const budget = new PositionBudget();
  budget.freePartitions = 3;
  const [older, newer] = [new ReadPositions(budget), new ReadPositions(budget)] as const;
  for (const positions of [older, newer]) for (const slot of [7, 8]) read(positions, slot, 0, 10);
  assert.deepEqual([newer.of(7, 10).offset, newer.of(8, 10).offset, older.of(7, 10).offset], [10, 10, -1]);
  older.clear();
  newer.clear();
  assert.deepEqual([budget.freePartitions, budget.holders.size], [3, 0]);
});
