import { Call } from '../calls/table.ts';
import type { TopicImage } from '../metadata/topic_image.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { FetchRequestWalker } from '../protocol/fetch_walker.ts';
import { LONG_NAMES_MAX, TOO_MANY_LONG_NAMES } from '../protocol/long_names.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { replicaState, RowSnapshot } from '../shared-memory/partition_table.ts';
import { mayOnCluster } from './denials.ts';
import { noteChangelogContacts } from './fetch/changelog_contacts.ts';
import { hasWaitedBeyondLogin, hideIfDenied, hideNewlyDenied } from './fetch/fetch_permissions.ts';
import { compareEpochs, endsInPreviousEpoch, errorBeyondEnd } from './fetch/fetch_position.ts';
import { FetchResponse } from './fetch/fetch_response.ts';
import { COMPARING_TOOL, TOPIC_IDS_FROM, type FetchPlan, type TopicPlan } from './fetch/fetch_plan.ts';
import { waitsForQuota } from './fetch/client_needs.ts';
import { FetchReading } from './fetch/fetch_reading.ts';
import type { FetchSession, SessionPartition, SessionTopic } from './fetch/fetch_session.ts';
import { SESSIONS_BYTES_MAX } from './fetch/fetch_sessions.ts';
import { FollowerFetches } from './fetch/follower_fetches.ts';
import { isTooLargeToPlan, PlanPool } from './fetch/plan_pool.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import { isLeader } from './leader_check.ts';
import { askOwner } from './partition_question.ts';
import { quorumHandler } from './quorum_request.ts';
import type { Request } from './request.ts';
import { logUnserved } from './unserved.ts';

const metadataFetchHandler = quorumHandler(Call.QuorumFetch);

/**
 * Fetch (1), versions 4 to 18: KIP-74 limits, KIP-227 sessions, KIP-320 epochs, KIP-516 topic ids from 13 on.
 *
 * Runs on the receiving shard, whichever shard owns the partitions: it reads their rows and their files itself. Waits
 * for `min.bytes`, at most `max.wait`, and for the disk.
 *
 *     decoded into a plan ─► evaluated ─┬─ enough data, an error, or no wait ─► read ─► answered
 *       ▲ full: from the request        └─ parked ─ a partition changed, or time is up ─► evaluated
 *       └ incremental: from the session, after the request has changed it
 *
 * Names current leaders and their addresses (KIP-951). If the epoch of the last fetched record is older than the
 * leader's epoch, the partition's owner is first asked where that epoch ends (KIP-595).
 *
 * Followers read up to the end of the log, and each of their fetches tells the owners how much of the logs they have
 * (`follower_fetches.ts`). These fetches are answered as soon as there are records, committed or not.
 *
 * On listeners for controllers, Fetch reads the metadata log. These requests are answered by control.
 *
 * A consumer needs Read for each topic, and a follower ClusterAction (`fetch_permissions.ts`). Each fetch of a session
 * checks that again, and so does a fetch that has waited. A session serves only the principal that has created it.
 *
 *     served by  this shard, asking owners for epochs
 *     bound      fetch.max.bytes; max.incremental.fetch.session.cache.slots and 128 MiB a shard for sessions
 *     errors     UNKNOWN_TOPIC_OR_PARTITION NOT_LEADER_OR_FOLLOWER KAFKA_STORAGE_ERROR FENCED_LEADER_EPOCH
 *                UNKNOWN_LEADER_EPOCH UNKNOWN_TOPIC_ID INCONSISTENT_TOPIC_ID OFFSET_OUT_OF_RANGE CORRUPT_MESSAGE
 *                FETCH_SESSION_ID_NOT_FOUND INVALID_FETCH_SESSION_EPOCH FETCH_SESSION_TOPIC_ID_ERROR
 *                INCONSISTENT_CLUSTER_ID INVALID_REQUEST TOPIC_AUTHORIZATION_FAILED CLUSTER_AUTHORIZATION_FAILED
 */
export class FetchHandler implements ApiHandler {
  readonly #walker = new FetchRequestWalker();
  readonly #row = new RowSnapshot();
  readonly #reading = new FetchReading(this.#row, (request, plan, host) => this.#write(request, plan, host));
  readonly #answer = new FetchResponse();
  readonly #followerFetches = new FollowerFetches();
  readonly #plans = new PlanPool();
  /** The parked fetch of each session. */
  readonly #parked = new Map<FetchSession, Request>();

