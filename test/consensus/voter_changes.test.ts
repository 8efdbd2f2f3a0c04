import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/protocol/errors.ts';
import { World } from '../simulation/ports/world.ts';
import type { VoterChange } from '../../src/consensus/events.ts';
import { quorumSettings } from './quorum_settings.ts';
import { SimQuorum } from './sim_quorum.ts';
import type { SimReplica } from './sim_replica.ts';

/** A quorum whose log names the voters, unless `kraftVersion` is 0. */
class Subject {
  readonly quorum: SimQuorum;

  constructor(voters: number, observers: number, kraftVersion = 1) {
    this.quorum = new SimQuorum(new World(1), voters, observers, quorumSettings, kraftVersion);
    for (const replica of this.quorum.replicas) replica.start();
    this.until(() => this.quorum.replicas.every(({ highWatermark }) => highWatermark > 0));
    this.quorum.world.runFor(1000);
  }

  get leader(): SimReplica {
    return this.quorum.leader!;
  }

  get followers(): SimReplica[] {
    return this.quorum.replicas.filter((replica) => replica !== this.leader && replica.isVoter);
  }

  get observer(): SimReplica {
    return this.quorum.replicas.find(({ isVoter }) => !isVoter)!;
  }

  until(isDone: () => boolean): void {
    assert.ok(this.quorum.world.runUntil(isDone, 20_000));
    assert.deepEqual(this.quorum.world.violations, []);
  }

  /** Returns the response to a change: the name of its error, or "open" as long as there is none. */
  change(change: VoterChange, of = this.leader): { error: string; text: string } {
    const response = { error: 'open', text: '' };
    of.changeVoters(change, (rejection) => {
      response.error = errorName(rejection?.errorCode ?? 0);
      response.text = rejection?.errorMessage ?? '';
    });
    return response;
  }

  outcome(change: VoterChange, of = this.leader): string {
    const response = this.change(change, of);
    this.until(() => response.error !== 'open');
    return response.error;
  }

  voters(of = this.leader): string {
    return of.log.voters.map(({ id }) => id).join(' ');
  }
}

const add = ({ key }: SimReplica): VoterChange => ({ kind: 'add', voter: key, awaitsCommit: true });
const remove = ({ key }: SimReplica): VoterChange => ({ kind: 'remove', voter: key });

test('an observer becomes a voter, and is removed again', () => {
  const subject = new Subject(1, 1);
  const { observer } = subject;
  assert.equal(subject.outcome(remove(observer)), 'VOTER_NOT_FOUND');
  assert.equal(subject.outcome(add(observer)), 'NONE');
  assert.equal(subject.outcome(add(observer)), 'DUPLICATE_VOTER');
  assert.equal(subject.voters(observer), '1 2');
  const other = { ...observer.key, directoryId: 'another disk' };
  let advice = '';
  const replacement = { kind: 'add', voter: other, awaitsCommit: true } as const;
  subject.leader.changeVoters(replacement, (rejection) => (advice = rejection!.errorMessage));
  subject.until(() => advice !== '');
  assert.match(advice, /^Node 2 is a voter already, .* remove this voter first\.$/);
  assert.equal(subject.outcome({ kind: 'remove', voter: other }), 'VOTER_NOT_FOUND');
  assert.equal(subject.outcome(remove(observer)), 'NONE');
  assert.equal(subject.outcome(remove(subject.leader)), 'VOTER_NOT_FOUND');
  assert.equal(subject.outcome(add(observer), observer), 'NOT_LEADER_OR_FOLLOWER');
});

test('voters of the configuration can be changed after kraft.version was raised', () => {
  const subject = new Subject(3, 1, 0);
  const { observer, leader } = subject;
  assert.equal(subject.outcome(add(observer)), 'UNSUPPORTED_VERSION');
  assert.equal(subject.outcome(remove(leader)), 'UNSUPPORTED_VERSION');
  const raise = { kind: 'raise', kraftVersion: 1 } as const;
  assert.equal(subject.outcome(raise), 'INVALID_UPDATE_VERSION');
  for (const { key } of subject.followers) assert.equal(subject.outcome({ kind: 'update', voter: key }), 'NONE');
  const [first, second] = [subject.change(raise), subject.change(raise)];
  subject.until(() => first.error !== 'open' && second.error !== 'open');
  assert.deepEqual([first.error, second.error, leader.log.votersOffset], ['NONE', 'NONE', 1]);
  assert.deepEqual(leader.log.voters, subject.quorum.voters);
  assert.equal(subject.outcome(add(observer)), 'NONE');
  assert.equal(subject.leader, leader);
});

test('a voter is only added when it has caught up', () => {
  const subject = new Subject(3, 1);
  const { observer, leader } = subject;
  observer.kill();
  subject.quorum.world.runFor(2 * quorumSettings.fetchTimeoutMs);
  assert.equal(subject.outcome(add(observer)), 'REQUEST_TIMED_OUT');
  leader.append(1);
  observer.start();
  subject.until(() => observer.log.endOffset === leader.log.endOffset);
  subject.quorum.world.runFor(1000);
  assert.equal(subject.outcome(add(observer)), 'NONE');
});

