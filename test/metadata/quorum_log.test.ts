import assert from 'node:assert/strict';
import { METADATA_QUORUM } from '../../src/metadata/metadata_topic.ts';
import { test } from 'node:test';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { ElectionState } from '../../src/consensus/messages.ts';
import type { LogFailure } from '../../src/log/log_failure.ts';
import type { QuorumLog } from '../../src/metadata/quorum_log.ts';
import { RecoveryPoint } from '../../src/metadata/recovery_point.ts';
import { baseOffsetOf, baseTimestampOf, sizeOf } from '../../src/protocol/record_batch.ts';
import { viewOf } from '../../src/base/bytes.ts';
import { unpackMetadata } from '../log/kafka_directories.ts';
import { concatenated, LogMachine, succeeded } from '../log/log_machine.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { topic, topicId } from './metadata_fixture.ts';
import {
  appendTopics,
  lead,
  names,
  open,
  read,
  segment,
  segments,
  sync,
  syncRecoveryPoint,
  three,
  topicsIn,
  truncate,
  tryOpen,
  voterOf,
} from './quorum_log_fixture.ts';

const small = { segmentBytes: 700, segmentMs: 1_000_000_000, fileDeleteDelayMs: 0 };

test('a new log is empty, and its first batch names the leader and the voters as Apache Kafka does', () => {
  const machine = new LogMachine(1);
  const log = open(machine);
  assert.deepEqual([log.startOffset, log.endOffset, log.lastEpoch, log.kraftVersion], [0, 0, 0, 1]);
  assert.deepEqual([log.voters, log.election, log.newestSnapshot], [three.voters, null, null]);
  assert.equal(log.appendLeaderChange(1, 4, [voterOf(1), voterOf(3)], 1_000), null);
  assert.deepEqual([log.endOffset, log.lastEpoch, log.epochOf(0)], [3, 4, 4]);
  const kafka = new LogMachine(1);
  unpackMetadata('clean', kafka);
  const { voters, election } = open(kafka, { directory: '/d1/__cluster_metadata-0', isClean: true });
  assert.equal(election?.epoch, 2);
  const bytes = kafka.contents('/d1/__cluster_metadata-0/00000000000000000000.log');
  const first = bytes.subarray(0, sizeOf(viewOf(bytes), 0));
  const same = open(new LogMachine(1), { self: voters[0]!, configured: { kraftVersion: 1, voters } });
  assert.equal(same.appendLeaderChange(1, 1, voters, baseTimestampOf(viewOf(bytes), 0)), null);
  assert.deepEqual(read(same, 0), Uint8Array.from(first));
});

test('records are safe once they are synced, and not before (I1)', () => {
  let lost = 0;
  for (let seed = 0; seed < 40; seed++) {
    const machine = new LogMachine(seed);
    const log = lead(machine, 1, { config: small });
    appendTopics(log, 1, 0, 6);
    assert.equal(log.syncedOffset, 0);
    assert.equal(sync(machine, log), null);
    assert.equal(log.syncedOffset, log.endOffset);
    appendTopics(log, 1, 6, 12);
    machine.crash(true);
    const again = open(machine, { config: small });
    const found = topicsIn(again);
    assert.ok(found.length >= 6, `${found.length} topics`);
    assert.deepEqual(found, names(found.length));
    assert.equal(again.syncedOffset, again.endOffset, 'what was found counts, so it is synced');
    if (found.length < 12) lost++;
    machine.crash(true);
    assert.deepEqual(topicsIn(open(machine, { config: small })), found);
  }
  assert.ok(lost > 10, `${lost} logs have lost unsynced records`);
});

test('a sync of an unchanged log also answers in a later event', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  assert.equal(sync(machine, log), null);
  assert.equal(sync(machine, log), null);
});

test('a follower stores the batches of its leader byte for byte', () => {
  const leader = lead(new LogMachine(1), 3);
  appendTopics(leader, 3, 0, 20);
  const machine = new LogMachine(2);
  const follower = open(machine, { config: small });
  for (let fetches = 0; follower.endOffset < leader.endOffset; fetches++) {
    assert.ok(fetches < 40);
    const before = follower.endOffset;
    const bytes = read(leader, before, 700);
    // Apache Kafka can cut off its responses within a batch.
    assert.equal(follower.appendFetched(concatenated([bytes, bytes.subarray(0, fetches * 3)]), 3), null);
    assert.ok(follower.endOffset > before);
  }
  assert.ok(segments(machine).length > 3);
  assert.deepEqual([follower.lastEpoch, follower.voters], [3, leader.voters]);
  assert.deepEqual(allOf(follower), allOf(leader));
  assert.deepEqual(topicsIn(follower), names(20));
});

