import assert from 'node:assert/strict';
import { ANONYMOUS } from '../../src/security/session.ts';
import { dispatchTo } from '../calls/partial_dispatch.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { uuidOfWords } from '../../src/base/uuid.ts';
import { clientCall, type ReceivedCall } from '../../src/calls/call_header.ts';
import { Call } from '../../src/calls/table.ts';
import type { GroupConfig } from '../../src/config/node_config.ts';
import { Coordinators } from '../../src/coordinator/coordinators.ts';
import { groupKind } from '../../src/coordinator/group/group_kind.ts';
import type { NamedTopic } from '../../src/coordinator/group/topic_names.ts';
import { OFFSETS_TOPIC } from '../../src/metadata/topic_image.ts';
import type { Verification } from '../../src/partition/transaction_verifier.ts';
import { patterns } from '../../src/platform/patterns.ts';
import type { LogFields } from '../../src/port/log.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../src/protocol/schema/08_offset_commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../src/protocol/schema/09_offset_fetch.ts';
import { joinGroupRequest, joinGroupResponse } from '../../src/protocol/schema/11_join_group.ts';
import { heartbeatRequest, heartbeatResponse } from '../../src/protocol/schema/12_heartbeat.ts';
import { leaveGroupRequest, leaveGroupResponse } from '../../src/protocol/schema/13_leave_group.ts';
import { syncGroupRequest, syncGroupResponse } from '../../src/protocol/schema/14_sync_group.ts';
import { describeGroupsRequest, describeGroupsResponse } from '../../src/protocol/schema/15_describe_groups.ts';
import { listGroupsRequest, listGroupsResponse } from '../../src/protocol/schema/16_list_groups.ts';
import { txnOffsetCommitRequest, txnOffsetCommitResponse } from '../../src/protocol/schema/28_txn_offset_commit.ts';
import { deleteGroupsRequest, deleteGroupsResponse } from '../../src/protocol/schema/42_delete_groups.ts';
import { offsetDeleteRequest, offsetDeleteResponse } from '../../src/protocol/schema/47_offset_delete.ts';
import type { Decoded, Encodable, Fields, Message } from '../../src/protocol/schema_language.ts';
import { resolveNode } from '../config/sources.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { FakeCluster, NO_SHARE_STATES } from './fake_cluster.ts';
import { FakeLog } from './fake_log.ts';
import { GROUP, TOPIC } from './stored_records.ts';
import { Surveyor } from './surveyor.ts';

/** A call to the coordinator. `answer` is null until it has been answered. */
export interface Asked<R> {
  answer: R | null;
  rejected: boolean;
}

type Request<Q extends Fields> = Encodable<Message<Q>>;

export { GROUP, TOPIC };
const SLOT = 3;
const ROW_EPOCH = 8;
const START_MS = 1_000_000;
const START_WALL_MS = 1_700_000_000_000;

/** Consumer groups of one partition of `__consumer_offsets`, with a clock and a log that the test controls. */
export class GroupMachine {
  readonly log: FakeLog;
  readonly topics = new Map<string, NamedTopic>();
  readonly cluster = new FakeCluster(this.topics);
  /** Lines that the coordinator has written to the log for administrators. */
  readonly lines: { readonly level: string; readonly message: string; readonly fields: LogFields }[] = [];
  /** If true, appends wait until the test settles them. */
  holdsAppends = false;
  /** The stalls that last, by key. */
  readonly stalls = new Map<string, { readonly message: string; readonly fields: LogFields }>();
  /** The questions to the transaction coordinator, and its answer. If that is null, the test answers. */
  readonly verifications: { readonly verification: Verification; answer(errorCode: ErrorCode): void }[] = [];
  verdict: ErrorCode | null = ErrorCode.NONE;
  isMetadataCurrent = true;
  hasRetention = false;
  /** Who sends the next requests. */
  principal: string = ANONYMOUS;
  nowMs: number;
  readonly surveyor = new Surveyor();
  readonly #coordinators: Coordinators;
  #random = 0;