  handle(request: Request, host: ApiHost): void {
    if (host.node.isControllerListener(request.origin.listener)) return metadataFetchHandler.handle(request, host);
    const walker = this.#walker;
    if (!walker.reset(host.arenaView, host.arenaBytes, request.bodyStart, request.bodyEnd, request.apiVersion)) {
      return host.closeConnection(request, 'a malformed Fetch request');
    }
    if (walker.longNameCount > LONG_NAMES_MAX) {
      return host.closeConnection(request, `a Fetch request: ${TOO_MANY_LONG_NAMES}`);
    }
    if (isTooLargeToPlan(walker.topicCount, walker.partitionCountTotal)) {
      return host.closeConnection(request, 'a Fetch request that names too many topics and partitions; split it');
    }
    if (walker.rackIdEnd > walker.rackIdStart && host.node.hasReplicaSelector) {
      logUnserved('nearbyReplica', request, host);
    }
    const plan = this.#plans.take();
    request.fetch = plan;
    this.#readHead(plan, host);
    const withheldMs = request.account === null ? 0 : host.quotas.limitFetch(request, plan, host);
    const rejection = this.#takeApart(request, plan, host);
    if (rejection !== ErrorCode.NONE) return this.#answer.reject(request, plan, host, rejection);
    if (withheldMs > 0) {
      plan.isWithheld = true;
      // Most clients get an empty response at once, and then their connection pauses.
      plan.maxWaitMs = waitsForQuota(plan, withheldMs) ? Math.ceil(host.nowMs + withheldMs - request.arrivalMs) : 0;
    }
    if (!this.#plans.hold(plan, request.bodyEnd - request.bodyStart)) {
      plan.maxWaitMs = 0;
      if (this.#plans.isExhausted) {
        plan.isWithheld = true;
        return this.#begin(request, plan, host);
      }
    }
    if (!this.#askForEpochs(request, plan, host)) this.#begin(request, plan, host);
  }

  #begin(request: Request, plan: FetchPlan, host: ApiHost): void {
    if (this.#isDue(request, plan, host) || plan.maxWaitMs <= 0) return this.#read(request, plan, host);
    host.park(request);
    if (plan.session !== null) this.#parked.set(plan.session, request);
    // Evaluates again, because no notice comes for a partition that changed between the first evaluation and the
    // parking.
    if (this.#isDue(request, plan, host)) return this.#read(request, plan, host);
    host.expireAt(request, request.arrivalMs + plan.maxWaitMs);
  }

  /**
   * Returns true if the fetch can be answered now. If there is data but no memory for it, the fetch waits for memory.
   */
  #isDue(request: Request, plan: FetchPlan, host: ApiHost): boolean {
    if (!this.#evaluate(request, plan, host)) return false;
    if (plan.spaceIn(host.responses) > 0 || plan.availableBytes() === 0) return true;
    if (plan.isParked) host.awaitSpace(request);
    return false;
  }

  retry(request: Request, host: ApiHost): void {
    const plan = request.fetch!;
    if (this.#isDue(request, plan, host)) this.#read(request, plan, host);
  }

  expire(request: Request, host: ApiHost): void {
    const plan = request.fetch!;
    if (!plan.isParked) return;
    // A wait that is cut short has not paid the debt of a quota.
    if (host.nowMs >= request.arrivalMs + plan.maxWaitMs) plan.isWithheld = false;
    this.#evaluate(request, plan, host);
    this.#read(request, plan, host);
  }

  /** Reuses the plan. The request is over, answered or not. */
  forget(request: Request): void {
    if (request.fetch === null) return;
    this.#unlist(request, request.fetch);
    this.#plans.give(request.fetch);
    request.fetch = null;
  }

  #unlist(request: Request, { session }: FetchPlan): void {
    if (session !== null && this.#parked.get(session) === request) this.#parked.delete(session);
  }

  /** Ends the wait of a fetch whose session has ended or gone on. It keeps memory that the cache no longer counts. */
  #stopWaiting(session: FetchSession, host: ApiHost): void {
    const request = this.#parked.get(session);
    if (request !== undefined) host.expireAt(request, host.nowMs);
  }

  #readHead(plan: FetchPlan, host: ApiHost): void {
    const walker = this.#walker;
    plan.reset();
    plan.version = walker.version;
    plan.maxWaitMs = walker.maxWaitMs;
    plan.maxBytes = Math.min(Math.max(walker.maxBytes, 0), host.node.fetchBytesMax);
    // No response can hold more than `maxBytes`, so waiting for more would be in vain.
    plan.minBytes = Math.min(walker.minBytes, plan.maxBytes);
    // An unknown level must not show open transactions.
    plan.readCommitted = walker.isolationLevel !== 0;
    plan.replicaId = walker.replicaId;
    plan.replicaEpoch = walker.replicaEpoch;
    plan.sessionId = walker.sessionId;
    plan.sessionEpoch = walker.sessionEpoch;
  }

  /** Fills the plan from the request, or from the session after the request has changed it. */
  #takeApart(request: Request, plan: FetchPlan, host: ApiHost): ErrorCode {
    const sessions = host.fetchSessions;
    const { principal } = request.session;
    if (plan.sessionEpoch === FULL_WITHOUT_SESSION || plan.sessionEpoch === FULL_WITH_NEW_SESSION) {
      // A full request closes the session that it names.
      const named = plan.sessionId === 0 ? null : sessions.get(plan.sessionId);
      if (named?.principal === principal) sessions.remove(named.id);
      this.#planOfRequest(request, plan, host);
      return ErrorCode.NONE;
    }
    const session = sessions.get(plan.sessionId);
    if (session === null || session.principal !== principal) return ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
    if (!session.isNext(plan.sessionEpoch)) return ErrorCode.INVALID_FETCH_SESSION_EPOCH;
    if (session.usesTopicIds !== plan.version >= TOPIC_IDS_FROM) return ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR;
    if (!sessions.update(session, request.arrivalMs, (changed) => this.#change(changed))) {
      return ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
    }
    if (session.size === 0) {
      // The session has no partitions left, so the request is answered like a full request without partitions.
      sessions.remove(session.id);
      return ErrorCode.NONE;
    }
    this.#stopWaiting(session, host);
    session.advanceEpoch();
    session.setReader(plan.readCommitted, plan.replicaEpoch);
    plan.session = session;
    plan.epochAfter = session.epoch;
    this.#planOfSession(request, plan, session, host);
    return ErrorCode.NONE;
  }

  /**
   * Asks the owners of partitions where epochs end, and continues when all have answered. Returns false if there is
   * nothing to ask.
   */
  #askForEpochs(request: Request, plan: FetchPlan, host: ApiHost): boolean {
    const row = this.#row;
    let isAsked = false;
    const done = (): void => {
      request.parts--;
      if (request.parts > 0) return;
      if (request.isAbandoned) return host.returned(request);
      checkAgain(plan, request, host);
      this.#begin(request, plan, host);
    };
    for (let at = 0; at < plan.partitionCount; at++) {
      const epoch = plan.lastFetchedEpoch[at]!;
      const slot = plan.slot[at]!;
      if (epoch < 0 || slot < 0 || !host.table.snapshot(slot, row)) continue;
      if (epoch >= row.leaderEpoch || !isLeader(row, host)) continue;
      if (endsInPreviousEpoch(row, epoch, plan.fetchOffset[at]!)) continue;
      // Counts as one part, so that owners that answer at once cannot let the request continue while others are still
      // to be asked.
      if (!isAsked) request.parts = 1;
      isAsked = true;
      request.parts++;
      askOwner(host, row, Call.FindEndOfEpoch, null, epoch, (outcome) => {
        plan.epochEnds.set(at, { ...outcome, body: null });
        done();
      });
    }
    if (isAsked) done();
    return isAsked;
  }

