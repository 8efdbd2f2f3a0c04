import { putInEnvelope } from '../api/58_envelope.ts';
import { ApiHandlers } from '../api/handlers.ts';
import type { FetchSessions } from '../api/fetch/fetch_sessions.ts';
import type { ResponseMemory, ApiHost, HostView, LogDirectoryView, NodeView, PausedRequest } from '../api/host.ts';
import type { MeteredCodecs } from '../api/metered_codecs.ts';
import type { ReplicationQuota } from '../api/fetch/replication_quota.ts';
import type { ClientQuotas } from '../api/quotas/client_quotas.ts';
import type { Request } from '../api/request.ts';
import { assert } from '../base/assert.ts';
import { ByteReader, type ByteWriter } from '../base/bytes.ts';
import { empty } from '../base/empty.ts';
import { TimerQueue } from '../base/timer_queue.ts';
import type { CallHeader } from '../calls/call_header.ts';
import type { ThreadCalls } from '../calls/thread_calls.ts';
import type { WorkTimer } from '../calls/work_timer.ts';
import type { AbortedTransactions } from '../log/aborted_transactions.ts';
import type { LogReader } from '../log/log_reader.ts';
import type { ReadPosition } from '../log/read_position.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import type { AppendOrigin } from '../partition/append_origin.ts';
import { MEMORY_RELEASED, type AppendSink } from '../partition/append_queue.ts';
import type { Clock } from '../port/clock.ts';
import type { Kernels } from '../port/kernels.ts';
import type { Log } from '../port/log.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { beginFrame, endFrame } from '../protocol/framing.ts';
import { writeResponseHeader } from '../protocol/headers.ts';
import { LONG_NAMES_MAX, TOO_MANY_LONG_NAMES } from '../protocol/long_names.ts';
import type { Arena } from '../shared-memory/arena.ts';
import type { StageWriter } from '../shared-memory/stages.ts';
import type { DiskThrottles } from '../shared-memory/disk_throttles.ts';
import type { FollowerTable } from '../shared-memory/follower_table.ts';
import type { PartitionColumns } from '../shared-memory/partition_columns.ts';
import type { PartitionTable } from '../shared-memory/partition_table.ts';
import type { Responses } from './network/responses.ts';
import type { AppendRouter } from './append_routing.ts';
import type { Connection } from './network/connection.ts';
import type { Connections } from './network/connections.ts';
import { ConvertedBatches } from './converted_batches.ts';
import type { LeaderAppends } from './replicas/leader_appends.ts';
import type { ParkedFetches } from './parked_fetches.ts';
import { APPEND_BYTES, FREE_RESPONSE_BYTES, RequestMemory } from './request_memory.ts';
import type { RequestPool } from './request_pool.ts';
import type { RequestTiming } from './request_timing.ts';
import { SteppedRequests } from './stepped_requests.ts';
import type { RequestTracer } from './tracing/request_tracer.ts';
import { UNCOUNTED_CALLS_MAX, WaitingCalls } from './waiting_calls.ts';

export interface RequestsOptions extends HostView {
  readonly quotas: ClientQuotas;
  readonly timer: WorkTimer;
  /** Null unless requests are traced. */
  readonly tracer: RequestTracer | null;
  readonly timing: RequestTiming;
  readonly stage: StageWriter;
  readonly arena: Arena;
  readonly diskThrottles: DiskThrottles;
  readonly connections: Connections;
  readonly responses: Responses;
  readonly pool: RequestPool;
  readonly appends: LeaderAppends;
  readonly parked: ParkedFetches;
  readonly router: AppendRouter;
  readonly calls: ThreadCalls;
  /** Schedules a turn, unless one runs. That one ends by asking for `hasWork`. */
  readonly wakeUnlessInTurn: () => void;
}

/**
 * The life of requests on the shard that received them: serves their handlers, takes outcomes from other threads,
 * watches deadlines and recycles finished requests.
 */
