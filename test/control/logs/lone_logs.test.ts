import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findLoneFutureLog, warnOfLoneStrays } from '../../../src/control/logs/lone_logs.ts';
import type { Log } from '../../../src/port/log.ts';
import { writePartitionMetadata } from '../../../src/log/partition_metadata.ts';
import type { TopicImage } from '../../../src/metadata/topic_image.ts';
import type { LogDirs } from '../../../src/log-dirs/log_dirs.ts';
import { LogMachine } from '../../log/log_machine.ts';
import { topicId } from '../../metadata/metadata_fixture.ts';
import { simKernels as kernels } from '../../simulation/ports/sim_kernels.ts';

test('a start is refused only if a log that Apache Kafka was moving is the only one of its partition', () => {
  const { disk } = new LogMachine(1);
  writePartitionMetadata(disk, kernels, `/data/t-3.${'a'.repeat(32)}-future`, topicId(1));
  const directories = { all: [{ path: '/data', failure: null }] } as unknown as LogDirs;
  const withoutLog = (id: string, partition: number): string | null => {
    const hosted = new Map([[7, { topic: { name: 't', id } as TopicImage, partition, isReplicated: false }]]);
    return findLoneFutureLog({ disk, kernels }, directories, { withoutLog: new Set([7]), hosted });
  };
  assert.match(withoutLog(topicId(1), 3)!, /^The only log of partition t-3 is \/data\/t-3\.a+-future,/);
  assert.deepEqual([withoutLog(topicId(1), 2), withoutLog(topicId(2), 3)], [null, null]);
});

test('a replica that starts empty names its stray directory, but not that of another topic of its name', () => {
  const { disk } = new LogMachine(1);
  const paths = ['a', 'b'].map((digit) => `/data/t-3.${digit.repeat(32)}-stray`);
  for (const [at, path] of paths.entries()) writePartitionMetadata(disk, kernels, path, topicId(at + 1));
  const directories = { all: [{ path: '/data', failure: null }] } as unknown as LogDirs;
  const hosted = new Map([
    [7, { topic: { name: 't', id: topicId(2) } as TopicImage, partition: 3, isReplicated: false }],
  ]);
  const named: unknown[] = [];
  const warn: Log['warn'] = (_, fields) => void named.push(fields?.directory);
  warnOfLoneStrays({ disk, kernels, log: { warn } as Log }, directories, { withoutLog: new Set([7]), hosted });
  assert.deepEqual(named, [paths[1]]);
});
