import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { uuidOfWords } from '../../../src/base/uuid.ts';
import { SurveyTotals, type SurveyPage, type SurveyRequest } from '../../../src/coordinator/survey.ts';
import { stillHere } from '../../../src/http/lag/lag_part.ts';
import { OtherLeader, type Send } from '../../../src/http/lag/other_leader.ts';
import { OwnShards } from '../../../src/http/lag/own_shards.ts';
import type { ObservedNode } from '../../../src/http/observed_node.ts';
import { TopicImage } from '../../../src/metadata/topic_image.ts';
import { NO_MAILBOX, type Mailbox } from '../../../src/port/mailbox.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { FetchRequest } from '../../../src/protocol/schema/01_fetch.ts';
import type { ListOffsetsRequest } from '../../../src/protocol/schema/02_list_offsets.ts';
import { replicaState, type RowSnapshot } from '../../../src/shared-memory/partition_table.ts';
import { ManualClock } from '../manual_clock.ts';

const topicOf = (name: string, word: number): TopicImage =>
  new TopicImage(name, new Uint8Array(), uuidOfWords(1, 2, 3, word), new Int32Array(4), new Map());
const groupOf = (id: string, slot = 0) => ({
  id,
  type: 'classic',
  phase: 'Empty',
  members: 0,
  generation: 0,
  row: { slot, rowEpoch: 1 },
  topics: [],
});

test('another broker is asked in parts, and its silence is logged once', async () => {
  const topic = topicOf('t', 1);
  const partitions = Array.from({ length: 600 }, (_, index) => ({ topic, index }));
  const sizes: number[] = [];
  const lines: string[] = [];
  let isSilent = false;
  const respond = (body: ListOffsetsRequest | FetchRequest): object | string => {
    if (isSilent) return 'no response';
    sizes.push(body.topics[0]!.partitions.length);
    if ('maxWaitMs' in body) {
      const fetched = body.topics[0]!.partitions.map(({ partition: partitionIndex, fetchOffset: highWatermark }) => ({
        partitionIndex,
        highWatermark,
        errorCode: partitionIndex === 2 ? ErrorCode.OFFSET_OUT_OF_RANGE : 0,
      }));
      return { errorCode: 0, responses: [{ topicId: topic.id, partitions: fetched }] };
    }
    const listed = body.topics[0]!.partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      offset: 10 * partitionIndex,
      errorCode: partitionIndex === 1 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0,
    }));
    return { topics: [{ name: 't', partitions: listed }] };
  };
  const send = ((_api: unknown, body: FetchRequest) => Promise.resolve(respond(body))) as Send;
  const write = (message: string, fields?: object): void => void lines.push(`${message} ${JSON.stringify(fields)}`);
  const leader = new OtherLeader({ ownId: 1, leaderId: 2, send, log: { info: write, warn: write } });
  const ends = (await leader.ends(partitions)).map((known) => known?.highWatermark);
  deepEqual([...ends.slice(0, 4), ends[599]], [0, undefined, undefined, 30, 5990]);
  deepEqual(sizes, [250, 249, 250, 250, 100, 100]);
  isSilent = true;
  for (let round = 1; round < 9; round++) {
    deepEqual(new Set(await leader.ends(partitions)), new Set([null]));
    equal(lines.length, round < 4 ? 0 : 1);
  }
  isSilent = false;
  await leader.ends(partitions);
  match(lines.join('\n'), /^.* is not known.*"no response"}\n.* is known again .*$/);
});

test('a silent shard leaves out its groups and the sums, and its late page does not end the next survey', async () => {
  const timeouts = new Set<() => void>();
  const clock = {
    monotonicMs: () => 0,
    wallMs: () => 0,
    defer: () => {},
    schedule: (_ms: number, callback: () => void) => (
      timeouts.add(callback),
      { cancel: () => timeouts.delete(callback) }
    ),
  };
  const shards = [1, 2].map(() => {
    const asked: SurveyRequest[] = [];
    const receivers: ((page: SurveyPage) => void)[] = [];
    const mailbox: Mailbox = {
      isConnected: true,
      send: (_subject, request) => asked.push(request as SurveyRequest) > 0,
      receive: (_subject, receiver) => void receivers.push(receiver as (page: SurveyPage) => void),
    };
    const answer = (group: string, isLast: boolean): void => {
      const end = isLast ? { totals: new SurveyTotals(), space: 7 } : null;
      receivers[0]!({ id: asked.at(-1)!.id, groups: [groupOf(group)], shares: [], end });
    };
    return { mailbox, asked, answer };
  });
  const own = new OwnShards({} as ObservedNode, [NO_MAILBOX, ...shards.map(({ mailbox }) => mailbox)], clock);
  const [first, second] = [shards[0]!, shards[1]!];
  const partial = own.survey();
  first.answer('half', false);
  for (const timeout of timeouts) timeout();
  await setImmediate();
  first.answer('late', true);
  second.answer('b', true);
  deepEqual(await partial, { groups: [groupOf('b')], shares: [], totals: null });

  const whole = own.survey();
  first.answer('moved', true);
  await setImmediate();
  second.answer('moved', true);
  const { groups, totals } = await whole;
  deepEqual([groups.length, totals?.length, second.asked.at(-1)!.space, timeouts.size], [1, 2, 7, 0]);
});

test('a new leader here tells no ends until it knows which of its records are committed', async () => {
  const row = { state: replicaState.leader, leaderEpochStartOffset: 5, highWatermark: 4 };
  const node = {
    table: { snapshot: (_slot: number, into: RowSnapshot) => Boolean(Object.assign(into, row)) },
    columns: { read: (_slot: number, into: object) => Boolean(Object.assign(into, { isOf: () => true })) },
  } as unknown as ObservedNode;
  const own = new OwnShards(node, [], new ManualClock());
  const topic = Object.assign(topicOf('t', 1), { slotOf: () => 0 });
  const endOf = async () => (await own.ends([{ topic, index: 0 }]))[0]?.highWatermark;
  equal(await endOf(), undefined);
  row.highWatermark = 5;
  equal(await endOf(), 5);
});

test('a group disappears as soon as its coordinator has moved, and a topic as soon as it is deleted', () => {
  const [kept, deleted] = [topicOf('kept', 1), topicOf('deleted', 2)];
  const rows = [
    { state: replicaState.leader, rowEpoch: 1 },
    { state: replicaState.follower, rowEpoch: 1 },
    { state: replicaState.leader, rowEpoch: 2 },
  ];
  const node = {
    image: () => ({ topicById: (id: string) => (id === kept.id ? kept : undefined) }),
    table: { snapshot: (slot: number, into: RowSnapshot) => Boolean(Object.assign(into, rows[slot])) },
  } as unknown as ObservedNode;
  const topics = [kept, deleted].map((topic) => ({ topic, lags: [] }));
  const groups = rows.map((_, slot) => ({ ...groupOf(`g${slot}`, slot), topics }));
  deepEqual(stillHere(groups, node), [{ ...groups[0], topics: [topics[0]] }]);
});
