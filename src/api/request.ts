import { ByteWriter, type EncodeText } from '../base/bytes.ts';
import type { Socket } from '../port/network.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { PartitionDetails } from '../protocol/produce_response.ts';
import type { SegmentRange } from '../log/segment_range.ts';
import type { ServerLogin } from '../security/sasl/server_login.ts';
import { ANONYMOUS, Session } from '../security/session.ts';
import type { Payer } from '../shared-memory/quota_buckets.ts';
import type { FetchPlan } from './fetch/fetch_plan.ts';
import type { ClientAccount } from './quotas/client_account.ts';

/** What a handler may know of the connection that sent a request. */
export interface RequestOrigin {
  /** Index of its listener in the node's configuration. */
  readonly listener: number;
  /** Address of the client. IPv4-mapped IPv6 addresses are given as IPv4. */
  readonly remoteAddress: string;
  /** The address of this machine to which the client has connected. The first use costs a system call. */
  readonly localAddress: string;
  /** Replaced by a login, and by the handler of ActAs. */
  session: Session;
  /** Null if its listener has no SASL. */
  readonly login: ServerLogin | null;
  /** Whether the connection has TLS, so that the kernel cannot send records from their files. */
  readonly isEncrypted: boolean;
  /** Finds out after a delay whether the client still waits for its response, and calls `proceed` outside a turn. */
  readAhead(proceed: (isAwaited: boolean) => void): void;
  readonly socket?: Pick<Socket, 'tls' | 'remotePort'>;
  /** Set by the handler of ApiVersions. */
  software?: ClientSoftware;
  /** `controllerTakeovers()` at the connection's first request. For a broker, that is ApiVersions. */
  readonly takeoversAtFirstRequest?: number;
  /** Set by the handler of Produce while records wait for a log. The connection is then read further ahead. */
  awaitsLog?: boolean;
  /** Until then, the connection must not move, because only this shard remembers its rejected batches or its share sessions. */
  staysUntilMs?: number;
  /** The index of the partition at which a lack of memory or quota has stopped the last Fetch without a session, or 0. */
  fetchCursor?: number;
  /** The slot of the partition in front of that index. It shows whether the client has kept its order. */
  slotBeforeCursor?: number;
  /** Ignores what arrives from now on, and ends the connection after the requests that have arrived, unless they take long. */
  cut?(why: string): void;
  readonly isCut?: boolean;
  /** Notes that records with acks=0 were rejected. Only the end of the connection tells their client, so that must come soon. */
  rejectedWithoutAcks?(errorCode: number): void;
  /** True once the client has closed its side. Its requests are still answered, but it has probably gone. */
  readonly hasEnded?: boolean;
  /** True once no further request is read, for example because the client has closed its side or the node stops. */
  readonly closesWhenSent?: boolean;
  /** False if the client has closed its side, or could do so unnoticed while its records wait for a log. */
  readonly mayAwaitLog?: boolean;
}

/** How a client names its library (KIP-511). Empty if it has not. */
export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

/** A part of a shard's heap for decoded requests, or for the responses that Produce has begun. The last request may overdraw it. */
export interface DecodedShare {
  freeBytes: number;
}

export const UNKNOWN_SOFTWARE: ClientSoftware = { name: '', version: '' };

/** Whether the request comes from the Java client of Apache Kafka. */
export function isFromJava({ origin }: Request): boolean {
  return origin.software?.name === 'apache-kafka-java';
}

/** Returns bytes that only the two ends of the request's connection know. They are empty without TLS. */
export function channelBindingOf({ origin }: Request): Uint8Array {
  return origin.socket?.tls?.channelBinding() ?? new Uint8Array();
}

/**
 * One request, from its header to its response. Requests are pooled, so `begin` sets every field, and no field is ever
 * added. Belongs to the shard that received it.
 *
 *     idle → started (the handler runs) → [waiting for parts, data or control] → done (response complete)
 *          → sent → idle, once the outcomes of all its parts have arrived (`parts` is 0)
 */
