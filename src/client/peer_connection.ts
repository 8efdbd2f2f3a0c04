import { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Clock } from '../port/clock.ts';
import type { Kernels } from '../port/kernels.ts';
import type { Network, Socket, SocketEvents } from '../port/network.ts';
import { TLS_FAILED } from '../port/tls.ts';
import { ApiKey, apiName, OWN_SOFTWARE } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { beginFrame, endFrame } from '../protocol/framing.ts';
import { readResponseHeader, writeRequestHeader } from '../protocol/headers.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../protocol/schema/18_api_versions.ts';
import { ACT_AS } from '../protocol/schema/millrace/20011_act_as.ts';
import { SECURITY_PROTOCOLS } from '../protocol/security_protocols.ts';
import { protocolOf, type Link, type Login } from './link.ts';
import type { Endpoint, PeerFailure, Pending, PendingRequest } from './peer_request.ts';
import { ReceivedFrames } from './received_frames.ts';
import { SaslLogin, type LoginChannel } from './sasl_login.ts';
import { ServedVersions, type ClientRole } from './served_versions.ts';

export interface PeerConnectionOptions {
  readonly network: Pick<Network, 'connect'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly kernels: Kernels;
  readonly clientId: string;
  readonly role: ClientRole;
  readonly responseBytesMax: number;
  readonly landing: Uint8Array;
  readonly newMemory: (bytes: number) => Uint8Array;
  readonly endpoint: Endpoint;
  readonly link: Link;
  /** A step of the opening has succeeded. */
  readonly advanced?: () => void;
  /** The connection is secured, and takes requests. */
  readonly opened: () => void;
  /** These requests get no response. */
  readonly failed: (requests: readonly Pending[], failure: PeerFailure) => void;
  /** The connection is over. `failure` is null if the other node has closed it while no request was waiting. */
  readonly ended: (failure: PeerFailure | null) => void;
}

interface SentRequest {
  readonly request: PendingRequest;
  readonly version: number;
  readonly correlationId: number;
}

/**
 * One connection to another node, with the requests that wait for it.
 *
 *     delayed ─ connectMs ─► connecting (TCP, TLS) ─► greeting (ApiVersions) ─► logging-in (SASL, ActAs) ◄─► open ─► over
 *
 * Requests are sent as soon as the connection is open, without waiting for earlier responses. If one
 * of them gets no valid response in time, the connection ends, and all its requests fail for the same reason.
 * With TLS and a login, opening takes up to eight round trips. So a step that succeeds does not count against a timeout.
 *
 * A server can limit the lifetime of a login (KIP-368). The first request near or after its end waits for a new login on
 * the same connection. Requests that were sent before are answered first, so none is lost.
 */
export class PeerConnection implements SocketEvents {
  readonly #options: PeerConnectionOptions;
  readonly #connectMs: number;
  readonly #frames: ReceivedFrames;
  readonly #reader: ByteReader;
  #versions: ServedVersions | null = null;
  #phase: 'delayed' | 'connecting' | 'greeting' | 'logging-in' | 'open' | 'over' = 'delayed';
  #socket: Socket | null = null;
  /** Whether the server has accepted the TCP connection. */
  #isAccepted = false;
  /** Requests that were not sent yet, and those without a response, in order. */
  #waiting: Pending[] = [];
  readonly #sent: SentRequest[] = [];
  #nextCorrelationId = 0;
  #login: SaslLogin | null = null;
  /** Monotonic time from which a request needs a new login. */
  #renewalMs = Infinity;
  #openedMs = Infinity;
  /** When the present step of the opening began, and how much more time waiting requests can get back. */
  #stepMs = 0;
  #setupLeftMs = SETUP_MS_MAX;

  /** @param connectMs monotonic time before which the connection is not opened */
  constructor(options: PeerConnectionOptions, connectMs: number) {
    this.#options = options;
    this.#connectMs = connectMs;
    this.#frames = new ReceivedFrames(options.landing, options.responseBytesMax, options.newMemory);
    this.#reader = new ByteReader((bytes, start, end) => options.kernels.decodeText(bytes, start, end));
  }

