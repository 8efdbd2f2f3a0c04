import type { SeededRandom } from '../random.ts';

export type ElectionOptions = ReturnType<typeof drawOptions>;

/** Each run leaves out some features and faults, so that the others meet more often. */
export function drawOptions(random: SeededRandom) {
  const policy = random.pick(['delete', 'compact', 'compact,delete']);
  return {
    steps: random.between(5, 30),
    replicas: random.pick([2, 3, 3, 3]),
    minInSyncReplicas: random.pick([1, 1, 2]),
    compacts: policy.includes('compact'),
    deletes: policy.includes('delete'),
    hasTransactions: random.chance(0.6),
    electsUncleanly: random.chance(0.7),
    losesPower: random.chance(0.4),
    losesDisks: random.chance(0.4),
    relayWeight: random.pick([1, 10]),
    deleteChance: random.pick([0.2, 0.7]),
    emptyChance: random.pick([0, 0.5, 0.9]),
    writesMax: random.pick([1, 3, 3]),
    returnChance: random.pick([0.05, 0.3]),
    keys: random.pick([1, 1, 2, 5]),
    batchRecordsMax: random.pick([1, 1, 3]),
    segmentBytes: random.pick([250, 1000]),
  };
}