export class Requests implements ApiHost, AppendSink {
  readonly handlers = new ApiHandlers();
  readonly memory = new RequestMemory();
  readonly shards: number;
  readonly thread: number;
  readonly clock: Clock;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly stalls: HostView['stalls'];
  readonly audit: HostView['audit'];
  readonly authorizer: HostView['authorizer'];
  readonly tokenHmacOf: HostView['tokenHmacOf'];
  readonly node: NodeView;
  readonly image: MetadataImage;
  readonly table: PartitionTable;
  readonly columns: PartitionColumns;
  readonly followers: FollowerTable;
  readonly followerContacts: HostView['followerContacts'];
  readonly leaderQuota: ReplicationQuota;
  readonly quotas: ClientQuotas;
  readonly telemetry: HostView['telemetry'];
  readonly tracer: RequestTracer | null;
  readonly reader: LogReader;
  readonly abortedTransactions: AbortedTransactions;
  readonly codecs: MeteredCodecs;
  readonly rulesOf: HostView['rulesOf'];
  readonly isMetadataFresh: () => boolean;
  readonly verifier: HostView['verifier'];
  readonly producerIds: HostView['producerIds'];
  readonly markerCounts: HostView['markerCounts'];
  readonly counters: HostView['counters'];
  readonly traffic: HostView['traffic'];
  readonly trafficBlocks: HostView['trafficBlocks'];
  readonly transactionConfig: HostView['transactionConfig'];
  readonly fetchSessions: FetchSessions;
  readonly logDirectories: readonly LogDirectoryView[];
  readonly arenaBytes: Uint8Array;
  readonly arenaView: DataView;
  readonly responses: ResponseMemory;
  readonly #options: RequestsOptions;
  readonly #body: ByteReader;
  readonly #timers = new TimerQueue();
  readonly #stepped = new SteppedRequests();
  readonly #waitingCalls = new WaitingCalls();
  /** Paused requests that can proceed. A connection has at most one. */
  readonly #resumed: (readonly [Request, PausedRequest])[] = [];
  readonly #converted: ConvertedBatches;
  /** Parked fetches that have data but no memory for it, in order. */
  readonly #waitingForSpace = new Set<Request>();
  /** Each clock is read once a turn. */
  nowMs = 0;
  wallMs = 0;

  constructor(options: RequestsOptions) {
    this.#options = options;
    this.shards = options.shards;
    this.thread = options.thread;
    this.clock = options.clock;
    this.kernels = options.kernels;
    this.log = options.log;
    this.stalls = options.stalls;
    this.audit = options.audit;
    this.authorizer = options.authorizer;
    this.tokenHmacOf = options.tokenHmacOf;
    this.node = options.node;
    this.image = options.image;
    this.table = options.table;
    this.columns = options.columns;
    this.followers = options.followers;
    this.followerContacts = options.followerContacts;
    this.leaderQuota = options.leaderQuota;
    this.quotas = options.quotas;
    this.telemetry = options.telemetry;
    this.tracer = options.tracer;
    this.reader = options.reader;
    this.abortedTransactions = options.abortedTransactions;
    this.codecs = options.codecs;
    this.rulesOf = options.rulesOf;
    this.isMetadataFresh = options.isMetadataFresh;
    this.verifier = options.verifier;
    this.producerIds = options.producerIds;
    this.markerCounts = options.markerCounts;
    this.counters = options.counters;
    this.traffic = options.traffic;
    this.trafficBlocks = options.trafficBlocks;
    this.transactionConfig = options.transactionConfig;
    this.fetchSessions = options.fetchSessions;
    this.logDirectories = options.logDirectories;
    this.arenaBytes = options.arena.bytes;
    this.arenaView = options.arena.view;
    this.responses = options.responses;
    this.#converted = new ConvertedBatches(options.arena);
    this.#body = new ByteReader((bytes, start, end) => options.kernels.decodeText(bytes, start, end));
  }

