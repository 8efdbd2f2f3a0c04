import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { MetadataChanges } from '../../src/metadata/metadata_changes.ts';
import { MetadataFollower } from '../../src/metadata/metadata_follower.ts';
import { publishedOffsetBytes, PublishedOffset } from '../../src/metadata/published_offset.ts';
import type { Disk } from '../../src/port/disk.ts';
import { LogMachine } from '../log/log_machine.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { told } from './any_records.ts';
import { imageWithColumns, NotedChanges, removal, topicId } from './metadata_fixture.ts';
import { appendTopics, directory, lead, segment, segments, topicRecords, voterOf } from './quorum_log_fixture.ts';
import { CopiedLog, FIRST_RECORD } from './copied_log.ts';

const config = { segmentBytes: 700, segmentMs: 1_000_000_000, fileDeleteDelayMs: 0 };

function following(machine: LogMachine) {
  const publishedOffset = new PublishedOffset(new SharedArrayBuffer(publishedOffsetBytes(1)));
  const { image } = imageWithColumns();
  const follower = new MetadataFollower(machine.disk, simKernels, directory, publishedOffset, 1, image, 64);
  return { publishedOffset, follower, image };
}

test('a follower applies exactly the committed records, across segments (I10)', () => {
  const machine = new LogMachine(3);
  const log = lead(machine, 1, { config });
  const { publishedOffset, follower, image } = following(machine);
  assert.equal(follower.isBehind, false, 'nothing is announced yet');
  assert.equal(follower.catchUp(new NotedChanges()), null);
  assert.deepEqual([follower.endOffset, publishedOffset.appliedByAll()], [0, 0]);
  publishedOffset.announce(log.start, log.endOffset);
  assert.equal(follower.isBehind, true);
  assert.equal(follower.catchUp(new NotedChanges()), null);
  assert.equal(follower.isBehind, false);
  for (let number = 0; number < 30; number++) {
    appendTopics(log, 1, number, number + 1);
    assert.equal(follower.isBehind, false);
    assert.equal(follower.catchUp(new NotedChanges()), null);
    assert.equal(image.topicCount, number - (number % 3), 'what is not committed is not applied');
    if (number % 3 < 2) continue;
    publishedOffset.advance(log.endOffset);
    assert.equal(follower.isBehind, true);
    assert.equal(follower.catchUp(new NotedChanges()), null);
    assert.equal(image.topicCount, number + 1);
    assert.equal(publishedOffset.appliedByAll(), log.endOffset);
  }
  assert.ok(segments(machine).length > 5);
});

test('a follower reports damage below the published offset', () => {
  const machine = new LogMachine(3);
  const log = lead(machine);
  appendTopics(log, 1, 0, 4);
  const bytes = machine.contents(segment(0));
  const tryCatchUp = (contents: Uint8Array, offset: number): string | null => {
    machine.put(segment(0), contents);
    const { publishedOffset, follower } = following(machine);
    publishedOffset.announce(log.start, offset);
    return follower.catchUp(new NotedChanges());
  };
  assert.equal(tryCatchUp(bytes, log.endOffset), null);
  assert.match(tryCatchUp(bytes, log.endOffset + 1)!, /ends before the committed offset/);
  assert.match(tryCatchUp(bytes, log.endOffset - 1)!, /no batch ends at the committed offset/);
  assert.match(tryCatchUp(bytes.slice(0, -3), log.endOffset)!, /batch at byte \d+ .* is torn/);
  const damaged = bytes.slice();
  damaged[bytes.length - 3]! ^= 1;
  assert.match(tryCatchUp(damaged, log.endOffset)!, /batch at byte \d+ .* is corrupt/);
});

test('a follower knows the level of kraft.version', () => {
  const machine = new LogMachine(3);
  const log = lead(machine, 1, { configured: { kraftVersion: 0, voters: [voterOf(1)] } });
  const { publishedOffset, follower } = following(machine);
  publishedOffset.announce(log.start, log.endOffset);
  const levels: number[] = [];
  for (const change of [
    () => {},
    () => log.nameVoters({ kraftVersion: 1, voters: [voterOf(1)] }, 1, 1_000),
    () => appendTopics(log, 1, 0, 1),
  ]) {
    change();
    publishedOffset.advance(log.endOffset);
    assert.equal(follower.catchUp(new NotedChanges()), null);
    levels.push(follower.kraftVersion);
  }
  assert.deepEqual(levels, [0, 1, 1]);
});

/** A node that copies its metadata log from another one, and publishes everything that it has to two followers. */
class FollowingNode {
  readonly machine = new LogMachine(3);
  readonly publishedOffset = new PublishedOffset(new SharedArrayBuffer(publishedOffsetBytes(2)));
  readonly log = new CopiedLog(this.machine.disk);