/** Returns all bytes of a log, read like a follower. */
function allOf(log: QuorumLog, maxBytes = 100): Uint8Array {
  const parts: Uint8Array[] = [];
  for (let offset = log.startOffset; offset < log.endOffset;) {
    const bytes = read(log, offset, maxBytes);
    assert.ok(bytes.length > 0);
    const view = viewOf(bytes);
    let last = 0;
    for (let at = 0; at < bytes.length; at += sizeOf(view, at)) last = at;
    assert.ok(last === 0 || bytes.length <= maxBytes, 'only a single batch may be larger');
    offset = baseOffsetOf(view, last) + view.getInt32(last + 23) + 1;
    parts.push(bytes);
  }
  return concatenated(parts);
}

test('a read begins with the batch that contains the offset, in any segment', () => {
  const machine = new LogMachine(1);
  const log = lead(machine, 1, { config: small });
  appendTopics(log, 1, 0, 20);
  const files = concatenated(segments(machine).map((base) => machine.contents(segment(base))));
  assert.deepEqual(allOf(log, 1), files);
  assert.deepEqual(allOf(log, 1e6), files);
  for (let offset = log.endOffset - 1; offset >= 0; offset--) {
    const view = viewOf(read(log, offset, 1));
    const base = baseOffsetOf(view, 0);
    assert.ok(base <= offset && offset <= base + view.getInt32(23), `offset ${offset}`);
  }
  assert.equal(read(log, log.endOffset).length, 0);
  assert.match(String(log.read(log.endOffset + 1, 100)), /is not in the log, which has 0 to 63/);
});

test('fetched batches that are damaged, too large or do not continue the log change nothing', () => {
  const leader = lead(new LogMachine(1), 3);
  appendTopics(leader, 3, 0, 3);
  const whole = read(leader, 0);
  const machine = new LogMachine(2);
  const follower = open(machine);
  const refuses = (bytes: Uint8Array, why: RegExp, epoch = 3): void => {
    assert.match(String(follower.appendFetched(bytes, epoch)), why);
    assert.deepEqual([follower.endOffset, machine.contents(segment(0)).length], [0, 0]);
    assert.deepEqual(follower.voters, three.voters);
  };
  for (let at = 0; at < whole.length; at++) {
    const damaged = whole.slice();
    damaged[at]! ^= 0x40;
    // A length that is too large looks like a response that was cut off. Only the batches before count then.
    const outcome = follower.appendFetched(damaged, 3);
    if (outcome === null) {
      assert.ok(follower.endOffset < leader.endOffset, `byte ${at}`);
      assert.equal(truncate(machine, follower, 0), null);
    } else assert.equal(typeof outcome, 'string');
    assert.equal(follower.endOffset, 0);
  }
  refuses(whole.subarray(0, 60), /batch for offset 0 is incomplete/);
  refuses(read(leader, 3), /batch for offset 0 begins at offset 3/);
  refuses(whole, /has epoch 3, but the log ends in epoch 0 and the leader has epoch 2/, 2);
  const large = new Uint8Array(9 * 1024 * 1024);
  large.set(whole.subarray(0, 61));
  viewOf(large).setInt32(8, large.length - 12);
  refuses(large, /at most 8388608 are allowed/);
  assert.equal(follower.appendFetched(whole, 3), null);
  assert.match(String(follower.appendFetched(read(leader, 3), 3)), /batch for offset 12 begins at offset 3/);
  const older = lead(new LogMachine(3), 2);
  appendTopics(older, 2, 0, 4);
  assert.match(String(follower.appendFetched(read(older, 12), 5)), /epoch 2, but the log ends in epoch 3/);
  assert.deepEqual(topicsIn(follower), names(3));
});

test('a batch that Apache Kafka would refuse as too large is not appended', () => {
  const log = lead(new LogMachine(1));
  const before = log.endOffset;
  const huge = topic('x'.repeat(8 * 1024 * 1024), topicId(1));
  assert.equal(log.append([huge], 1, 1)?.kind, 'refused');
  assert.equal(log.endOffset, before);
});

test('a truncation takes back records, epochs and voters', () => {
  const machine = new LogMachine(1);
  const log = lead(machine, 1, { config: small, configured: { kraftVersion: 0, voters: [voterOf(1)] } });
  appendTopics(log, 1, 0, 8);
  assert.equal(log.appendLeaderChange(1, 4, [voterOf(1)], 1), null);
  const cut = log.endOffset;
  assert.equal(log.nameVoters(three, 4, 1), null);
  appendTopics(log, 7, 8, 16);
  assert.deepEqual([log.kraftVersion, log.voters], [1, three.voters]);
  assert.deepEqual(log.endOfEpoch(9), { epoch: 7, endOffset: log.endOffset });
  assert.deepEqual(log.endOfEpoch(6), { epoch: 4, endOffset: cut + 2 });
  assert.deepEqual(log.endOfEpoch(3), { epoch: 1, endOffset: cut - 1 });
  assert.equal(log.endOfEpoch(0), null);
  assert.equal(sync(machine, log), null);
  assert.equal(syncRecoveryPoint(machine, log), null);
  assert.equal(truncate(machine, log, cut), null);
  const check = (of: QuorumLog): void => {
    assert.deepEqual([of.endOffset, of.lastEpoch, of.kraftVersion, of.voters], [cut, 4, 0, [voterOf(1)]]);
    assert.deepEqual(topicsIn(of), names(8));
  };
  check(log);
  machine.crash(true);
  check(open(machine, { config: small, configured: { kraftVersion: 0, voters: [voterOf(1)] } }));
});

