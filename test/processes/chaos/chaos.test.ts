/**
 * Clients use three nodes while faults strike. No acknowledged record may be lost, stored twice or out of order, and all
 * replicas must be equal afterwards. `MILLRACE_CHAOS=all` tests each kind of fault, and `npm run chaos` runs rounds of
 * random ones.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipOnKafka } from '../broker_process.ts';
import { hangLimitMs } from '../hang_limit.ts';
import { recordBatch } from '../record_batch.ts';
import { ErrorCode } from '../wire.ts';
import { WireClient } from '../wire_client.ts';
import { ChaosCluster, partitionsOf } from './chaos_cluster.ts';
import { faults, possibleFaults } from './faults.ts';
import { check, PATIENT, runRound } from './round.ts';
import { checkTransactions } from './transaction_checks.ts';

const limited = { timeout: 4 * hangLimitMs, skip: skipOnKafka };
const isComplete = process.env['MILLRACE_CHAOS'] === 'all';
const SHORT = ['kill', 'isolate'];
/** Isolates another node than the one that was killed, for longer than its session. */
const SEED = 4;
let cluster: ChaosCluster;

before(async () => {
  if (skipOnKafka === false) cluster = await ChaosCluster.start();
});

after(async () => {
  if (skipOnKafka === false) await cluster[Symbol.asyncDispose]();
});

test('clients lose nothing when a node is killed and another one is isolated', limited, async () => {
  const { findings, history, transactions, accepted, events } = await runRound(cluster, SEED, SHORT);
  assert.deepEqual(findings, [], events.join());
  assert.ok(history.sends.some(({ outcome }) => outcome === 'ok'));
  assert.ok(accepted > 0);

  // The checks themselves: without the reads of one record, they must miss this one and no other.
  const acknowledged = history.sends.filter(({ outcome }) => outcome === 'ok');
  const { value } = acknowledged[acknowledged.length >> 1]!;
  const without = history.reads.filter((read) => read.value !== value);
  history.reads.splice(0, Infinity, ...without);
  const lost = check(history).filter(({ rule }) => rule.startsWith('I1'));
  assert.deepEqual([...new Set(lost.map(({ detail }) => /^value (\d+) /.exec(detail)?.[1]))], [String(value)]);

  // The same for transactions: each of these mistakes of a broker must be found.
  const { attempts, read, readAgain, lastOffsets } = transactions;
  const rulesWith = (changes: Partial<typeof transactions>): string[] => [
    ...new Set(checkTransactions({ ...transactions, ...changes }).map(({ rule }) => rule)),
  ];
  const rulesAfter = (change: (values: number[], partition: number) => number[]): string[] =>
    rulesWith({ read: read.map(change), readAgain: readAgain.map(change), offsets: [], lastOffsets: new Map() });
  const committed = attempts.find(({ outcome }) => outcome === 'committed')!;
  const aborted = attempts.find(({ outcome }) => outcome === 'aborted')!;
  const others = (values: number[]): number[] => values.filter((one) => one !== committed.number);
  const [first] = committed.partitions;
  assert.deepEqual(rulesAfter(others), ['I7 a commit is lost']);
  assert.deepEqual(
    rulesAfter((values, at) => (at === first ? others(values) : values)),
    ['I7 a transaction is torn'],
  );
  assert.deepEqual(
    rulesAfter((values, at) => (at === first ? [...values, committed.number] : values)),
    ['I7 a transaction is torn'],
  );
  assert.deepEqual(
    rulesAfter((values, at) => (at === first ? [...values, aborted.number] : values)),
    ['I7 an aborted record is read'],
  );
  assert.deepEqual(rulesWith({ read: read.map(others) }), ['I7 two readers disagree']);
  assert.deepEqual(rulesWith({ offsets: [aborted.number] }), ['I7 an offset is committed without its records']);
  assert.deepEqual(rulesWith({ lastOffsets: new Map([...lastOffsets, [committed.writer, -1]]) }), [
    'I7 records are committed without their offset',
  ]);
});

test('no write fails and no group is lost while one node after the other is restarted', limited, async () => {
  const { findings, history, events } = await runRound(cluster, SEED + 1, ['rolling-restart']);
  assert.deepEqual(findings, [], events.join());
  const failed = history.sends.filter(({ producer, outcome }) => producer >= PATIENT && outcome !== 'ok');
  assert.deepEqual(failed, []);
});

test('while the disk of a leader is full, another node leads and accepts records', limited, async (context) => {
  const topic = 'full-leader';
  using admin = await WireClient.connect(cluster.nodes[0]!.port);
  await admin.askForTopic(topic, 1, {}, 3);
  const [partition] = await cluster.inSync(topic);
  const full = cluster.nodes[partition!.leader - 1]!;
  if (!full.hasOwnDisk) return context.skip('needs the right to mount');
  full.fillDisk();
  const refused = new Set<number>();
  let leader = full;
  for (; ; await sleep(50)) {
    using client = await WireClient.connect(leader.port);
    const { errorCode } = await client.produce(topic, 0, recordBatch(['record']));
    if (errorCode === ErrorCode.none && leader !== full) break;
    // The node has freed a block since the disk was filled, for example by replacing a checkpoint.
    if (errorCode === ErrorCode.none) full.fillDisk();
    refused.add(errorCode);
    const [present] = await partitionsOf(
      cluster.nodes.find((node) => node !== full)!,
      topic,
    );
    if (present!.leader > 0) leader = cluster.nodes[present!.leader - 1]!;
  }
  assert.ok(refused.has(ErrorCode.kafkaStorageError));
  full.emptyDisk();
  await cluster.inSync(topic);
});

if (isComplete) {
  const others = Object.entries(faults).filter(([kind]) => kind !== 'rolling-restart');
  for (const [at, [kind, { description }]] of others.entries()) {
    test(`clients lose nothing when ${description} (${kind})`, limited, async (context) => {
      if (!possibleFaults(cluster).includes(kind)) return context.skip('needs the right to mount');
      const { findings, events } = await runRound(cluster, 100 + at, [kind]);
      assert.deepEqual(findings, [], events.join());
    });
  }
}