test('an operator who names the wrong directory learns the right one', () => {
  const subject = new Subject(2, 1);
  const [follower] = subject.followers as [SimReplica];
  const { observer } = subject;
  const { directoryId } = follower.key;
  const messageOf = (change: VoterChange): string => {
    const response = subject.change(change);
    subject.until(() => response.error !== 'open');
    return response.text;
  };
  const wrong = { ...observer.key, directoryId };
  assert.equal(
    messageOf({ kind: 'add', awaitsCommit: true, voter: wrong }),
    `Node ${wrong.id} has the directory ${observer.key.directoryId}, not ${directoryId}.`,
  );
  assert.equal(
    messageOf({ kind: 'remove', voter: { ...follower.key, directoryId: observer.key.directoryId } }),
    `Node ${follower.key.id} is a voter with the directory ${directoryId}, not ${observer.key.directoryId}.`,
  );
});

test('the second of two changes waits for the first, and a partition lets neither count', () => {
  const subject = new Subject(3, 2);
  const { leader, followers } = subject;
  const [first, second] = subject.quorum.replicas.filter(({ isVoter }) => !isVoter) as [SimReplica, SimReplica];
  for (const { key } of followers) {
    subject.quorum.cut(leader.key.id, key.id);
    subject.quorum.cut(key.id, leader.key.id);
  }
  const [pending, refused] = [subject.change(add(first)), subject.change(add(second))];
  subject.until(() => pending.error !== 'open');
  assert.deepEqual([pending.error, refused.error], ['REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT']);
  assert.equal(subject.voters(leader), '1 2 3 4');
  subject.until(() => subject.leader !== leader && subject.leader.highWatermark >= 2);
  subject.quorum.heal();
  // The other voters have elected a leader without this record, so it is cut off again.
  subject.until(() => subject.voters(leader) === '1 2 3' && leader.highWatermark >= 2);
  subject.quorum.world.runFor(2000);
  assert.equal(subject.outcome(add(second)), 'NONE');
});

test('a leader that dies right after it has appended a change is replaced, and the change counts or not', () => {
  for (const died of [0, 1, 2]) {
    const subject = new Subject(3, 1);
    const { leader, observer } = subject;
    leader.dieAtResponse(died);
    subject.change(add(observer));
    subject.until(() => subject.quorum.leader !== undefined && subject.quorum.leader !== leader);
    subject.until(() => subject.quorum.replicas.every(({ highWatermark }) => highWatermark >= 2));
    const sets = new Set(subject.quorum.replicas.map((replica) => subject.voters(replica)));
    assert.ok(sets.size === 1 && (sets.has('1 2 3') || sets.has('1 2 3 4')), [...sets].join(', '));
  }
});

test('a removed leader leads until that is committed, then another voter does', () => {
  const subject = new Subject(3, 0);
  const { leader } = subject;
  const response = subject.change(remove(leader));
  assert.equal(leader.consensus!.role, 'leader');
  subject.until(() => response.error !== 'open');
  assert.deepEqual([response.error, leader.consensus!.role], ['NONE', 'resigned']);
  subject.until(() => subject.quorum.leader !== undefined && leader.consensus!.role === 'follower');
  assert.ok(!subject.voters().includes(String(leader.key.id)));
});

test('a leader that has removed itself and dies before anybody knows is still elected, to finish that', () => {
  const subject = new Subject(2, 0);
  const { leader } = subject;
  const [other] = subject.followers as [SimReplica];
  subject.quorum.isolate(leader.key.id, 'from');
  subject.change(remove(leader));
  subject.quorum.world.runFor(100);
  leader.kill();
  subject.quorum.heal();
  leader.start();
  subject.until(() => subject.quorum.leader === other && leader.consensus!.role === 'follower');
  assert.equal(subject.voters(), String(other.key.id));
});

test('no voter is removed if a majority of the others does not answer', () => {
  const subject = new Subject(3, 0);
  const [dead, living] = subject.followers as [SimReplica, SimReplica];
  dead.kill();
  subject.quorum.world.runFor(2 * quorumSettings.fetchTimeoutMs);
  assert.equal(subject.outcome(remove(living)), 'REQUEST_TIMED_OUT');
  assert.equal(subject.outcome(remove(dead)), 'NONE');
});

test('a new leader does not count on a voter from which it has not heard', () => {
  const subject = new Subject(3, 0);
  const dead = subject.leader;
  dead.kill();
  subject.until(() => subject.quorum.leader !== dead && subject.quorum.leader?.consensus?.isCaughtUp === true);
  const living = subject.followers.find((replica) => replica !== dead)!;
  assert.equal(subject.outcome(remove(living)), 'REQUEST_TIMED_OUT');
  assert.equal(subject.voters(), '1 2 3');
});

test('a leader is current only as of the last fetch of a majority, however long it stays the leader', () => {
  const { quorum, leader, followers } = new Subject(3, 1);
  const currentAfter = (ms: number): number => {
    quorum.world.runFor(ms);
    return leader.consensus!.currentMs;
  };
  followers[0]!.kill();
  assert.ok(currentAfter(0) < currentAfter(1000));
  followers[1]!.kill();
  assert.equal(currentAfter(100), currentAfter(quorumSettings.fetchTimeoutMs / 2));
  assert.equal(leader.consensus!.role, 'leader');
});
