import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { ClusterView } from '../../../src/shard/groups/cluster_view.ts';

test('without XXH3, nobody joins but members go on, and the log says once what to install', () => {
  const warnings: string[] = [];
  const view = new ClusterView({
    isMetadataFresh: () => true,
    kernels: { xxh3: () => null },
    log: { warn: (text: string) => warnings.push(text) },
  } as never);
  for (const rejection of [view.unavailability('consumer', false, true), view.unavailability('streams', true, true)]) {
    equal(rejection?.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
    deepEqual(warnings, [rejection.errorMessage]);
  }
  equal(view.unavailability('consumer', true, false), null);
  match(warnings[0]!, /@node-rs\/xxhash .* optional dependencies/);
});