test('a new address of the leader is written to the log with its next epoch', () => {
  const machine = new LogMachine(1);
  lead(machine, 1).close(false);
  machine.restart();
  const moved = voterOf(1, 'there');
  const log = lead(machine, 2, { self: moved });
  const expected = [moved, voterOf(2), voterOf(3)];
  assert.deepEqual([log.endOffset, log.voters], [6, expected]);
  assert.equal(log.appendLeaderChange(1, 3, [], 1), null);
  assert.equal(log.endOffset, 7);
});

test('the election state survives a crash once it is saved (I11)', () => {
  const stateOf = (epoch: number): ElectionState => ({
    epoch,
    leaderId: -1,
    voted: { id: 2, directoryId: voterOf(2).directoryId },
  });
  for (const kraftVersion of [0, 1]) {
    for (let seed = 0; seed < 30; seed++) {
      const machine = new LogMachine(seed);
      const log = open(machine, { configured: { ...three, kraftVersion } });
      assert.equal(log.saveElectionNow(stateOf(4)), null);
      let saved = false;
      log.saveElection(stateOf(5), (error) => {
        assert.equal(error, null);
        saved = true;
      });
      machine.world.runUntil(() => saved || machine.world.random.chance(0.1), 60_000);
      machine.crash(true);
      const { epoch, leaderId, voted } = open(machine).election!;
      const found = { epoch, leaderId, voted };
      assert.ok(found.epoch === 5 || (!saved && found.epoch === 4), `epoch ${found.epoch}`);
      const directoryId = kraftVersion === 0 ? ZERO_UUID : voterOf(2).directoryId;
      assert.deepEqual(found, { ...stateOf(found.epoch), voted: { id: 2, directoryId } });
    }
  }
});

test('a state that cannot be saved is reported in a later event, and the next one can be', () => {
  const machine = new LogMachine(1);
  const log = open(machine);
  const { storage } = machine;
  const state: ElectionState = { epoch: 1, leaderId: -1, voted: { id: -1, directoryId: ZERO_UUID } };
  const save = (): string | undefined => {
    let outcome: string | undefined;
    log.saveElection(state, (error) => {
      outcome = error?.code ?? 'saved';
    });
    assert.equal(outcome, undefined);
    machine.world.runUntil(() => outcome !== undefined, 60_000);
    return outcome;
  };
  storage.options = { ...storage.options, capacityBytes: storage.usedBytes };
  assert.equal(save(), 'ENOSPC');
  storage.options = { ...storage.options, capacityBytes: Infinity };
  assert.equal(save(), 'saved');
  assert.equal(open(machine).election?.epoch, 1);
});

test('an append to a full disk leaves nothing behind, and the next one gets the same offset', () => {
  for (let seed = 0; seed < 20; seed++) {
    const machine = new LogMachine(seed);
    const log = lead(machine);
    appendTopics(log, 1, 0, 4);
    const { endOffset } = log;
    const { storage } = machine;
    storage.options = { ...storage.options, capacityBytes: storage.usedBytes + 40 };
    assert.equal(log.append([topic('lost', topicId(60))], 1, 1)?.isNoSpace, true);
    assert.deepEqual([log.failure, log.endOffset], [null, endOffset]);
    storage.options = { ...storage.options, capacityBytes: Infinity };
    if (seed % 2 === 0) assert.equal(log.append([topic('kept', topicId(61))], 1, 1), null);
    assert.equal(sync(machine, log), null);
    machine.crash(true);
    assert.deepEqual(topicsIn(open(machine)), seed % 2 === 0 ? [...names(4), 'kept'] : names(4));
  }
});

test('a sync waits until a file descriptor is free', () => {
  const machine = new LogMachine(1);
  const log = lead(machine, 1, { config: small });
  appendTopics(log, 1, 0, 12);
  const { faults } = machine.storage;
  faults.arm({ operations: ['open', 'syncDirectory'], times: 5, effect: { kind: 'error', code: 'EMFILE' } });
  assert.equal(sync(machine, log), null);
  assert.deepEqual([faults.struck.error > 0, log.syncedOffset], [true, log.endOffset]);
});

