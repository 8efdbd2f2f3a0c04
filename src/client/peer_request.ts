import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { ApiKey } from '../protocol/api_keys.ts';
import type { Decoded, Fields, Message } from '../protocol/schema_language.ts';
import type { Link } from './link.ts';
import type { ServedVersions } from './served_versions.ts';

/** Where a server listens, and how that listener is secured. */
export interface Endpoint {
  /** A host name, which is resolved for each connection, or an IP address without brackets. */
  readonly host: string;
  readonly port: number;
  /**
   * An index of `SECURITY_PROTOCOLS`, if the server has registered one. It never chooses how to connect: an endpoint whose
   * protocol is not that of the link gets no connection.
   */
  readonly securityProtocol?: number | undefined;
  /** Replaces the link of the client, for clients that speak to both brokers and controllers. */
  readonly link?: Link;
}

/** An API: the messages of its request and response. */
export interface PeerApi<Request extends Fields, Response extends Fields> {
  readonly request: Message<Request>;
  readonly response: Message<Response>;
  /** Lowest version that has all fields of the body. The lowest version of the API if left out. */
  readonly minVersion?: number;
  /** Highest version that the caller can use. The highest stable one if left out. */
  readonly maxVersion?: number;
}

/** The response belongs to the receiver, including the memory of its records. */
export interface PeerResponse<Response extends Fields> {
  readonly response: Decoded<Message<Response>>;
  readonly version: number;
  /** The response as it was received. Its records are views of this memory. */
  readonly memory: Uint8Array;
}

/**
 * Why a request has no response. In every case but `unsupported` the other node may have executed it.
 *
 * - `unreachable`: nothing listens at the node's address, its name cannot be resolved, or the connection has broken. Its
 *   process has probably ended.
 * - `timed-out`: there was no response in time.
 * - `unsupported`: the node serves no version of the API that this one can use.
 * - `refused`: the node has sent something else than a response, or a longer one than is allowed. Or the
 *   connection cannot be secured.
 */
export interface PeerFailure {
  readonly failure: 'unreachable' | 'timed-out' | 'unsupported' | 'refused';
  /** The reason, for the log: a sentence without a full stop, or the operating system's name for an error. */
  readonly why: string;
  /** What was observed, for callers that word their own messages or repeat requests. */
  readonly cause?:
    | 'not-accepted'
    | 'silence'
    | 'closed'
    | 'tls-alert'
    | 'unsecured'
    | 'wrong-length'
    | 'malformed'
    | 'no-memory';
  /** True if the other node answers, but the login got no token or ticket to show it, or none in time. */
  readonly awaitedCredentials?: true;
  /** The mechanism of a login that has failed although it had its credentials. */
  readonly failedMechanism?: string;
  /** True if the node has closed the connection between TLS and its first response. In TLS 1.3, a refused certificate looks so. */
  readonly closedAfterHandshake?: true;
  /** True if the node has accepted a connection without TLS, and closed it before its first response, as at a connection limit. */
  readonly closedAfterAccept?: true;
  /** True if the request is `unsupported`, but the node serves other versions of its API. */
  readonly servesOtherVersions?: true;
}

/** Whether the other node has ended the connection, in order or by a reset. */
export function wasClosed({ cause, why }: PeerFailure): boolean {
  return cause === 'closed' || why === 'ECONNRESET' || why === 'EPIPE';
}

/** Whether the node was reached, but TLS or the login has failed. */
export function isUnsecured({ cause, closedAfterHandshake }: PeerFailure): boolean {
  return cause === 'unsecured' || cause === 'tls-alert' || closedAfterHandshake === true;
}

/** Whether the link is unsecured, or its login still waited for a token or a ticket. */
export function isOfSecurity(failure: PeerFailure): boolean {
  return isUnsecured(failure) || failure.awaitedCredentials === true;
}

/** A request while it waits for its response, whatever its API. */
export interface PendingRequest {
  readonly apiKey: ApiKey;
  readonly minVersion: number | undefined;
  readonly maxVersion?: number | undefined;
  /** Monotonic time. */
  deadlineMs: number;
  /** A step of opening the connection has succeeded, and its time was added to the deadline. */
  readonly extended?: ((byMs: number) => void) | undefined;
  encode(writer: ByteWriter, version: number): void;
  /** Returns false if the response is malformed. Nothing was passed on then. */
  answer(reader: ByteReader, version: number): boolean;
  fail(failure: PeerFailure): void;
}

/** A caller that waits for a connection to open. */
export interface PendingOpening {
  /** Monotonic time. */
  deadlineMs: number;
  /** The server has accepted the connection. */
  connected?(): void;
  opened(versions: ServedVersions): void;
  fail(failure: PeerFailure): void;
}

export type Pending = PendingRequest | PendingOpening;
