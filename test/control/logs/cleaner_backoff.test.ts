import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executorOf } from '../../../src/calls/executor.ts';
import { Call } from '../../../src/calls/table.ts';
import { ThreadCalls } from '../../../src/calls/thread_calls.ts';
import { LogCleaner, type LogCleanerOptions } from '../../../src/control/logs/log_cleaner.ts';
import { dispatchTo } from '../../calls/partial_dispatch.ts';
import { resolveNode } from '../../config/sources.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

test('a shorter backoff ends the long pause of the cleaner', () => {
  let looks = 0;
  const execute = dispatchTo([executorOf(Call.FindCompaction, () => void looks++)]);
  const options = {
    calls: new ThreadCalls({ self: 1, channels: [null, null], kernels: simKernels, execute, wake: () => {} }),
    shards: 1,
    clock: { monotonicMs: () => 0 },
    stalls: { clear: () => {} },
  };
  const config = resolveNode('').storage.cleaner;
  const cleaner = new LogCleaner(options as unknown as LogCleanerOptions, { ...config, backoffMs: 2 ** 63 });
  cleaner.configure(config);
  cleaner.tick(config.backoffMs);
  assert.equal(looks, 1);
});
