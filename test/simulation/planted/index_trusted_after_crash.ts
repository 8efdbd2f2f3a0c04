import { LogOpening } from '../../../src/log/log_opening.ts';
import { replaceMethod } from './planted_bug.ts';
import type { PlantedBug } from './planted_bug.ts';

export const indexTrustedAfterCrash: PlantedBug = {
  name: 'index-trusted-after-crash',
  title: 'recovery trusts an index that was never synced, and does not check the batches before its last entry',
  suite: 'log',
  seed: 0,
  finding: /I19 recovery|I[12] |the log does not open/,
  plant: () => replaceMethod(LogOpening.prototype, 'trustsIndexes', () => () => true),
};