  #planOfRequest(request: Request, plan: FetchPlan, host: ApiHost): void {
    const walker = this.#walker;
    const { index } = host.image;
    const usesTopicIds = walker.version >= TOPIC_IDS_FROM;
    while (walker.nextTopic()) {
      const topic = plan.addTopic();
      topic.idWords[0] = walker.topicId0;
      topic.idWords[1] = walker.topicId1;
      topic.idWords[2] = walker.topicId2;
      topic.idWords[3] = walker.topicId3;
      topic.topic = usesTopicIds
        ? index.byId(walker.topicId0, walker.topicId1, walker.topicId2, walker.topicId3)
        : index.byName(walker.bytes, walker.topicNameStart, walker.topicNameEnd);
      topic.missing = usesTopicIds ? ErrorCode.UNKNOWN_TOPIC_ID : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      if (topic.topic === null && !usesTopicIds) {
        topic.nameBytes = walker.bytes.slice(walker.topicNameStart, walker.topicNameEnd);
      }
      if (host.authorizer.isEnabled) hideIfDenied(topic, plan, request, host);
      while (walker.nextPartition()) {
        const at = plan.addPartition();
        plan.partitionIndex[at] = walker.partitionIndex;
        plan.slot[at] = topic.topic === null ? -1 : topic.topic.slotOf(walker.partitionIndex);
        plan.leaderEpoch[at] = walker.currentLeaderEpoch;
        plan.fetchOffset[at] = walker.fetchOffset;
        plan.lastFetchedEpoch[at] = walker.lastFetchedEpoch;
        plan.followerStart[at] = walker.logStartOffset;
        plan.maxBytesOf[at] = walker.partitionMaxBytes;
      }
    }
  }

  /** Adds or changes the partitions that the request names, and removes those that it forgets. */
  #change(session: FetchSession): void {
    const walker = this.#walker;
    while (walker.nextTopic()) {
      const topic = this.#topicOf(session);
      while (walker.nextPartition()) {
        const partition = session.put(topic, walker.partitionIndex);
        partition.leaderEpoch = walker.currentLeaderEpoch;
        partition.fetchOffset = walker.fetchOffset;
        partition.lastFetchedEpoch = walker.lastFetchedEpoch;
        partition.followerStart = walker.logStartOffset;
        partition.isNamed = true;
        partition.maxBytes = walker.partitionMaxBytes;
        if (session.bytes > SESSIONS_BYTES_MAX) return;
      }
      session.dropIfEmpty(topic);
    }
    while (walker.nextForgottenTopic()) {
      const topic = this.#topicOf(session);
      while (walker.nextForgottenPartition()) session.forget(topic, walker.partitionIndex);
      session.dropIfEmpty(topic);
    }
  }

  /** Returns the session's topic for the one that the walker has reached. */
  #topicOf(session: FetchSession): SessionTopic {
    const walker = this.#walker;
    return session.usesTopicIds
      ? session.topicOfId(walker.topicId0, walker.topicId1, walker.topicId2, walker.topicId3)
      : session.topicOfName(walker.bytes, walker.topicNameStart, walker.topicNameEnd);
  }

  #planOfSession(request: Request, plan: FetchPlan, session: FetchSession, host: ApiHost): void {
    let topic: SessionTopic | null = null;
    let image: TopicImage | null = null;
    for (let partition = session.first; partition !== null; partition = partition.next) {
      if (partition.topic !== topic) {
        topic = partition.topic;
        image = this.#planTopic(request, plan, topic, session, host).topic;
      }
      const slot = image === null ? -1 : image.slotOf(partition.partitionIndex);
      this.#planPartition(plan, partition, slot);
    }
  }

  #planTopic(request: Request, plan: FetchPlan, topic: SessionTopic, session: FetchSession, host: ApiHost): TopicPlan {
    topic.resolve(host.image.index, session.usesTopicIds);
    const planned = plan.addTopic();
    planned.idWords.set(topic.idWords);
    planned.topic = topic.image;
    planned.nameBytes = topic.nameBytes;
    plan.sessionNameBytes += topic.nameBytes.length;
    planned.missing = topic.missing;
    if (host.authorizer.isEnabled) hideIfDenied(planned, plan, request, host);
    return planned;
  }

  #planPartition(plan: FetchPlan, partition: SessionPartition, slot: number): void {
    const at = plan.addPartition();
    plan.members[at] = partition;
    plan.partitionIndex[at] = partition.partitionIndex;
    plan.slot[at] = slot;
    plan.leaderEpoch[at] = partition.leaderEpoch;
    plan.fetchOffset[at] = partition.fetchOffset;
    plan.lastFetchedEpoch[at] = partition.lastFetchedEpoch;
    plan.followerStart[at] = partition.followerStart;
    plan.maxBytesOf[at] = partition.maxBytes;
  }

  /**
   * Wakes the partition in all sessions in which it is idle. Their parked fetches look at it from now on.
   *
   * @param isGone whether the partition no longer exists, so that the slot can get another one
   */
  partitionChanged(slot: number, host: ApiHost, isGone = false): void {
    let next = host.fetchSessions.idle.at(slot);
    while (next !== null) {
      const partition = next;
      next = partition.next;
      const { session, topic } = partition;
      const request = this.#parked.get(session);
      // Most changes of thousands of partitions at once, as when a broker leaves the ISR, are no news for clients.
      if (!isGone && request !== undefined && this.#staysIdle(request.fetch!, partition, slot, host)) continue;
      session.wake(partition);
      if (request === undefined) continue;
      const plan = request.fetch!;
      const isDenied =
        this.#planTopic(request, plan, topic, session, host).missing === ErrorCode.TOPIC_AUTHORIZATION_FAILED;
      this.#planPartition(plan, partition, isDenied ? -1 : slot);
      host.park(request, plan.partitionCount - 1);
      if (!this.#plans.hold(plan)) host.expireAt(request, host.nowMs);
    }
  }

  /**
   * Looks at every partition that is not idle. Returns true if the fetch can be answered now. An unknown partition is no reason to
   * answer before the known ones have data, unless all are unknown.
   */
  #evaluate(request: Request, plan: FetchPlan, host: ApiHost): boolean {
    let known = plan.session?.idleCount ?? 0;
    let hasError = false;
    if (plan.diverging.size > 0) plan.diverging.clear();
    for (let at = 0; at < plan.partitionCount; at++) {
      plan.available[at] = 0;
      plan.piece[at] = -1;
      const error = this.#look(request, plan, at, host);
      plan.errorCode[at] = error;
      if (plan.slot[at]! < 0) continue;
      known++;
      if (error !== ErrorCode.NONE || plan.diverging.has(at)) hasError = true;
    }
    if (plan.replicaId >= 0 && !plan.isReported) {
      plan.isReported = true;
      this.#followerFetches.send(host);
      noteChangelogContacts(plan, host);
    }
    return hasError || known === 0 || (!plan.isWithheld && plan.availableBytes() >= plan.minBytes);
  }

  #look(request: Request, plan: FetchPlan, at: number, host: ApiHost): ErrorCode {
    const row = this.#row;
    const slot = plan.slot[at]!;
    plan.highWatermark[at] = -1;
    plan.lastStableOffset[at] = -1;
    plan.logStartOffset[at] = -1;
    if (slot < 0 || !host.table.snapshot(slot, row)) {
      const { topic, missing } = plan.topics[plan.topicOf[at]!]!;
      return topic === null ? missing : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    }
    if (row.state === replicaState.offline) return ErrorCode.KAFKA_STORAGE_ERROR;
    // Kafka's tool that compares replicas also reads those that follow. Consumers are never told to do so.
    const isComparison = plan.replicaId === COMPARING_TOOL && row.state === replicaState.follower;
    if (!isLeader(row, host) && !isComparison) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    const epoch = plan.leaderEpoch[at]!;
    if (epoch >= 0 && epoch < row.leaderEpoch) return ErrorCode.FENCED_LEADER_EPOCH;
    if (epoch > row.leaderEpoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
    if (plan.replicaId >= 0) {
      const rejection = this.#followerFetches.rejection(plan, at, row, host);
      if (rejection !== ErrorCode.NONE) return rejection;
    }
    if (plan.lastFetchedEpoch[at]! >= 0) {
      const error = compareEpochs(plan, at, row, host);
      if (error !== ErrorCode.NONE) return error;
      if (plan.diverging.has(at)) {
        this.#noteOffsets(plan, at);
        return ErrorCode.NONE;
      }
    }
    const offset = plan.fetchOffset[at]!;
    if (offset < row.logStartOffset) return ErrorCode.OFFSET_OUT_OF_RANGE;
    if (offset > row.logEndOffset) return errorBeyondEnd(plan, at, row, host);
    this.#noteOffsets(plan, at);
    if (plan.replicaId >= 0 && !plan.isReported) this.#followerFetches.note(request, plan, at, row, host);
    const end = plan.endIn(row);
    if (offset >= end) return ErrorCode.NONE;
    if (plan.replicaId >= 0 && this.#followerFetches.isThrottled(plan, at, host)) return ErrorCode.NONE;
    plan.available[at] = plan.minBytes <= 1 ? BYTES_UNKNOWN : this.#bytesUpTo(request, plan, at, end, host);
    return ErrorCode.NONE;
  }

  #noteOffsets(plan: FetchPlan, at: number): void {
    const row = this.#row;
    plan.highWatermark[at] = row.highWatermark;
    plan.lastStableOffset[at] = row.lastStableOffset;
    plan.logStartOffset[at] = row.logStartOffset;
    plan.rowEpoch[at] = row.rowEpoch;
    plan.rowLeaderEpoch[at] = row.leaderEpoch;
  }

  /**
   * Bytes that the client may read by now. Data in an older segment, or on disk only, counts as more than any
   * `min.bytes`.
   */
  #bytesUpTo(request: Request, plan: FetchPlan, at: number, end: number, host: ApiHost): number {
    const slot = plan.slot[at]!;
    const position = plan.positions[at]!;
    const offset = plan.fetchOffset[at]!;
    const hint = host.readPosition(request, slot, offset);
    const located = host.reader.locate(this.#row, offset, hint, position);
    // With 0, nothing would be read, and brod would take the empty response for a gap.
    return located === 'found' ? Math.max(1, host.reader.bytesUpTo(this.#row, position, end)) : BYTES_UNKNOWN;
  }

  #read(request: Request, plan: FetchPlan, host: ApiHost): void {
    const hasWaited = plan.isParked;
    host.unpark(request);
    this.#unlist(request, plan);
    if (hasWaited && hasWaitedBeyondLogin(request, host)) plan.wasDelayed = true;
    if (hasWaited && host.authorizer.isEnabled && hideNewlyDenied(plan, request, host)) {
      this.#evaluate(request, plan, host);
    }
    this.#reading.begin(request, plan, host);
  }

  #write(request: Request, plan: FetchPlan, host: ApiHost): void {
    const { session } = plan;
    // Another request has used the session meanwhile. Changes reported only here would be missing from that request's
    // answer.
    if (session !== null && session.epoch !== plan.epochAfter) {
      for (const piece of request.pieces.splice(0)) host.responses.giveBack(piece);
      return this.#answer.reject(request, plan, host, ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    }
    if (plan.replicaId >= 0) this.#followerFetches.charge(request, plan, host);
    if (session === null) {
      const made = plan.sessionEpoch === FULL_WITH_NEW_SESSION ? this.#newSession(request, plan, host) : null;
      return this.#answer.write(request, plan, host, made === null ? 0 : made.id);
    }
    for (let at = 0; at < plan.partitionCount; at++) this.#decideInclusion(request, plan, session, at, host);
    this.#answer.write(request, plan, host, session.id);
  }

  /** Decides whether the response includes the partition. */
  #decideInclusion(request: Request, plan: FetchPlan, session: FetchSession, at: number, host: ApiHost): void {
    const member = plan.members[at]!;
    const piece = plan.piece[at]! < 0 ? null : request.pieces[plan.piece[at]!]!;
    const bytes = piece === null ? 0 : piece.length;
    const { errorCode, highWatermark, logStartOffset } = plan;
    const isIncluded = member.noteResponse(errorCode[at]!, highWatermark[at]!, logStartOffset[at]!, bytes);
    plan.isIncluded[at] = isIncluded || piece !== null || plan.diverging.has(at) ? 1 : 0;
    if (bytes > 0) session.moveToEnd(member);
    const slot = plan.slot[at]!;
    if (plan.isIncluded[at] === 1 || !this.#isIdle(plan, member, slot, host) || isDeleted(plan, at, host)) return;
    if (this.#staysIdle(plan, member, slot, host)) session.rest(member, slot);
  }

  /** Whether the partition is idle, and its next change causes a call of `partitionChanged`. */
  #staysIdle(plan: FetchPlan, member: SessionPartition, slot: number, host: ApiHost): boolean {
    host.awaitChange(slot, plan.replicaId >= 0);
    return this.#isIdle(plan, member, slot, host);
  }

  /**
   * Whether fetches need not look at the partition until its row changes: the client has everything, and the last
   * responses have told it so.
   */
  #isIdle(plan: FetchPlan, member: SessionPartition, slot: number, host: ApiHost): boolean {
    const row = this.#row;
    if (!host.table.snapshot(slot, row) || !isLeader(row, host)) return false;
    if (member.fetchOffset !== plan.endIn(row)) return false;
    if (member.leaderEpoch >= 0 && member.leaderEpoch !== row.leaderEpoch) return false;
    if (member.highWatermark !== row.highWatermark || member.logStartOffset !== row.logStartOffset) return false;
    if (plan.replicaId < 0) return true;
    // Followers wait for records only, but must also hear when the last of them are committed.
    return row.highWatermark === row.logEndOffset && this.#followerFetches.isKnown(plan, member.fetchOffset, row, host);
  }

  /**
   * Creates the session that a full request asks for and remembers what its response says. Returns null if there is no
   * space.
   */
  #newSession(request: Request, plan: FetchPlan, host: ApiHost): FetchSession | null {
    const usesTopicIds = plan.version >= TOPIC_IDS_FROM;
    return host.fetchSessions.create(
      plan.partitionCount,
      usesTopicIds,
      // A replica id alone must not let a client evict the sessions of others.
      plan.replicaId >= 0 && mayOnCluster(request, host, Operation.ClusterAction),
      request.arrivalMs,
      (session) => {
        session.principal = request.session.principal;
        // A closure would keep the plan in memory.
        session.onEnd = this.#stopWaiting.bind(this, session, host);
        for (let at = 0; at < plan.partitionCount && session.bytes <= SESSIONS_BYTES_MAX; at++) {
          const { topic, idWords, nameBytes } = plan.topics[plan.topicOf[at]!]!;
          const name = topic === null ? nameBytes : topic.nameBytes;
          const member = session.put(
            usesTopicIds
              ? session.topicOfId(idWords[0]!, idWords[1]!, idWords[2]!, idWords[3]!)
              : session.topicOfName(name, 0, name.length),
            plan.partitionIndex[at]!,
          );
          member.leaderEpoch = plan.leaderEpoch[at]!;
          member.fetchOffset = plan.fetchOffset[at]!;
          member.lastFetchedEpoch = plan.lastFetchedEpoch[at]!;
          member.followerStart = plan.followerStart[at]!;
          member.isNamed = false;
          member.maxBytes = plan.maxBytesOf[at]!;
          if (topic !== null && usesTopicIds) member.topic.nameBytes = name;
          member.noteResponse(plan.errorCode[at]!, plan.highWatermark[at]!, plan.logStartOffset[at]!, 0);
        }
      },
    );
  }
}

