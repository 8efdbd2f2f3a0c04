import { equal } from 'node:assert/strict';
import { test } from 'node:test';

import type { ObservedBoot } from '../../src/control/observed_boot.ts';
import { ObservedNode } from '../../src/http/observed_node.ts';
import { partitionIndexBytes } from '../../src/metadata/partition_index.ts';
import { PublishedOffset, publishedOffsetBytes } from '../../src/metadata/published_offset.ts';
import { allocateSharedMemory, sharedGeometry } from '../../src/shared-memory/layout.ts';
import { LogMachine } from '../log/log_machine.ts';
import { CopiedLog, FIRST_RECORD } from '../metadata/copied_log.ts';
import { directory } from '../metadata/quorum_log_fixture.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';

/** Returns a node that has read its log up to `readEnd`, and is behind by some records. */
function nodeBehind() {
  const { disk } = new LogMachine(3);
  const log = new CopiedLog(disk);
  const partitionsMax = 64;
  const boot = {
    config: {
      quorum: { fetchTimeoutMs: 2000 },
      storage: { partitionsMax, metadataDirectory: directory.slice(0, directory.lastIndexOf('/')) },
    },
    shared: allocateSharedMemory(sharedGeometry(1, { partitionsMax, segmentHeapBytes: 65_536 }), []),
    partitionIndex: new SharedArrayBuffer(partitionIndexBytes(partitionsMax)),
    publishedOffset: new SharedArrayBuffer(publishedOffsetBytes(1)),
  } as ObservedBoot;
  const published = new PublishedOffset(boot.publishedOffset);
  const time = { monotonicMs: 0, wallMs: 0 };
  const clock = { monotonicMs: () => time.monotonicMs, wallMs: () => time.wallMs };
  published.leaseEndMs = 5000;
  const node = new ObservedNode(boot, { clock, disk, kernels: simKernels });
  published.announce(FIRST_RECORD, log.committed);
  const readEnd = node.metadataEnd;
  log.nameVoters();
  log.fetch(false);
  published.advance(log.committed);
  return { node, log, published, readEnd, time };
}

test('the image stays the same until its reader awaits something', async () => {
  const { node, log, readEnd } = nodeBehind();
  equal(node.metadataEnd, readEnd);
  await Promise.resolve();
  equal(node.metadataEnd, log.committed);
});

test('the image is brought up to date even if control is storing its offset at that moment', async (t) => {
  const { node, log } = nodeBehind();
  await Promise.resolve();
  t.mock.method(PublishedOffset.prototype, 'published', () => null, { times: 3 });
  equal(node.metadataEnd, log.committed);
});

test('a node is out of touch while a snapshot replaces records that its HTTP thread has not read', async () => {
  const { node, log, published, readEnd } = nodeBehind();
  equal(node.isOutOfTouch, false);

  const start = log.replace(() => published.withdrawStart());
  await Promise.resolve();
  equal(node.metadataEnd, readEnd);
  equal(node.isOutOfTouch, true);

  published.announce(start, log.committed);
  await Promise.resolve();
  equal(node.metadataEnd, log.committed);
  equal(node.isOutOfTouch, false);
});

test('a node is out of touch after a freeze or a suspension, before any timer has run', () => {
  for (const monotonicMs of [60_000, 0]) {
    const { node, time } = nodeBehind();
    equal(node.isOutOfTouch, false);
    Object.assign(time, { monotonicMs, wallMs: 60_000 });
    equal(node.isOutOfTouch, true);
  }
});
