import type { FetchPlan } from '../../../src/api/fetch/fetch_plan.ts';
import { FetchReading } from '../../../src/api/fetch/fetch_reading.ts';
import type { ApiHost } from '../../../src/api/host.ts';
import { BatchFinder } from '../../../src/log/batch_finder.ts';
import { PartitionLog } from '../../../src/log/partition_log.ts';
import { RowPublication } from '../../../src/log/row_publication.ts';
import { FollowerReplicas } from '../../../src/shard/replicas/follower_replicas.ts';
import { bugIn, replaceMethod, type PlantedBug } from '../planted/planted_bug.ts';

const bug = bugIn('stalls');

export const stallBugs: readonly PlantedBug[] = [
  bug('fetch-outlives-leader', 154, 'a fetch that has waited reads on under a later leader', /^I3 a fetch/, () =>
    misleadReading((plan, { table }) => ({
      table: overlaid(table, {
        snapshot: (slot, row) => {
          const isTaken = table.snapshot(slot, row);
          plan.rowLeaderEpoch[plan.cursor] = row.leaderEpoch;
          return isTaken;
        },
      }),
    })),
  ),
  bug('fetch-outlives-topic', 30, 'a fetch that has waited keeps the row of a deleted topic', /^I[24] a consumer/, () =>
    misleadReading((plan, { image }) => ({
      image: overlaid(image, {
        topicById: (id) => plan.topics.find(({ topic }) => topic?.id === id)?.topic ?? undefined,
      }),
    })),
  ),
  bug(
    'plan-outlives-truncation',
    61,
    'compaction overlooks a truncation during its flush',
    /^I7 a consumer misses/,
    () =>
      replaceMethod(
        PartitionLog.prototype,
        'flush',
        (original) =>
          function (this: PartitionLog, done) {
            const { producers } = this;
            original.call(this, (failure) => {
              // The callback sees the former producers, and so no sign of a truncation.
              if (this.producers === producers) return done(failure);
              Object.defineProperty(this, 'producers', { value: producers, configurable: true });
              done(failure);
              Reflect.deleteProperty(this, 'producers');
            });
          },
      ),
  ),
  bug(
    'start-passes-truncation',
    86,
    'the log start in the checkpoint rises during a set-aside',
    /^I1 a log start/,
    letLogStartRise,
  ),
  bug(
    'lookup-passes-append',
    55,
    'a lookup by time trusts an offset entry that was added meanwhile',
    /^I2 a lookup/,
    () =>
      replaceMethod(
        BatchFinder.prototype,
        'beginIn',
        (original) =>
          function (this: BatchFinder, index, anchor, offset, timestamp) {
            const isAtEnd = anchor === this.row.logEndOffset - 1 && offset !== anchor;
            return original.call(this, index, isAtEnd ? anchor + 1 : anchor, offset, timestamp);
          },
      ),
  ),
];

/** Changes what a fetch sees of its shard, from its first read on. */
function misleadReading(changesOf: (plan: FetchPlan, host: ApiHost) => Partial<ApiHost>): () => void {
  return replaceMethod(
    FetchReading.prototype,
    'begin',
    (original) =>
      function (this: FetchReading, request, plan, host) {
        original.call(this, request, plan, overlaid(host, changesOf(plan, host)));
      },
  );
}

/** Returns a view of an object with some other members. Its methods still reach the private fields. */
function overlaid<Target extends object>(target: Target, changes: Partial<Target>): Target {
  return new Proxy(target, {
    get: (_, name) => {
      const value: unknown = Reflect.get(changes, name) ?? Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}

/** Lifts the limit of the log start before a truncation. Also skips the checkpoint after it, which would repair the damage. */
function letLogStartRise(): () => void {
  const lowered = new WeakSet<PartitionLog>();
  const ends = [
    replaceMethod(
      PartitionLog.prototype,
      'lowerRecoveryPoint',
      (original) =>
        function (this: PartitionLog, offset) {
          const isBelow = offset < this.logStartOffset;
          const restore = replaceMethod(RowPublication.prototype, 'limitLogStart', (limit) =>
            isBelow ? limit : () => {},
          );
          original.call(this, offset);
          restore();
          lowered.add(this);
        },
    ),
    replaceMethod(
      FollowerReplicas.prototype,
      'writeRecoveryPoint',
      (original) =>
        function (this: FollowerReplicas, follower, done) {
          if (lowered.delete(follower.log)) original.call(this, follower, done);
          else done(true);
        },
    ),
  ];
  return () => ends.forEach((end) => end());
}
