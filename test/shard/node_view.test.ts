import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { UNSERVED_KINDS } from '../../src/api/unserved.ts';
import type { MetadataFollower } from '../../src/metadata/metadata_follower.ts';
import type { Network } from '../../src/port/network.ts';
import { nodeView } from '../../src/shard/node_view.ts';
import type { ShardBoot } from '../../src/shard/shard_boot.ts';
import { resolveNode } from '../config/sources.ts';
import { SHARE_SETTINGS } from '../coordinator/fake_cluster.ts';

test('of all shards of a node, only the first that meets something unserved logs it', () => {
  const boot = {
    config: resolveNode(''),
    ports: new SharedArrayBuffer(8),
    knownController: new SharedArrayBuffer(8),
    unservedKinds: new SharedArrayBuffer(UNSERVED_KINDS),
  } as ShardBoot;
  const one = nodeView(boot, {} as MetadataFollower, {} as Network, () => SHARE_SETTINGS);
  const other = nodeView(boot, {} as MetadataFollower, {} as Network, () => SHARE_SETTINGS);
  for (const kind of [0, UNSERVED_KINDS - 1]) {
    deepEqual(
      [one, other, one].map((view) => view.isFirstUnserved(kind)),
      [true, false, false],
    );
  }
});