  /** Runs the handler of a new request, and charges the request to the quotas of its client. */
  handleWithQuotas(request: Request): void {
    this.quotas.begin(request, this);
    const former = this.#options.timer.switchTo(request.payer);
    this.handlers.of(request.apiKey).handle(request, this);
    this.#options.timer.switchTo(former);
  }

  body(request: Request): ByteReader {
    const body = this.#body.reset(this.arenaView, this.arenaBytes, request.bodyStart, request.bodyEnd);
    body.longNamesLeft = LONG_NAMES_MAX;
    return body;
  }

  beginResponse(request: Request): ByteWriter {
    beginFrame(request.response);
    writeResponseHeader(request.response, request.apiKey, request.apiVersion, request.correlationId);
    return request.response;
  }

  complete(request: Request): void {
    assert(!request.done, 'a request is answered once');
    request.done = true;
    if (request.listedBytes > 0) this.memory.releaseList(request);
    if (request.account !== null) this.quotas.complete(request, this);
    // A Fetch without a plan is for the metadata or the members, so it comes from a node.
    request.isFollowerFetch = request.apiKey === ApiKey.Fetch && (request.fetch?.replicaId ?? 0) >= 0;
    this.tracer?.end(request, this, true);
    // A fetch with a plan has written its own frame size, which includes its pieces.
    if (request.fetch !== null) this.handlers.fetch.forget(request);
    else if (!request.silent && request.response.position > 0) endFrame(request.response, 0);
    if (request.envelopeId !== null) putInEnvelope(request, this);
    // Abandoned requests are recycled by `returned`.
    if (request.isAbandoned) return;
    const connection = request.origin as Connection;
    let bytes = request.response.position;
    for (const piece of request.pieces) bytes += piece.length;
    connection.answered(request, request.apiKey === ApiKey.Produce, bytes);
    this.#options.connections.send(connection);
  }

  inSteps(request: Request, steps: Iterator<void, void>): void {
    this.#stepped.begin(request, steps);
  }

  holdResponse(request: Request, bytes: number, mayWait = false): boolean {
    if (!this.memory.holdResponse(request, bytes, mayWait)) return false;
    // Hundreds of requests may have begun before slow readers took the memory for sending.
    return request.heldResponseBytes <= FREE_RESPONSE_BYTES || !this.#options.responses.isExhausted;
  }

  holdDecoded(request: Request): boolean {
    if (request.decodedShare!.freeBytes < 0) return false;
    this.countDecoded(request);
    return true;
  }

  holdErrorTexts(request: Request, count: number): number {
    return this.memory.holdErrorTexts(request, count);
  }

  /** Counts what the handler has just decoded, if the request is not answered yet. */
  countDecoded(request: Request): void {
    const { end, elementsRead } = this.#body;
    if (request.done || request.decodedBytes > 0 || end !== request.bodyEnd) return;
    this.memory.holdDecoded(request, elementsRead, end - request.bodyStart);
    this.memory.holdList(request, this.image.topicCount);
  }

  /**
   * Counts a Produce request that has handed out all its batches. Without space, it times out at once, and so do
   * those in front of it, because its response cannot leave before theirs.
   */
  countProduce(request: Request): void {
    const { oldest } = request.origin as Connection;
    if ((request === oldest && !awaitsFollowers(request)) || this.memory.holdProduce(request)) return;
    for (let each = oldest; each !== null; each = each.next) {
      if (awaitsFollowers(each)) this.handlers.produce.expire(each, this);
    }
  }

  pause(request: Request): void {
    request.frameUsers++;
    const connection = request.origin as Connection;
    connection.hasPausedRequest = true;
    this.#options.connections.limitQueue(connection);
  }

  resume(request: Request, paused: PausedRequest): void {
    this.#resumed.push([request, paused]);
    this.#options.wakeUnlessInTurn();
  }

