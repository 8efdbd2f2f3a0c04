import type { File } from './disk.ts';
import type { TlsSession, TlsSettings } from './tls.ts';

/** Listening sockets and connections of one thread. Each callback comes in an event of its own. */
export interface Network {
  /**
   * Starts to listen. Then `events.listening` or `events.failed` is called. With `shared`, several threads listen on
   * the same address and the kernel spreads the connections over them (SO_REUSEPORT).
   */
  listen(address: ListenAddress, events: ListenerEvents): Listener;
  /** Opens a connection, with TLS if there are settings. Then `events.connected` or `events.closed` is called. */
  connect(host: string, port: number, events: SocketEvents, tls?: TlsSettings | null): Socket;
  /**
   * Reads the keys and certificates of the settings. Returns why they cannot be used, or null. With `replaced`, the
   * certificate must also be fit to take the place of the one in those settings.
   */
  checkTls(tls: TlsSettings, replaced?: TlsReplacement): string | null;
  /**
   * Takes a connection that a thread of this process has handed over. `descriptor` is the result of `Socket.handOver`.
   * Start the socket like an accepted one.
   */
  takeOver(descriptor: number): Socket;
  /**
   * Number of writes to partitions of another thread after which it is worthwhile to hand a connection over to that
   * thread. Infinity if that is impossible.
   */
  readonly writesPerHandOver: number;
  /**
   * Resolves a host name or an address literal, and calls `found` in a later event: with its IP addresses in the form
   * of `Socket.remoteAddress`, or with none if it cannot be resolved.
   */
  addressesOf(host: string, found: (addresses: readonly string[]) => void): void;
  /** False if the platform has no SO_REUSEPORT. Then only the first shard listens. */
  readonly sharesPorts: boolean;
  /** Maximum number of open descriptors of this process. Infinity if it is unknown. */
  readonly descriptorsMax: number;
  /** From this number of bytes on, `Socket.sendFile` costs less than a write. Infinity if the kernel cannot do it. */
  readonly sentFileBytesMin: number;
}

/** What a certificate must have in common with the one that it replaces. */
export interface TlsReplacement {
  readonly settings: TlsSettings;
  readonly keepsSubject: boolean;
  /** Whether it must be valid for all the hosts for which the old one is. */
  readonly keepsHosts: boolean;
  /** Whether nodes connect to each other with these settings, so that they must trust their own certificate. */
  readonly isBetweenNodes: boolean;
}

export interface ListenAddress {
  /** A host name, or an address without brackets. '' listens on every address, including IPv6 if available. */
  readonly host: string;
  /** 0 lets the kernel choose a port. */
  readonly port: number;
  readonly backlog: number;
  readonly shared: boolean;
  /** If these settings cannot be used, `failed` is called with `TLS_FAILED`. */
  readonly tls?: TlsSettings | null;
}

export interface Listener {
  /**
   * Gives a listener with TLS other settings for its next connections. Returns why they cannot be used, or null. The old
   * ones stay until they can.
   */
  configure(tls: TlsSettings): string | null;
  /** Stops accepting connections and frees the port. Accepted connections stay open. `events.closed` follows once. */
  close(): void;
}

export interface ListenerEvents {
  /** Whether a TLS handshake from this address may take more than ten seconds. Asked again every second. */
  hasRoom?(address: string): boolean;
  listening(port: number): void;
  /**
   * A connection was accepted. Call `Socket.start` to read from it, or `destroy` to refuse it without sending anything.
   */
  accepted(socket: Socket): void;
  /**
   * `code` is the operating system's name for the error: EADDRINUSE, EACCES, EADDRNOTAVAIL, … Failures to accept a
   * connection are reported at most once a second, and some not at all: when there is no descriptor left (EMFILE),
   * libuv closes the connection itself.
   */
  failed(code: string, message: string): void;
  /**
   * Tells the wall time at which the first of the listener's own certificates expires: when it opens, and whenever it takes
   * other ones. Unlike the other callbacks, this one may come within a call of the port.
   */
  expires?(expiresMs: number): void;
  closed(): void;
}

