import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TRANSACTIONS_TOPIC } from '../../../src/metadata/topic_image.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode, errorName } from '../../../src/protocol/errors.ts';
import { LONG_NAMES_MAX } from '../../../src/protocol/long_names.ts';
import {
  addPartitionsToTxnRequest,
  addPartitionsToTxnResponse,
  type AddPartitionsToTxnRequest,
} from '../../../src/protocol/schema/24_add_partitions_to_txn.ts';
import { HERE, LinkedShard, type ReceivedQuestions } from './linked_shard.ts';

const UNAVAILABLE = ['COORDINATOR_NOT_AVAILABLE'];

/** Returns a list that gets the name of the result. Of two partitions, the first stores `b` and `d`, and the second `a` and `c`. */
function verify(shard: LinkedShard, transactionalId: string, addsPartitions = false): string[] {
  const results: string[] = [];
  const topics = [{ name: 't', partitions: [4] }];
  shard.links.verifier.verify(
    { transactionalId, producerId: 7n, producerEpoch: 0, addsPartitions, topics },
    (errorOf) => results.push(errorName(errorOf('t', 4))),
  );
  return results;
}

function responseTo({ transactions }: AddPartitionsToTxnRequest, partitionErrorCode = 0, partitionIndex = 4) {
  const topicResults = [{ name: 't', resultsByPartition: [{ partitionIndex, partitionErrorCode }] }];
  const resultsByTransaction = transactions.map(({ transactionalId }) => ({ transactionalId, topicResults }));
  return { throttleTimeMs: 0, errorCode: 0, resultsByTransaction };
}

function idsOf(requests: readonly ReceivedQuestions[]): string[] {
  return requests
    .map(({ body }) => body.transactions.map(({ transactionalId }) => transactionalId).join(''))
    .toSorted();
}

function remote(): { shard: LinkedShard; questions: ReceivedQuestions[] } {
  const shard = new LinkedShard();
  const { questions } = shard.broker(2);
  shard.topic(TRANSACTIONS_TOPIC, [2, 2]);
  return { shard, questions };
}

test('a coordinator on this node is asked by a call, for a bounded time', () => {
  const shard = new LinkedShard();
  assert.deepEqual(verify(shard, 'a'), UNAVAILABLE);
  shard.topic(TRANSACTIONS_TOPIC, [HERE, HERE]);
  shard.coordinate = (call) => {
    const response = responseTo(codecOf(addPartitionsToTxnRequest).decode(call.body, 5)!, ErrorCode.PRODUCER_FENCED);
    if (call.slot === 1) call.answer((writer) => codecOf(addPartitionsToTxnResponse).encode(writer, 5, response));
  };
  const [answered, unanswered] = [verify(shard, 'a'), verify(shard, 'b')];
  shard.pass(2);
  assert.deepEqual([answered, unanswered], [['PRODUCER_FENCED'], []]);
  shard.pass(5010);
  assert.deepEqual(unanswered, UNAVAILABLE);
});

test('a turn passes on the answers for a few hundred partitions, in order, and the next turns the rest', () => {
  const { shard } = remote();
  const topics = [{ name: 't', partitions: Array.from({ length: 100 }, (_, partition) => partition) }];
  const answered: string[] = [];
  for (const transactionalId of 'abcdefgh') {
    const verification = { transactionalId, producerId: 7n, producerEpoch: 0, addsPartitions: true, topics };
    shard.links.verifier.verify(verification, () => answered.push(transactionalId));
  }
  shard.links.answerWaiting();
  shard.links.takeAnswers(0);
  assert.equal(answered.join(''), 'abcd');
  shard.pass(1);
  assert.equal(answered.join(''), 'abcdefgh');
});

test('a turn passes on the answers for ten small transactions', () => {
  const { shard } = remote();
  const results = Array.from('abcdefghijkl', (id) => verify(shard, id));
  shard.links.answerWaiting();
  shard.links.takeAnswers(0);
  assert.equal(results.flat().length, 10);
  shard.pass(1);
  assert.equal(results.flat().length, 12);
});

test('the questions of a turn share a request, with each transactional id once', () => {
  const { shard, questions } = remote();
  const results = [verify(shard, 'a'), verify(shard, 'a'), verify(shard, 'b', true)];
  shard.pass(50);
  assert.deepEqual(idsOf(questions), ['a', 'ab']);
  const shared = questions.find(({ body }) => body.transactions.length === 2)!;
  assert.deepEqual(
    shared.body.transactions.map(({ verifyOnly }) => verifyOnly),
    [true, false],
  );
  for (const one of questions) one.respond(responseTo(one.body, one === shared ? 0 : ErrorCode.TRANSACTION_ABORTABLE));
  shard.pass(50);
  assert.deepEqual(results, [['NONE'], ['TRANSACTION_ABORTABLE'], ['NONE']]);
  assert.equal(shard.links.nextMs(), Infinity);
});

