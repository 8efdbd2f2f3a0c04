import { assert } from '../../../src/base/assert.ts';
import { DiskError, type File } from '../../../src/port/disk.ts';
import type { Socket, SocketEvents } from '../../../src/port/network.ts';
import type { TlsSession } from '../../../src/port/tls.ts';
import { ByteQueue } from './byte_queue.ts';
import type { SimEvent } from './event_queue.ts';
import type { SimHost } from './internet.ts';
import type { SimThread } from './sim_thread.ts';
import { checksum } from './world.ts';

/**
 * A piece of the byte stream on its way. `bytes` is null for the end of the stream. A reset does not wait for segments.
 */
interface Segment {
  readonly bytes: Uint8Array | null;
  readonly arrivesMs: number;
}

interface HeldView {
  readonly bytes: Uint8Array;
  /** Checksum of the bytes; null while the write that brought them goes on, in which nobody can change them. */
  sum: number | null;
  taken: number;
}

const ethernetSegmentBytes = 1448;
/**
 * Number of bytes that a connection delivers singly. After that the pieces are larger, so that runs do not take long.
 */
const singleBytesMax = 400;
/** Written to the unused rest of the destination after each read, because the port may use all of that memory. */
const poisonByte = 0xa5;
const poisonBytesMax = 4096;

/**
 * One end of a connection, with its buffers in the kernel.
 *
 *     write ▶ held views ▶ send buffer ▶ wire (ordered, delayed, may be cut) ▶ receive buffer ▶ received
 *
 * The receive buffer is bounded, and includes the bytes on the wire. If the reader stops reading, first the receive
 * buffer fills up, then the send buffer, and then `write` returns false.
 */
export class SimEndpoint implements Socket {
  readonly host: SimHost;
  thread: SimThread;
  readonly localPort: number;
  readonly remotePort: number;
  /** There are no descriptors in the simulation. */
  readonly descriptor = -1;
  readonly localAddress: string;
  readonly remoteAddress: string;
  tls: TlsSession | null = null;
  /** While set, what this end sends is lost and retransmitted, although other connections between the hosts work. */
  isStalled = false;

  #peer: SimEndpoint | null = null;
  #events: SocketEvents | null = null;
  /**
   * State of the connection in the kernel:
   *
   * - `live`: open.
   * - `lingering`: the process has closed the socket, but the kernel still sends the buffered bytes and the end of the
   *   stream.
   * - `dead`: closed; the kernel answers further bytes with a reset.
   * - `gone`: the machine has lost power; nothing is sent, and the process is not told.
   */
  #kernel: 'live' | 'lingering' | 'dead' | 'gone' = 'live';
  /** True while the process can use the socket. */
  #open = true;
  /** `end` was called: once the kernel has taken all writes, it sends the end of the stream behind them. */
  #ending = false;
  #finSent = false;
  #closedTold = false;
  #closeCode = '';
  #closeReason: string | undefined;

  #held: HeldView[] = [];
  #writtenOwed = false;
  readonly #sendBuffer = new ByteQueue();
  readonly #wire: Segment[] = [];
  #arrival: SimEvent | null = null;
  #lastArrivesMs = 0;
  #wireBytes = 0;
  #stalledSinceMs = -1;

  readonly #receiveBuffer = new ByteQueue();
  #finReceived = false;
  #endTold = false;
  #reading = false;
  #readPosted = false;
  #destination: Uint8Array | null = null;
  #singleBytesLeft: number;
  readonly #cuts: 'whole' | 'segments' | 'bytes';

  constructor(host: SimHost, thread: SimThread, localPort: number, remote: SimHost, remotePort: number) {
    this.host = host;
    this.thread = thread;
    this.localPort = localPort;
    this.localAddress = host.address;
    this.remotePort = remotePort;
    this.remoteAddress = remote.address;
    const random = host.internet.world.random;
    const { segmentation } = host.internet.options;
    this.#cuts = segmentation === 'mixed' ? random.pick(['whole', 'segments', 'segments', 'bytes']) : segmentation;
    this.#singleBytesLeft = singleBytesMax;
    host.endpoints.add(this);
    thread.hold();
  }

