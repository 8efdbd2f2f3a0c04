import { assert } from '../../base/assert.ts';
import { beginsWithProxyHeader, PROXY_HEADER } from '../../base/proxy_header.ts';
import { UNKNOWN_SOFTWARE, type Request, type RequestOrigin } from '../../api/request.ts';
import type { Socket, SocketEvents } from '../../port/network.ts';
import { ApiKey } from '../../protocol/api_keys.ts';
import { errorName } from '../../protocol/errors.ts';
import { isProduceWithoutAcks } from '../../protocol/produce_walker.ts';
import type { ServerLogin } from '../../security/sasl/server_login.ts';
import { ANONYMOUS, LentSession, Session } from '../../security/session.ts';
import type { Arena } from '../../shared-memory/arena.ts';
import type { ConnectionClaim } from '../../shared-memory/connection_limits.ts';
import type { FrameAdmission } from './frame_admission.ts';
import { FrameQueue } from './frame_queue.ts';
import { FrameReceiver, type FrameSink } from './frame_receiver.ts';
import type { ResponsePart } from './piece.ts';
import type { SendBuffer } from './send_buffers.ts';
import { WriteMajority } from './write_majority.ts';
import { ReadPositions, type PositionBudget } from './read_positions.ts';

/**
 * One connection: cuts bytes into frames, queues them, begins requests in order and sends responses in order.
 *
 * Produce requests may overlap each other. Any other request begins when all earlier ones are done, and nothing begins
 * behind it until it is done. A request is done when its response is complete; the responses of one turn leave in one
 * write, up to a limit. No request begins while a write waits for the client, but some can between two writes of a large
 * response. A slow reader therefore occupies up to two batches of responses besides the socket's buffers.
 *
 *     open ──► finished (this side is closed; what still arrives is discarded) ──► gone (out of the table)
 */
export class Connection implements SocketEvents, FrameSink, RequestOrigin {
  readonly id: number;
  readonly listener: number;
  readonly remoteAddress: string;
  session: Session;
  software = UNKNOWN_SOFTWARE;
  awaitsLog = false;
  staysUntilMs = -Infinity;
  fetchCursor = 0;
  slotBeforeCursor = -1;
  /** Set by `SaslLogins` if the listener has SASL. */
  login: ServerLogin | null = null;
  readonly socket: Socket;
  readonly claim: ConnectionClaim;
  readonly frames = new FrameQueue();
  readonly readPositions: ReadPositions;
  /** To which shard the connection writes most. */
  readonly majority = new WriteMajority();
  /** How often the connection has moved between shards. */
  readonly moves: number;
  /** Number of writes after which `ConnectionMoves` decides whether the connection moves. */
  writesBeforeMove = 1;
  readonly #owner: ConnectionOwner;
  readonly #receiver: FrameReceiver;

  /** Requests that have begun, in order, linked by `Request.next`. */
  #oldest: Request | null = null;
  #newest: Request | null = null;
  begun = 0;
  /** Number of begun requests that are not done. */
  #unanswered = 0;
  /** Number of those that are not Produce. */
  #unansweredAlone = 0;
  /** Number of those that wait for another shard. */
  #away = 0;
  /** Bytes of complete responses that wait for the end of the turn. */
  #responseBytes = 0;