  /**
   * Lets paused requests proceed in order, until the codecs have worked enough for this turn. Each gets a new share, and
   * later requests of its connection get the rest of it.
   */
  proceedPaused(run: (connection: Connection) => void): void {
    for (let left = this.#resumed.length; left > 0 && !this.codecs.isTurnUsed; left--) {
      const [request, paused] = this.#resumed.shift()!;
      this.codecs.beginShare();
      const former = this.#options.timer.switchTo(request.payer);
      this.#options.stage.beginRequest(request.apiKey, request.apiVersion);
      const isFinished = paused.proceed();
      this.#options.stage.endRequest();
      this.#options.timer.switchTo(former);
      if (!isFinished) continue;
      const connection = request.origin as Connection;
      connection.hasPausedRequest = false;
      if (request.isAbandoned) this.#dropResponse(request);
      else this.countProduce(request);
      this.handled(request);
      this.returned(request);
      run(connection);
    }
  }

  /** Does the next step of a request that is handled in steps. */
  continueSteps(): void {
    this.codecs.beginShare();
    const { next } = this.#stepped;
    if (next === undefined) return;
    const former = this.#options.timer.switchTo(next.payer);
    this.#options.stage.beginRequest(next.apiKey, next.apiVersion);
    const finished = this.#stepped.continue();
    this.#options.stage.endRequest();
    this.#options.timer.switchTo(former);
    if (finished === null) return;
    this.handled(finished);
    this.returned(finished);
  }

  closeConnection(request: Request, why: string): void {
    request.done = true;
    request.closes = true;
    if (request.listedBytes > 0) this.memory.releaseList(request);
    // A handler knows only that its request could not be decoded.
    if (this.#body.longNamesLeft < 0 && this.#body.end === request.bodyEnd) {
      this.#body.longNamesLeft = 0;
      why += `: ${TOO_MANY_LONG_NAMES}`;
    }
    if (!request.isAbandoned) this.#options.connections.dropInTurn(request.origin as Connection, why);
  }

  expireAt(request: Request, atMs: number): void {
    const connection = request.origin as Connection;
    request.deadlineMs = atMs;
    if (request.fetch !== null) {
      // A client chooses the wait of its fetch, and must not get records that are written after its session has expired.
      const latestMs = connection.mayNotWait ? this.nowMs : (connection.login?.loggedIn?.expiresMs ?? Infinity);
      request.deadlineMs = Math.min(atMs, latestMs);
    }
    this.#watch(connection, request.deadlineMs);
  }

  /**
   * Answers the connection's waiting fetch at once, with no data, if nothing more can be heard from its client
   * (`mayNotWait`).
   */
  stopWaiting(connection: Connection): void {
    let request = connection.oldest;
    while (request !== null && request.done) request = request.next;
    if (request !== null && request.fetch !== null) this.expireAt(request, request.deadlineMs);
  }

  append(
    request: Request,
    slot: number,
    rowEpoch: number,
    owner: number,
    start: number,
    end: number,
    at: number,
    origin: AppendOrigin,
  ): void {
    request.parts++;
    request.frameUsers++;
    this.memory.ofAppends.freeBytes -= APPEND_BYTES;
    if (this.shards > 1) (request.origin as Connection).majority.add(owner);
    if (owner === this.thread) {
      const { appends, arena } = this.#options;
      appends.appendHere(
        slot,
        rowEpoch,
        arena,
        start,
        end,
        request.acks,
        origin,
        this,
        request.index,
        at,
        request.payer,
      );
    } else {
      (request.origin as Connection).sentToOtherShard(request);
      this.#options.router.send(owner, request.index, at, slot, rowEpoch, start, end - start, request.acks, origin);
    }
  }

  placeBatch(request: Request, at: number, batch: Uint8Array): number | 'later' | 'never' {
    return this.#converted.put(request, at, batch);
  }