  get isOpen(): boolean {
    return this.#open;
  }

  /** Connects this end with the other one. */
  join(peer: SimEndpoint): void {
    this.#peer = peer;
  }

  /** Sets the receiver of events, on the side that connects. */
  connecting(events: SocketEvents): void {
    this.#events = events;
  }

  connected(): void {
    this.thread.post(0.01, () => {
      if (!this.#open) return;
      this.#events?.connected();
      if (this.#open) this.#beginReading();
    });
    this.#pump();
  }

  /** Ends a connection attempt that failed. */
  refused(code: string, reason?: string): void {
    this.#closeReason = reason;
    this.#kernel = 'dead';
    this.#close(code);
  }

  start(events: SocketEvents): void {
    assert(this.#events === null, 'the socket was already started');
    this.#events = events;
    if (!this.#open) this.#tellClosed();
    else if (this.tls !== null) this.connected();
    else this.#beginReading();
  }

  write(views: readonly Uint8Array[], count: number): boolean {
    assert(count <= views.length, 'count is larger than the number of views');
    if (this.#closedTold) this.#world.violate('write after closed', this.#name());
    if (!this.#open || this.#ending) return true;
    for (let index = 0; index < count; index++) {
      const bytes = views[index] as Uint8Array;
      this.#held.push({ bytes, sum: null, taken: 0 });
    }
    this.#takeHeld();
    this.#pump();
    if (this.#held.length === 0) return true;
    for (const view of this.#held) view.sum ??= checksum(view.bytes, 0, view.bytes.length);
    this.#writtenOwed = true;
    return false;
  }

  sendFile(file: File, position: number, bytes: number): number {
    assert(this.#held.length === 0, 'a file is sent when nothing is pending');
    if (!this.#open || this.#ending) return bytes;
    if (this.tls !== null) return 0;
    const space = this.host.internet.options.sendBufferBytes - this.#sendBuffer.length;
    const wanted = Math.min(bytes, Math.max(0, space));
    const taken = new Uint8Array(wanted);
    const got = file.read(taken, 0, wanted, position);
    // The process may have died in the call.
    if (got instanceof DiskError || !this.#open) return 0;
    this.#sendBuffer.add(taken.subarray(0, got));
    this.#pump();
    return got;
  }

  pauseReading(): void {
    this.#reading = false;
  }

  resumeReading(): void {
    if (this.#reading || this.#destination === null) return;
    this.#reading = true;
    this.#offerRead();
  }

  get writeMark(): number {
    return this.#held.reduce((sum, { bytes, taken }) => sum + bytes.length - taken, 0);
  }

  handOver(): number {
    if (!this.#open || this.#ending || this.tls !== null) return -1;
    assert(this.#held.length === 0 && !this.#writtenOwed, 'a connection is handed over when nothing is pending');
    this.#events = null;
    this.#destination = null;
    this.#reading = false;
    this.#readPosted = false;
    return this.host.handOver(this);
  }

  /** Continues the connection on another thread. */
  takeOver(thread: SimThread): void {
    // If the connection has broken meanwhile, it holds no thread any more.
    if (this.#open) {
      this.thread.letGo();
      thread.hold();
    }
    this.thread = thread;
  }

  end(): void {
    if (!this.#open) return;
    this.#ending = true;
    this.#pump();
  }

  destroy(): void {
    if (this.#open) this.#release();
  }

  /** Closes the socket because the process has died. In some cases this is a reset. */
  abandon(): void {
    if (!this.#open) return;
    if (this.#world.random.chance(0.3)) this.breakDown();
    else this.#release();
    this.#events = null;
  }

  /** Drops the connection because of a power cut. Nothing is sent, and the process is not told. */
  vanish(): void {
    this.#kernel = 'gone';
    this.#open = false;
    this.#silence();
  }

  /** Resets the connection on both sides, as a fault. */
  breakDown(): void {
    if (this.#kernel !== 'live') return;
    this.#reset();
    this.#close('ECONNRESET');
  }

  get #world() {
    return this.host.internet.world;
  }

  #beginReading(): void {
    this.#destination = this.#askDestination();
    this.#reading = true;
    this.#offerRead();
  }

  #askDestination(): Uint8Array {
    assert(this.#events !== null, 'the socket was not started');
    const destination = this.#events.destination();
    assert(destination.length > 0, 'the destination is empty');
    return destination;
  }

  // Sending

  #takeHeld(): void {
    const world = this.#world;
    let space = this.host.internet.options.sendBufferBytes - this.#sendBuffer.length;
    while (this.#held.length > 0 && space > 0) {
      const view = this.#held[0] as HeldView;
      const count = Math.min(space, view.bytes.length - view.taken);
      this.#sendBuffer.add(view.bytes.slice(view.taken, view.taken + count));
      view.taken += count;
      space -= count;
      if (view.taken < view.bytes.length) break;
      this.#held.shift();
      if (view.sum !== null && checksum(view.bytes, 0, view.bytes.length) !== view.sum) {
        world.violate(
          'memory freed early',
          `${view.bytes.length} bytes changed before the kernel had accepted them, in a write to ${this.#name()}`,
        );
      }
    }
    if (this.#held.length > 0) return;
    if (!this.#writtenOwed) return;
    this.#writtenOwed = false;
    this.thread.post(0.005, () => {
      if (this.#open) this.#events?.written();
    });
  }

  /** Sends as many bytes as the peer's window allows. After the last ones, sends the end of the stream if it is due. */
  #pump(): void {
    const peer = this.#peer;
    if (peer === null || (this.#kernel !== 'live' && this.#kernel !== 'lingering')) return;
    for (;;) {
      const window = this.host.internet.options.receiveBufferBytes - peer.#receiveBuffer.length - this.#wireBytes;
      const count = Math.min(window, this.#sendBuffer.length, this.#segmentLength());
      if (count <= 0) break;
      this.#wireBytes += count;
      this.#send(this.#sendBuffer.take(count));
      this.#takeHeld();
    }
    if (this.#sendBuffer.length > 0 || this.#held.length > 0) return;
    if ((this.#kernel === 'lingering' || this.#ending) && !this.#finSent) {
      this.#finSent = true;
      this.#send(null);
    }
    if (this.#kernel === 'lingering') {
      this.#kernel = 'dead';
      this.host.endpoints.delete(this);
    } else this.#closeIfOver();
  }

  /** Both sides have ended. */
  #closeIfOver(): void {
    if (!this.#finSent || !this.#endTold || !this.#open) return;
    this.#kernel = 'dead';
    this.host.endpoints.delete(this);
    this.#close('');
  }

  #segmentLength(): number {
    if (this.#cuts === 'whole') return 65_536;
    const random = this.#world.random;
    if (this.#cuts === 'segments') return random.chance(0.2) ? random.between(1, 100) : ethernetSegmentBytes;
    if (this.#singleBytesLeft <= 0) return random.between(1, 3000);
    this.#singleBytesLeft--;
    return 1;
  }

  #send(bytes: Uint8Array | null): void {
    const world = this.#world;
    const arrivesMs = Math.max(this.#lastArrivesMs, world.nowMs + this.host.internet.drawDelayMs());
    this.#lastArrivesMs = arrivesMs;
    this.#wire.push({ bytes, arrivesMs });
    this.#expectArrival();
  }

  #expectArrival(): void {
    const first = this.#wire[0];
    if (first === undefined || this.#arrival !== null) return;
    const world = this.#world;
    this.#arrival = world.schedule(Math.max(0, first.arrivesMs - world.nowMs), () => {
      this.#arrival = null;
      this.#arrive();
    });
  }

  #arrive(): void {
    const peer = this.#peer;
    const first = this.#wire[0];
    if (peer === null || first === undefined) return;
    const internet = this.host.internet;
    const reachable = !this.isStalled && internet.passes(this.host, peer.host);
    // After a power cut, a host resets its old connections once it is up again and bytes arrive. Until then,
    // retransmit.
    const listens = peer.#kernel !== 'gone' || peer.host.listeners.size > 0;
    if (!reachable || !listens) {
      this.#retransmit();
      return;
    }
    this.#stalledSinceMs = -1;
    this.#wire.shift();
    if (first.bytes !== null) this.#wireBytes -= first.bytes.length;
    if (peer.#kernel === 'live') peer.#accept(first.bytes);
    else if (first.bytes !== null || peer.#kernel === 'gone') peer.#reset();
    this.#expectArrival();
  }

  #retransmit(): void {
    const world = this.#world;
    if (this.#stalledSinceMs < 0) this.#stalledSinceMs = world.nowMs;
    if (world.nowMs - this.#stalledSinceMs > this.host.internet.options.retransmitMs) {
      this.#kernelEnds();
      this.#close('ETIMEDOUT');
      return;
    }
    this.#arrival = world.schedule(world.random.between(200, 1000), () => {
      this.#arrival = null;
      this.#arrive();
    });
  }

  /** Ends the connection in this kernel, and sends a reset to the other one if it can be reached. */
  #reset(): void {
    this.#kernelEnds();
    const peer = this.#peer;
    if (peer === null) return;
    this.#world.schedule(this.host.internet.drawDelayMs(), () => {
      if (!this.host.internet.passes(this.host, peer.host) || peer.#kernel === 'gone') return;
      peer.#kernelEnds();
      peer.#close('ECONNRESET');
    });
  }

  #kernelEnds(): void {
    if (this.#kernel !== 'gone') this.#kernel = 'dead';
    this.#silence();
    this.host.endpoints.delete(this);
  }

  #silence(): void {
    this.#wire.length = 0;
    this.#wireBytes = 0;
    if (this.#arrival !== null) this.#world.cancel(this.#arrival);
    this.#arrival = null;
  }

  // Receiving

  #accept(bytes: Uint8Array | null): void {
    if (bytes === null) this.#finReceived = true;
    else this.#receiveBuffer.add(bytes);
    this.#offerRead();
  }

  #offerRead(): void {
    const something = this.#receiveBuffer.length > 0 || (this.#finReceived && !this.#endTold);
    if (!something || this.#readPosted || !this.#reading || !this.#open) return;
    this.#readPosted = true;
    const events = this.#events;
    this.thread.post(0.002 + this.#world.random.fraction() * 0.01, () => {
      // Another thread has taken the connection over.
      if (events !== this.#events) return;
      this.#readPosted = false;
      // This read was already under way when the process paused reading, so it still delivers its bytes.
      if (this.#open) this.#read();
    });
  }

  #read(): void {
    const events = this.#events;
    const destination = this.#destination;
    if (events === null || destination === null) return;
    const world = this.#world;
    if (this.#receiveBuffer.length > 0) {
      const length = Math.min(this.#receiveBuffer.length, destination.length, this.#readLength());
      const bytes = this.#receiveBuffer.take(length);
      destination.set(bytes, 0);
      destination.fill(poisonByte, length, Math.min(destination.length, length + poisonBytesMax));
      world.foldBytes(bytes, 0, length);
      if (this.#peer !== null) this.#peer.#pump();
      events.received(length);
      if (this.#open) this.#destination = this.#askDestination();
    } else if (this.#finReceived && !this.#endTold) {
      this.#endTold = true;
      events.ended();
      this.#closeIfOver();
    }
    this.#offerRead();
  }

  #readLength(): number {
    const random = this.#world.random;
    return random.chance(0.1) ? random.between(1, 2000) : 65_536;
  }

  // Closing

  /** Closes the socket for the process. Unread bytes cause a reset; otherwise the kernel still sends its buffer. */
  #release(): void {
    if (this.#receiveBuffer.length > 0) this.#reset();
    else {
      this.#kernel = 'lingering';
      this.#held = [];
      this.#pump();
    }
    this.#close('');
  }

  #close(code: string): void {
    if (!this.#open) return;
    this.#open = false;
    this.#closeCode = code;
    this.#held = [];
    this.thread.letGo();
    if (this.#events !== null) this.#tellClosed();
  }

  #tellClosed(): void {
    this.thread.post(0.005 + this.#world.random.fraction() * 0.02, () => {
      this.#closedTold = true;
      this.#destination = null;
      this.#events?.closed(this.#closeCode, this.#closeReason);
    });
  }

  #name(): string {
    return `${this.localAddress}:${this.localPort} - ${this.remoteAddress}:${this.remotePort}`;
  }
}
