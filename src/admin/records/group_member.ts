import { ByteReader } from '../../base/bytes.ts';
import { decodeText } from '../../platform/kernels.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../protocol/schema/08_offset_commit.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../protocol/schema/09_offset_fetch.ts';
import { joinGroupRequest, joinGroupResponse, type JoinGroupResponse } from '../../protocol/schema/11_join_group.ts';
import { heartbeatRequest, heartbeatResponse } from '../../protocol/schema/12_heartbeat.ts';
import { leaveGroupRequest, leaveGroupResponse } from '../../protocol/schema/13_leave_group.ts';
import { syncGroupRequest, syncGroupResponse } from '../../protocol/schema/14_sync_group.ts';
import { consumerProtocolAssignment, consumerProtocolSubscription } from '../../protocol/schema/consumer_protocol.ts';
import type { Decoded, Encodable, Fields, Message } from '../../protocol/schema_language.ts';
import { accepted, AdminError, orFailure, rejectionOf, type Rejectable } from '../admin_error.ts';
import type { ClusterClient } from '../cluster_client.ts';
import { findCoordinator } from '../coordinators.ts';
import { findGroup } from '../groups.ts';
import { progressOf } from '../member_words.ts';
import { byTopic, checkAgreesOnIds, partitionName, topicErrorsAt, type TopicMetadata } from '../partitions.ts';
import { isPosition, parseFirstCount, parseTrail, trailText, type ReadPosition } from '../read_position.ts';
import type { TopicPartitions } from '../shapes/groups.ts';
import type { TopicPartition } from '../shapes/topics.ts';
import { assign, ASSIGNORS } from './assignors.ts';
import { growingWriter } from './record_bytes.ts';

/** The share of a member in one generation of its group. */
export interface Assignment {
  readonly partitions: readonly TopicPartition[];
  /** Aborts when the member must commit and join again. */
  readonly revoked: AbortSignal;
}

type PartitionOffset = TopicPartition & ReadPosition;
type CommitAnswer = TopicPartition & Rejectable;
type CommitMetadata = 'trail and count' | 'count' | 'nothing';

interface MemberHooks {
  readonly warn?: ((sentence: string) => void) | undefined;
  /** Makes the marked records durable. Nothing is committed if it rejects. */
  readonly sync?: () => Promise<void>;
}

/**
 * A consumer in a classic group, which gives up all its partitions at each rebalance. From `join` on, it sends heartbeats
 * and commits what was marked, whatever its caller waits for.
 */
export class GroupMember {
  readonly #cluster: ClusterClient;
  readonly #groupId: string;
  readonly #topicIds: ReadonlyMap<string, TopicMetadata['topicId']>;
  /** How many partitions each topic had when the group began to read it. Commits pass this on to other members and later runs. */
  readonly #firstCounts: Map<string, number>;
  readonly #patienceMs: number;
  readonly #hooks: MemberHooks;
  /** The offsets that are not committed yet. */
  readonly #marked = new Map<string, PartitionOffset & { isStart: boolean }>();
  #memberId = '';
  #generationId = -1;
  /** The client that sends the heartbeats of this generation. */
  #heart: ClusterClient | null = null;
  /** The partition counts with which this member has assigned. Null unless it leads the group. */
  #assignedCounts: Map<string, number> | null = null;
  /** What the metadata of a commit holds. It shrinks each time that it exceeds `offset.metadata.max.bytes`. */
  #metadata: CommitMetadata = 'trail and count';
  /** How often SyncGroup has got NOT_COORDINATOR during this join. A move explains one, but a full disk repeats it. */
  #refusedSyncs = 0;
  #failure: Error | null = null;
  /** The coordinator that was found last. */
  #coordinator: number | null = null;
  /** True once an outage has outlasted both the patience and the last commit. Leaving would wait for it a third time. */
  #isCutOff = false;
  #leaving: Promise<void> | null = null;