  appended(
    ref: number,
    at: number,
    errorCode: number,
    baseOffset: number,
    logAppendTimeMs: number,
    logStartOffset: number,
    recordErrorsAt: number,
  ): void {
    const request = this.#options.pool.at(ref);
    this.memory.ofAppends.freeBytes += APPEND_BYTES;
    this.handlers.produce.appended(
      request,
      this,
      at,
      errorCode,
      baseOffset,
      logAppendTimeMs,
      logStartOffset,
      recordErrorsAt,
    );
    if (recordErrorsAt !== MEMORY_RELEASED) this.released(ref, at);
    this.returned(request);
  }

  released(ref: number, at: number): number {
    const request = this.#options.pool.at(ref);
    this.#converted.release(request, at);
    this.handled(request);
    return ref;
  }

  chargeDirectory(logDirectory: number, bytes: number): number {
    return this.#options.diskThrottles.charge(logDirectory, bytes, this.nowMs);
  }

  throttle(request: Request, throttleMs: number): void {
    request.throttleMs = Math.max(request.throttleMs, throttleMs);
    this.#options.connections.throttle(request.origin as Connection, this.nowMs + throttleMs);
  }

  ask(
    thread: number,
    header: CallHeader,
    write: (writer: ByteWriter) => void,
    answered: (response: ByteReader | null) => void,
  ): void {
    const { calls, timer, wakeUnlessInTurn } = this.#options;
    wakeUnlessInTurn();
    const counted = calls.waiting < UNCOUNTED_CALLS_MAX ? answered : this.#waitingCalls.admit(header.kind, answered);
    if (counted === null) return answered(null);
    const payer = header.client?.payer;
    if (payer === undefined) return calls.ask(thread, header, write, counted);
    calls.ask(thread, header, write, (response) => {
      const former = timer.switchTo(payer);
      counted(response);
      timer.switchTo(former);
    });
  }

  park(request: Request, first?: number): void {
    this.#options.parked.park(request, first);
  }

  unpark(request: Request): void {
    this.#options.parked.unpark(request);
    this.#waitingForSpace.delete(request);
  }

  awaitChange(slot: number, isFollower: boolean): void {
    this.#options.parked.awaitChange(slot, isFollower);
  }

  awaitSpace(request: Request): void {
    this.#waitingForSpace.add(request);
  }

  /** Evaluates the fetches that wait for memory, as long as there is some. */
  useSpace(): void {
    for (const request of this.#waitingForSpace) {
      if (this.responses.space === 0) return;
      this.#waitingForSpace.delete(request);
      this.#retryFetch(request);
    }
  }

  /** True if a turn is due, because a request has steps left or can use memory that has come back. */
  get hasWork(): boolean {
    return (
      this.#stepped.hasWork || this.#resumed.length > 0 || (this.#waitingForSpace.size > 0 && this.responses.space > 0)
    );
  }

  /** The partition's row has changed. `retryChanged` evaluates the fetches that wait for it. */
  partitionChanged(slot: number): void {
    this.handlers.fetch.partitionChanged(slot, this);
    this.#options.parked.notice(slot);
  }

  retryChanged(): void {
    this.#options.parked.retryChanged(this.#retryFetch);
  }

