import { PartitionLog } from '../../../src/log/partition_log.ts';
import { replaceMethod } from './planted_bug.ts';
import type { PlantedBug } from './planted_bug.ts';

export const cleanStopMarkTooEarly: PlantedBug = {
  name: 'clean-stop-mark-too-early',
  title: 'a log is closed without a flush, but the node still marks a clean shutdown',
  suite: 'log',
  seed: 1,
  finding: /the log does not open|^I[12] |^I19 /,
  plant: () =>
    replaceMethod(
      PartitionLog.prototype,
      'close',
      (original) =>
        function (this: PartitionLog) {
          return original.call(this, false);
        },
    ),
};