export class Request {
  /** Index in the shard's pool. Messages between threads carry it instead of the object. */
  readonly index: number;
  /** The response, with the frame size first. Its memory is not shared with other threads. */
  readonly response: ByteWriter;
  origin: RequestOrigin = NOBODY;
  /** Who asks: the client of the connection when the request began, or the client that its envelope names. */
  session = NOBODY.session;
  apiKey = 0;
  apiVersion = 0;
  correlationId = 0;
  /** Correlation id of the Envelope request in which the request came; null if it came without one. */
  envelopeId: number | null = null;
  /** If the request came in an envelope, the error that the envelope returns instead of the response. */
  envelopeError: ErrorCode = ErrorCode.NONE;
  /** The body in the arena: `[bodyStart, bodyEnd)`. Released when `framePlace` is -1. */
  bodyStart = 0;
  bodyEnd = 0;
  /** Byte range of the client id in the arena; -1 for null. */
  clientIdStart = -1;
  clientIdEnd = -1;
  framePlace = -1;
  arrivalMs = 0;
  /** Number of appends and calls to partitions or threads whose outcome has not come back. */
  parts = 0;
  /** Number of users of the frame's memory: the handler while it runs, and each unfinished append. */
  frameUsers = 0;
  /** True if a part of the request was sent to another thread. */
  isAway = false;
  acks = 0;
  /** True if the response is complete. */
  done = false;
  /** Size of the complete response. */
  responseBytes = 0;
  /** What `RequestMemory` has counted for the decoded request and for its unfinished response. Zero in the pool. */
  decodedBytes = 0;
  heldResponseBytes = 0;
  /** The same for the list from which its response is written. */
  listedBytes = 0;
  /** Where `decodedBytes` are counted. */
  decodedShare: DecodedShare | null = null;
  /** True if the connection has closed, so that nobody reads the response. */
  isAbandoned = false;
  /** True if no response is sent (Produce with acks=0). */
  silent = false;
  /** True if the connection ends after this request. */
  closes = false;
  /** Time at which the handler's `expire` is called if the request is not done. */
  deadlineMs = Infinity;
  /** The quotas to which the request is charged. Null if the cluster has none, or if a node asks. */
  account: ClientAccount | null = null;
  /** The longest time for which the request has paused its connection, and which its response states. */
  throttleMs = 0;
  fetch: FetchPlan | null = null;
  /** True if the request is a Fetch of a replica. Known once it is done. */
  isFollowerFetch = false;
  /** Errors of single records and current leaders, for partitions in a Produce response. Null if there are none. */
  details: PartitionDetails[] | null = null;
  /** Number of error messages, for batches and for single records, that `RequestMemory` has counted. Zero in the pool. */
  errorTexts = 0;
  /** The records of a fetch, which are sent after `response`. Each piece has its own memory. */
  readonly pieces: ResponsePiece[] = [];
  /** True while the request is taken from the shard's pool. */
  isOut = false;
  /** The next request on the same connection. */
  next: Request | null = null;

  constructor(index: number, encodeText: EncodeText) {
    this.index = index;
    this.response = new ByteWriter(encodeText, 256);
  }

  /** The bucket to which the time of the request is charged, if any. */
  get payer(): Payer | null {
    return this.account?.time?.payer ?? null;
  }

  begin(origin: RequestOrigin, framePlace: number, arrivalMs: number): void {
    this.origin = origin;
    this.session = origin.session;
    this.framePlace = framePlace;
    this.arrivalMs = arrivalMs;
    this.envelopeId = null;
    this.envelopeError = ErrorCode.NONE;
    this.parts = 0;
    this.frameUsers = 1;
    this.isAway = false;
    this.acks = 0;
    this.done = false;
    this.responseBytes = 0;
    this.isAbandoned = false;
    this.silent = false;
    this.closes = false;
    this.deadlineMs = Infinity;
    this.account = null;
    this.throttleMs = 0;
    this.fetch = null;
    this.isFollowerFetch = false;
    this.details = null;
    this.next = null;
    this.response.clear();
  }
}

const NOBODY: RequestOrigin = {
  listener: -1,
  remoteAddress: '',
  localAddress: '',
  session: new Session(ANONYMOUS, ''),
  login: null,
  isEncrypted: false,
  readAhead() {},
};

/**
 * One piece of a response, sent behind `Request.response`: `bytes[start, end)`, which is not shared memory, and then
 * `range`.
 */
export interface ResponsePiece {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  start: number;
  end: number;
  /** Bytes of a file, or null. */
  range: SegmentRange | null;
  /** Number of bytes that are sent. */
  readonly length: number;
}