  /** When `tick` must be called next. Infinity if nothing waits. */
  get nextMs(): number {
    const connectMs = this.#phase === 'delayed' ? this.#connectMs : Infinity;
    return Math.min(connectMs, this.#deadlineMs());
  }

  get versions(): ServedVersions | null {
    return this.#versions;
  }

  get channelBinding(): Uint8Array | null {
    return this.#socket?.tls?.channelBinding() ?? null;
  }

  /** Sends a request, or keeps it until the connection is open. */
  send(request: Pending): void {
    if (this.#isRenewalDue) {
      this.#waiting.push(request);
      return this.#logIn(this.#options.link.login!);
    }
    if (this.#phase === 'open') this.#sendNow(request);
    else this.#waiting.push(request);
  }

  tick(nowMs: number): void {
    if (this.#phase === 'delayed' && nowMs >= this.#connectMs) this.#connect();
    if (nowMs < this.#deadlineMs()) return;
    const cause = this.#isAccepted ? 'silence' : 'not-accepted';
    if (this.#phase === 'logging-in' && this.#sent.length === 0) {
      const why = 'the login was still waiting for its OAuth issuer or Kerberos server';
      return this.end({ failure: 'timed-out', why, cause, awaitedCredentials: true });
    }
    const { progress } = this.#frames;
    const why = progress === null ? 'there was no response in time' : `only ${progress} of a response came in time`;
    this.end({ failure: 'timed-out', why, cause });
  }

  /**
   * Closes a connection whose requests are denied, unless it is new or in use. A connection keeps its principal, so only
   * the next one can show a certificate or a token that was corrected in the meantime.
   */
  noteDenial(): void {
    const isOld = this.#options.clock.monotonicMs() - this.#openedMs >= DENIED_LIFETIME_MS;
    if (isOld && this.#isIdle) this.end(null);
  }

  /** Closes the connection. */
  end(failure: PeerFailure | null): void {
    if (this.#phase === 'over') return;
    this.#phase = 'over';
    this.#socket?.destroy();
    this.#login?.close();
    this.#options.ended(failure);
    if (failure === null) return;
    this.#options.failed([...this.#sent.map(({ request }) => request), ...this.#waiting], failure);
  }

  handshaking(): void {
    this.#isAccepted = true;
    this.#endStep();
  }

  connected(): void {
    if (this.#phase !== 'connecting') return;
    this.#isAccepted = true;
    this.#phase = 'greeting';
    this.#endStep();
    for (const pending of this.#waiting) if ('opened' in pending) pending.connected?.();
    this.#write(this.#greeting(), GREETING_VERSIONS[this.#options.role]);
  }

  destination(): Uint8Array {
    return this.#frames.destination();
  }

  received(length: number): void {
    if (this.#phase === 'over') return;
    const isAllowed = this.#frames.received(length, this.#take);
    if (isAllowed) return;
    const why = 'the node has sent a response that is too short or too long';
    // Before the greeting is answered, the bytes may come from a server of another protocol.
    if (this.#versions !== null) this.end({ failure: 'refused', why, cause: 'wrong-length' });
    else if (this.#frames.isTlsAlert) this.#giveUp('the listener expects TLS', { cause: 'tls-alert' });
    else this.end({ failure: 'refused', why });
  }

  written(): void {}

  ended(): void {
    this.#lost({ failure: 'unreachable', why: 'the node has closed the connection', cause: 'closed' });
  }

  closed(code: string, reason?: string): void {
    if (code === TLS_FAILED) this.#giveUp(`TLS has failed: ${reason}`);
    else if (code === 'ETIMEDOUT') this.end({ failure: 'timed-out', why: code });
    else if (code !== '') this.#lost({ failure: 'unreachable', why: code });
    else this.#lost({ failure: 'unreachable', why: 'the connection was closed', cause: 'closed' });
  }

  #connect(): void {
    const { network, endpoint, link } = this.#options;
    const own = protocolOf(link);
    const { host, port, securityProtocol = own } = endpoint;
    if (securityProtocol !== own) {
      const theirs = SECURITY_PROTOCOLS[securityProtocol] ?? `security protocol ${securityProtocol}`;
      return this.#giveUp(`the listener has ${theirs}, but this node is set up for ${SECURITY_PROTOCOLS[own]}`);
    }
    this.#phase = 'connecting';
    this.#stepMs = this.#options.clock.monotonicMs();
    this.#socket = network.connect(host, port, this, link.tls);
  }

  /** Gives the waiting requests back the time that a step of the opening has taken. */
  #endStep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const takenMs = Math.min(nowMs - this.#stepMs, this.#setupLeftMs);
    this.#stepMs = nowMs;
    this.#setupLeftMs -= takenMs;
    for (const request of this.#waiting) {
      request.deadlineMs += takenMs;
      if ('extended' in request) request.extended?.(takenMs);
    }
    this.#options.advanced?.();
  }

  /** Ends a connection that cannot be secured. */
  #giveUp(why: string, details: Pick<PeerFailure, 'cause' | 'awaitedCredentials' | 'failedMechanism'> = {}): void {
    if (this.#phase === 'over') return;
    this.#options.link.tried?.(this.#options.endpoint, why);
    this.end({ failure: 'refused', why, cause: 'unsecured', ...details });
  }

  #deadlineMs(): number {
    return (this.#sent[0]?.request ?? this.#waiting[0])?.deadlineMs ?? Infinity;
  }

  get #isIdle(): boolean {
    return this.#phase === 'open' && this.#sent.length === 0;
  }

  #lost(failure: PeerFailure): void {
    const { link, endpoint } = this.#options;
    if (this.#phase !== 'greeting') return this.end(this.#isIdle ? null : failure);
    if (link.tls === null) return this.end({ ...failure, closedAfterAccept: true });
    // The failure stays `unreachable`, because a node that ends at this moment looks the same.
    link.tried?.(endpoint, CLOSED_AFTER_HANDSHAKE, true);
    this.end({ ...failure, closedAfterHandshake: true });
  }

  #refuse(why: string): void {
    this.end({ failure: 'refused', why: `the node has sent ${why}` });
  }

  /** Asks for the versions of the other node. */
  #greeting(): PendingRequest {
    const { role } = this.#options;
    return {
      apiKey: ApiKey.ApiVersions,
      minVersion: GREETING_VERSIONS[role],
      deadlineMs: this.#deadlineMs(),
      encode: (writer, version) =>
        codecOf(apiVersionsRequest).encode(writer, version, {
          clientSoftwareName: role === 'node' ? OWN_SOFTWARE : '',
          clientSoftwareVersion: role === 'node' ? 'unknown' : '',
        }),
      answer: (reader, version) => {
        const response = codecOf(apiVersionsResponse).decode(reader, version);
        // A tool goes on after an error, so that it can name the API that it misses.
        if (response === null || (role === 'node' && response.errorCode !== ErrorCode.NONE)) return false;
        this.#versions = new ServedVersions(response.apiKeys, role);
        const { login } = this.#options.link;
        if (login === null) this.#loggedIn();
        else this.#logIn(login);
        return true;
      },
      fail: () => {},
    };
  }

  get #isRenewalDue(): boolean {
    if (this.#renewalMs === Infinity || this.#phase !== 'open') return false;
    return this.#options.clock.monotonicMs() >= this.#renewalMs;
  }

  #logIn(login: Login): void {
    const { clock, endpoint } = this.#options;
    /** The server counts the lifetime from a moment after the last token was sent. */
    let askedMs = 0;
    const channel: LoginChannel = {
      ask: (api, body, answered) => {
        askedMs = clock.monotonicMs();
        // The wait for an issuer or a KDC is a step of its own.
        if (this.#openedMs === Infinity) this.#endStep();
        this.#askFirst(api, body, answered);
      },
      succeeded: (lifetimeMs) => {
        this.#renewalMs = askedMs + USED_LIFETIME * lifetimeMs;
        this.#loggedIn();
      },
      failed: (why, lacksCredentials) =>
        this.#giveUp(why, lacksCredentials ? { awaitedCredentials: true } : { failedMechanism: login.mechanism }),
    };
    this.#phase = 'logging-in';
    this.#login = new SaslLogin(login, endpoint.host, channel);
    this.#login.begin(this.#openedMs !== Infinity);
  }

  /** Sends a step of the login, ahead of the requests that wait. */
  readonly #askFirst: LoginChannel['ask'] = ({ request, response, minVersion }, body, answered) => {
    const apiKey = request.apiKey as ApiKey;
    const version = this.#versions!.highest(apiKey, minVersion);
    if (version === null) return this.#giveUp(`the listener does not serve ${apiName(apiKey)} for a login`);
    const step: PendingRequest = {
      apiKey,
      minVersion,
      deadlineMs: this.#waiting[0]!.deadlineMs,
      encode: (writer) => codecOf(request).encode(writer, version, body),
      answer: (reader) => {
        const decoded = codecOf(response).decode(reader, version);
        if (decoded !== null) answered(decoded);
        return decoded !== null;
      },
      fail: () => {},
    };
    this.#write(step, version);
  };

  /** Hands the connection to the user of the link, if it has one. That outlasts later logins. */
  #loggedIn(): void {
    const { actsAs } = this.#options.link;
    if (actsAs === undefined || this.#openedMs !== Infinity) return this.#open();
    if (this.#versions!.highest(ApiKey.ActAs, 0) === null) {
      return this.#giveUp('it is Apache Kafka or an older Millrace, which lets no node act for a user');
    }
    this.#phase = 'logging-in';
    this.#askFirst(ACT_AS, actsAs, ({ errorCode, errorMessage }) => {
      if (errorCode === ErrorCode.NONE) this.#open();
      else this.#giveUp(`it does not let this node act for a user: ${errorMessage}`);
    });
  }

  #open(): void {
    this.#phase = 'open';
    this.#openedMs = Math.min(this.#openedMs, this.#options.clock.monotonicMs());
    this.#options.link.tried?.(this.#options.endpoint, null);
    this.#options.opened();
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const request of waiting) this.#sendNow(request);
  }

  #sendNow(request: Pending): void {
    if ('opened' in request) return request.opened(this.#versions!);
    const version = this.#versions!.highest(request.apiKey, request.minVersion, request.maxVersion);
    if (version === null) {
      const why = `the node serves no suitable version of ${apiName(request.apiKey)}`;
      const servesOtherVersions = this.#versions!.lists(request.apiKey);
      const failure = { failure: 'unsupported', why, ...(servesOtherVersions && { servesOtherVersions }) } as const;
      return this.#options.failed([request], failure);
    }
    this.#write(request, version);
  }

  #write(request: PendingRequest, version: number): void {
    const correlationId = this.#nextCorrelationId;
    this.#nextCorrelationId = (correlationId + 1) | 0;
    // The socket may keep the memory until the kernel has taken the bytes, so each request has its own.
    const writer = new ByteWriter((text) => this.#options.kernels.encodeText(text));
    const frame = beginFrame(writer);
    writeRequestHeader(writer, request.apiKey, version, correlationId, this.#options.clientId);
    request.encode(writer, version);
    endFrame(writer, frame);
    this.#sent.push({ request, version, correlationId });
    this.#socket!.write([writer.written()], 1);
  }

  /** Handles one response. Returns false if the connection is over. */
  readonly #take = (frame: Uint8Array): boolean => {
    const sent = this.#sent[0];
    const reader = this.#reader.resetTo(frame);
    if (sent === undefined) this.#refuse('a response without a request');
    else if (readResponseHeader(reader, sent.request.apiKey, sent.version) !== sent.correlationId || reader.failed) {
      this.#refuse('a response to another request');
    } else {
      this.#sent.shift();
      if (this.#openedMs === Infinity) this.#endStep();
      if (!sent.request.answer(reader, sent.version)) {
        this.#sent.unshift(sent);
        const why = `the node has sent a malformed response to ${apiName(sent.request.apiKey)}`;
        // Before the connection is open, the waiting requests are not the cause.
        this.end({ failure: 'refused', why, ...(this.#phase === 'open' && { cause: 'malformed' }) });
      }
    }
    return !this.#isOver();
  };

  #isOver(): boolean {
    return this.#phase === 'over';
  }
}

export const CLOSED_AFTER_HANDSHAKE =
  'the other node has closed the connection right after the TLS handshake; if it refuses the certificate of this node, its log says why';
/** The most that opening a connection adds to a timeout. Apache Kafka's clients allow as much by default. */
const SETUP_MS_MAX = 10_000;
/** The rest of a login's lifetime is for requests that are on their way, or wait at the server behind others. */
const USED_LIFETIME = 0.8;
/** Jobs repeat a denied request many times a second, and not each attempt shall cost a handshake and a login. */
const DENIED_LIFETIME_MS = 5000;
const GREETING_VERSIONS: Readonly<Record<ClientRole, number>> = { node: 3, tool: 0 };
