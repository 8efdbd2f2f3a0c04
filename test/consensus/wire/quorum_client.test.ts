import assert from 'node:assert/strict';
import { test } from 'node:test';

import { ZERO_UUID, uuidOfWords } from '../../../src/base/uuid.ts';
import type { VoteRequest } from '../../../src/consensus/messages.ts';
import { QuorumClient, type QuorumFailure, type QuorumOutcome } from '../../../src/consensus/wire/quorum_client.ts';
import type { QuorumGroup } from '../../../src/consensus/wire/translation.ts';
import type { PeerFailure } from '../../../src/client/peer_request.ts';
import type { Peers } from '../../../src/client/peers.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { VoteResponse } from '../../../src/protocol/schema/52_vote.ts';

const group: QuorumGroup = { topicName: '__cluster_metadata', topicId: uuidOfWords(0, 0, 0, 1), partition: 0 };

interface Sent {
  readonly to: number;
  readonly minVersion: number;
}

/** Asks node 2 for a vote. `outcome` is what `Peers` reports, after the outcomes of `earlier` requests. */
function ask(
  outcome: Partial<VoteResponse> | PeerFailure,
  isPreVote = false,
  earlier: readonly (Partial<VoteResponse> | PeerFailure)[] = [],
): {
  readonly sent: Sent;
  readonly answer: QuorumOutcome;
  readonly problem: QuorumFailure | null;
  readonly isRefused: boolean;
  readonly epoch: number | null;
  readonly hidden: string | null;
} {
  let sent: Sent | undefined;
  let answer: QuorumOutcome | undefined;
  const outcomes = [...earlier, outcome];
  const peers = {
    send(to: number, { minVersion }: Sent, _body: unknown, answered: (outcome: object) => void): void {
      sent = { to, minVersion };
      const next = outcomes.shift()!;
      const response = { errorCode: 0, topics: [], nodeEndpoints: [], ...next };
      answered('failure' in next ? next : { response, version: 2 });
    },
  };
  const client = new QuorumClient(peers as unknown as Peers, 'cluster', () => []);
  const request: VoteRequest = {
    kind: 'vote',
    candidate: { id: 1, directoryId: ZERO_UUID },
    epoch: 5,
    voter: { id: 2, directoryId: ZERO_UUID },
    lastEpoch: 4,
    endOffset: 100,
    isPreVote,
  };
  while (outcomes.length > 0) client.send(2, group, request, (given) => (answer = given));
  return {
    sent: sent!,
    answer: answer!,
    problem: client.problemOf(2),
    epoch: client.epochOf(2),
    hidden: client.whyHidden(2),
    isRefused: client.isRefusedBy(2),
  };
}

const partition = { partitionIndex: 0, errorCode: 0, leaderId: 3, leaderEpoch: 6, voteGranted: false };
const topics = [{ topicName: group.topicName, partitions: [partition] }];

test('a response comes with the address of the leader that it names', () => {
  const response = { kind: 'vote', errorCode: ErrorCode.NONE, leaderId: 3, epoch: 6, isGranted: false };
  const leader = { nodeId: 3, host: 'c', port: 30 };
  const other = { nodeId: 4, host: 'd', port: 40 };
  assert.deepEqual(ask({ topics, nodeEndpoints: [other, leader] }).answer, { response, leader });
  assert.deepEqual(ask({ topics, nodeEndpoints: [other] }).answer, { response, leader: null });
});

test('a refusal of the whole request and a response about another partition are no responses', () => {
  assert.deepEqual(ask({ errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID }).answer, {
    response: null,
    isUnreachable: false,
    why: 'INCONSISTENT_CLUSTER_ID',
  });
  const others = [{ topicName: group.topicName, partitions: [{ ...partition, partitionIndex: 1 }] }];
  for (const wrong of [[], others, [...topics, ...topics]]) {
    assert.deepEqual(ask({ topics: wrong }).answer, {
      response: null,
      isUnreachable: false,
      why: 'a response about another partition',
    });
  }
});

test('an unreachable node is told apart from a slow one', () => {
  const answerTo = (failure: PeerFailure['failure']): QuorumOutcome => ask({ failure, why: 'x' }).answer;
  assert.deepEqual(answerTo('unreachable'), { response: null, isUnreachable: true, why: 'x' });
  assert.deepEqual(answerTo('timed-out'), { response: null, isUnreachable: false, why: 'x' });
});