  constructor() {
    this.publishedOffset.announce(FIRST_RECORD, this.log.committed);
  }

  fetch(beginsSegment: boolean): void {
    this.log.fetch(beginsSegment);
    this.publishedOffset.advance(this.log.committed);
  }

  replace(): void {
    const start = this.log.replace(() => this.publishedOffset.withdrawStart());
    this.publishedOffset.announce(start, this.log.committed);
  }
}

test('a follower learns the level of kraft.version from a snapshot that replaces the log', () => {
  const node = new FollowingNode();
  const { image } = imageWithColumns();
  const follower = new MetadataFollower(node.machine.disk, simKernels, directory, node.publishedOffset, 1, image, 64);
  assert.equal(follower.catchUp(new NotedChanges()), null);
  assert.equal(follower.kraftVersion, 0);
  node.log.nameVoters();
  node.replace();
  assert.equal(follower.catchUp(new NotedChanges()), null);
  assert.equal(follower.kraftVersion, 1);
});

test('a follower that control does not wait for continues with the newest snapshot if it misses files', () => {
  for (const hasRead of [false, true]) {
    const node = new FollowingNode();
    const { image } = imageWithColumns();
    const { machine, publishedOffset, log } = node;
    const follower = new MetadataFollower(machine.disk, simKernels, directory, publishedOffset, null, image, 64);
    if (hasRead) assert.equal(follower.catchUp(new NotedChanges()), null);
    log.write(topicRecords(0));
    node.fetch(true);
    log.write(topicRecords(1));
    const newest = log.replace(() => {});
    log.write(topicRecords(2));
    node.fetch(false);
    assert.notEqual(follower.catchUp(new NotedChanges()), null, 'the files are gone');
    publishedOffset.offer(newest);
    assert.equal(follower.catchUp(new NotedChanges()), null);
    assert.deepEqual([image.topicCount, follower.endOffset], [3, log.committed]);
  }
});

test('such a follower tries again if control offers a newer snapshot while it reads', () => {
  const node = new FollowingNode();
  const { image } = imageWithColumns();
  const { machine, publishedOffset, log } = node;
  let topics = 0;
  const offerSnapshot = (): void => {
    const newest = log.replace(() => {});
    log.write(topicRecords(topics++));
    node.fetch(false);
    publishedOffset.offer(newest);
  };
  offerSnapshot();
  const disk = watched(machine.disk, () => {
    if (topics < 2) offerSnapshot();
  });
  const follower = new MetadataFollower(disk, simKernels, directory, publishedOffset, null, image, 64);
  assert.equal(follower.catchUp(new NotedChanges()), null);
  assert.deepEqual([image.topicCount, follower.endOffset], [2, log.committed]);
});

test('such a follower does not go on in a replaced log after it has failed to read the snapshot', () => {
  const machine = new LogMachine(3);
  const log = lead(machine, 1);
  const publishedOffset = new PublishedOffset(new SharedArrayBuffer(publishedOffsetBytes(1)));
  const { image } = imageWithColumns();
  const follower = new MetadataFollower(machine.disk, simKernels, directory, publishedOffset, null, image, 64);
  appendTopics(log, 1, 0, 1);
  publishedOffset.announce(log.start, log.endOffset);
  assert.equal(follower.catchUp(new NotedChanges()), null);
  // This topic is never committed: the next leader has other records at its offsets.
  appendTopics(log, 1, 1, 2);
  const { endOffset } = log;
  const unreadable = { snapshot: { endOffset, epoch: 2 }, segmentBaseOffset: endOffset, segmentPosition: 0 };
  publishedOffset.announce(unreadable, endOffset);
  for (const attempt of ['first', 'second']) {
    assert.deepEqual([typeof follower.catchUp(new NotedChanges()), image.topicCount], ['string', 1], attempt);
  }
});

/** Returns the disk, with a function that is called before each file is opened. */
function watched(disk: Disk, opening: () => void): Disk {
  return new Proxy(disk, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name);
      if (typeof value !== 'function') return value;
      return (...given: unknown[]): unknown => {
        if (name === 'open') opening();
        return Reflect.apply(value, target, given);
      };
    },
  });
}

/** Follows the changes as a shard does, which opens and closes the logs of partitions. */
class OpenLogs extends NotedChanges {
  readonly names = new Set<string>();

  override partitionAdded: MetadataChanges['partitionAdded'] = (of, index) => {
    assert.ok(!this.names.has(`${of.id}-${index}`), 'a partition is added once');
    this.names.add(`${of.id}-${index}`);
  };

  override topicRemoved: MetadataChanges['topicRemoved'] = (of) => {
    for (const index of of.slots.keys()) {
      assert.ok(this.names.delete(`${of.id}-${index}`), 'a partition is removed once');
    }
  };
}