/**
 * One TCP connection. It receives bytes in place: before each read, the port asks for a destination for the next bytes.
 * That memory must stay where it is until the bytes have arrived or the socket is closed. Several sockets of a thread
 * may share a destination: `received` is called immediately after the read, and must consume all bytes before it
 * returns.
 */
export interface Socket {
  /** An IPv4-mapped IPv6 address is given as IPv4. '' if the peer has already disconnected. */
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localAddress: string;
  readonly localPort: number;
  /**
   * Number of the file descriptor, or −1 if unknown. The kernel assigns the lowest free number. So when the connection
   * was accepted, at least this many other descriptors were open. If Node does not show the number, this is the
   * lowest free number minus one.
   */
  readonly descriptor: number;
  /**
   * Null without TLS, and until the handshake is done. With TLS, `sendFile` takes nothing and `handOver` refuses, because
   * only this thread can encrypt.
   */
  readonly tls: TlsSession | null;
  /** Starts reading, and with TLS the handshake. Must be called once for an accepted socket. */
  start(events: SocketEvents): void;
  /**
   * Sends `views[0..count)` one after the other.
   *
   * Returns true if the kernel has taken all bytes: the memory may be reused, and `written` is not called. Returns
   * false if it has not: the memory must not change until `events.written`, which is called once for all pending
   * writes, or until `events.closed`. The views may be of shared memory. After `end` or `destroy`, or when the
   * connection has failed, the bytes are dropped and the result is true.
   */
  write(views: readonly Uint8Array[], count: number): boolean;
  /**
   * Sends bytes of a file without copying them, behind everything that was written before. Returns the number of bytes
   * that the kernel has taken, which may be 0: pass on the next ones with `write`, whose event says when there is space
   * again. No write may be pending. After `end` or `destroy`, the bytes are dropped as in `write`.
   *
   * The kernel may read the bytes later. If they change in the file before the client has received them, it receives the
   * changed ones.
   */
  sendFile(file: File, position: number, bytes: number): number;
  /**
   * While writes are pending, this number changes whenever the kernel takes some of their bytes. Compare two values to
   * see whether a slow reader makes progress.
   */
  readonly writeMark: number;
  /**
   * True while the kernel lacks bytes of a write that has returned true, so that `destroy` would lose them. Only TLS, which
   * copies small writes, has such bytes.
   */
  readonly holdsWrittenBytes?: boolean;
  /** Stops reading. A read that has already begun may still deliver bytes once. */
  pauseReading(): void;
  resumeReading(): void;
  /**
   * Gives up the connection, so that a thread of this process can take it over. Bytes that were not received yet stay
   * in the kernel for that thread. No write may be pending. Returns the number for `Network.takeOver`, or −1 if the
   * connection stays here. After a successful call, no event follows, and this object must not be used any more.
   */
  handOver(): number;
  /**
   * Sends the pending bytes, then closes this side. The peer may still send. `closed` follows when the peer has closed
   * its side and this was read, or after `destroy`.
   */
  end(): void;
  /**
   * Closes the connection at once and discards pending bytes. `closed` follows. If the peer has sent bytes that were
   * not read, the kernel resets the connection, and the peer may lose what was sent to it before.
   */
  destroy(): void;
}

export interface SocketEvents {
  /** The server has accepted the TCP connection of a `connect` with TLS, and the handshake begins. */
  handshaking?(): void;
  /**
   * The connection can be used. Called for sockets created by `connect`, and for accepted sockets with TLS: when the
   * handshake is done, and before any bytes. Nothing may be written earlier.
   */
  connected(): void;
  /**
   * Returns the memory for the next bytes, which must not be empty. Called inside `start` or before `connected`, and
   * after each `received`. The port may replace the property `buffer` of a view of shared memory, so such a view must
   * serve only as a destination.
   */
  destination(): Uint8Array;
  /** `length` ≥ 1 bytes were stored at the start of the last destination. */
  received(length: number): void;
  /** The kernel has taken all bytes passed to `write`. */
  written(): void;
  /** The peer has closed its side and will send nothing more. Writing is still possible. */
  ended(): void;
  /**
   * The connection is closed. This is the last call. `code` is '' after an orderly end, otherwise the operating
   * system's name for the error, or `TLS_FAILED`. Only that comes with a `reason`, which is meant for people.
   */
  closed(code: string, reason?: string): void;
}