  /** Earliest deadline of this connection that the shard's timers know. */
  timerAtMs = Infinity;
  readonly openedMs: number;
  lastActivityMs: number;
  /** End of the current throttle time. */
  throttledUntilMs = 0;
  /** True from the end of a throttle time after which the client may have given up, until its next fetch. */
  wasThrottled = false;
  /** Since when the next request waits for those of other connections to end. Infinity if it does not. */
  lacksRoomSinceMs = Infinity;
  /** True once a Produce request has had its turn under the quotas. */
  hasProduced = false;
  /** True if the last request was a Produce with acks=0. Such a client may never read, so it notices only a failed write. */
  mayOnlyWrite = false;
  /** True if any request was such a Produce. */
  hasSentWithoutAcks = false;
  /** When records with acks=0 were first rejected, or Infinity. After `cut`, when the most recent request began. */
  rejectedMs = Infinity;
  /** True once `LateRequests` has seen a change of this connection. */
  hasSentChange = false;
  /** See `RequestOrigin`. -1 before the first request. */
  takeoversAtFirstRequest = -1;
  /** True during `readAhead`. */
  isReadingAhead = false;
  /** True while a long queue from `readAhead` drains. Reading goes on, because a pause would cause another `readAhead`. */
  isCatchingUp = false;
  /** What has arrived in the current round of `readAhead`. */
  readAheadBytes = 0;
  /** Since when the oldest queued frame has been the next to begin. */
  headSinceMs = Infinity;
  /** The longest pause of reading that `LateRequests` has not noted yet. */
  longestPauseMs = 0;
  /** True while the connection is in the shard's list of those with requests to begin. */
  queuedToRun = false;
  /** True while the connection is in the shard's list of those with responses to send. */
  queuedToSend = false;
  /**
   * Kept by `HeldResponses`: until when complete responses wait for others (0 if they do not), and whether the
   * connection is in its list.
   */
  heldUntilMs = 0;
  isListedAsHeld = false;
  isOpen = true;
  /** True if the socket has failed, and the connection stays open only to write its records with acks=0. */
  isSevered = false;
  /** When this side of the connection was closed, or when it was severed. */
  finishedMs = 0;
  /** True if a request will end the connection when its turn comes. None begins behind it. */
  isRefused = false;
  /** True while the newest request has not handed out all its batches. Later ones must not overtake them. */
  hasPausedRequest = false;
  /**
   * True if the last frame size was invalid, a login has failed, or `cut` was called. Later bytes are ignored, and the
   * connection ends after the responses to the requests before them.
   */
  isCut = false;
  /** True if `cut` was called. The client still sends records, and all are lost until the connection ends. */
  isDraining = false;
  #hasOnlyRecordsWithoutAcks = false;
  /** True if the client has closed its side. Its requests are still answered. */
  hasEnded = false;
  /** True if nothing more is read and the connection closes when all responses are sent. */
  closesWhenSent = false;
  /** True if the client has fetched. Its session and its positions are known only to this shard. */
  #hasFetched = false;
  #pauses = 0;
  /** When reading was last paused or resumed. */
  #switchedMs = -Infinity;
  /** True until the kernel has taken all of the last write, whose memory is pinned. */
  isBlocked = false;
  /** When the kernel last took some of that write, and `Socket.writeMark` at that time. */
  progressMs = 0;
  writeMark = 0;
  pinned: SendBuffer[] = [];
  /** Parts of large responses that are sent after that write. */
  readonly unsent: ResponsePart[] = [];

  constructor(
    id: number,
    listener: number,
    socket: Socket,
    claim: ConnectionClaim,
    owner: ConnectionOwner,
    nowMs: number,
    moves = 0,
  ) {
    this.id = id;
    this.listener = listener;
    this.remoteAddress = socket.remoteAddress;
    this.session = new Session(ANONYMOUS, socket.remoteAddress);
    this.socket = socket;
    this.claim = claim;
    this.readPositions = new ReadPositions(owner.positionBudget);
    this.#owner = owner;
    this.openedMs = nowMs;
    this.lastActivityMs = nowMs;
    this.moves = moves;
    this.#receiver = new FrameReceiver(owner.arena, owner.admission, this, owner.frameBytesMax);
    this.#receiver.proven = moves > 0;
  }

  get localAddress(): string {
    return this.socket.localAddress;
  }

  get isEncrypted(): boolean {
    return this.socket.tls !== null;
  }

  /** True if the client must log in, and has never done so. */
  get isStranger(): boolean {
    return this.login !== null && this.login.loggedIn === null;
  }

  /** The memory of the frames that have not begun, the incomplete one included. */
  get waitingBytes(): number {
    return this.frames.bytes + this.frames.size * FRAME_OVERHEAD_BYTES + this.#receiver.heldBytes;
  }

  /** Returns whether the oldest queued frame may begin. `isProduce` says whether it is a Produce request. */
  mayBegin(isProduce: boolean): boolean {
    if (this.hasMuchToSend || this.hasPausedRequest) return false;
    return this.#unanswered === 0 || (isProduce && this.#unansweredAlone === 0);
  }

  /** True if the complete responses should be sent now and not at the end of the turn. */
  get hasMuchToSend(): boolean {
    return this.#responseBytes >= RESPONSE_BYTES_AHEAD;
  }

  /** True if there are responses to send and other shards still owe some. Always false for a closed connection. */
  get awaitsShards(): boolean {
    return this.#away > 0 && this.#oldest?.done === true && !this.hasMuchToSend;
  }

