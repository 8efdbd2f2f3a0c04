import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { Consensus } from '../../src/consensus/consensus.ts';
import type { QuorumEffect, QuorumEvent } from '../../src/consensus/events.ts';
import type { QuorumRequest, QuorumResponse, VoteRequest } from '../../src/consensus/messages.ts';
import { ErrorCode, errorName } from '../../src/protocol/errors.ts';
import { MemoryLog } from './memory_log.ts';
import { quorumSettings } from './quorum_settings.ts';
import { voter } from './voter.ts';

const keys = [1, 2, 3].map((id) => voter(id, `directory-${id}`));
const [me, second, third] = keys as [(typeof keys)[0], (typeof keys)[0], (typeof keys)[0]];

/** Replica 1 of a quorum, in epoch 5 and without a leader. Its log ends at offset 2 with a record of epoch 4. */
class Subject {
  readonly log: MemoryLog;
  readonly consensus: Consensus;
  #number = 0;

  constructor(voters = keys, config = quorumSettings, isRejoining = false, leaderId = -1) {
    this.log = new MemoryLog({ kraftVersion: 0, voters });
    this.log.append(3, 1);
    this.log.append(4, 2);
    const stored = { epoch: 5, leaderId, voted: { id: -1, directoryId: ZERO_UUID } };
    const entropy = { uint32: () => 0 };
    const options = { replica: me, log: this.log, stored, config, entropy, bootstrapNodes: [], isRejoining };
    this.consensus = new Consensus(options, 0);
  }

  step(event: QuorumEvent, nowMs = 0): readonly QuorumEffect[] {
    return this.consensus.step(event, nowMs);
  }