test('a denial and a connection that cannot be secured are told apart from silence', () => {
  assert.equal(ask({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }).isRefused, true);
  assert.equal(ask({ failure: 'refused', why: 'x', cause: 'unsecured' }).isRefused, true);
  assert.equal(ask({ failure: 'unreachable', why: 'x', closedAfterHandshake: true }).isRefused, true);
  assert.equal(ask({ failure: 'timed-out', why: 'x', awaitedCredentials: true }).isRefused, true);
  assert.equal(ask({ failure: 'unreachable', why: 'x' }).isRefused, false);
});

test('a node that could not be asked for lack of a token does not count as one without an epoch', () => {
  assert.equal(ask({ failure: 'timed-out', why: 'x' }).epoch, -1);
  assert.equal(ask({ failure: 'timed-out', why: 'x', awaitedCredentials: true }).epoch, null);
});

test('a node that refuses TLS or a login may have an epoch, unless it may only lack the users of SCRAM', () => {
  const refusal = { failure: 'refused', why: 'x', cause: 'unsecured' } as const;
  assert.equal(ask(refusal).epoch, null);
  assert.equal(ask({ failure: 'unreachable', why: 'x', closedAfterHandshake: true }).epoch, null);
  assert.equal(ask({ ...refusal, failedMechanism: 'PLAIN' }).epoch, null);
  assert.equal(ask({ ...refusal, failedMechanism: 'SCRAM-SHA-512' }).epoch, -1);
});

test('a node that has refused a login may still have an epoch while it restarts', () => {
  const refusal = { failure: 'refused', why: 'x', cause: 'unsecured' } as const;
  assert.equal(ask({ failure: 'unreachable', why: 'ECONNREFUSED' }, false, [refusal]).epoch, null);
  assert.equal(ask({ failure: 'timed-out', why: 'x' }, false, [refusal]).epoch, null);
  assert.equal(ask({ ...refusal, failedMechanism: 'SCRAM-SHA-512' }, false, [refusal]).epoch, -1);
  assert.equal(ask({ topics }, false, [refusal]).epoch, 6);
});

test('a refusal also counts after silence, but does not undo an epoch', () => {
  const refusal = { failure: 'refused', why: 'x', cause: 'unsecured' } as const;
  const silence = { failure: 'unreachable', why: 'ECONNREFUSED' } as const;
  const { epoch, hidden } = ask(silence, false, [silence, refusal]);
  assert.deepEqual([epoch, hidden], [null, 'x']);
  const known = ask(refusal, false, [{ topics }]);
  assert.deepEqual([known.epoch, known.hidden], [6, null]);
});

test('the client remembers why a node does not answer', () => {
  assert.equal(ask({ errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID }).problem?.why, 'INCONSISTENT_CLUSTER_ID');
  assert.equal(ask({ failure: 'unreachable', why: 'ECONNREFUSED' }).problem?.why, 'ECONNREFUSED');
  assert.equal(ask({ topics }).problem, null);
});

test('a connection that the node has ended is told apart from one that it never accepted', () => {
  assert.equal(ask({ failure: 'unreachable', why: 'x', cause: 'closed' }).problem?.isClosed, true);
  assert.equal(ask({ failure: 'unreachable', why: 'ECONNRESET' }).problem?.isClosed, true);
  assert.equal(ask({ failure: 'unreachable', why: 'ECONNREFUSED' }).problem?.isClosed, undefined);
});

test('a request that is abandoned with the last reason keeps its details', () => {
  const unsupported = { failure: 'unsupported', why: 'x' } as const;
  assert.equal(ask({ failure: 'unreachable', why: 'x' }, false, [unsupported]).problem?.isUnsupported, true);
  assert.equal(ask({ failure: 'unreachable', why: 'y' }, false, [unsupported]).problem?.isUnsupported, undefined);
});

test('a voter that does not know pre-votes says so, and can be asked for its vote', () => {
  const failure = { failure: 'unsupported', why: 'x', servesOtherVersions: true } as const;
  const { sent, answer } = ask(failure, true);
  assert.deepEqual(sent, { to: 2, minVersion: 2 });
  assert.equal(answer.response?.errorCode, ErrorCode.UNSUPPORTED_VERSION);
  const vote = ask(failure);
  assert.equal(vote.sent.minVersion, 0);
  assert.deepEqual(vote.answer, { response: null, isUnreachable: false, isUnsupported: true, why: 'x' });
});

test('a node that serves no Vote at all is not taken for a voter without pre-votes', () => {
  const { answer } = ask({ failure: 'unsupported', why: 'x' }, true);
  assert.deepEqual(answer, { response: null, isUnreachable: false, isUnsupported: true, why: 'x' });
});
