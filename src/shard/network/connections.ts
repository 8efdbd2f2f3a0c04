import { empty } from '../../base/empty.ts';
import { TimerQueue } from '../../base/timer_queue.ts';
import type { NetworkConfig } from '../../config/node_config.ts';
import type { Clock } from '../../port/clock.ts';
import type { Log } from '../../port/log.ts';
import type { Socket } from '../../port/network.ts';
import type { SaslListener } from '../../security/sasl/sasl_listener.ts';
import type { LoggedIn } from '../../security/sasl/server_login.ts';
import { ANONYMOUS } from '../../security/session.ts';
import type { Arena } from '../../shared-memory/arena.ts';
import type { ConnectionClaim } from '../../shared-memory/connection_limits.ts';
import { counter, type CounterBlock } from '../../shared-memory/counters.ts';
import { PositionBudget } from './read_positions.ts';
import { releaseRanges, type Responses } from './responses.ts';
import type { CertificateLogins } from './certificate_logins.ts';
import { ClosingLog } from './closing_log.ts';
import {
  Connection,
  GATHERED_BYTES_MAX,
  PAUSED_FOR_ARENA,
  PAUSED_FOR_QUEUE,
  PAUSED_FOR_STOP,
  PAUSED_FOR_THROTTLE,
} from './connection.ts';
import { ADMISSION_TICK_MS, FrameAdmission } from './frame_admission.ts';
import { HeldResponses } from './held_responses.ts';
import { SaslLogins } from './sasl_logins.ts';
import type { SendBuffers } from './send_buffers.ts';

/** What connections need from their shard. */
export interface ConnectionsHost {
  /** Schedules a turn. */
  wake(): void;
  /** Schedules a turn unless one is running. A running turn checks `hasWork` at its end. */
  wakeUnlessInTurn(): void;
  /** Runs a turn now, because much has been received since the last one. */
  crowded(): void;
  /** Releases the claim of a closed connection and abandons its requests. */
  abandoned(connection: Connection): void;
  listenerName(listener: number): string;
  /** See `ConnectionGate.hasRoom`. */
  readonly hasRoom: (connection: Connection) => boolean;
  readonly certificates: Pick<CertificateLogins, 'logIn' | 'failed'>;
  /** By listener. Null for those without SASL. */
  readonly saslListeners: readonly (SaslListener | null)[];
  /**
   * Called when `Connection.mayNotWait` may have become true. Fetches of the connection must then not wait for data.
   * The host schedules a turn, which answers them.
   */
  stopWaiting(connection: Connection): void;
}

/**
 * All connections of one shard. Enforces their limits and closes those that misbehave, with one log line that names the
 * client and the reason.
 */
export class Connections {
  readonly arena: Arena;
  readonly positionBudget = new PositionBudget();
  readonly admission: FrameAdmission;
  readonly frameBytesMax: number;
  readonly #clock: Clock;
  readonly #closings: ClosingLog;
  readonly #counters: CounterBlock;
  readonly #host: ConnectionsHost;
  readonly #buffers: SendBuffers;
  readonly #logins: SaslLogins;
  readonly #idleMsMax: number;
  readonly #open = new Map<number, Connection>();
  #nextId = 1;
  #runnable: Connection[] = [];
  #sendable: Connection[] = [];
  #spareRunnable: Connection[] = [];
  #spareSendable: Connection[] = [];
  readonly #held = new HeldResponses();
  /** Times at which throttled connections continue. */
  readonly #throttled = new TimerQueue();
  #arenaIsShort = false;
  #bytesSinceTurn = 0;
  #isStopping = false;
  #lastIdleScanMs = 0;
  readonly #release = (connection: Connection): void => this.send(connection);
  #lastTickMs = 0;