test('after a failed sync the log accepts nothing more', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  machine.storage.faults.arm({ operations: ['sync'], path: segment(0), effect: { kind: 'error', code: 'EIO' } });
  assert.equal(sync(machine, log)?.error?.code, 'EIO');
  assert.match(log.failure!, /EIO/);
  assert.equal(log.append([topic('refused', topicId(61))], 1, 1)?.kind, 'failed');
});

test('the voters in the log count, whatever the configuration says', () => {
  const machine = new LogMachine(1);
  const alone = lead(machine, 1, { configured: { kraftVersion: 1, voters: [voterOf(1)] } });
  appendTopics(alone, 1, 0, 5);
  assert.equal(alone.syncNow(), null);
  machine.crash(true);
  const log = open(machine);
  assert.deepEqual([log.voters, log.lastEpoch], [[voterOf(1)], 1]);
  assert.deepEqual(topicsIn(log), names(5));
});

test('the metadata of Apache Kafka opens as it is', () => {
  for (const fixture of ['clean', 'killed', 'torn', 'clean-4.4'] as const) {
    const machine = new LogMachine(1);
    unpackMetadata(fixture, machine);
    const log = open(machine, { directory: '/d1/__cluster_metadata-0', isClean: fixture.startsWith('clean') });
    assert.equal(log.kraftVersion, 1);
    assert.equal(log.voters.length, 1);
    assert.equal(log.election?.epoch, log.lastEpoch);
    assert.ok(topicsIn(log).length > 3);
    assert.deepEqual(log.damagedSnapshots, []);
  }
});

test('damage of synced records is refused, and the log is cut at damage of later ones (I13)', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  appendTopics(log, 1, 0, 3);
  assert.equal(sync(machine, log), null);
  const synced = machine.contents(segment(0)).length;
  appendTopics(log, 1, 3, 6);
  const bytes = machine.contents(segment(0));
  const flipped = (at: number): Uint8Array => bytes.map((byte, place) => (place === at ? byte ^ 4 : byte));
  for (const at of [70, synced - 3]) {
    machine.restart();
    machine.put(segment(0), flipped(at));
    assert.match(tryOpen(machine) as string, /is damaged, although it was on stable storage/);
    assert.deepEqual(machine.contents(segment(0)), flipped(at));
  }
  machine.restart();
  machine.put(segment(0), bytes.slice(0, synced - 3));
  assert.match(tryOpen(machine) as string, /is damaged, although it was on stable storage/);
  machine.put(segment(0), flipped(synced + 100));
  assert.deepEqual(topicsIn(open(machine)), names(3));
});

test('the recovery point never goes above what is on stable storage, whatever a loss of power leaves of its file', () => {
  const found = new Set<number>();
  for (let seed = 0; seed < 150; seed++) {
    const machine = new LogMachine(seed);
    const point = succeeded(RecoveryPoint.read(machine.disk, simKernels, '/data', METADATA_QUORUM));
    assert.equal(point.write(119), null);
    point.raiseTo(120);
    point.raiseTo(1_000);
    machine.crash(true);
    const { offset } = succeeded(RecoveryPoint.read(machine.disk, simKernels, '/data', METADATA_QUORUM));
    assert.ok([0, 119, 1_000].includes(offset), `offset ${offset}`);
    found.add(offset);
    const outcomes: (LogFailure | null)[] = [];
    succeeded(RecoveryPoint.read(machine.disk, simKernels, '/data', METADATA_QUORUM)).lowerTo(100, (failure) =>
      outcomes.push(failure),
    );
    machine.world.runUntil(() => outcomes.length > 0, 1_000);
    assert.deepEqual(outcomes, [null]);
    machine.crash(true);
    assert.ok(succeeded(RecoveryPoint.read(machine.disk, simKernels, '/data', METADATA_QUORUM)).offset <= 100);
  }
  assert.equal(found.size, 3);
});

test('a recovery point without its copy counts, as earlier versions have written it', () => {
  const machine = new LogMachine(1);
  machine.put('/data/recovery-point-offset-checkpoint', Buffer.from('0\n1\n__cluster_metadata 0 77\n'));
  assert.equal(succeeded(RecoveryPoint.read(machine.disk, simKernels, '/data', METADATA_QUORUM)).offset, 77);
});

test('I19: a log that was cut inside a batch opens after a crash', () => {
  const machine = new LogMachine(1);
  const log = lead(machine);
  appendTopics(log, 1, 0, 3);
  assert.equal(sync(machine, log), null);
  assert.equal(truncate(machine, log, log.endOffset - 1), null);
  machine.crash(true);
  assert.deepEqual(topicsIn(open(machine)), names(2));
});
