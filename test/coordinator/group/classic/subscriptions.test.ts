import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClassicMember } from '../../../../src/coordinator/group/classic/classic_member.ts';
import { topicsOf } from '../../../../src/coordinator/group/classic/subscriptions.ts';

/** Zeros are a valid subscription without topics. */
const memberWith = (bytes: number) => ({ metadataFor: () => new Uint8Array(bytes) }) as unknown as ClassicMember;

test('a subscription is read up to 4 MiB', () => {
  deepEqual(topicsOf(memberWith(4 * 1024 * 1024), 'range'), []);
  equal(topicsOf(memberWith(4 * 1024 * 1024 + 1), 'range'), null);
});
