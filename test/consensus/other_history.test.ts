/** A follower with real files, whose leader has the same cluster id but may have another history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FetchRequest, FetchResponse, VoteRequest } from '../../src/consensus/messages.ts';
import { compareEnd } from '../../src/consensus/log_comparison.ts';
import { RECOVERY_EPOCHS } from '../../src/consensus/other_history.ts';
import type { QuorumLog } from '../../src/metadata/quorum_log.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { answerOf, QuorumNode } from '../control/quorum_node.ts';
import { LogMachine } from '../log/log_machine.ts';
import { appendTopics, lead, read, voterOf } from '../metadata/quorum_log_fixture.ts';

const NOTHING = { logStartOffset: 0, divergingEpoch: null, snapshot: null, records: new Uint8Array(0) };

/** Returns the log of a leader with so many topics. Logs with another `firstTopic` have the same offsets and epochs. */
function history(epoch: number, topics: number, firstTopic = 0): QuorumLog {
  const log = lead(new LogMachine(2), epoch);
  appendTopics(log, epoch, firstTopic, firstTopic + topics);
  return log;
}

/** Lets node 2 lead with this log, and answer some fetches of `node`. */
function serve(node: QuorumNode, log: QuorumLog, epoch: number, change: Partial<FetchResponse> = {}): void {
  node.ask({ kind: 'begin-epoch', leaderId: 2, epoch, voter: voterOf(1) });
  for (let fetches = 0; fetches < 4; fetches++) {
    const { request, answered } = node.take('fetch');
    const difference = compareEnd(log, { epoch: request.lastEpoch, endOffset: request.fetchOffset });
    const records = difference.divergingEpoch === null ? read(log, request.fetchOffset) : NOTHING.records;
    const known = { errorCode: ErrorCode.NONE, leaderId: 2, epoch, highWatermark: log.endOffset };
    answered(answerOf({ kind: 'fetch', ...known, ...NOTHING, ...difference, records, ...change }));
  }
}

/** Returns a node that has followed `log`, and has been started again since. */
function restartedFollower(log: QuorumLog, highWatermark = log.endOffset): QuorumNode {
  const machine = new LogMachine(1);
  const node = new QuorumNode(machine);
  serve(node, log, log.lastEpoch, { highWatermark });
  assert.equal(node.files.endOffset, log.endOffset);
  machine.restart();
  return new QuorumNode(machine);
}

for (const [what, other, epoch, why] of [
  ['is shorter in the same epoch', () => history(5, 1), 5, /lacks the committed record/],
  ['has only a later epoch', () => history(9, 6), 9, /lacks the committed record/],
  ['is longer, with the same offsets and epochs', () => history(5, 6, 10), 5, /another record/],
] as const) {
  test(`I10, I13: a node that was restarted keeps its log, and applies nothing, if that of the leader ${what}`, () => {
    const own = history(5, 3);
    const node = restartedFollower(own);
    serve(node, other(), epoch);
    assert.deepEqual(read(node.files, 0), read(own, 0));
    assert.equal(node.consensus.leadership.highWatermark, -1);
    assert.equal(node.consensus.disagreement?.kind, 'differs');
    assert.match(node.consensus.disagreement.why, why);
  });
}

test('a node follows again when the leader with its own history is back', () => {
  const own = history(5, 3);
  const node = restartedFollower(own);
  serve(node, history(5, 1), 5);
  appendTopics(own, 6, 3, 4);
  serve(node, own, 6);
  assert.equal(node.consensus.disagreement, null);
  assert.equal(node.consensus.leadership.highWatermark, own.endOffset);
});

test('a running node compares the histories again after its connection has broken', () => {
  const own = history(5, 3);
  const node = new QuorumNode(new LogMachine(1));
  serve(node, own, 5);
  node.take('fetch').answered({ response: null, isUnreachable: false, why: 'reset' });
  serve(node, history(5, 6, 10), 5);
  assert.equal(node.files.endOffset, own.endOffset);
});

test('a node that knows of no committed record does not cut records of the epoch of its leader', () => {
  const own = history(5, 3);
  const node = restartedFollower(own, -1);
  serve(node, history(5, 1), 5);
  assert.equal(node.files.endOffset, own.endOffset);
  assert.match(node.consensus.disagreement!.why, /its own epoch/);
});

test('a snapshot does not replace committed records that are newer', () => {
  const own = history(5, 3);
  for (const snapshot of [
    { epoch: 7, endOffset: 5 },
    { epoch: 4, endOffset: 500 },
  ]) {
    const node = restartedFollower(own);
    serve(node, own, 7, { snapshot, records: NOTHING.records });
    assert.match(node.consensus.disagreement!.why, /snapshot/);
  }
});