test('what a response leaves out or rejects as a whole is not verified', () => {
  const { shard, questions } = remote();
  const errorsAfter = (change: (response: ReturnType<typeof responseTo>) => object): string[] => {
    const results = verify(shard, 'a');
    shard.pass(50);
    const response = responseTo(questions.at(-1)!.body);
    questions.at(-1)!.respond({ ...response, ...change(response) });
    shard.pass(50);
    return results;
  };
  assert.deepEqual(
    errorsAfter(() => ({ resultsByTransaction: [] })),
    UNAVAILABLE,
  );
  assert.deepEqual(
    errorsAfter(() => responseTo(questions[0]!.body, 0, 5)),
    UNAVAILABLE,
  );
  assert.deepEqual(
    errorsAfter(() => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED })),
    ['INVALID_TXN_STATE'],
  );
});

test('a coordinator that hangs delays the others once, by half a second', () => {
  const { shard, questions } = remote();
  const [hanging, beside] = [verify(shard, 'a'), verify(shard, 'b')];
  shard.pass(550);
  assert.deepEqual(idsOf(questions), ['a', 'ab', 'b']);
  const apart = questions.find((one) => idsOf([one])[0] === 'b')!;
  apart.respond(responseTo(apart.body));
  shard.pass(50);
  assert.deepEqual([hanging, beside], [[], ['NONE']]);
  for (const id of 'cbd') verify(shard, id);
  shard.pass(50);
  assert.deepEqual(idsOf(questions.slice(3)), ['bd']);
  questions[0]!.respond(responseTo(questions[0]!.body));
  shard.pass(50);
  assert.deepEqual([hanging, beside], [['NONE'], ['NONE']]);
});

test('the questions for a broker whose partitions are all slow still share requests', () => {
  const shard = new LinkedShard();
  const { questions } = shard.broker(2);
  shard.topic(TRANSACTIONS_TOPIC, new Array<number>(10).fill(2));
  for (const id of 'abcdefghij') verify(shard, id);
  shard.pass(600);
  assert.deepEqual(idsOf(questions.slice(1)), ['a', 'b', 'c', 'defghij']);
});

test('a request to a former coordinator neither delays the next one nor counts as a stall', () => {
  const { shard } = remote();
  const next = shard.broker(3);
  for (let second = 0; second < 9; second++) {
    verify(shard, 'a');
    shard.pass(1000);
  }
  shard.elect(TRANSACTIONS_TOPIC, 1, 3);
  const results = verify(shard, 'a');
  shard.pass(50);
  next.questions[0]!.respond(responseTo(next.questions[0]!.body));
  shard.pass(20_000);
  assert.deepEqual([results, shard.warnings], [['NONE'], []]);
});

test('a question ends when its coordinator moves or the node stops', () => {
  const { shard } = remote();
  const [moved, stopped] = [verify(shard, 'a'), verify(shard, 'b')];
  shard.pass(50);
  shard.elect(TRANSACTIONS_TOPIC, 1, 3);
  shard.pass(2);
  assert.deepEqual([moved, stopped], [UNAVAILABLE, []]);
  shard.links.answerWaiting();
  shard.pass(2);
  assert.deepEqual([stopped, verify(shard, 'b')], [UNAVAILABLE, UNAVAILABLE]);
});

test('a broker that cannot be asked is a stall while clients try, and is logged once', () => {
  const shard = new LinkedShard();
  shard.broker(2).node.close();
  shard.topic(TRANSACTIONS_TOPIC, [2]);
  for (let attempt = 0; attempt < 10; attempt++) {
    const results = verify(shard, 'a');
    shard.pass(1000);
    assert.deepEqual(results, UNAVAILABLE);
  }
  assert.deepEqual([shard.warnings.length, shard.stalls.lasting.length], [1, 1]);
  assert.match(shard.warnings[0]!, /check that it runs, /);
  shard.pass(31_000);
  assert.deepEqual(shard.stalls.lasting, []);
});

test('no id makes a request that the coordinator would refuse as a whole', () => {
  const { shard, questions } = remote();
  assert.deepEqual(verify(shard, '\ufffd'.repeat(11_000)), ['INVALID_PRODUCER_ID_MAPPING']);
  for (let at = 0; at <= LONG_NAMES_MAX; at++) verify(shard, `${at}${'€'.repeat(1400)}`);
  shard.pass(100);
  const counts = questions.map(({ body }) => body.transactions.length);
  assert.ok(counts.length > 0 && counts.every((count) => count <= LONG_NAMES_MAX), counts.join());
});

test('a request without a response closes the idle connections to its broker too', () => {
  const shard = new LinkedShard();
  const { questions, node } = shard.broker(2);
  shard.topic(TRANSACTIONS_TOPIC, [2, 2]);
  for (const id of 'ab') {
    verify(shard, id);
    shard.pass(50);
  }
  questions[1]!.respond(responseTo(questions[1]!.body));
  shard.pass(11_000);
  assert.equal(node.closed, 2);
});