  /** True if the connection has no request, no frame and no unsent response. */
  get isQuiet(): boolean {
    return this.begun === 0 && this.frames.size === 0 && !this.isBlocked && this.unsent.length === 0;
  }

  /** True if another shard can continue the connection: it is between two requests, and no state is known only here. */
  get mayMove(): boolean {
    const isWaiting = this.isOpen && this.isQuiet && this.#receiver.isBetweenFrames;
    if (this.login !== null && !this.login.isComplete) return false;
    if (this.session instanceof LentSession) return false;
    return isWaiting && this.#pauses === 0 && !this.closesWhenSent && !this.#hasFetched;
  }

  begin(request: Request, isProduce: boolean): void {
    if (this.#newest === null) this.#oldest = request;
    else this.#newest.next = request;
    this.#newest = request;
    this.headSinceMs = request.arrivalMs;
    // Let a queue finish as long as it drains, or the records of the client's next connection would overtake it.
    if (this.isDraining && this.rejectedMs !== Infinity) this.rejectedMs = request.arrivalMs;
    this.begun++;
    this.#unanswered++;
    if (!isProduce) this.#unansweredAlone++;
    if (request.apiKey === ApiKey.Fetch) this.#hasFetched = true;
  }

  /** Notes that a part of the request was sent to another shard. */
  sentToOtherShard(request: Request): void {
    if (!request.isAway) this.#away++;
    request.isAway = true;
  }

  /** Notes that the request's response of `bytes` is complete. */
  answered(request: Request, isProduce: boolean, bytes: number): void {
    if (request.isAway) this.#away--;
    this.#unanswered--;
    if (!isProduce) this.#unansweredAlone--;
    request.responseBytes = bytes;
    this.#responseBytes += bytes;
  }

  /** True while records with acks wait for a log. */
  get awaitsLogWithAcks(): boolean {
    return this.awaitsLog && this.#newest?.silent === false;
  }

  /** The request whose response is sent next. */
  get oldest(): Request | null {
    return this.#oldest;
  }

  /** Removes the oldest request, because it was answered or the connection has closed. */
  shift(): Request {
    const request = this.#oldest;
    assert(request !== null, 'there is a request to take');
    this.#oldest = request.next;
    if (this.#oldest === null) this.#newest = null;
    request.next = null;
    this.begun--;
    const lacksAcks = request.silent && request.apiKey === ApiKey.Produce;
    if (lacksAcks || !request.closes) this.mayOnlyWrite = lacksAcks;
    if (lacksAcks) this.hasSentWithoutAcks = true;
    this.#responseBytes -= request.responseBytes;
    return request;
  }

  connected(): void {
    this.#owner.secured(this);
  }

  destination(): Uint8Array {
    return this.#receiver.destination();
  }

  received(length: number): void {
    this.lastActivityMs = this.#owner.nowMs();
    if (this.isReadingAhead) this.readAheadBytes += length;
    if (!this.isOpen || this.isCut) return this.#receiver.release();
    if (this.login !== null) {
      this.#receiver.frameBytesMax = Math.min(this.login.frameBytesMax, this.#owner.frameBytesMax);
    }
    this.#receiver.received(length, this.lastActivityMs);
    if (this.isOpen) this.#owner.received(this, length);
  }

  written(): void {
    this.isBlocked = false;
    this.lastActivityMs = this.#owner.nowMs();
    this.#owner.written(this);
  }

  ended(): void {
    this.hasEnded = true;
    this.#owner.ended(this);
  }

  closed(_code: string, reason?: string): void {
    this.#owner.closed(this, reason);
  }

  frame(place: number, length: number): void {
    if (this.frames.size === 0) this.headSinceMs = this.lastActivityMs;
    this.frames.push(place, length);
  }

  badSize(size: number, landing: Uint8Array, length: number, head: Uint8Array): void {
    this.mayOnlyWrite ||= isProduceWithoutAcks(new DataView(head.buffer), head.byteOffset, head.length);
    const { frameBytesMax } = this.#receiver;
    const limit = this.isStranger
      ? ` before a login; ${frameBytesMax} are allowed now, and sasl.server.max.receive.size for a token`
      : `; socket.request.max.bytes allows ${frameBytesMax}`;
    this.#owner.dropBehind(this, describeBadSize(size, landing, length, limit));
  }

  cut(why: string): void {
    if (this.isCut) return;
    this.isDraining = true;
    this.#owner.cancelThrottle(this);
    this.#owner.dropBehind(this, why);
  }

  rejectedWithoutAcks(errorCode: number): void {
    if (this.rejectedMs !== Infinity || !this.isOpen) return;
    this.rejectedMs = this.#owner.nowMs();
    if (this.isCut || this.isRefused) return;
    this.#owner.logClosing(this, `records with acks=0 that were rejected with ${errorName(errorCode)}`);
  }

  copied(bytes: number): void {
    this.#owner.copied(bytes);
  }

  broken(why: string): void {
    this.#owner.drop(this, why);
  }

  pauseForMemory(): void {
    this.pause(PAUSED_FOR_MEMORY);
  }

  resumeForMemory(): void {
    this.resume(PAUSED_FOR_MEMORY);
  }

  /** Stops reading until all reasons to pause are gone. */
  pause(reason: number): void {
    if (this.#pauses === 0 && this.isOpen && !this.isSevered) {
      this.socket.pauseReading();
      this.#switchedMs = this.#owner.nowMs();
    }
    this.#pauses |= reason;
  }

  resume(reason: number): void {
    if (this.#pauses === 0) return;
    this.#pauses &= ~reason;
    if (this.#pauses !== 0 || !this.isOpen || this.isSevered) return;
    const nowMs = this.#owner.nowMs();
    this.longestPauseMs = Math.max(this.longestPauseMs, nowMs - this.#switchedMs);
    if (reason === PAUSED_FOR_THROTTLE && nowMs - this.#switchedMs >= PATIENCE_MS_MIN) this.wasThrottled = true;
    this.#switchedMs = nowMs;
    // Restarts the time in which the frame must make progress, because it could make none while reading was paused.
    this.#receiver.mark(nowMs);
    this.socket.resumeReading();
  }

  /** Returns whether reading has not been paused since then. */
  wasReadSince(startMs: number): boolean {
    return this.#pauses === 0 && this.#switchedMs <= startMs;
  }

  readAhead(proceed: (isAwaited: boolean) => void): void {
    this.#owner.readAhead(this, proceed);
  }

  /** True if reading is paused for a reason other than memory for the incomplete frame. */
  get isHeldBack(): boolean {
    return (this.#pauses & ~PAUSED_FOR_MEMORY) !== 0;
  }

  /** True if reading is paused for queued requests, a throttle time or a stop, and not for lack of memory. */
  get isPausedWithoutShortage(): boolean {
    return this.#pauses !== 0 && !this.isPausedFor(PAUSED_FOR_MEMORY | PAUSED_FOR_ARENA);
  }

  /**
   * True if nothing more can be heard from the client until its current requests are answered: it has closed its side,
   * or reading is paused while requests of the connection are queued. Its fetches must then not wait for data.
   */
  get mayNotWait(): boolean {
    return (
      this.closesWhenSent || (this.frames.size > 0 && (this.#pauses & (PAUSED_FOR_QUEUE | PAUSED_FOR_ARENA)) !== 0)
    );
  }

  /** True if there is memory to read on behind a request that waits for a log. */
  get mayGather(): boolean {
    const { usedBytes, budgetBytes } = this.#owner.arena;
    return this.waitingBytes < GATHERED_BYTES_MAX && usedBytes < budgetBytes / 2;
  }

  get mayAwaitLog(): boolean {
    return !this.closesWhenSent && (this.mayGather || !this.isPausedFor(PAUSED_FOR_QUEUE | PAUSED_FOR_ARENA));
  }

  isPausedFor(reason: number): boolean {
    return (this.#pauses & reason) !== 0;
  }

  /** Returns how long the kernel has taken nothing of the pending write. */
  stalledMs(nowMs: number): number {
    const { writeMark } = this.socket;
    if (writeMark !== this.writeMark) this.progressMs = nowMs;
    this.writeMark = writeMark;
    return nowMs - this.progressMs;
  }

  /** Ends the service. What the client still sends is read and discarded. The caller closes this side of the socket. */
  finish(): void {
    this.isOpen = false;
    this.finishedMs = this.#owner.nowMs();
    this.lastActivityMs = this.finishedMs;
    if (this.#pauses !== 0) this.socket.resumeReading();
  }

  /**
   * Keeps the connection without its socket if records with acks=0 are left, since nobody will resend them. Returns whether it does.
   * All other queued requests are dropped: their client repeats them elsewhere, and a late one could undo what it has done since.
   */
  sever(): boolean {
    if (!this.isOpen || this.isRefused || this.login?.isComplete === false) return false;
    this.keepOnlyRecordsWithoutAcks();
    if (this.frames.size === 0 && !(this.hasPausedRequest && this.#newest?.silent === true)) return false;
    this.isSevered = true;
    this.isBlocked = false;
    this.finishedMs = this.#owner.nowMs();
    this.#receiver.release();
    return true;
  }

  /** Drops all queued requests except Produce with acks=0. Call it only when no more can arrive. */
  keepOnlyRecordsWithoutAcks(): void {
    if (this.#hasOnlyRecordsWithoutAcks) return;
    this.#hasOnlyRecordsWithoutAcks = true;
    const { frames } = this;
    const { arena } = this.#owner;
    let isSameSession = true;
    for (let left = frames.size; left > 0; left--) {
      const { headPlace: place, headLength: length } = frames;
      frames.shift();
      if (length < 2 || SESSION_CHANGES.has(arena.view.getInt16(place))) isSameSession = false;
      if (isSameSession && isProduceWithoutAcks(arena.view, place, length)) frames.push(place, length);
      else arena.releaseFrom(place);
    }
  }

  /** Releases the memory of all frames, the incomplete one included. */
  releaseFrames(): void {
    this.#receiver.release();
    while (this.frames.size > 0) {
      this.#owner.arena.releaseFrom(this.frames.headPlace);
      this.frames.shift();
    }
  }
}

/** What a connection needs of its shard's `Connections`. */
interface ConnectionOwner {
  readonly arena: Arena;
  readonly positionBudget: PositionBudget;
  readonly admission: FrameAdmission;
  readonly frameBytesMax: number;
  nowMs(): number;
  copied(bytes: number): void;
  received(connection: Connection, length: number): void;
  written(connection: Connection): void;
  ended(connection: Connection): void;
  readAhead(connection: Connection, proceed: (isAwaited: boolean) => void): void;
  secured(connection: Connection): void;
  closed(connection: Connection, tlsFailure?: string): void;
  logClosing(connection: Connection, why: string): void;
  drop(connection: Connection, why: string): void;
  dropBehind(connection: Connection, why: string): void;
  cancelThrottle(connection: Connection): void;
}

/**
 * When complete responses have this size, they are sent before another request begins. A processor cache can hold as
 * much.
 */
const RESPONSE_BYTES_AHEAD = 128 * 1024;
/** More than the buffers of both sockets usually hold. A client that sends this much is still there. */
export const GATHERED_BYTES_MAX = 16 * 1024 * 1024;
/** The arena rounds the memory of a small frame up by less than this. */
const FRAME_OVERHEAD_BYTES = 64;
/** Hardly any client gives up on a response sooner. */
const PATIENCE_MS_MIN = 100;

/** The requests behind these were meant to run with other permissions. */
const SESSION_CHANGES: ReadonlySet<number> = new Set([ApiKey.SaslHandshake, ApiKey.SaslAuthenticate, ApiKey.ActAs]);

/** Enough requests of this connection are queued. */
export const PAUSED_FOR_QUEUE = 1;
/** The incomplete frame waits for memory. */
const PAUSED_FOR_MEMORY = 2;
/** The shard's arena is full. */
export const PAUSED_FOR_ARENA = 4;
/** The node is stopping. */
export const PAUSED_FOR_STOP = 8;
/** The client has sent more than a quota or a nearly full disk allows. Its queued requests do not begin either. */
export const PAUSED_FOR_THROTTLE = 16;

/** Guesses what the client speaks if its first four bytes are no valid frame size. */
function describeBadSize(size: number, landing: Uint8Array, length: number, limit: string): string {
  const first = landing[0]!;
  if (length >= 3 && first === 0x16 && landing[1] === 0x03) return 'a TLS client on a plaintext listener';
  let text = '';
  for (let at = 0; at < Math.min(length, 5); at++) text += String.fromCharCode(landing[at]!);
  if (/^(GET |POST|PUT |HEAD|OPTI|DELE|PATC|CONN)/.test(text)) return 'an HTTP client on a Kafka listener';
  if (text.startsWith('SSH-')) return 'an SSH client on a Kafka listener';
  if (beginsWithProxyHeader(landing.subarray(0, length))) return PROXY_HEADER;
  if (/^\*[0-9]+\r/.test(text)) return 'a Redis client on a Kafka listener';
  if (size < 0) return `a frame of ${size} bytes`;
  return `a frame of ${size} bytes${limit}`;
}