test('I10: followers that lag behind reach the committed state, also if a snapshot replaces the log while they read', async () => {
  const step = fc.oneof(
    {
      weight: 3,
      arbitrary: fc.record({ kind: fc.constant('create' as const), count: fc.integer({ min: 1, max: 3 }) }),
    },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('delete' as const), topic: fc.nat(9) }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('fetch' as const), beginsSegment: fc.boolean() }) },
    { weight: 2, arbitrary: fc.record({ kind: fc.constant('replace' as const) }) },
    // The log is replaced before this follower opens its next file, unless the number is 0.
    {
      weight: 5,
      arbitrary: fc.record({ kind: fc.constant('follow' as const), thread: fc.nat(1), replaceAt: fc.nat(3) }),
    },
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: 'max' }), (steps) => {
      const node = new FollowingNode();
      let untilReplaced = 0;
      const disk = watched(node.machine.disk, () => {
        if (untilReplaced > 0 && --untilReplaced === 0) node.replace();
      });
      const threads = [1, 2].map((thread) => {
        const { image, columns } = imageWithColumns(1000);
        const follower = new MetadataFollower(disk, simKernels, directory, node.publishedOffset, thread, image, 1000);
        return { image, columns, follower, logs: new OpenLogs() };
      });
      const follow = ({ image, columns, follower, logs }: (typeof threads)[0]): void => {
        assert.equal(follower.catchUp(logs), null);
        if (follower.isBehind) return;
        assert.equal(follower.endOffset, node.log.committed);
        assert.deepEqual(told(image, columns), node.log.stateAt(node.log.committed));
        const partitions = [...image.topics()].flatMap(({ id, slots }) => [...slots.keys()].map((at) => `${id}-${at}`));
        assert.deepEqual([...logs.names].toSorted(), partitions.toSorted());
      };
      const topics: number[] = [];
      let created = 0;
      for (const one of steps) {
        if (one.kind === 'create') {
          for (let left = one.count; left > 0; left--) {
            node.log.write(topicRecords(created));
            topics.push(created++);
          }
        } else if (one.kind === 'delete') {
          const [number] = topics.splice(one.topic, 1);
          if (number !== undefined) node.log.write([removal(topicId(number))]);
        } else if (one.kind === 'fetch') node.fetch(one.beginsSegment);
        else if (one.kind === 'replace') node.replace();
        else {
          untilReplaced = one.replaceAt;
          follow(threads[one.thread]!);
          untilReplaced = 0;
        }
      }
      for (const thread of threads) {
        follow(thread);
        assert.equal(thread.follower.isBehind, false);
      }
      assert.equal(node.publishedOffset.appliedByAll(), node.log.committed);
    }),
    { numRuns: 200 },
  );
});

test('an image is not current from the moment when control begins to write the columns until it has caught up', () => {
  const node = new FollowingNode();
  const { image } = imageWithColumns();
  const follower = new MetadataFollower(node.machine.disk, simKernels, directory, node.publishedOffset, 1, image, 64);
  for (const publish of [() => node.fetch(false), () => node.replace()]) {
    node.publishedOffset.beginApplying();
    follower.catchUp(new NotedChanges());
    assert.equal(follower.isCurrent, false);
    publish();
    assert.equal(follower.isCurrent, false);
    follower.catchUp(new NotedChanges());
    assert.equal(follower.isCurrent, true);
  }
});

test('an image is not current if the start was withdrawn before it read the last records', () => {
  const node = new FollowingNode();
  const { image } = imageWithColumns();
  const follower = new MetadataFollower(node.machine.disk, simKernels, directory, node.publishedOffset, 1, image, 64);
  follower.catchUp(new NotedChanges());
  node.log.nameVoters();
  node.fetch(false);
  node.publishedOffset.withdrawStart();
  follower.catchUp(new NotedChanges());
  assert.equal(follower.isCurrent, false);
  node.replace();
  follower.catchUp(new NotedChanges());
  assert.equal(follower.isCurrent, true);
});

test('a follower reaches the next segment although descriptors are short for a moment', () => {
  const machine = new LogMachine(4);
  const log = lead(machine, 1, { config });
  const { publishedOffset, follower, image } = following(machine);
  publishedOffset.announce(log.start, log.endOffset);
  for (let number = 0; segments(machine).length < 4; number++) {
    appendTopics(log, 1, number, number + 1);
    publishedOffset.advance(log.endOffset);
    machine.storage.faults.arm({ operations: ['open'], times: 3, effect: { kind: 'error', code: 'EMFILE' } });
    assert.equal(follower.catchUp(new NotedChanges()), null);
    machine.storage.faults.disarm();
    assert.equal(image.topicCount, number + 1);
  }
});