  readonly #retryFetch = (request: Request): void => {
    const former = this.#options.timer.switchTo(request.payer);
    this.handlers.fetch.retry(request, this);
    this.#options.timer.switchTo(former);
  };

  /** Answers the fetches that wait for a partition that no longer exists. */
  forget(slot: number): void {
    this.handlers.fetch.partitionChanged(slot, this, true);
    this.#options.parked.forget(slot, (request) => this.handlers.fetch.expire(request, this));
  }

  returned(request: Request): void {
    if (request.isAbandoned && request.parts === 0) this.#recycle(request);
  }

  readPosition(request: Request, slot: number, offset: number): ReadPosition {
    return (request.origin as Connection).readPositions.of(slot, offset);
  }

  /**
   * Releases the frame's memory if nothing refers to it any more. Called when a handler has returned or a part has come
   * back.
   */
  handled(request: Request): void {
    request.frameUsers--;
    if (request.frameUsers === 0) this.#releaseFrame(request);
  }

  /** Removes the connection's oldest request, whose response was sent. */
  retire(connection: Connection): void {
    const request = connection.oldest!;
    if (connection.isOpen && !request.closes) this.#options.timing.sent(request, connection.id, this.nowMs);
    connection.shift();
    if (request.parts === 0) return this.#recycle(request);
    request.isAbandoned = true;
    if (request.apiKey === ApiKey.Produce && request.decodedBytes > 0) this.#dropResponse(request);
  }

  /** Frees the response of an abandoned Produce request, whose appends can wait for minutes. */
  #dropResponse(request: Request): void {
    request.done = true;
    request.details = null;
    request.response.shrink(256);
    this.memory.release(request);
  }

  /** Abandons all requests of a closed connection. */
  abandon(connection: Connection): void {
    for (let request = connection.oldest; request !== null; request = connection.oldest) {
      if (request.fetch !== null) this.unpark(request);
      this.retire(connection);
    }
  }

  /** Ends the waits of fetches and verifications, for the stop. An early response is better than a closed connection. */
  answerParked(): void {
    this.handlers.produce.giveUpVerifications();
    for (const request of this.#options.parked.all()) this.handlers.fetch.expire(request, this);
  }

  get nextDeadlineMs(): number {
    return this.#timers.nextMs();
  }

  /** Handles all deadlines that have passed. */
  expire(): void {
    for (;;) {
      const id = this.#timers.takeDue(this.nowMs);
      if (id < 0) return;
      const connection = this.#options.connections.byId(id);
      if (connection !== undefined) this.#expireOf(connection);
    }
  }

  #expireOf(connection: Connection): void {
    // The deadline was replaced by an earlier one, which has already set the next timer.
    if (this.nowMs < connection.timerAtMs) return;
    connection.timerAtMs = Infinity;
    let next = Infinity;
    for (let request = connection.oldest; request !== null; request = request.next) {
      if (request.done) continue;
      if (request.deadlineMs <= this.nowMs) this.handlers.of(request.apiKey).expire!(request, this);
      else next = Math.min(next, request.deadlineMs);
    }
    if (next !== Infinity) this.#watch(connection, next);
  }

  /**
   * Sets a timer for a connection's earliest deadline. One timer for each request would mean a hundred thousand of
   * them, and nearly all requests are done long before their deadline.
   */
  #watch(connection: Connection, atMs: number): void {
    if (atMs >= connection.timerAtMs) return;
    connection.timerAtMs = Math.min(atMs, this.nowMs + TIMER_MS_MAX);
    this.#timers.add(connection.timerAtMs, connection.id);
  }

  #releaseFrame(request: Request): void {
    if (request.framePlace < 0) return;
    this.#options.arena.releaseFrom(request.framePlace);
    request.framePlace = -1;
  }

  #recycle(request: Request): void {
    this.tracer?.end(request, this, false);
    this.#releaseFrame(request);
    for (const piece of request.pieces) this.#options.responses.giveBack(piece);
    empty(request.pieces);
    if (request.fetch !== null) this.handlers.fetch.forget(request);
    if (request.listedBytes > 0) this.memory.releaseList(request);
    if (request.decodedBytes + request.heldResponseBytes + request.errorTexts > 0) this.memory.release(request);
    request.details = null;
    request.done = true;
    this.#options.pool.give(request);
  }
}

function awaitsFollowers({ done, acks }: Request): boolean {
  return !done && acks === -1;
}

/** A timer outlives its request and its connection, and a client can ask to wait for weeks. Longer waits renew it. */
const TIMER_MS_MAX = 60_000;