  /** @param patienceMs how long the coordinator may be unavailable */
  constructor(
    cluster: ClusterClient,
    groupId: string,
    topics: readonly TopicMetadata[],
    patienceMs: number,
    hooks: MemberHooks = {},
  ) {
    this.#cluster = cluster;
    this.#groupId = groupId;
    this.#topicIds = new Map(topics.map(({ name, topicId }) => [name, topicId]));
    this.#firstCounts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
    this.#patienceMs = patienceMs;
    this.#hooks = hooks;
  }

  /** Joins the next generation. Returns null if the signal aborts first. */
  async join(signal: AbortSignal): Promise<Assignment | null> {
    if (this.#failure !== null) throw this.#failure;
    this.#heart?.[Symbol.dispose]();
    this.#marked.clear();
    this.#refusedSyncs = 0;
    const heart = (this.#heart = this.#cluster.fork());
    const attempt = () => this.#atCoordinator(heart, (nodeId) => this.#joinWatching(heart, nodeId, signal));
    let partitions: TopicPartition[] | null = null;
    try {
      while (partitions === null && !signal.aborted) partitions = await disposingOnAbort(heart, signal, attempt);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    if (partitions === null) return null;
    const revocation = new AbortController();
    Promise.all([this.#keepAlive(heart, revocation), this.#keepCommitting(heart)]).catch((error: unknown) => {
      if (this.#heart === heart) this.#failure = error as Error;
      revocation.abort();
    });
    return { partitions, revoked: revocation.signal };
  }

  /**
   * Returns the committed offsets in order, with null for none. Waits for those of open transactions (KIP-447).
   * An offset can be `COMMITTED_START`. Returns null if the signal aborts first.
   */
  committed(partitions: readonly TopicPartition[], signal?: AbortSignal): Promise<(ReadPosition | null)[] | null> {
    const counts = this.#firstCounts;
    const own = new Set(partitions.map(partitionName));
    // This member may have only added partitions. The commits of the others then have the first count.
    const others = [...counts]
      .flatMap(([topic, length]) => Array.from({ length }, (_, partition) => ({ topic, partition })))
      .filter((one) => !own.has(partitionName(one)));
    const topics = byTopic([...partitions, ...others], ({ partition }) => partition).map((topic) => ({
      ...topic,
      partitionIndexes: topic.partitions,
    }));
    return this.#atCoordinator(this.#cluster, async (nodeId) => {
      if (signal?.aborted === true) return null;
      const current = await this.#cluster.metadata([...new Set(partitions.map(({ topic }) => topic))]);
      await checkAgreesOnIds(this.#cluster, nodeId, current.topics);
      const fetchOffsets = async (requireStable: boolean) => {
        const request = { groupId: this.#groupId, topics, requireStable };
        return this.#accepted(await this.#cluster.ask(nodeId, OFFSET_FETCH, request)).topics;
      };
      const stable = await fetchOffsets(true);
      const offsets = new Map<string, ReadPosition>();
      for (const { name, partitions: answers } of stable) {
        for (const answer of answers) {
          if (!own.has(`${name}-${answer.partitionIndex}`)) continue;
          if (isUnstable(answer)) {
            const what = `group ${this.#groupId} has an offset of ${name}-${answer.partitionIndex} in an open transaction`;
            const where = "'millrace transaction list --open' shows it, or else 'millrace transaction find-hanging'";
            throw new AdminError('unavailable', `${what}; ${where}`);
          }
          const { committedOffset: offset, committedLeaderEpoch: lastEpoch } = this.#accepted(answer);
          if (isPosition(offset)) {
            offsets.set(`${name}-${answer.partitionIndex}`, { offset, lastEpoch, trail: parseTrail(answer.metadata) });
          }
        }
      }
      // Another member's open transaction hides the metadata of its partitions from a request for stable offsets.
      const lacksMetadata = stable.some((topic) => topic.partitions.some(isUnstable));
      for (const { name, partitions: answers } of lacksMetadata ? await fetchOffsets(false) : stable) {
        for (const { metadata } of answers) {
          const noted = parseFirstCount(metadata);
          if (noted < counts.get(name)!) counts.set(name, noted);
        }
      }
      return partitions.map((partition) => offsets.get(partitionName(partition)) ?? null);
    });
  }

  /** Whether a partition was added after the group began to read its topic. Call `committed` first. */
  isAdded({ topic, partition }: TopicPartition): boolean {
    return partition >= this.#firstCounts.get(topic)!;
  }

  /**
   * Whether another assignment is on its way. A broker that assigns answers a join at once, without the partitions that other
   * members have yet to give up. False if the signal aborts.
   */
  async expectsAssignment(signal: AbortSignal): Promise<boolean> {
    if (await this.#isDescribedAsWaiting(signal)) return true;
    // The member may have been removed, or its group may have changed its type between the requests that describe it.
    const mustJoin = async (): Promise<boolean> => {
      if (signal.aborted) return false;
      const nodeId = await this.#findCoordinator(this.#cluster);
      return !this.#isCurrent(await this.#cluster.ask(nodeId, HEARTBEAT, this.#identity));
    };
    return this.#cluster.retrying(mustJoin, this.#patienceMs);
  }

  /** Whether the description of the group shows that this member waits. False if the broker refuses to describe it. */
  async #isDescribedAsWaiting(signal: AbortSignal): Promise<boolean> {
    const attempt = async () => (signal.aborted ? null : await findGroup(this.#cluster, this.#groupId));
    const group = await orFailure(this.#cluster.retrying(attempt, this.#patienceMs));
    if (group instanceof AdminError && group.kind === 'unavailable' && !signal.aborted) throw group;
    if (group === null || group instanceof AdminError) return false;
    if (group.type === 'classic') return group.state === 'PreparingRebalance';
    const self = group.members.find(({ id }) => id === this.#memberId);
    return self !== undefined && progressOf(self, group) !== 'settled';
  }

  /** Declares that all records before this offset are dealt with, or with `isStart` that the member begins there. */
  mark(position: PartitionOffset, { isStart = false } = {}): void {
    this.#marked.set(partitionName(position), { ...position, isStart });
  }

  /** Commits what was marked. Returns false if the group has gone on without this member. */
  async commit(): Promise<boolean> {
    if (this.#marked.size === 0) return true;
    const hasRead = this.#marked.values().some(({ isStart }) => !isStart);
    const heart = this.#heart!;
    // After a failure there is only one attempt, so look up the coordinator first: it may have moved.
    const nextCoordinator = this.#coordinatorSearch(heart, this.#failure === null ? this.#coordinator : null);
    let why = `group ${this.#groupId} or the output's disk was too slow`;
    const attempt = async (): Promise<boolean> => {
      try {
        return await this.#commit(heart, await nextCoordinator());
      } catch (error) {
        // Leaving cancels the attempt, and that error would hide the cause.
        if (this.#leaving === null) why = (error as Error).message;
        throw error;
      }
    };
    try {
      // A member that has failed tries once more, because the cause may have passed or may concern only one topic.
      return await heart.retrying(attempt, this.#failure === null ? this.#patienceMs : 0);
    } catch (error) {
      if (!(error instanceof AdminError)) throw error;
      this.#isCutOff = isUnanswered(this.#failure) && isUnanswered(error);
      const what = hasRead ? 'cannot commit, so some records will be read again' : 'cannot commit where to begin';
      throw new AdminError(error.kind, `${what}: ${why}`);
    }
  }

  /** Like `commit`, before the first record is read. A failure leaves nothing to commit. */
  async commitStart(): Promise<boolean> {
    if (this.#marked.size === 0) return true;
    try {
      return await this.#atCoordinator(this.#heart!, (nodeId) => this.#commit(this.#heart!, nodeId));
    } finally {
      this.#marked.clear();
    }
  }

  /** Ends the heartbeats, and tells the coordinator. If that fails, the session timeout removes the member. */
  leave(patienceMs = LEAVE_PATIENCE_MS): Promise<void> {
    return (this.#leaving ??= this.#leave(patienceMs));
  }

  async #leave(patienceMs: number): Promise<void> {
    this.#heart?.[Symbol.dispose]();
    const { groupId, memberId } = this.#identity;
    if (memberId === '' || this.#isCutOff) return;
    const nextCoordinator = this.#coordinatorSearch(this.#cluster, this.#coordinator);
    const attempt = async (): Promise<void> => {
      const nodeId = await nextCoordinator();
      this.#accepted(await this.#cluster.ask(nodeId, LEAVE_GROUP, { groupId, members: [{ memberId }] }));
    };
    await orFailure(this.#cluster.retrying(attempt, patienceMs));
  }

  get #identity(): { groupId: string; memberId: string; generationId: number } {
    return { groupId: this.#groupId, memberId: this.#memberId, generationId: this.#generationId };
  }

  /**
   * Like `#joinOnce`, but checks each second that the coordinator responds, because one that hangs looks like a long rebalance.
   * A failure after a successful check returns null, so that the time of the rebalance does not count as an outage.
   */
  async #joinWatching(heart: ClusterClient, nodeId: number, signal: AbortSignal): Promise<TopicPartition[] | null> {
    using fork = heart.fork();
    // Over a slow link, the time to connect would look like a rebalance too.
    await disposingOnAbort(fork, signal, () => fork.versionsOf(nodeId));
    const joining = this.#joinOnce(fork, nodeId);
    for (let hasResponded = false; ; hasResponded = true) {
      try {
        const partitions = await Promise.race([joining, heart.pause(HEARTBEAT_MS)]);
        if (partitions !== undefined) return partitions;
        await heart.metadataAt(nodeId, []);
      } catch (error) {
        const mayPass = error instanceof AdminError && error.kind === 'unavailable';
        // A coordinator that cannot write responds too, but fails each rebalance.
        if (!hasResponded || !mayPass || error.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) throw error;
        if (error.errorCode === ErrorCode.NOT_COORDINATOR && this.#refusedSyncs > 1) throw error;
        // A proxy may cut every join, and no timeout ends that.
        if (error.errorCode === null && !signal.aborted) heart.options.onDelay?.(error.message);
        return null;
      }
    }
  }

  /** Returns null if the member must try again. */
  async #joinOnce(cluster: ClusterClient, nodeId: number): Promise<TopicPartition[] | null> {
    const protocols = ASSIGNORS.map((name) => ({ name, metadata: subscriptionOf(name, [...this.#topicIds.keys()]) }));
    const request = { ...this.#identity, ...TIMEOUTS, protocolType: 'consumer', protocols };
    const joined = await cluster.ask(nodeId, JOIN_GROUP, request, TIMEOUTS.rebalanceTimeoutMs);
    if (joined.errorCode === ErrorCode.INCONSISTENT_GROUP_PROTOCOL) {
      const why = `accepts no consumers of the classic protocol, or none of the assignors ${ASSIGNORS.join(', ')}; use another group`;
      throw new AdminError('conflict', `group ${this.#groupId} ${why}`, joined.errorCode);
    }
    if (joined.errorCode === ErrorCode.INVALID_SESSION_TIMEOUT) {
      const what = `group ${this.#groupId} refuses this command's session timeout of ${TIMEOUTS.sessionTimeoutMs} ms`;
      const advice = 'group.min.session.timeout.ms and group.max.session.timeout.ms of the brokers must allow it';
      throw new AdminError('invalid', `${what}; ${advice}`, joined.errorCode);
    }
    this.#memberId = joined.errorCode === ErrorCode.UNKNOWN_MEMBER_ID ? '' : joined.memberId || this.#memberId;
    if (!this.#isCurrent(joined)) return null;
    this.#generationId = joined.generationId;
    this.#assignedCounts = null;
    const assignments = joined.leader === joined.memberId ? await this.#assign(cluster, nodeId, joined) : [];
    const sync = { ...this.#identity, protocolType: 'consumer', protocolName: joined.protocolName, assignments };
    const synced = await cluster.ask(nodeId, SYNC_GROUP, sync, TIMEOUTS.rebalanceTimeoutMs);
    if (synced.errorCode === ErrorCode.NOT_COORDINATOR) this.#refusedSyncs++;
    if (!this.#isCurrent(synced)) return null;
    const assigned = partitionsOf(decode(consumerProtocolAssignment, synced.assignment)?.assignedPartitions);
    // Some clients assign their own topics to all members. A commit there would hide records from them.
    const foreign = assigned.find(({ topic }) => !this.#topicIds.has(topic));
    if (foreign === undefined) return assigned;
    const why = `has assigned topic ${foreign.topic}, which you did not ask for; use another group`;
    throw new AdminError('conflict', `group ${this.#groupId} ${why}`);
  }

  async #assign(
    cluster: ClusterClient,
    nodeId: number,
    { members, protocolName }: JoinGroupResponse,
  ): Promise<{ memberId: string; assignment: Uint8Array }[]> {
    const subscribers = members.map((member) => {
      const topics = new Set(decode(consumerProtocolSubscription, member.metadata)?.topics);
      const owned = partitionsOf(decode(consumerProtocolSubscription, member.metadata, 1)?.ownedPartitions);
      return { ...member, topics, owned };
    });
    const names = subscribers.flatMap(({ topics }) => [...topics]);
    this.#assignedCounts = await this.#partitionCounts(cluster, nodeId, names);
    return Array.from(assign(protocolName!, subscribers, this.#assignedCounts), ([memberId, share]) => ({
      memberId,
      assignment: encode(consumerProtocolAssignment, {
        assignedPartitions: byTopic(share, ({ partition }) => partition),
      }),
    }));
  }

  /** Asks the coordinator, because it accepts commits only for the partitions that it knows. Another broker can know more or fewer. */
  async #partitionCounts(
    cluster: ClusterClient,
    nodeId: number,
    names: Iterable<string>,
  ): Promise<Map<string, number>> {
    const { topics } = await cluster.metadataAt(nodeId, [...new Set(names)]);
    // Such a topic seems to have no partitions, so the members that may read it would get none.
    const hidden = topics.find(({ errorCode }) => errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    if (hidden) throw rejectionOf(hidden, `cannot assign topic ${hidden.name} in group ${this.#groupId}`, 'Describe');
    return new Map(topics.map(({ name, partitions }) => [name!, partitions.length]));
  }

  /** Goes on after a revocation, because the caller may need longer than a session to write out what it has. */
  async #keepAlive(heart: ClusterClient, revocation: AbortController): Promise<never> {
    for (let beat = 1; ; beat++) {
      await heart.pause(HEARTBEAT_MS);
      await this.#atCoordinator(heart, async (nodeId) => {
        if (!this.#isCurrent(await heart.ask(nodeId, HEARTBEAT, this.#identity))) revocation.abort();
        const assigned = this.#assignedCounts;
        if (assigned === null || beat % BEATS_PER_METADATA !== 0) return;
        // The other members rely on their leader to notice new partitions.
        const counts = await this.#partitionCounts(heart, nodeId, assigned.keys());
        if (counts.entries().some(([topic, count]) => count !== assigned.get(topic))) revocation.abort();
      });
    }
  }

  /** Runs apart from the heartbeats, because a sync can take longer than a session. */
  async #keepCommitting(heart: ClusterClient): Promise<never> {
    for (;;) {
      await heart.pause(COMMIT_MS);
      if (this.#marked.size > 0) await this.#atCoordinator(heart, (nodeId) => this.#commit(heart, nodeId));
    }
  }

  async #commit(heart: ClusterClient, nodeId: number, metadata = this.#metadata): Promise<boolean> {
    const sent = new Map(this.#marked);
    await this.#hooks.sync?.();
    const topicErrors = await this.#checkTopicIds(heart, nodeId, [...sent.values()]);
    const positions = [...sent.values()].filter(({ topic }) => !topicErrors.has(topic));
    const answers = await this.#sendOffsets(heart, nodeId, positions, metadata);
    const errorCodes = new Set(answers.map(({ errorCode }) => errorCode));
    if (metadata !== 'nothing' && errorCodes.has(ErrorCode.OFFSET_METADATA_TOO_LARGE)) {
      // Another commit may have got the same refusal meanwhile.
      if (this.#metadata === metadata) this.#shrinkMetadata();
      return this.#commit(heart, nodeId);
    }
    // A coordinator without memory still accepts short metadata. The next commit tries the trail again.
    if (metadata === 'trail and count' && errorCodes.has(ErrorCode.INVALID_COMMIT_OFFSET_SIZE)) {
      return this.#commit(heart, nodeId, 'count');
    }
    const [topicError] = topicErrors.values();
    if (topicError !== undefined) throw topicError;
    if (!this.#areCommitted(answers)) return false;
    for (const [name, position] of sent) if (this.#marked.get(name) === position) this.#marked.delete(name);
    return true;
  }

  /** Returns the errors of topics that a commit by name must leave out. It would give a deleted topic's offsets to a new one. */
  async #checkTopicIds(
    heart: ClusterClient,
    nodeId: number,
    positions: readonly PartitionOffset[],
  ): Promise<Map<string, AdminError>> {
    const commitsById = (await heart.versionsOf(nodeId)).highest(ApiKey.OffsetCommit, TOPIC_IDS_FROM) !== null;
    if (commitsById) return new Map();
    return topicErrorsAt(heart, nodeId, new Map(positions.map(({ topic }) => [topic, this.#topicIds.get(topic)])));
  }

  async #sendOffsets(
    heart: ClusterClient,
    nodeId: number,
    positions: readonly PartitionOffset[],
    metadata: CommitMetadata,
  ): Promise<CommitAnswer[]> {
    if (positions.length === 0) return [];
    const topics = byTopic(positions, ({ topic, partition, offset, lastEpoch = -1, trail }) => ({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: lastEpoch,
      committedMetadata:
        metadata === 'nothing' ? '' : trailText(metadata === 'count' ? [] : trail, this.#firstCounts.get(topic)),
    })).map((topic) => ({ ...topic, topicId: this.#topicIds.get(topic.name)! }));
    const request = { ...this.#identity, generationIdOrMemberEpoch: this.#generationId, topics };
    const response = await heart.ask(nodeId, OFFSET_COMMIT, request);
    const names = new Map(topics.map(({ topicId, name }) => [topicId, name]));
    return response.topics.flatMap(({ name, topicId, partitions }) => {
      const topic = name || names.get(topicId)!;
      return partitions.map(({ partitionIndex, errorCode }) => ({ topic, partition: partitionIndex, errorCode }));
    });
  }

  /** Returns false if the member must join again, and throws any other error. */
  #areCommitted(answers: readonly CommitAnswer[]): boolean {
    // The group was deleted after this member's session had ended.
    if (answers.some(({ errorCode }) => errorCode === ErrorCode.GROUP_ID_NOT_FOUND)) return false;
    const failed = answers.find(({ errorCode }) => TOPIC_ERRORS.has(errorCode));
    if (failed) throw rejectionOf(failed, `partition ${partitionName(failed)} of group ${this.#groupId}`, 'Read');
    return answers.every((answer) => this.#isCurrent(answer));
  }

  #shrinkMetadata(): void {
    this.#metadata = this.#metadata === 'count' ? 'nothing' : 'count';
    if (this.#metadata === 'count') return;
    this.#hooks.warn?.(
      `the commits of group ${this.#groupId} have no room for the partition count, so a later run with --from can skip records of added partitions; ` +
        'raise offset.metadata.max.bytes of the brokers to 400',
    );
  }

  #atCoordinator<Result>(cluster: ClusterClient, work: (nodeId: number) => Promise<Result>): Promise<Result> {
    return cluster.retrying(async () => work(await this.#findCoordinator(cluster)), this.#patienceMs);
  }

  /** Returns a look-up whose first call takes the known coordinator, because another broker that hangs could use up the time. */
  #coordinatorSearch(cluster: ClusterClient, known: number | null): () => Promise<number> {
    const untried = [known];
    return async () => untried.pop() ?? (await this.#findCoordinator(cluster));
  }

  async #findCoordinator(cluster: ClusterClient): Promise<number> {
    return (this.#coordinator = await findCoordinator(cluster, 'group', this.#groupId, 'Read'));
  }

  /** Returns false if a response tells the member to join again, and throws any other error. */
  #isCurrent(response: Rejectable): boolean {
    if (MUST_JOIN.has(response.errorCode)) return false;
    this.#accepted(response);
    return true;
  }

  #accepted<Response extends Rejectable>(response: Response): Response {
    return accepted(response, `group ${this.#groupId}`, 'Read');
  }
}

/** Runs work, and cancels the client's requests if the signal aborts meanwhile. */
async function disposingOnAbort<Result>(
  client: ClusterClient,
  signal: AbortSignal,
  work: () => Promise<Result>,
): Promise<Result> {
  const cancel = (): void => client[Symbol.dispose]();
  signal.addEventListener('abort', cancel);
  try {
    return await work();
  } finally {
    signal.removeEventListener('abort', cancel);
  }
}

function isUnanswered(error: unknown): boolean {
  return error instanceof AdminError && error.kind === 'unavailable' && error.errorCode === null;
}

function isUnstable({ errorCode }: Rejectable): boolean {
  return errorCode === ErrorCode.UNSTABLE_OFFSET_COMMIT;
}

/**
 * Encodes a subscription that every leader can read. kafka-go leaves its group if it finds fields beyond those of version 0.
 * librdkafka crashes on version 0 with `cooperative-sticky`, which kafka-go does not offer.
 */
function subscriptionOf(assignor: string, topics: string[]): Uint8Array {
  const version = assignor === 'cooperative-sticky' ? consumerProtocolSubscription.maxVersion : 0;
  return encode(consumerProtocolSubscription, { topics }, version);
}

function encode<Body extends Fields>(
  message: Message<Body>,
  body: Encodable<Message<Body>>,
  version = message.maxVersion,
): Uint8Array {
  const writer = growingWriter();
  writer.int16(version);
  codecOf(message).encode(writer, version, body);
  return writer.written();
}

/** Each version of the consumer protocol begins with the fields of the one before. Returns null if those of `version` are missing. */
function decode<Body extends Fields>(
  message: Message<Body>,
  bytes: Uint8Array,
  version = 0,
): Decoded<Message<Body>> | null {
  const reader = new ByteReader(decodeText).resetTo(bytes);
  reader.int16();
  return codecOf(message).decode(reader, version);
}

function partitionsOf(topics: readonly TopicPartitions[] = []): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })));
}

const JOIN_GROUP = { request: joinGroupRequest, response: joinGroupResponse };
const SYNC_GROUP = { request: syncGroupRequest, response: syncGroupResponse };
const HEARTBEAT = { request: heartbeatRequest, response: heartbeatResponse };
const LEAVE_GROUP = { request: leaveGroupRequest, response: leaveGroupResponse, minVersion: 3 };
const OFFSET_COMMIT = { request: offsetCommitRequest, response: offsetCommitResponse };
/** The first version of OffsetCommit with topic ids. */
const TOPIC_IDS_FROM = 10;
// Later versions have several groups.
const OFFSET_FETCH = { request: offsetFetchRequest, response: offsetFetchResponse, minVersion: 7, maxVersion: 7 };
const MUST_JOIN = new Set<number>([
  ErrorCode.MEMBER_ID_REQUIRED,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.REBALANCE_IN_PROGRESS,
]);
const TOPIC_ERRORS = new Set<number>([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);
/** The defaults of Java's consumer. */
const TIMEOUTS = { sessionTimeoutMs: 45_000, rebalanceTimeoutMs: 300_000 };
/** Enough for a move of the coordinator, and short enough for Ctrl-C. */
const LEAVE_PATIENCE_MS = 3000;
const HEARTBEAT_MS = 1000;
const COMMIT_MS = 1000;
const BEATS_PER_METADATA = 10;
