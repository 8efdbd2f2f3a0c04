import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterClient } from '../../src/admin/cluster_client.ts';
import { epochsBefore, findCuts, plannedEpochs } from '../../src/admin/offset_epochs.ts';
import { enterEpoch, parseTrail, trailText, type ReadPosition } from '../../src/admin/read_position.ts';
import { withEpochs } from '../../src/admin/records/read_ranges.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';

/** Where each epoch ends in a log that starts at 10. Epochs 2 and 5 have records. */
const ENDS = [10, 10, 20, 20, 20, 30, 30];

type Question = { leaderEpoch: number; currentLeaderEpoch?: number };

function clusterOf(failingEpoch = -1): ClusterClient {
  const response = (fields: object) => ({
    topics: [{ name: 't', topic: 't', partitions: [{ partition: 0, partitionIndex: 0, ...fields }] }],
  });
  const cluster = {
    options: {},
    metadata: () => response({ leaderId: 1, leaderEpoch: ENDS.length - 1 }),
    gather: async (ids: Iterable<number>, ask: (id: number) => Promise<void>) => ({
      answers: await Promise.all(Array.from(ids, ask)),
      missing: [],
    }),
    ask(_: number, _api: unknown, { topics }: { topics: [{ partitions: [Question] }] }) {
      const { leaderEpoch, currentLeaderEpoch = -1 } = topics[0].partitions[0];
      const isFenced = currentLeaderEpoch >= 0 && currentLeaderEpoch < ENDS.length - 1;
      if (isFenced) return response({ errorCode: ErrorCode.FENCED_LEADER_EPOCH });
      const errorCode = leaderEpoch === failingEpoch ? ErrorCode.NOT_LEADER_OR_FOLLOWER : ErrorCode.NONE;
      const known = [2, 5, 6].findLast((epoch) => epoch <= leaderEpoch) ?? leaderEpoch;
      return response({ errorCode, leaderEpoch: known, endOffset: ENDS[leaderEpoch], offset: 10, timestamp: -1 });
    },
  };
  return cluster as unknown as ClusterClient;
}

async function epochBefore(offset: number, failingEpoch = -1): Promise<number | undefined> {
  return (await epochsBefore(clusterOf(failingEpoch), [{ topic: 't', partition: 0, offset }])).get('t-0');
}

test('an offset gets the epoch of the record before it, and none if that is not known', async () => {
  const epochs = await Promise.all([9, 11, 20, 21, 30, 31].map((offset) => epochBefore(offset)));
  deepEqual(epochs, [undefined, 2, 2, 5, 5, undefined]);
  deepEqual(await epochBefore(11, 2), undefined);
});

test('the start of a log gets the epoch of its first record, or the current one if it is empty', async () => {
  const cluster = clusterOf();
  const plannedAt = async (offset: number) => {
    const start = { topic: 't', partition: 0, offset, startOffset: offset };
    return (await plannedEpochs(cluster, [start], await cluster.metadata(['t']))).get('t-0');
  };
  deepEqual([await epochBefore(10), await plannedAt(10), await plannedAt(30)], [2, 2, 6]);
});

test('a range that begins at the end gets an epoch, unless it has a committed one', async () => {
  const range = { topic: 't', partition: 0, offset: 30, endOffset: Infinity };
  deepEqual(await withEpochs(clusterOf(), [range]), [{ ...range, lastEpoch: 5 }]);
  deepEqual(await withEpochs(clusterOf(), [{ ...range, lastEpoch: -1 }]), [{ ...range, lastEpoch: 5 }]);
  deepEqual(await withEpochs(clusterOf(), [{ ...range, lastEpoch: 2 }]), [{ ...range, lastEpoch: 2 }]);
});

/** Returns the cut for a reader that has read one record of each of these epochs, and has committed. */
async function cutAfter(position: ReadPosition, epochs: number[]): Promise<unknown> {
  for (const epoch of epochs) {
    enterEpoch(position, epoch);
    position.offset++;
  }
  const trail = parseTrail(trailText(position.trail));
  const commit = { topic: 't', partition: 0, committed: position.offset, leaderEpoch: position.lastEpoch!, trail };
  const cut = (await findCuts(clusterOf(), [commit])).get(commit);
  return cut && [cut.offset, cut.mayBeEarlier];
}

test('a reader goes back to where it has left the log of a leader that returns', async () => {
  deepEqual(await cutAfter({ offset: 10 }, [2, 2, 3, 4]), [12, false]);
  deepEqual(await cutAfter({ offset: 19 }, [2, 2, 3]), [20, false]);
  deepEqual(await cutAfter({ offset: 10 }, [1, 1, 3]), [10, false]);
  deepEqual(await cutAfter({ offset: 10 }, [3]), [10, false]);
  deepEqual(await cutAfter({ offset: 19 }, [2, 5]), undefined);
});

test('a cut is in doubt if the leader lacks all epochs that the reader knows', async () => {
  deepEqual(await cutAfter({ offset: 15, lastEpoch: 3 }, []), [15, true]);
  deepEqual(await cutAfter({ offset: 25, lastEpoch: 3 }, [4]), [20, true]);
});

test('a trail begins with what Parallel Consumer takes for a bit set of length 0', () => {
  deepEqual([...Buffer.from(trailText([{ epoch: 1, endOffset: 5 }]), 'base64').subarray(0, 3)], [0x6c, 0, 0]);
});

test('old metadata does not hide a cut by a leader that has restarted', async () => {
  const cluster = clusterOf();
  const commits = [{ topic: 't', partition: 0, committed: 35, leaderEpoch: 5 }];
  deepEqual((await findCuts(cluster, commits)).size, 1);
  const old = await cluster.metadata(['t']);
  Object.assign(old.topics[0]!.partitions[0]!, { leaderEpoch: 5 });
  await rejects(findCuts(cluster, commits, old), { kind: 'unavailable' });
});

test('a reader does not go without an epoch because of an election or old metadata', async () => {
  const ranges = [{ topic: 't', partition: 0, offset: 30, endOffset: Infinity }];
  await rejects(withEpochs(clusterOf(5), ranges, true), { kind: 'unavailable' });
  const cluster = clusterOf();
  const old = await cluster.metadata(['t']);
  Object.assign(old.topics[0]!.partitions[0]!, { leaderEpoch: 2 });
  await rejects(withEpochs(Object.assign(cluster, { metadata: () => old }), ranges, true), { kind: 'unavailable' });
});