  constructor(
    config: Partial<GroupConfig> = {},
    log = new FakeLog(),
    nowMs = START_MS,
    topics: Iterable<NamedTopic> = [{ name: TOPIC, id: uuidOfWords(1, 2, 3, 4), partitionCount: 4 }],
  ) {
    this.log = log;
    this.nowMs = nowMs;
    for (const topic of topics) this.topics.set(topic.name, topic);
    const write =
      (level: string) =>
      (message: string, fields: LogFields = {}) =>
        this.lines.push({ level, message, fields });
    const ports = {
      clock: {
        monotonicMs: () => this.nowMs,
        wallMs: () => this.wallMs,
        schedule: () => assert.fail('coordinators set no timers'),
        defer: () => assert.fail('coordinators defer nothing'),
      },
      kernels: simKernels,
      log: { info: write('info'), warn: write('warn'), error: write('error') },
    };
    const groups = groupKind({
      ...ports,
      entropy: { fill: (bytes) => bytes.fill(++this.#random), uint32: () => ++this.#random },
      topics: {
        byName: (name) => this.topics.get(name),
        byId: (id) => [...this.topics.values()].find((topic) => topic.id === id),
      },
      cluster: this.cluster,
      creator: this.cluster,
      shareStates: NO_SHARE_STATES,
      patterns,
      verifier: {
        verify: (verification, done) => {
          const answer = (errorCode: ErrorCode): void => done(() => errorCode);
          this.verifications.push({ verification, answer });
          if (this.verdict !== null) answer(this.verdict);
        },
      },
      config: { ...resolveNode('').groups, initialDelayMs: 0, ...config },
    });
    this.#coordinators = new Coordinators({
      ...ports,
      kinds: [groups],
      stalls: {
        report: (key, message, fields: LogFields) => this.stalls.set(key, { message, fields }),
        clear: (key) => this.stalls.delete(key),
      },
      isMetadataCurrent: () => this.isMetadataCurrent,
      loading: log.tools,
      wake: () => {},
    });
    this.surveyor.listenTo(this.#coordinators);
    this.lead();
  }

  get wallMs(): number {
    return START_WALL_MS + this.nowMs - START_MS;
  }

  /** Begins to lead the partition, and loads it. */
  lead(): void {
    const hasRetention = (): boolean => this.hasRetention;
    this.#coordinators.lead({
      topic: OFFSETS_TOPIC,
      slot: SLOT,
      rowEpoch: ROW_EPOCH,
      partition: 0,
      leader: this.log,
      hasRetention,
    });
    this.log.read();
    this.turn();
  }

  resign(): void {
    this.#coordinators.resign(SLOT);
  }

  /** Ends the transaction of a producer. The answer is the error code. */
  writeMarker(producerId: number, isCommit: boolean): Asked<number> {
    const asked: Asked<number> = { answer: null, rejected: false };
    const marker = {
      producerId: BigInt(producerId),
      producerEpoch: 0,
      coordinatorEpoch: 0,
      isCommit,
      transactionVersion: 0,
    };
    this.#coordinators.writeMarker(SLOT, ROW_EPOCH, marker, (errorCode) => (asked.answer = errorCode));
    this.turn();
    return asked;
  }

  configured(): void {
    this.#coordinators.configured();
  }

  /** The messages of all stalls, one a line. */
  get stalled(): string {
    return [...this.stalls.values()].map(({ message }) => message).join('\n');
  }

  answerWaiting(): void {
    this.#coordinators.answerWaiting();
  }

  /** Another broker process that continues with what this one has committed. */
  restarted(config: Partial<GroupConfig> = {}, afterMs = 0): GroupMachine {
    return new GroupMachine(config, this.log, this.nowMs + afterMs, this.topics.values());
  }

  addTopic(name: string, partitionCount = 4): NamedTopic {
    const topic = { name, id: uuidOfWords(5, 6, 7, ++this.#random), partitionCount };
    this.topics.set(name, topic);
    this.cluster.changed();
    return topic;
  }

  deleteTopics(...names: readonly string[]): void {
    for (const name of names) this.topics.delete(name);
    this.cluster.changed();
    this.#coordinators.topicsDeleted(new Set(names));
    this.turn();
  }

  /** Runs turns of the shard until nothing is left to write. */
  turn(): void {
    do {
      this.#coordinators.tick(this.nowMs);
      while (!this.holdsAppends && this.log.waiting.length > 0) this.log.commitNext();
    } while (this.#coordinators.nextTickMs() <= this.nowMs);
  }

  /** Lets time pass, with a turn whenever one is due. */
  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const nextMs = this.#coordinators.nextTickMs();
      if (nextMs > endMs) break;
      this.nowMs = Math.max(this.nowMs, nextMs);
      this.turn();
      this.log.read();
    }
    this.nowMs = endMs;
    this.turn();
  }

  /** Sends a call as another thread does, in the bytes of that version, and runs a turn. */
  ask<Q extends Fields, R extends Fields>(
    request: Message<Q>,
    response: Message<R>,
    apiVersion: number,
    body: Request<Q>,
    clientId = 'client',
  ): Asked<Decoded<Message<R>>> {
    const writer = newWriter();
    const kind = Object.values(Call).find((one) => 'request' in one && one.request.name === request.name)!;
    const client = { principal: this.principal, isByToken: false, clientId, address: '10.0.0.1', listener: 0 };
    codecOf(request).encode(writer, apiVersion, body);
    const asked: Asked<Decoded<Message<R>>> = { answer: null, rejected: false };
    const call: ReceivedCall = {
      ...clientCall(kind, client, { apiVersion, slot: SLOT, rowEpoch: ROW_EPOCH }),
      body: readerOf(writer.copyWritten()),
      answer: (write) => {
        assert.equal(asked.answer ?? asked.rejected, false, 'a call is answered once');
        const answer = newWriter();
        write(answer);
        const reader = readerOf(answer.copyWritten());
        asked.answer = codecOf(response).decode(reader, apiVersion);
        assert.notEqual(asked.answer, null, 'the response is well-formed');
        assert.equal(reader.remaining, 0);
      },
      fail: () => (asked.rejected = true),
    };
    dispatchTo(this.#coordinators.executors())(call);
    this.turn();
    return asked;
  }

  join(body: Partial<Request<typeof joinGroupRequest.fields>> = {}, version = 9, clientId = 'client') {
    return this.ask(
      joinGroupRequest,
      joinGroupResponse,
      version,
      {
        groupId: GROUP,
        sessionTimeoutMs: 10_000,
        rebalanceTimeoutMs: 60_000,
        memberId: '',
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata: subscription(TOPIC) }],
        ...body,
      },
      clientId,
    );
  }

  /** Joins as a dynamic member, with the id that the coordinator gives first. */
  joinTwice(body: Partial<Request<typeof joinGroupRequest.fields>> = {}) {
    return this.join({ ...body, memberId: this.join(body).answer!.memberId });
  }

  sync(body: Partial<Request<typeof syncGroupRequest.fields>> = {}, version = 5) {
    return this.ask(syncGroupRequest, syncGroupResponse, version, {
      groupId: GROUP,
      generationId: 1,
      memberId: '',
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [],
      ...body,
    });
  }

  /** Returns the error code. */
  heartbeat(memberId: string, generationId = 1, groupInstanceId: string | null = null): number {
    const body = { groupId: GROUP, memberId, generationId, groupInstanceId };
    return this.ask(heartbeatRequest, heartbeatResponse, 4, body).answer!.errorCode;
  }

  leave(memberId: string, version = 5, more: { groupInstanceId?: string; reason?: string } = {}) {
    const members = [{ memberId, ...more }];
    const body = version < 3 ? { groupId: GROUP, memberId, members: [] } : { groupId: GROUP, memberId: '', members };
    return this.ask(leaveGroupRequest, leaveGroupResponse, version, body).answer!;
  }

  commit(
    offsets: Readonly<Record<number, number>>,
    more: Partial<Request<typeof offsetCommitRequest.fields>> & { topic?: string; metadata?: string } = {},
    version = 9,
  ) {
    const { topic = TOPIC, metadata = '', ...body } = more;
    const partitions = Object.entries(offsets).map(([partition, committedOffset]) => ({
      partitionIndex: Number(partition),
      committedOffset,
      committedMetadata: metadata,
    }));
    return this.ask(offsetCommitRequest, offsetCommitResponse, version, {
      groupId: GROUP,
      memberId: '',
      topics: [{ name: topic, topicId: this.topics.get(topic)?.id ?? uuidOfWords(9, 9, 9, 9), partitions }],
      ...body,
    });
  }

  /** Commits in the transaction of producer 5, unless `more` names another. `read` returns the error codes, or null. */
  commitInTransaction(
    offsets: Readonly<Record<number, number>>,
    more: Partial<Request<typeof txnOffsetCommitRequest.fields>> & { topic?: string; metadata?: string } = {},
    version = 5,
  ) {
    const { topic = TOPIC, metadata = '', ...body } = more;
    const partitions = Object.entries(offsets).map(([partition, committedOffset]) => ({
      partitionIndex: Number(partition),
      committedOffset,
      committedMetadata: metadata,
    }));
    const asked = this.ask(txnOffsetCommitRequest, txnOffsetCommitResponse, version, {
      transactionalId: 'copy',
      groupId: GROUP,
      producerId: 5n,
      producerEpoch: 0,
      topics: [{ name: topic, topicId: this.topics.get(topic)?.id ?? uuidOfWords(9, 9, 9, 9), partitions }],
      ...body,
    });
    return { read: () => asked.answer?.topics[0]!.partitions.map(({ errorCode }) => errorCode) ?? null };
  }

  /** Returns the committed offset of each partition that the response lists, or its error code as text. */
  fetched(requireStable = false, groupId = GROUP): Readonly<Record<string, number | string>> | null {
    return this.fetch(requireStable, groupId).read();
  }

  fetch(requireStable = false, groupId = GROUP) {
    const asked = this.ask(offsetFetchRequest, offsetFetchResponse, 9, {
      groupId: '',
      topics: [],
      groups: [{ groupId, topics: null }],
      requireStable,
    });
    const read = (): Record<string, number | string> | null => {
      if (asked.answer === null) return null;
      const [group] = asked.answer.groups;
      if (group!.errorCode !== 0) return { error: group!.errorCode };
      return Object.fromEntries(
        group!.topics.flatMap(({ name, partitions }) =>
          partitions.map(({ partitionIndex, committedOffset, errorCode }) => [
            `${name}-${partitionIndex}`,
            errorCode === 0 ? committedOffset : `error ${errorCode}`,
          ]),
        ),
      );
    };
    return { read };
  }

  describe(groupId = GROUP, version = 6) {
    const body = { groups: [groupId], includeAuthorizedOperations: false };
    return this.ask(describeGroupsRequest, describeGroupsResponse, version, body).answer!.groups[0]!;
  }

  list(body: Partial<Request<typeof listGroupsRequest.fields>> = {}): readonly string[] {
    const filters = { statesFilter: [], typesFilter: [], ...body };
    return this.ask(listGroupsRequest, listGroupsResponse, 5, filters).answer!.groups.map(({ groupId }) => groupId);
  }

  deleteGroup(groupId = GROUP) {
    return this.ask(deleteGroupsRequest, deleteGroupsResponse, 2, { groupsNames: [groupId] });
  }

  deleteOffsets(partitions: readonly number[], topic = TOPIC) {
    const topics = [{ name: topic, partitions: partitions.map((partitionIndex) => ({ partitionIndex })) }];
    return this.ask(offsetDeleteRequest, offsetDeleteResponse, 0, { groupId: GROUP, topics });
  }

  /** A stable group of one dynamic member. Returns its id. */
  oneMember(): string {
    const { memberId, generationId } = this.joinTwice().answer!;
    const assignments = [{ memberId, assignment: bytesOf('all') }];
    assert.equal(this.sync({ memberId, generationId, assignments }).answer!.errorCode, 0);
    return memberId;
  }
}

/** What a consumer tells the group: version, topics, and no data of its own. */
export function subscription(...topics: readonly string[]): Uint8Array {
  const writer = newWriter();
  writer.int16(0);
  writer.int32(topics.length);
  for (const topic of topics) writer.string(topic);
  writer.int32(-1);
  return writer.copyWritten();
}

export function bytesOf(text: string): Uint8Array {
  return simKernels.encodeText(text);
}

/** The byte 0xFF, which is never part of UTF-8, in a text that `ask` sends. */
export const NO_UTF_8 = '\udcff';

function newWriter(): ByteWriter {
  return new ByteWriter((text) => {
    if (text.startsWith(NO_UTF_8)) return new Uint8Array(text.length).fill(0xff);
    return simKernels.encodeText(text);
  }, 1024);
}

function readerOf(bytes: Uint8Array): ByteReader {
  return new ByteReader((from, start, end) => simKernels.decodeText(from, start, end)).resetTo(bytes);
}