test('after a recovery, a node keeps even records that it does not know to be committed, and stands for no election', () => {
  const epoch = 5 + RECOVERY_EPOCHS;
  const recovered = history(5, 1);
  const node = restartedFollower(history(5, 3), recovered.endOffset);
  const { endOffset } = node.files;
  appendTopics(recovered, epoch, 20, 21);
  serve(node, recovered, epoch);
  assert.equal(node.consensus.disagreement?.kind, 'superseded');
  node.runUntil(() => node.consensus.role !== 'follower', 'it gives up the leader');
  assert.equal(node.consensus.role, 'unattached');
  assert.equal(node.files.endOffset, endOffset);
});

test('I17: a pre-vote counts even if its voter knows another leader of the same epoch', () => {
  const node = restartedFollower(history(5, 3));
  serve(node, history(5, 1), 5);
  const known = { errorCode: ErrorCode.NONE, leaderId: 3, epoch: 5 };
  node.take('vote', 3).answered(answerOf({ kind: 'vote', ...known, isGranted: true }));
  assert.equal(node.consensus.role, 'candidate');
});

const OBSERVER = { self: voterOf(4) };

function observerOf(log: QuorumLog | null): { node: QuorumNode; vote: (change: Partial<VoteRequest>) => boolean } {
  const machine = new LogMachine(1);
  const node = new QuorumNode(machine, OBSERVER);
  if (log !== null) serve(node, log, log.lastEpoch);
  const vote = (change: Partial<VoteRequest>): boolean => {
    const usual = { candidate: voterOf(3), epoch: 6, voter: null, lastEpoch: 5, endOffset: 100, isPreVote: false };
    const responses = node.ask({ kind: 'vote', ...usual, ...change });
    node.runUntil(() => responses.length > 0, 'the response');
    return responses[0]?.kind === 'vote' && responses[0].isGranted;
  };
  return { node, vote };
}

test('an observer stays with its leader during an election in which it has not voted', () => {
  const { node, vote } = observerOf(history(5, 3));
  assert.equal(vote({ endOffset: 1 }), false);
  assert.equal(vote({ isPreVote: true }), false);
  assert.deepEqual([node.consensus.leadership.epoch, node.consensus.leadership.leaderId], [5, 2]);
});

test('an observer without a log refuses the pre-vote too, so that no candidate raises the epoch in vain', () => {
  const { vote } = observerOf(null);
  assert.deepEqual([vote({ isPreVote: true }), vote({})], [false, false]);
});

test('an observer that only hears of an election stays in its epoch, so that it can return to its leader', () => {
  const log = history(5, 3);
  const { node } = observerOf(log);
  const election = { errorCode: ErrorCode.FENCED_LEADER_EPOCH, leaderId: -1, epoch: 6, highWatermark: -1 };
  node.take('fetch').answered(answerOf({ kind: 'fetch', ...election, ...NOTHING }));
  assert.deepEqual([node.consensus.role, node.consensus.leadership.epoch], ['unattached', 5]);
  serve(node, log, 5);
  assert.equal(node.consensus.leadership.leaderId, 2);
});

test('I11: an observer that has voted never returns to an earlier epoch, so it cannot vote twice', () => {
  const { node, vote } = observerOf(history(5, 3));
  node.sent.length = 0;
  assert.equal(vote({}), true);
  vote({ epoch: 7, lastEpoch: 0, endOffset: 0 });
  node.runUntil(() => node.sent.length > 0, 'it asks for the leader');
  const known = { errorCode: ErrorCode.UNKNOWN_LEADER_EPOCH, leaderId: 2, epoch: 5, highWatermark: -1 };
  for (const { answered } of node.sent.splice(0)) answered(answerOf({ kind: 'fetch', ...known, ...NOTHING }));
  assert.equal(node.consensus.leadership.epoch, 6);
  assert.equal(vote({ candidate: voterOf(2) }), false);
});

test('I17: a leader begins an election for a replica of its own history that is in a later epoch', () => {
  const node = new QuorumNode(new LogMachine(1));
  node.lead();
  const { epoch } = node.consensus.leadership;
  const usual = { replica: voterOf(4), epoch: epoch + 3, highWatermark: -1, maxBytes: 1, maxWaitMs: 0 };
  const fetch = (end: Pick<FetchRequest, 'fetchOffset' | 'lastEpoch'>): unknown =>
    node.ask({ kind: 'fetch', ...usual, ...end });
  fetch({ fetchOffset: 50, lastEpoch: epoch + 2 });
  assert.equal(node.consensus.role, 'leader');
  fetch({ fetchOffset: node.files.endOffset, lastEpoch: epoch });
  assert.equal(node.take('vote').request.epoch, epoch + 3);
});