/** Busy owners can take seconds to answer. Meanwhile topics, the client's rights, its login and its session may end. */
function checkAgain(plan: FetchPlan, request: Request, host: ApiHost): void {
  for (let at = 0; at < plan.partitionCount; at++) if (isDeleted(plan, at, host)) plan.slot[at] = -1;
  if (host.authorizer.isEnabled) hideNewlyDenied(plan, request, host);
  plan.wasDelayed = true;
  if (plan.session !== null && (plan.session.hasEnded || plan.session.epoch !== plan.epochAfter)) plan.maxWaitMs = 0;
}

/**
 * Whether the partition's topic is gone. A fetch is not told so while it waits for an owner or the disk. Its slot may then
 * belong to a new topic, even one that the client may not read.
 */
function isDeleted(plan: FetchPlan, at: number, { image }: ApiHost): boolean {
  const { topic } = plan.topics[plan.topicOf[at]!]!;
  return topic === null || image.topicById(topic.id) !== topic;
}

/** Session epochs with a special meaning. Any other epoch continues a session. */
const FULL_WITHOUT_SESSION = -1;
const FULL_WITH_NEW_SESSION = 0;
/** There is data, but its size is known only after reading. Larger than every `min.bytes`. */
const BYTES_UNKNOWN = 2 ** 40;