  constructor(
    config: NetworkConfig,
    arena: Arena,
    counters: CounterBlock,
    buffers: SendBuffers,
    clock: Clock,
    log: Log,
    host: ConnectionsHost,
  ) {
    this.arena = arena;
    this.admission = new FrameAdmission(arena, config.frameIdleMs);
    this.frameBytesMax = config.requestBytesMax;
    this.#idleMsMax = config.connectionIdleMsMax;
    this.#counters = counters;
    this.#buffers = buffers;
    this.#clock = clock;
    this.#closings = new ClosingLog(log);
    this.#host = host;
    this.#logins = new SaslLogins(host.saslListeners, arena.budgetBytes / 4, (stranger, why) =>
      this.drop(stranger, why),
    );
  }

  get size(): number {
    return this.#open.size;
  }

  all(): Iterable<Connection> {
    return this.#open.values();
  }

  /** Returns a connection that has not closed yet. */
  byId(id: number): Connection | undefined {
    return this.#open.get(id);
  }

  nowMs(): number {
    return this.#clock.monotonicMs();
  }

  /** Takes a socket that the gate has accepted. */
  add(
    listener: number,
    socket: Socket,
    claim: ConnectionClaim,
    moves = 0,
    loggedIn: LoggedIn | null = null,
  ): Connection {
    const connection = new Connection(this.#nextId++, listener, socket, claim, this, this.nowMs(), moves);
    this.#open.set(connection.id, connection);
    // Only a started socket can be paused.
    socket.start(connection);
    this.#logins.enter(connection, loggedIn, this.nowMs());
    if (this.#arenaIsShort) connection.pause(PAUSED_FOR_ARENA);
    if (this.#isStopping) connection.pause(PAUSED_FOR_STOP);
    // From now on the idle time is checked, even if this is the only connection and never sends anything.
    this.#host.wake();
    return connection;
  }

  /** Takes a socket that another shard has handed over. `moves` is how often the connection has moved so far. */
  takeOver(
    listener: number,
    socket: Socket,
    claim: ConnectionClaim,
    moves: number,
    loggedIn: LoggedIn | null,
  ): Connection {
    this.#counters.add(counter.connectionsTakenOver, 1);
    return this.add(listener, socket, claim, moves, loggedIn);
  }

  /** Forgets a connection whose socket was handed over. */
  handedOver(connection: Connection): void {
    connection.isOpen = false;
    this.#open.delete(connection.id);
    connection.readPositions.clear();
    this.#counters.add(counter.connectionsHandedOver, 1);
  }

  copied(bytes: number): void {
    this.#counters.add(counter.bytesCopied, bytes);
  }

  received(connection: Connection, length: number): void {
    this.#counters.add(counter.bytesReceived, length);
    if (connection.login !== null) this.#logins.recount(connection);
    this.limitQueue(connection);
    if (connection.frames.size > 0) this.run(connection);
    if (this.arena.budgetBytes - this.arena.usedBytes < ARENA_RESERVE_BYTES) this.#pauseForArena();
    if (this.admission.needsTicks) this.#host.wake();
    this.#bytesSinceTurn += length;
    if (this.#bytesSinceTurn >= RECEIVED_BYTES_A_TURN && this.#runnable.length > 0) this.#host.crowded();
  }

  /** Lists a connection that has requests to begin. */
  run(connection: Connection): void {
    if (connection.queuedToRun || !connection.isOpen) return;
    connection.queuedToRun = true;
    this.#runnable.push(connection);
    this.#host.wakeUnlessInTurn();
  }

  /** Lists a connection whose oldest response is complete. */
  send(connection: Connection): void {
    if (connection.queuedToSend || !connection.isOpen) return;
    connection.queuedToSend = true;
    this.#sendable.push(connection);
    this.#host.wakeUnlessInTurn();
  }

  /** Returns the connections with requests to begin. Those that are listed from now on come with the next call. */
  takeRunnable(): readonly Connection[] {
    this.#bytesSinceTurn = 0;
    const taken = this.#runnable;
    this.#runnable = this.#spareRunnable;
    empty(this.#runnable);
    this.#spareRunnable = taken;
    for (const connection of taken) connection.queuedToRun = false;
    return taken;
  }

  /** Sends all complete responses, unless they are held. */
  sendAll(nowMs: number, responses: Responses): void {
    const taken = this.#sendable;
    this.#sendable = this.#spareSendable;
    empty(this.#sendable);
    this.#spareSendable = taken;
    for (const connection of taken) connection.queuedToSend = false;
    for (const connection of taken) {
      if (!this.#held.holds(connection, nowMs)) responses.send(connection);
    }
  }

  get hasWork(): boolean {
    return this.#runnable.length > 0 || this.#sendable.length > 0;
  }

  /** Stops reading if enough frames are queued. Behind a paused request one is enough, because it may wait for seconds. */
  limitQueue(connection: Connection): void {
    // Keep reading: if the wait fails, unread records with acks=0 are lost. A later request pauses for the client's debt.
    if (connection.awaitsLog && !connection.awaitsLogWithAcks) this.cancelThrottle(connection);
    // The producer may close meanwhile. With acks, that must end the wait. Without, the next response would cause a reset,
    // which destroys unread bytes.
    if (connection.awaitsLog && connection.mayGather) return connection.resume(PAUSED_FOR_QUEUE);
    if (connection.frames.size < (connection.hasPausedRequest ? 1 : queuedFramesMax(connection))) return;
    connection.isCatchingUp = false;
    connection.pause(PAUSED_FOR_QUEUE);
    this.#host.stopWaiting(connection);
  }

  /**
   * Finds out whether the client still waits for its responses, and calls `proceed` outside a turn. After a delay, the end of
   * the connection can lie unread behind many requests, so the queue may grow meanwhile. If the connection cannot be read for
   * seconds, its client counts as gone: to close on one that waits costs only a retry.
   */
  readAhead(connection: Connection, proceed: (isAwaited: boolean) => void): void {
    connection.isReadingAhead = true;
    if (connection.frames.size < queuedFramesMax(connection)) connection.resume(PAUSED_FOR_QUEUE);
    const untilMs = this.nowMs() + READ_AHEAD_MS_MAX;
    let lightRounds = 0;
    const read = (): void => {
      const startMs = this.nowMs();
      connection.readAheadBytes = 0;
      // A busy shard may not have read the socket again when the timer fires. Deferring lets it read first.
      this.#clock.schedule(READ_AHEAD_MS, () => this.#clock.defer(() => judge(startMs)));
    };
    const judge = (startMs: number): void => {
      const isGone = !connection.isOpen || connection.hasEnded;
      const wasRead = connection.wasReadSince(startMs);
      lightRounds = wasRead && connection.readAheadBytes < LIGHT_ROUND_BYTES ? lightRounds + 1 : 0;
      const isStillSending = lightRounds >= LIGHT_ROUNDS_MAX || connection.waitingBytes >= GATHERED_BYTES_MAX;
      // A busy shard needs longer for what has gathered in the kernel, and the end lies behind that.
      const mayHaveMore = connection.lastActivityMs > startMs && !isStillSending;
      if (!isGone && (!wasRead || mayHaveMore) && !this.#isStopping && this.nowMs() < untilMs) return read();
      connection.isReadingAhead = false;
      connection.isCatchingUp = connection.frames.size >= QUEUED_FRAMES_MAX;
      if (connection.isOpen) this.limitQueue(connection);
      proceed(wasRead && !isGone);
    };
    read();
  }

  /** Called after a frame has left the queue. Resumes reading if the queue is short enough. */
  begun(connection: Connection): void {
    if (connection.login !== null) this.#logins.recount(connection);
    if (connection.frames.size === 0) connection.isCatchingUp = false;
    if (connection.frames.size <= queuedFramesMax(connection) / 2) connection.resume(PAUSED_FOR_QUEUE);
  }

  /** Until then, nothing of the connection is read or begun, but its responses leave. Ignored while the node stops. */
  throttle(connection: Connection, untilMs: number): void {
    if (this.#isStopping || untilMs <= connection.throttledUntilMs) return;
    // A pause would lose records. The requests that the client can repeat must not escape their quotas, so they are dropped.
    if (connection.isDraining) return connection.keepOnlyRecordsWithoutAcks();
    connection.throttledUntilMs = untilMs;
    connection.pause(PAUSED_FOR_THROTTLE);
    // A quota can pause for days. A timer would outlive its connection, so the scan for idle ones ends long pauses.
    if (untilMs - this.nowMs() <= LONG_THROTTLE_MS) this.#throttled.add(untilMs, connection.id);
  }

  cancelThrottle(connection: Connection): void {
    connection.throttledUntilMs = 0;
    if (connection.isPausedFor(PAUSED_FOR_THROTTLE)) this.#endThrottle(connection);
  }

  /** Ends all throttle times, because the quotas have changed. A client that still exceeds one is throttled again. */
  endAllThrottles(): void {
    for (const connection of this.#open.values()) this.cancelThrottle(connection);
  }

  written(connection: Connection): void {
    if (connection.unsent.length === 0) this.#unpin(connection);
    this.send(connection);
    if (connection.frames.size > 0) this.run(connection);
    this.#finishIfDone(connection);
  }

  /** Called when the client has closed its side. The connection closes when its requests are answered. */
  ended(connection: Connection): void {
    // This client has given up, and repeats its queued records elsewhere. So its end counts as a reset.
    if (connection.awaitsLogWithAcks && !connection.isSevered) return connection.socket.destroy();
    connection.closesWhenSent = true;
    this.#host.stopWaiting(connection);
    this.#finishIfDone(connection);
  }

  /** Called when all complete responses are written. Ends the connection if it was kept open only for them. */
  settled(connection: Connection): void {
    this.#finishIfDone(connection);
  }

  /** Closes a connection at once because of what its client did, and logs why. */
  drop(connection: Connection, why: string): void {
    if (!connection.isOpen) return;
    this.logClosing(connection, why);
    this.close(connection);
  }

  /** Closes a connection because of a request, after the responses to earlier requests, and logs why. */
  dropInTurn(connection: Connection, why: string): void {
    if (!connection.isOpen || connection.isRefused) return;
    connection.isRefused = true;
    this.logClosing(connection, why);
    this.send(connection);
  }

  /** Closes a connection after the responses to all requests that have arrived, and logs why. */
  dropBehind(connection: Connection, why: string): void {
    if (!connection.isOpen || connection.isRefused) return;
    connection.isCut = true;
    connection.closesWhenSent = true;
    this.logClosing(connection, why);
    this.#host.stopWaiting(connection);
    this.#finishIfDone(connection);
  }

  logClosing(connection: Connection, why: string): void {
    const peer = `${connection.remoteAddress}:${connection.socket.remotePort}`;
    const { principal } = connection.session;
    const fields = { peer, listener: this.#host.listenerName(connection.listener), why };
    this.#closings.note(this.nowMs(), principal === ANONYMOUS ? fields : { ...fields, principal });
  }

  /** Closes a connection at once. The client may lose responses that it has not received yet. */
  close(connection: Connection): void {
    connection.isOpen = false;
    if (connection.isSevered) this.#clock.defer(() => this.closed(connection));
    else connection.socket.destroy();
  }

  /**
   * Ends a connection in order, after its responses. If the socket were closed with unread bytes in it, the kernel
   * would reset the connection, and the client could lose responses. So this side is closed first, and what still
   * arrives is discarded until the client closes its side too. Only a client with acks=0 needs the reset: it would go on
   * sending records until a write fails.
   */
  finish(connection: Connection): void {
    if (!connection.isOpen) return;
    if (connection.isSevered) return this.close(connection);
    if (connection.hasEnded && !connection.socket.holdsWrittenBytes) return this.close(connection);
    connection.finish();
    const end = (): void => {
      if (!this.#open.has(connection.id)) return;
      if (connection.mayOnlyWrite && !connection.socket.holdsWrittenBytes) this.close(connection);
      else connection.socket.end();
    };
    if (connection.login === null) end();
    else connection.login.whenMayEnd(end);
  }

  /** Called when the TLS handshake is done. With SASL, the login says who the client is, and not its certificate. */
  secured(connection: Connection): void {
    if (connection.login === null && !this.#host.certificates.logIn(connection)) this.close(connection);
  }

  closed(connection: Connection, tlsFailure?: string): void {
    if (tlsFailure !== undefined) {
      if (connection.socket.tls === null) this.#host.certificates.failed(connection, tlsFailure);
      else this.logClosing(connection, `TLS has failed: ${tlsFailure}`);
    }
    releaseRanges(connection.unsent);
    connection.unsent.length = 0;
    this.#unpin(connection);
    if (connection.sever()) {
      connection.ended();
      return this.written(connection);
    }
    connection.isOpen = false;
    if (!this.#open.delete(connection.id)) return;
    connection.readPositions.clear();
    this.#logins.leave(connection);
    connection.releaseFrames();
    this.#counters.add(counter.connectionsClosed, 1);
    this.#host.abandoned(connection);
    this.#resumeReading();
    // Others may have waited for the memory of its responses, and a stop for its end.
    this.#host.wake();
  }

  /**
   * Once a turn: resumes reading if there is memory again, ends throttle times, closes stalled and idle connections,
   * and returns unused memory to the operating system.
   */
  tick(nowMs: number): void {
    this.#resumeReading();
    this.#held.takeDue(nowMs, this.#release);
    this.#endThrottles(nowMs);
    if (this.admission.needsTicks && nowMs - this.#lastTickMs >= ADMISSION_TICK_MS) {
      this.admission.excuseBlock(this.#lastTickMs, nowMs);
      this.#lastTickMs = nowMs;
      this.admission.tick(nowMs);
    }
    if (nowMs - this.#lastIdleScanMs >= IDLE_SCAN_MS) {
      this.#closeStalled(nowMs);
      this.#lastIdleScanMs = nowMs;
      this.#logins.closeLate(nowMs, this.#host.hasRoom);
      this.#buffers.shrink();
    }
  }

  /** Returns when `tick` must be called next. */
  nextTickMs(): number {
    const atMs = Math.min(this.#held.nextMs, this.#throttled.nextMs());
    if (this.admission.needsTicks) return Math.min(atMs, this.#lastTickMs + ADMISSION_TICK_MS);
    const needsScan = this.#open.size > 0 || this.#buffers.canShrink;
    return needsScan ? Math.min(atMs, this.#lastIdleScanMs + IDLE_SCAN_MS) : Infinity;
  }

  /** Begins the stop: reads nothing more, but answers what was received. */
  stopReading(): void {
    this.#isStopping = true;
    for (const connection of this.#open.values()) {
      connection.pause(PAUSED_FOR_STOP);
      if (connection.isPausedFor(PAUSED_FOR_THROTTLE)) this.#endThrottle(connection);
      connection.closesWhenSent = true;
      this.#finishIfDone(connection);
    }
  }

  closeAll(): void {
    for (const connection of this.#open.values()) this.close(connection);
  }

  #unpin(connection: Connection): void {
    for (const buffer of connection.pinned) this.#buffers.give(buffer);
    empty(connection.pinned);
  }

  #finishIfDone(connection: Connection): void {
    if (connection.closesWhenSent && connection.isQuiet) this.finish(connection);
  }

  #pauseForArena(): void {
    if (this.#arenaIsShort) return;
    this.#arenaIsShort = true;
    for (const connection of this.#open.values()) {
      connection.pause(PAUSED_FOR_ARENA);
      this.#host.stopWaiting(connection);
    }
  }

  #resumeReading(): void {
    if (!this.#arenaIsShort) return;
    if (this.arena.budgetBytes - this.arena.usedBytes < 2 * ARENA_RESERVE_BYTES) return;
    this.#arenaIsShort = false;
    for (const connection of this.#open.values()) connection.resume(PAUSED_FOR_ARENA);
  }

  #endThrottles(nowMs: number): void {
    for (let id = this.#throttled.takeDue(nowMs); id >= 0; id = this.#throttled.takeDue(nowMs)) {
      const connection = this.#open.get(id);
      // A longer throttle time may have replaced this one.
      if (connection !== undefined && connection.throttledUntilMs <= nowMs) this.#endThrottle(connection);
    }
  }

  #endThrottle(connection: Connection): void {
    connection.lastActivityMs = this.nowMs();
    connection.resume(PAUSED_FOR_THROTTLE);
    if (connection.frames.size > 0) this.run(connection);
  }

  get #isCrowded(): boolean {
    return this.arena.usedBytes > (this.arena.budgetBytes / 4) * 3;
  }

  #closeStalled(nowMs: number): void {
    const stalled: Connection[] = [];
    // A shard that was blocked has not read what arrived meanwhile, so that time is not idle yet.
    const readUntilMs = Math.min(nowMs, this.#lastIdleScanMs + 2 * IDLE_SCAN_MS);
    for (const connection of this.#open.values()) {
      const idleMs = readUntilMs - connection.lastActivityMs;
      if (connection.isSevered && nowMs - connection.finishedMs >= FINISH_MS_MAX) {
        this.drop(connection, 'its client has gone, and its records with acks=0 have waited too long');
      } else if (!connection.isSevered && nowMs - connection.rejectedMs >= UNNOTICED_MS_MAX) {
        // The client loses records until it notices, so do not wait for an orderly end. Unlike `close`, this keeps its queue.
        connection.socket.destroy();
      } else if (!connection.isOpen) {
        // The client has got all responses, or at least the kernel has them. It does not close its side.
        const mayLoseRecords =
          connection.mayOnlyWrite ||
          (connection.hasSentWithoutAcks && nowMs - connection.finishedMs >= UNNOTICED_MS_MAX);
        const isDone = (idleMs >= SILENCE_MS_MAX || mayLoseRecords) && !connection.socket.holdsWrittenBytes;
        if (isDone || nowMs - connection.finishedMs >= FINISH_MS_MAX) this.close(connection);
      } else if (connection.isBlocked) {
        if (connection.stalledMs(nowMs) >= STALL_MS_MIN) stalled.push(connection);
      } else if (connection.isPausedFor(PAUSED_FOR_THROTTLE)) {
        this.#checkLongThrottle(connection, nowMs);
      } else if (nowMs - connection.lacksRoomSinceMs > CROWDED_WAIT_MS_MAX && this.#isCrowded) {
        // With a full arena no follower is heard, and the requests in front may wait for just that.
        this.drop(connection, 'its requests waited for those of others while memory for requests was short');
        connection.releaseFrames();
      } else if (this.#idleMsMax >= 0 && idleMs >= this.#idleMsMax && connection.begun === 0) {
        // Not logged, because idle connections are normal and clients reconnect.
        this.finish(connection);
      }
    }
    if (stalled.length > 0) this.#closeSlowReaders(stalled, nowMs);
  }

  /**
   * Ends a long pause, or the connection. A socket that is not read does not tell when its client has gone, so it must not
   * stay open for days. Nor may the requests that wait for a quota fill the arena, which would stop all other clients.
   */
  #checkLongThrottle(connection: Connection, nowMs: number): void {
    if (connection.throttledUntilMs <= nowMs) return this.#endThrottle(connection);
    const isInTheWay = connection.frames.size > 0 && connection.throttledUntilMs - nowMs > CROWDED_THROTTLE_MS_MAX;
    if (isInTheWay && this.#isCrowded) {
      this.drop(connection, 'its requests waited for a quota while memory for requests was short');
      // At once, so that no more connections are closed than necessary.
      return connection.releaseFrames();
    }
    if (this.#idleMsMax < 0 || nowMs - connection.lastActivityMs < Math.max(this.#idleMsMax, LONG_THROTTLE_MS)) return;
    this.drop(connection, 'a quota has throttled it for longer than connections.max.idle.ms');
  }

  /**
   * Closes clients that have taken nothing of their responses for too long. They have as much time as idle ones. If
   * responses have used up their budget, those that have stalled longest must go earlier, until enough memory is free.
   */
  #closeSlowReaders(stalled: Connection[], nowMs: number): void {
    const patienceMs = this.#idleMsMax < 0 ? Infinity : Math.max(this.#idleMsMax, SLOW_READER_MS_MIN);
    let neededBytes = this.#buffers.space === 0 ? this.#buffers.takenBytes / 4 : 0;
    for (const connection of stalled.toSorted((one, other) => one.progressMs - other.progressMs)) {
      if (neededBytes > 0) {
        this.drop(connection, 'it read its responses too slowly while memory for responses was short');
      } else if (connection.stalledMs(nowMs) >= patienceMs) this.drop(connection, 'it did not read its responses');
      for (const { bytes } of connection.pinned) neededBytes -= bytes.length;
    }
  }
}

/** Returns the number of queued requests from which on a connection is not read. */
function queuedFramesMax(connection: Connection): number {
  if (connection.isStranger) return STRANGER_FRAMES_MAX;
  const mayCatchUp = connection.isCatchingUp && connection.waitingBytes < GATHERED_BYTES_MAX;
  return connection.isReadingAhead || mayCatchUp ? READ_AHEAD_FRAMES_MAX : QUEUED_FRAMES_MAX;
}

const QUEUED_FRAMES_MAX = 64;
const STRANGER_FRAMES_MAX = 2;
const READ_AHEAD_FRAMES_MAX = 10_000;
const READ_AHEAD_MS = 50;
const READ_AHEAD_MS_MAX = 5000;
/** What has gathered is read in larger pieces than this. So several such rounds in a row bring new requests of a live client. */
const LIGHT_ROUND_BYTES = 16 * 1024;
const LIGHT_ROUNDS_MAX = 4;
/** A part of the processor's L2 cache, so that received data is written to the log while still in the cache. */
const RECEIVED_BYTES_A_TURN = 1024 * 1024;
/** Kept free, because the kernel still delivers data until reading has stopped on all connections. */
const ARENA_RESERVE_BYTES = 256 * 1024;
const IDLE_SCAN_MS = 1000;
const LONG_THROTTLE_MS = 60_000;
/** A nearly full disk throttles no longer than this, so it never costs a connection. */
const CROWDED_THROTTLE_MS_MAX = 5000;
const CROWDED_WAIT_MS_MAX = 5000;
/**
 * A slow reader has at least this long to make progress. The kernel reports progress only after about a third of its
 * send buffer has become free, which can be more than 1 MiB.
 */
const SLOW_READER_MS_MIN = 30_000;
/** The same if memory for responses is short. */
const STALL_MS_MIN = 10_000;
/** After this side was closed, the client has this long to close its side or to send something. */
const SILENCE_MS_MAX = 1000;
/** After this side was closed, the connection is closed at this time even if the client continues to send. So is a severed one. */
const FINISH_MS_MAX = 30_000;
/** How long a client with acks=0 may go on sending records that are rejected or discarded. `IDLE_SCAN_MS` comes on top. */
const UNNOTICED_MS_MAX = 1000;