  /** Returns the response to a request, and what was stored before it. */
  ask(request: QuorumRequest): { response: QuorumResponse; error: string; saved: boolean } {
    const effects = this.step({ kind: 'request', number: ++this.#number, request });
    const place = effects.findIndex(({ kind }) => kind === 'answer');
    const response = effects[place];
    assert.ok(response?.kind === 'answer');
    const saved = effects.slice(0, place).some(({ kind }) => kind === 'save');
    return { response: response.response, error: errorName(response.response.errorCode), saved };
  }

  vote(change: Partial<VoteRequest>): string {
    const { response, error, saved } = this.ask({ ...vote, ...change });
    assert.ok(response.kind === 'vote');
    if (response.errorCode !== ErrorCode.NONE) return error;
    return `${response.isGranted ? 'yes' : 'no'}${saved ? ', stored' : ''}`;
  }
}

const vote: VoteRequest = {
  kind: 'vote',
  candidate: second,
  epoch: 6,
  voter: me,
  lastEpoch: 4,
  endOffset: 2,
  isPreVote: false,
};

test('a sole voter leads after its first step, and commits when its log is synced', () => {
  const subject = new Subject([me]);
  const effects = subject.step({ kind: 'tick' });
  assert.deepEqual(
    effects.map(({ kind }) => kind),
    ['save', 'append-leader-change', 'sync', 'leader-changed'],
  );
  const [save] = effects;
  assert.deepEqual(save, { kind: 'save', state: { epoch: 6, leaderId: 1, voted: me } });
  subject.log.append(6, 0);
  assert.equal(subject.consensus.leadership.highWatermark, -1);
  assert.deepEqual(subject.step({ kind: 'synced', endOffset: 3 }), [{ kind: 'commit', highWatermark: 3 }]);
});

test('a vote goes to the first candidate of an epoch that lacks no record, and is stored before', () => {
  const subject = new Subject();
  assert.equal(subject.vote({ endOffset: 1 }), 'no, stored');
  assert.equal(subject.consensus.leadership.epoch, 6);
  assert.equal(subject.vote({ candidate: third }), 'yes, stored');
  assert.equal(subject.vote({}), 'no');
  assert.equal(subject.vote({ candidate: third }), 'yes');
  assert.equal(subject.vote({ candidate: { ...third, directoryId: 'another directory' } }), 'no');
});

test('a voter that has given up its log does not vote, because the candidate may lack what it had acknowledged', () => {
  const subject = new Subject(keys, quorumSettings, true);
  assert.equal(subject.vote({ isPreVote: true, epoch: 5 }), 'no');
  assert.equal(subject.vote({}), 'no, stored');
});

test('a pre-vote changes nothing', () => {
  const subject = new Subject();
  assert.equal(subject.vote({ isPreVote: true, epoch: 5 }), 'yes');
  assert.equal(subject.vote({ isPreVote: true, epoch: 5, candidate: third }), 'yes');
  assert.equal(subject.vote({ isPreVote: true, epoch: 5, lastEpoch: 3, endOffset: 100 }), 'no');
  assert.equal(subject.consensus.leadership.epoch, 5);
});

test('a former leader ends its epoch only if a voter that rejects its pre-vote still follows it', () => {
  const epochAfterRejection = (leaderId: number): number => {
    const subject = new Subject(keys, quorumSettings, false, me.id);
    const nowMs = 60_000;
    const sent = subject.step({ kind: 'tick' }, nowMs).find((effect) => effect.kind === 'send');
    assert.equal(sent?.request.kind, 'vote');
    const response = { kind: 'vote', errorCode: ErrorCode.NONE, epoch: 5, leaderId, isGranted: false } as const;
    subject.step({ kind: 'response', from: sent.to, number: sent.number, response }, nowMs);
    assert.equal(subject.consensus.role, 'prospective');
    return subject.consensus.leadership.epoch;
  };
  assert.deepEqual([epochAfterRejection(-1), epochAfterRejection(me.id)], [5, 6]);
});

test('a vote for a candidate that is no known voter can be granted', () => {
  assert.equal(new Subject().vote({ candidate: { id: 9, directoryId: ZERO_UUID } }), 'yes, stored');
});

test('votes with impossible values are refused, and change nothing', () => {
  const subject = new Subject();
  assert.equal(subject.vote({ epoch: 4, lastEpoch: 3 }), 'FENCED_LEADER_EPOCH');
  assert.equal(subject.vote({ lastEpoch: 6 }), 'INVALID_REQUEST');
  assert.equal(subject.vote({ isPreVote: true, lastEpoch: 7 }), 'INVALID_REQUEST');
  assert.equal(subject.vote({ endOffset: -1 }), 'INVALID_REQUEST');
  assert.equal(subject.vote({ lastEpoch: -1 }), 'INVALID_REQUEST');
  assert.equal(subject.vote({ candidate: { id: -1, directoryId: ZERO_UUID } }), 'INVALID_REQUEST');
  assert.equal(subject.vote({ candidate: me }), 'INVALID_REQUEST');
  assert.equal(subject.consensus.leadership.epoch, 5);
});

test('no request can raise the epoch by more than a million', () => {
  const subject = new Subject();
  const epoch = 2 ** 31 - 1;
  assert.equal(subject.vote({ epoch }), 'INVALID_REQUEST');
  assert.equal(subject.ask({ kind: 'begin-epoch', leaderId: 2, epoch, voter: me }).error, 'INVALID_REQUEST');
  const endEpoch = { kind: 'end-epoch', leaderId: 2, epoch, preferredSuccessors: [] } as const;
  assert.equal(subject.ask(endEpoch).error, 'INVALID_REQUEST');
  assert.equal(subject.vote({ epoch: 1_000_006 }), 'INVALID_REQUEST');
  assert.equal(subject.consensus.leadership.epoch, 5);
  assert.equal(subject.vote({ epoch: 1_000_005 }), 'yes, stored');
});

test('a vote that is meant for another directory of this node is refused, but raises the epoch', () => {
  const subject = new Subject();
  assert.equal(subject.vote({ voter: { ...me, directoryId: 'a replaced disk' } }), 'INVALID_VOTER_KEY');
  assert.equal(subject.vote({ voter: second }), 'INVALID_VOTER_KEY');
  assert.equal(subject.consensus.leadership.epoch, 6);
});

test('a second leader of the same epoch is refused', () => {
  const subject = new Subject();
  const begin = { kind: 'begin-epoch', leaderId: 2, epoch: 6, voter: me } as const;
  assert.deepEqual(subject.ask(begin), {
    response: { kind: 'begin-epoch', errorCode: 0, leaderId: 2, epoch: 6 },
    error: 'NONE',
    saved: true,
  });
  assert.equal(subject.ask({ ...begin, leaderId: 3 }).error, 'INVALID_REQUEST');
  assert.deepEqual([subject.consensus.role, subject.consensus.leadership.leaderId], ['follower', 2]);
});

test('a replica that does not lead answers fetches with the leader and epoch that it knows', () => {
  const subject = new Subject();
  const fetch = {
    kind: 'fetch',
    replica: third,
    epoch: 5,
    fetchOffset: 0,
    lastEpoch: 0,
    highWatermark: -1,
    maxBytes: 1000,
    maxWaitMs: 500,
  } as const;
  assert.equal(subject.ask(fetch).error, 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(subject.ask({ ...fetch, epoch: 4 }).error, 'FENCED_LEADER_EPOCH');
  assert.equal(subject.ask({ ...fetch, epoch: 6 }).error, 'UNKNOWN_LEADER_EPOCH');
  assert.equal(subject.ask({ ...fetch, fetchOffset: -1 }).error, 'INVALID_REQUEST');
  assert.equal(subject.ask({ ...fetch, lastEpoch: 6 }).error, 'INVALID_REQUEST');
  assert.equal(subject.ask({ ...fetch, maxWaitMs: -1 }).error, 'INVALID_REQUEST');
});

test('a fetch that waits is answered when the watermark rises, also if its sender is too old to ask for that', () => {
  for (const highWatermark of [-1, Infinity]) {
    const subject = new Subject([me]);
    subject.step({ kind: 'tick' });
    subject.log.append(6, 0);
    const end = { epoch: 6, fetchOffset: 3, lastEpoch: 6, highWatermark };
    const request = { kind: 'fetch', replica: second, ...end, maxBytes: 1000, maxWaitMs: 500 } as const;
    assert.deepEqual(subject.step({ kind: 'request', number: 1, request }), []);
    const [, response] = subject.step({ kind: 'synced', endOffset: 3 });
    assert.ok(response?.kind === 'answer' && response.response.kind === 'fetch');
    assert.equal(response.response.highWatermark, 3);
  }
});

test('a leader refuses parts of a snapshot that it does not have', () => {
  const subject = new Subject([me]);
  subject.step({ kind: 'tick' });
  subject.log.append(6, 0);
  subject.log.takeSnapshot(2, 0);
  const snapshot = { epoch: 4, endOffset: 2 };
  const fetch = { kind: 'fetch-snapshot', replica: second, epoch: 6, snapshot, position: 0, maxBytes: 10 } as const;
  const [response] = subject.step({ kind: 'request', number: 100, request: fetch });
  assert.equal(response?.kind, 'answer-with-snapshot');
  assert.equal(subject.ask({ ...fetch, snapshot: { epoch: 4, endOffset: 1 } }).error, 'SNAPSHOT_NOT_FOUND');
  assert.equal(subject.ask({ ...fetch, position: 1000 }).error, 'POSITION_OUT_OF_RANGE');
  assert.equal(subject.ask({ ...fetch, position: -1 }).error, 'POSITION_OUT_OF_RANGE');
  assert.equal(subject.ask({ ...fetch, epoch: 5 }).error, 'FENCED_LEADER_EPOCH');
});

test('a follower that needs a snapshot is behind, and fetches again if its leader has replaced it', () => {
  const subject = new Subject();
  subject.ask({ kind: 'begin-epoch', leaderId: 2, epoch: 6, voter: me });
  let effects = subject.step({ kind: 'synced', endOffset: 2 });
  const sent = (): Extract<QuorumEffect, { kind: 'send' }> =>
    effects.find((effect) => effect.kind === 'send') ?? assert.fail('nothing is sent');
  const respond = (response: QuorumResponse): void => {
    effects = subject.step({ kind: 'response', number: sent().number, from: 2, response });
  };
  const snapshot = { epoch: 5, endOffset: 100 };
  const known = { errorCode: ErrorCode.NONE, leaderId: 2, epoch: 6 };
  const rest = { highWatermark: 100, logStartOffset: 100, divergingEpoch: null, records: new Uint8Array(0) };
  respond({ kind: 'fetch', ...known, ...rest, highWatermark: 0, snapshot: null });
  assert.equal(subject.consensus.isCaughtUp, true);
  respond({ kind: 'fetch', ...known, ...rest, snapshot });
  assert.equal(subject.consensus.isCaughtUp, false);
  assert.equal(sent().request.kind, 'fetch-snapshot');
  const none = { snapshot, bytes: -1, position: 0, part: new Uint8Array(0) };
  respond({ kind: 'fetch-snapshot', ...known, ...none, errorCode: ErrorCode.SNAPSHOT_NOT_FOUND });
  assert.equal(subject.consensus.rejection, null);
  effects = subject.step({ kind: 'tick' }, quorumSettings.retryBackoffMs);
  assert.equal(sent().request.kind, 'fetch');
});

test('a follower whose fetches fail is behind once a sample shows a higher watermark', () => {
  const subject = new Subject();
  subject.ask({ kind: 'begin-epoch', leaderId: 2, epoch: 6, voter: me });
  let effects = subject.step({ kind: 'synced', endOffset: 2 });
  const sent = () => ({ from: 2, number: effects.find((effect) => effect.kind === 'send')!.number });
  const known = { errorCode: ErrorCode.NONE, leaderId: 2, epoch: 6 };
  const rest = { logStartOffset: 0, divergingEpoch: null, snapshot: null };
  const respond = (highWatermark: number, records: Uint8Array): void => {
    const response = { kind: 'fetch', ...known, ...rest, highWatermark, records } as const;
    effects = subject.step({ kind: 'response', ...sent(), response });
  };
  respond(2, new Uint8Array(0));
  subject.log.committedOffset = 2;
  for (const highWatermark of [2, 3]) {
    subject.step({ kind: 'no-response', ...sent(), isUnreachable: false });
    effects = subject.step({ kind: 'tick' }, subject.consensus.nextMs);
    respond(highWatermark, subject.log.read(1, 1));
    assert.deepEqual([subject.consensus.disagreement, subject.consensus.isCaughtUp], [null, highWatermark === 2]);
  }
});

test('a follower is current as of its fetch, however late it reads the response', () => {
  const subject = new Subject();
  subject.ask({ kind: 'begin-epoch', leaderId: 2, epoch: 6, voter: me });
  const { number } = subject.step({ kind: 'synced', endOffset: 2 }, 100).find((effect) => effect.kind === 'send')!;
  assert.equal(subject.consensus.currentMs, -Infinity);
  const known = { errorCode: ErrorCode.NONE, leaderId: 2, epoch: 6, highWatermark: 2 };
  const rest = { logStartOffset: 0, divergingEpoch: null, snapshot: null, records: new Uint8Array(0) };
  subject.step({ kind: 'response', from: 2, number, response: { kind: 'fetch', ...known, ...rest } }, 60_000);
  assert.equal(subject.consensus.currentMs, 100);
});

test('no replica asks for more than 8 MiB at once, or sends more', () => {
  const most = 8 * 1024 * 1024;
  const maxBytes = 0x7fff_ffff;
  const follower = new Subject(keys, { ...quorumSettings, fetchBytesMax: maxBytes, fetchSnapshotBytesMax: maxBytes });
  follower.step({ kind: 'tick' });
  const asked = follower.step({ kind: 'synced', endOffset: 2 }).find(({ kind }) => kind === 'send');
  assert.ok(asked?.kind === 'send' && asked.request.kind === 'fetch');
  assert.equal(asked.request.maxBytes, most);

  const leader = new Subject([me]);
  leader.step({ kind: 'tick' });
  leader.log.append(6, 0);
  leader.step({ kind: 'synced', endOffset: 3 });
  const end = { epoch: 6, fetchOffset: 2, lastEpoch: 4, highWatermark: -1 };
  const request = { kind: 'fetch', replica: second, ...end, maxBytes, maxWaitMs: 0 } as const;
  const sent = leader.step({ kind: 'request', number: 1, request }).find(({ kind }) => kind === 'answer-with-records');
  assert.ok(sent?.kind === 'answer-with-records');
  assert.equal(sent.maxBytes, most);
});

test('the time that a slow disk takes to store a vote does not count against the election', () => {
  const subject = new Subject();
  const { electionTimeoutMs, requestTimeoutMs } = quorumSettings;
  const granted = (effects: readonly QuorumEffect[], nowMs: number): readonly QuorumEffect[] => {
    const sent = effects.filter((effect) => effect.kind === 'send' && effect.request.kind === 'vote');
    const { number, to: from } = sent[0] as Extract<QuorumEffect, { kind: 'send' }>;
    const response = { kind: 'vote', errorCode: 0, leaderId: -1, epoch: subject.consensus.leadership.epoch } as const;
    return subject.step({ kind: 'response', number, from, response: { ...response, isGranted: true } }, nowMs);
  };
  const asked = subject.step({ kind: 'tick' }, electionTimeoutMs);
  assert.equal(subject.consensus.role, 'prospective');
  const candidacy = granted(asked, electionTimeoutMs + 1);
  assert.equal(subject.consensus.role, 'candidate');
  const storedMs = electionTimeoutMs + requestTimeoutMs - 10;
  subject.step({ kind: 'tick' }, storedMs);
  assert.equal(subject.consensus.role, 'candidate');
  granted(candidacy, storedMs + 1);
  assert.equal(subject.consensus.role, 'leader');
});
