import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { CommittedOffsets } from '../../../src/coordinator/group/committed_offsets.ts';
import { ClassicGroup } from '../../../src/coordinator/group/classic/classic_group.ts';
import { GroupCoordinator } from '../../../src/coordinator/group/group_coordinator.ts';
import { GroupRecordFormat } from '../../../src/coordinator/group/group_records.ts';
import { Rebalances } from '../../../src/coordinator/group/classic/rebalances.ts';
import { RecordWriter } from '../../../src/coordinator/record_writer.ts';
import { TimelineMap } from '../../../src/coordinator/timeline.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { replaceMethod, type PlantedBug } from './planted_bug.ts';

/** For the bugs that seed 1 does not find. */
const SEEDS: Readonly<Record<string, number>> = {
  'group-uncommitted-offset-read': 0,
  'group-static-member-not-fenced': 12,
  'group-generation-reused': 0,
  'group-heartbeats-ignored': 15,
  'group-topic-id-forgotten': 3,
};

function groupBug(name: string, title: string, finding: RegExp, plant: () => () => void): PlantedBug {
  return { name, title, suite: 'groups', seed: SEEDS[name] ?? 1, finding, plant };
}

/** Mistakes that a coordinator of groups could make. */
export const groupBugs: readonly PlantedBug[] = [
  groupBug('group-answer-too-early', 'an offset is acknowledged before the log has committed it', /I8/, () =>
    replaceMethod(
      RecordWriter.prototype,
      'writeInParts',
      (original) =>
        function (this: RecordWriter<unknown>, records, settled) {
          original.call(this, records, () => {});
          settled(ErrorCode.NONE);
        },
    ),
  ),
  groupBug('group-refusal-ignored', 'a commit is acknowledged although the log has refused it', /I8/, () =>
    replaceMethod(
      RecordWriter.prototype,
      'appended',
      (original) =>
        function (this: RecordWriter<unknown>, ref, at) {
          original.call(this, ref, at, ErrorCode.NONE);
        },
    ),
  ),
  groupBug('group-refused-offset-kept', 'an offset counts although the log has refused its record', /I8/, () =>
    replaceMethod(
      TimelineMap.prototype,
      'end',
      (original) =>
        function (this: TimelineMap<unknown, unknown>, version) {
          original.call(this, version, true);
        },
    ),
  ),
  groupBug('group-uncommitted-offset-read', 'members read offsets that are not committed yet', /I8/, () =>
    replaceMethod(
      CommittedOffsets.prototype,
      'committed',
      () =>
        function (this: CommittedOffsets, group, topic, partition) {
          return this.newest(group, topic, partition);
        },
    ),
  ),
  groupBug('group-generation-reused', 'members change, but the generation does not', /I8/, () =>
    replaceMethod(
      ClassicGroup.prototype,
      'beginGeneration',
      (original) =>
        function (this: ClassicGroup, wallMs) {
          const { generation } = this;
          original.call(this, wallMs);
          if (generation > 0) this.generation = generation;
        },
    ),
  ),
  groupBug('group-static-member-not-fenced', 'a replaced static member still counts', /threw|I8/, () =>
    replaceMethod(
      ClassicGroup.prototype,
      'checkMember',
      (original) =>
        function (this: ClassicGroup, memberId, instanceId) {
          const verdict = original.call(this, memberId, instanceId);
          return verdict === ErrorCode.FENCED_INSTANCE_ID ? ErrorCode.NONE : verdict;
        },
    ),
  ),
  groupBug('group-record-left-out', 'a coordinator leaves out records when it loads', /I8/, () =>
    replaceMethod(GroupRecordFormat.prototype, 'read', (original) => {
      let count = 0;
      return function (this: GroupRecordFormat, key, value) {
        return count++ % 5 === 3 ? null : original.call(this, key, value);
      };
    }),
  ),
  groupBug(
    'group-first-offset-wins',
    'of several records for a partition, the first one counts after loading',
    /I8/,
    () =>
      replaceMethod(GroupRecordFormat.prototype, 'read', (original) => {
        const seen = new WeakMap<GroupRecordFormat, Set<string>>();
        return function (this: GroupRecordFormat, key, value) {
          const record = original.call(this, key, value);
          if (typeof record === 'string' || record?.type !== 'offset') return record;
          const places = seen.get(this) ?? new Set();
          const place = `${record.group} ${record.partition}`;
          if (places.has(place)) return null;
          seen.set(this, places.add(place));
          return record;
        };
      }),
  ),
  groupBug('group-heartbeats-ignored', 'heartbeats do not prolong the session of a member', /I17/, () =>
    replaceMethod(
      Rebalances.prototype,
      'heard',
      (original) =>
        function (this: Rebalances, member) {
          if (member.session.atMs === Infinity || member.isNew) original.call(this, member);
        },
    ),
  ),
  groupBug('group-timers-outlive-coordinator', 'timers of a coordinator write after it has resigned', /I5/, () => {
    const restoreWriter = replaceMethod(RecordWriter.prototype, 'close', () => () => {});
    const restoreState = replaceMethod(
      GroupCoordinator.prototype,
      'unload',
      () =>
        function (this: GroupCoordinator) {
          this.answerWaiting();
        },
    );
    return () => {
      restoreWriter();
      restoreState();
    };
  }),
  groupBug('group-waiting-forgotten', 'members that wait are not answered when the coordinator resigns', /I21/, () =>
    replaceMethod(GroupCoordinator.prototype, 'answerWaiting', () => () => {}),
  ),
  groupBug('group-topic-id-forgotten', 'a new topic gets the offsets of a deleted one with the same name', /I8/, () =>
    replaceMethod(
      GroupRecordFormat.prototype,
      'read',
      (original) =>
        function (this: GroupRecordFormat, key, value) {
          const record = original.call(this, key, value);
          if (typeof record === 'string' || record?.type !== 'offset' || record.facts === null) return record;
          return { ...record, facts: { ...record.facts, topicId: ZERO_UUID } };
        },
    ),
  ),
];
