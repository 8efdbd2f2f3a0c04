import { ByteReader } from '../base/bytes.ts';
import { apiTable, NOT_SERVED, type ApiEntry } from '../api/table.ts';
import type { DecodedShare, Request } from '../api/request.ts';
import { rejectApiVersionsInExchange, respondToUnsupportedApiVersions } from '../api/18_api_versions.ts';
import { logUnservedApi } from '../api/unserved.ts';
import type { Threads } from '../port/threads.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { readRequestHeader, RequestHeader } from '../protocol/headers.ts';
import { isProduceWithoutAcks } from '../protocol/produce_walker.ts';
import type { Arena } from '../shared-memory/arena.ts';
import { counter, type CounterBlock } from '../shared-memory/counters.ts';
import type { RequestCountBlock } from '../shared-memory/request_counts.ts';
import type { StageWriter } from '../shared-memory/stages.ts';
import { fitsIntoHeap } from './heap_check.ts';
import { HeartbeatQueue } from './heartbeat_queue.ts';
import type { Responses } from './network/responses.ts';
import type { AppendRouter } from './append_routing.ts';
import { LateRequests } from './late_requests.ts';
import { LoginWork } from './login_work.ts';
import { PAUSED_FOR_THROTTLE, type Connection } from './network/connection.ts';
import type { Connections } from './network/connections.ts';
import { SMALL_FRAME_BYTES } from './request_memory.ts';
import { requestsMaxFor, type RequestPool } from './request_pool.ts';
import type { Requests } from './requests.ts';
import type { SendBuffers } from './network/send_buffers.ts';

/** A share of the heap, or a number of requests in use. */
type Limit = DecodedShare | number;

/**
 * Begins requests in the order of their connection, as many as may overlap. A turn begins a limited number for each
 * connection, so that one with thousands of pipelined requests does not delay the others. On a listener with SASL, the
 * connection's login decides whether a request is served at all.
 */
export class Dispatcher {
  /** While the node is out of service, only the listeners for controllers serve, because elections need them. */
  isWithdrawn = false;
  readonly #arena: Arena;
  readonly #buffers: SendBuffers;
  readonly #responses: Responses;
  readonly #connections: Connections;
  readonly #pool: RequestPool;
  readonly #requests: Requests;
  readonly #router: AppendRouter;
  readonly #counters: CounterBlock;
  readonly #requestCounts: RequestCountBlock;
  readonly #stage: StageWriter;
  readonly #threads: Pick<Threads, 'heap'>;
  readonly #flushRings: () => void;
  readonly #reader: ByteReader;
  readonly #loginWork: LoginWork;
  readonly #lateRequests: LateRequests;
  readonly #heartbeats = new HeartbeatQueue<Connection>();
  readonly #header = new RequestHeader();
  /** Connections whose next Produce request waits until another shard returns credit. */
  readonly #withoutCredit = new Set<Connection>();
  /** Connections whose next request waits until responses take less memory. */
  readonly #withoutSpace = new Set<Connection>();
  /** Connections whose next request waits until other requests have ended. */
  readonly #withoutRoom = new Map<Limit, Set<Connection>>();

  constructor(
    arena: Arena,
    buffers: SendBuffers,
    responses: Responses,
    connections: Connections,
    pool: RequestPool,
    requests: Requests,
    router: AppendRouter,
    counters: CounterBlock,
    requestCounts: RequestCountBlock,
    stage: StageWriter,
    threads: Pick<Threads, 'heap'>,
    flushRings: () => void,
  ) {
    this.#arena = arena;
    this.#buffers = buffers;
    this.#responses = responses;
    this.#connections = connections;
    this.#pool = pool;
    this.#requests = requests;
    this.#router = router;
    this.#counters = counters;
    this.#requestCounts = requestCounts;
    this.#stage = stage;
    this.#threads = threads;
    this.#flushRings = flushRings;
    this.#loginWork = new LoginWork(requests.clock);
    this.#lateRequests = new LateRequests(connections, requests.clock);
    const { kernels } = requests;
    this.#reader = new ByteReader((bytes, start, end) => kernels.decodeText(bytes, start, end));
  }

  /** True while connections that have waited can continue in the next turn. */
  get canResumeWaiting(): boolean {
    return this.#heartbeats.hasWaiting || this.#hasMemoryAgain;
  }

  get #hasMemoryAgain(): boolean {
    if (this.#withoutRoom.size > 0 && this.#withoutRoom.keys().some((limit) => this.#hasRoom(limit))) return true;
    return this.#withoutSpace.size > 0 && !this.#buffers.isOverdrawn;
  }

  /** Begins requests of every connection that has some queued. */
  run(): void {
    this.#lateRequests.beginTurn(this.#requests.nowMs);
    // Paused requests come first, or new ones could use up the codecs in every turn.
    this.#requests.codecs.beginTurn();
    this.#loginWork.beginTurn();
    this.#requests.proceedPaused(this.#runConnection);
    this.#heartbeats.beginTurn(this.#runWithShare);
    if (this.#hasMemoryAgain) this.#resumeWithMemory();
    for (const connection of this.#connections.takeRunnable()) this.#runWithShare(connection);
    this.sendChanges();
  }

  /** Sends this turn's changes to other threads. Call it before using the disk, so that a hang cannot delay them. */
  sendChanges(): void {
    if (this.#lateRequests.hasAdmitted) this.#flushRings();
  }

  endTurn(): void {
    this.#lateRequests.endTurn();
  }

  /** Called when credit was returned. Lets connections continue whose Produce requests waited for it. */
  creditReturned(): void {
    if (this.#router.isBackedUp) return;
    for (const connection of this.#withoutCredit) this.#connections.run(connection);
    this.#withoutCredit.clear();
  }

  /** Forgets a closed connection. What it has waited for may take long to come. */
  forget(connection: Connection): void {
    this.#withoutCredit.delete(connection);
    if (this.#withoutSpace.delete(connection) && this.#withoutSpace.size === 0) {
      this.#requests.stalls.clear(SPACE_STALL);
    }
    for (const [limit, waiting] of this.#withoutRoom) {
      if (waiting.delete(connection) && waiting.size === 0) this.#nobodyWaitsFor(limit);
    }
  }

  #resumeWithMemory(): void {
    for (const connection of this.#withoutSpace) this.#connections.run(connection);
    if (this.#withoutSpace.size > 0) this.#requests.stalls.clear(SPACE_STALL);
    this.#withoutSpace.clear();
    for (const [limit, waiting] of this.#withoutRoom) {
      // These begin at once and in order, or a busy connection could take the room again and again.
      for (const connection of waiting) {
        if (!this.#hasRoom(limit)) break;
        waiting.delete(connection);
        this.#runWithShare(connection);
      }
      if (waiting.size === 0) this.#nobodyWaitsFor(limit);
    }
  }

  #nobodyWaitsFor(limit: Limit): void {
    this.#withoutRoom.delete(limit);
    if (this.#withoutRoom.size === 0) this.#requests.stalls.clear(ROOM_STALL);
  }

  readonly #runWithShare = (connection: Connection): void => {
    this.#requests.codecs.beginShare();
    this.#runConnection(connection);
  };

  readonly #runConnection = (connection: Connection): void => {
    for (let begun = 0; connection.frames.size > 0; begun++) {
      if (!connection.isOpen || connection.isRefused || connection.isBlocked) return;
      if (connection.isPausedFor(PAUSED_FOR_THROTTLE)) return;
      const place = connection.frames.headPlace;
      const length = connection.frames.headLength;
      const isLogin = connection.login !== null && !connection.login.isComplete;
      const apiKey = isLogin || length < 2 ? -1 : this.#arena.view.getInt16(place);
      const isProduce = apiKey === ApiKey.Produce;
      if (!connection.mayBegin(isProduce)) return;
      if (isProduce && !connection.hasProduced && this.#waitsForQuota(connection, place, length)) return;
      if (apiKey === ApiKey.Fetch && this.#looksForEnd(connection)) return;
      if (isProduce && this.#router.isBackedUp) {
        this.#withoutCredit.add(connection);
        return;
      }
      const lacksSpace = isProduce ? this.#buffers.isExhausted : this.#buffers.isOverdrawn;
      if (lacksSpace && !this.#isUrgent(connection, apiKey, length)) {
        if (this.#withoutSpace.size === 0) this.#requests.stalls.report(SPACE_STALL, LACKS_SPACE);
        this.#withoutSpace.add(connection);
        return;
      }
      if (!isLogin && this.#waitsForHeap(connection, apiKey, length)) return;
      if (this.#waitsFor(requestsMaxFor(apiKey), connection)) return;
      connection.lacksRoomSinceMs = Infinity;
      if (!this.#lateRequests.admit(connection, apiKey)) return;
      if (HEARTBEATS.has(apiKey) && !this.#heartbeats.admit(connection)) return;
      const mustWait = begun === REQUESTS_A_TURN || (isLogin && this.#loginWork.isTurnUsed);
      const request = mustWait ? null : this.#pool.take(apiKey);
      if (request === null) {
        this.#connections.run(connection);
        return;
      }
      connection.frames.shift();
      this.#connections.begun(connection);
      if (connection.takeoversAtFirstRequest < 0) {
        connection.takeoversAtFirstRequest = this.#requests.node.controllerTakeovers();
      }
      if (apiKey === ApiKey.Fetch || apiKey === ApiKey.ListOffsets) this.sendChanges();
      if (isLogin) this.#loginWork.beginRequest();
      this.#begin(connection, request, place, length, isProduce);
      if (isLogin) this.#loginWork.endRequest();
      // Sends at once, while the responses are in the processor's cache and before their memory is needed for the next
      // connection.
      if (connection.hasMuchToSend) return this.#responses.send(connection);
    }
  };

  /** Pauses a connection before its first Produce request, if its client is in debt. Returns whether it did. */
  #waitsForQuota(connection: Connection, place: number, length: number): boolean {
    const api = this.#requests;
    connection.hasProduced = true;
    // Requests that wait keep their memory, which other clients may need.
    if (api.image.quotas.isEmpty || this.#arena.usedBytes > this.#arena.budgetBytes / 2) return false;
    const reader = this.#reader.reset(this.#arena.view, this.#arena.bytes, place, place + length);
    if (readRequestHeader(reader, this.#header) !== ErrorCode.NONE) return false;
    const { clientIdStart, clientIdEnd } = this.#header;
    const waitMs = api.quotas.firstProduceWaitMs({ session: connection.session, clientIdStart, clientIdEnd }, api);
    if (waitMs > 0) this.#connections.throttle(connection, api.nowMs + waitMs);
    return connection.isPausedFor(PAUSED_FOR_THROTTLE);
  }

  /**
   * Lets the first fetch after a throttle time wait for a moment, and returns whether it still does. If the client has left
   * meanwhile, the end of its connection is read only after that fetch.
   */
  #looksForEnd(connection: Connection): boolean {
    if (connection.wasThrottled) connection.readAhead(() => this.#connections.run(connection));
    connection.wasThrottled = false;
    return connection.isReadingAhead;
  }

  /** Lets a connection wait if there is no memory for its next request. Returns whether it did. */
  #waitsForHeap(connection: Connection, apiKey: number, length: number): boolean {
    const { memory } = this.#requests;
    if (apiKey === ApiKey.Produce) return this.#waitsFor(memory.ofAppends, connection);
    if (NOT_COUNTED.has(apiKey)) return false;
    const ofLists = memory.shareOfLists(apiKey);
    if (ofLists !== undefined && this.#waitsFor(ofLists, connection)) return true;
    return this.#waitsFor(memory.shareOf(apiKey, length, this.#isOfController(connection)), connection);
  }

  #waitsFor(limit: Limit, connection: Connection): boolean {
    if (this.#hasRoom(limit)) return false;
    if (this.#withoutRoom.size === 0) this.#requests.stalls.report(ROOM_STALL, LACKS_ROOM);
    this.#withoutRoom.set(limit, (this.#withoutRoom.get(limit) ?? new Set<Connection>()).add(connection));
    connection.lacksRoomSinceMs = Math.min(connection.lacksRoomSinceMs, this.#requests.nowMs);
    return true;
  }

  #hasRoom(limit: Limit): boolean {
    return typeof limit === 'number' ? this.#pool.inUse < limit : limit.freeBytes >= 0;
  }

  /**
   * Whether a request begins although responses lack memory. Controllers do not wait for slow clients, or these could end
   * the leadership of a node. But administrators use their listeners too, and can ask for long responses.
   */
  #isUrgent(connection: Connection, apiKey: number, length: number): boolean {
    if (!this.#isOfController(connection)) return false;
    if (this.#requests.memory.shareOfLists(apiKey) !== undefined) return false;
    return length <= SMALL_FRAME_BYTES || apiTable.get(apiKey)?.onClients !== true;
  }

  #isOfController({ listener }: Connection): boolean {
    return this.#requests.node.isControllerListener(listener);
  }

  /**
   * Whether the request needs ACLs that this node has not loaded yet. Its connection is closed, so that the client tries
   * again: it would take a denial for final. Listeners for clients open only afterwards.
   */
  #lacksAcls({ listener }: Connection, { session }: Request, { key, permissions }: ApiEntry): boolean {
    const { authorizer, node } = this.#requests;
    if (authorizer.isReadyFor(session, node.listenerName(listener))) return false;
    // The table has the permissions on listeners for clients. At a controller, DescribeCluster needs one too.
    if (key === ApiKey.DescribeCluster) return node.isControllerListener(listener);
    return permissions.some((one) => one !== 'none');
  }

  #begin(connection: Connection, request: Request, place: number, length: number, isProduce: boolean): void {
    this.#counters.add(counter.requests, 1);
    const api = this.#requests;
    const header = this.#header;
    const reader = this.#reader.reset(this.#arena.view, this.#arena.bytes, place, place + length);
    const { login } = connection;
    const verdict =
      login !== null && login.expectsBareToken ? standInForHeader(header) : readRequestHeader(reader, header);
    request.begin(connection, place, api.nowMs);
    this.#stage.beginRequest(header.apiKey, header.apiVersion);
    request.apiKey = header.apiKey;
    request.apiVersion = header.apiVersion;
    request.correlationId = header.correlationId;
    request.clientIdStart = header.clientIdStart;
    request.clientIdEnd = header.clientIdEnd;
    request.bodyStart = reader.position;
    request.bodyEnd = place + length;
    connection.begin(request, isProduce);
    const entry = apiTable.get(header.apiKey);
    this.#requestCounts.add(kindOf(verdict, entry, header.apiVersion));
    const refusal = login === null ? null : login.refusal(header.apiKey, api.nowMs, api.wallMs, length);
    if (refusal !== null) {
      const isApiVersions = verdict === ErrorCode.NONE && header.apiKey === ApiKey.ApiVersions;
      if (isApiVersions && login!.isExchanging && serves(entry!, header.apiVersion)) {
        rejectApiVersionsInExchange(request, api, refusal);
      } else api.closeConnection(request, refusal);
    } else if (verdict === ErrorCode.INVALID_REQUEST || entry === undefined) {
      if (verdict !== ErrorCode.INVALID_REQUEST) logUnservedApi(request, api);
      api.closeConnection(request, describeRejection(verdict, header, entry));
    } else if (!(this.#isOfController(connection) ? entry.onControllers : entry.onClients)) {
      api.closeConnection(request, `${entry.name}, which its listener does not serve`);
    } else if (this.isWithdrawn && !this.#isOfController(connection)) {
      api.closeConnection(request, `${entry.name} while this node was out of service; check the disk of its metadata`);
    } else if (!serves(entry, header.apiVersion)) {
      if (header.apiKey === ApiKey.ApiVersions) respondToUnsupportedApiVersions(request, api);
      else {
        logUnservedApi(request, api);
        api.closeConnection(request, describeRejection(ErrorCode.UNSUPPORTED_VERSION, header, entry));
      }
    } else if (api.authorizer.isEnabled && this.#lacksAcls(connection, request, entry)) {
      api.closeConnection(request, describeEarlyRequest(entry, request.session.principal));
    } else if (!isProduce && !fitsIntoHeap(length, this.#threads)) {
      api.closeConnection(request, `${entry.name} of ${length} bytes while the heap was short of space; split it`);
    } else {
      // The share is chosen now, because an Envelope turns into the request that it carries.
      if (!isProduce) {
        request.decodedShare = api.memory.shareOf(header.apiKey, length, this.#isOfController(connection));
      }
      api.tracer?.begin(request, api);
      // A stranger is nobody whose quota could be charged.
      if (api.image.quotas.isEmpty || connection.isStranger) api.handlers.of(header.apiKey).handle(request, api);
      else api.handleWithQuotas(request);
      if (!isProduce && !NOT_COUNTED.has(header.apiKey)) api.countDecoded(request);
      if (isProduce && !connection.hasPausedRequest) api.countProduce(request);
    }
    // A refused Produce has not reached the handler that reads its acks.
    if (request.closes) connection.mayOnlyWrite ||= isProduceWithoutAcks(this.#arena.view, place, length);
    api.handled(request);
    this.#stage.endRequest();
  }
}

/** A bare SASL token has no header. It goes to the handler of SaslAuthenticate. */
function standInForHeader(header: RequestHeader): ErrorCode {
  header.apiKey = ApiKey.SaslAuthenticate;
  header.apiVersion = 0;
  header.correlationId = 0;
  header.clientIdStart = -1;
  header.clientIdEnd = -1;
  return ErrorCode.NONE;
}

/** Returns the counter for the request. */
function kindOf(verdict: ErrorCode, entry: ApiEntry | undefined, version: number): number {
  if (verdict !== ErrorCode.NONE || entry === undefined || !serves(entry, version)) return NOT_SERVED;
  return entry.kindsFrom + version - entry.minVersion;
}

function serves(entry: ApiEntry, version: number): boolean {
  return version >= entry.minVersion && version <= entry.maxVersion;
}

function describeRejection(verdict: ErrorCode, header: RequestHeader, entry: ApiEntry | undefined): string {
  if (entry === undefined) return `a request with the API key ${header.apiKey}, which is not served`;
  if (verdict === ErrorCode.UNSUPPORTED_VERSION) {
    const served = `versions ${entry.minVersion} to ${entry.maxVersion} are served`;
    const isOld = header.apiVersion < entry.minVersion;
    return `${entry.name} version ${header.apiVersion}; ${served}${isOld ? '; the client is too old, update it' : ''}`;
  }
  return 'a request whose header is malformed';
}

function describeEarlyRequest({ name }: ApiEntry, principal: string): string {
  return `${name} as ${principal} before this node has loaded the ACLs; if the sender is a controller, add it to super.users`;
}

const ROOM_STALL = 'room for requests';
const LACKS_ROOM =
  'new requests wait, because too many earlier ones are unanswered; look for a slow or unreachable node, or for a client that sends too many';
const SPACE_STALL = 'memory for responses';
const LACKS_SPACE =
  'new requests wait, because responses to slow readers hold the memory; look for slow consumers of large batches, above all with TLS, or raise millrace.arena.bytes';
const REQUESTS_A_TURN = 256;
const HEARTBEATS: ReadonlySet<number> = new Set([
  ApiKey.ConsumerGroupHeartbeat,
  ApiKey.ShareGroupHeartbeat,
  ApiKey.StreamsGroupHeartbeat,
]);
/** Requests that the receiving shard does not keep as objects, or that have a limit of their own. */
const NOT_COUNTED: ReadonlySet<number> = new Set([
  ApiKey.SaslHandshake,
  ApiKey.SaslAuthenticate,
  ApiKey.Fetch,
  ApiKey.OffsetCommit,
  ApiKey.TxnOffsetCommit,
  ApiKey.JoinGroup,
  ApiKey.SyncGroup,
  ...HEARTBEATS,
]);
