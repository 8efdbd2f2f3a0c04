import { ByteReader, ByteWriter } from '../../../base/bytes.ts';
import { ReceivedFrames } from '../../../client/received_frames.ts';
import type { Kernels } from '../../../port/kernels.ts';
import type { Socket, SocketEvents } from '../../../port/network.ts';
import type { Clock, Timer } from '../../../port/clock.ts';
import { TLS_FAILED, type TlsSession } from '../../../port/tls.ts';
import { ApiKey } from '../../../protocol/api_keys.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { beginFrame, endFrame } from '../../../protocol/framing.ts';
import { readRequestHeader, RequestHeader, writeResponseHeader } from '../../../protocol/headers.ts';
import { saslHandshakeRequest, saslHandshakeResponse } from '../../../protocol/schema/17_sasl_handshake.ts';
import { saslAuthenticateRequest, saslAuthenticateResponse } from '../../../protocol/schema/36_sasl_authenticate.ts';
import type { Encodable, Fields, Message } from '../../../protocol/schema_language.ts';
import type { SaslListener } from '../../../security/sasl/sasl_listener.ts';
import { LOGIN_MS_MAX, ServerLogin } from '../../../security/sasl/server_login.ts';
import { ANONYMOUS, Session } from '../../../security/session.ts';

/** A request of a client that may be served. */
export interface JoiningRequest {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly body: ByteReader;
  readonly session: Session;
  readonly respond: <Response extends Fields>(message: Message<Response>, value: Encodable<Message<Response>>) => void;
}

/** What all connections of a `JoiningListener` share. */
export interface JoiningConnectionOptions {
  readonly ports: { readonly clock: Clock; readonly kernels: Kernels };
  readonly landing: Uint8Array;
  /** Returns who has completed a handshake, or null to refuse the client. Null on a listener without TLS. */
  readonly sessionOf: ((tls: TlsSession, address: string) => Session | null) | null;
  readonly handshakeFailed: (address: string, why: string) => void;
  readonly sasl: SaslListener | null;
  /** Whether a failed login ends its connection without a response, after which a client tries another broker. */
  readonly hidesFailedLogins: boolean;
  /** Responds at once. Returns false for an unknown or malformed request, which ends the connection, as on a broker. */
  readonly serve: (request: JoiningRequest, headerError: ErrorCode) => boolean;
  readonly closed: (connection: JoiningConnection) => void;
}

/** One connection to a `JoiningListener`: its frames, and who its client is. */
export class JoiningConnection implements SocketEvents {
  readonly socket: Socket;
  /** Whether the client has sent a request other than ApiVersions and those of a login. */
  hasAsked = false;
  /** Monotonic time. */
  readonly acceptedMs: number;
  readonly #options: JoiningConnectionOptions;
  readonly #frames: ReceivedFrames;
  readonly #login: ServerLogin | null = null;
  /** Ends the connection unless its client authenticates in time. */
  readonly #deadline: Timer | null = null;
  #session: Session;
  /** True from a request until the kernel has taken its response. */
  #isBusy = false;
  #hasFailedLogin = false;
  #isClosed = false;

  constructor(socket: Socket, options: JoiningConnectionOptions) {
    const { ports, landing, sessionOf, sasl } = options;
    this.socket = socket;
    this.acceptedMs = ports.clock.monotonicMs();
    this.#options = options;
    this.#frames = new ReceivedFrames(landing, landing.length, (bytes) => new Uint8Array(bytes));
    this.#session = new Session(ANONYMOUS, socket.remoteAddress);
    if (sessionOf !== null || sasl !== null) {
      this.#deadline = ports.clock.schedule(LOGIN_MS_MAX, () => {
        const why = `the handshake has taken more than ${LOGIN_MS_MAX / 1000} seconds`;
        if (sessionOf !== null && socket.tls === null) options.handshakeFailed(socket.remoteAddress, why);
        socket.destroy();
      });
    }
    if (sasl === null) return;
    this.#login = new ServerLogin(sasl, socket, {
      loggedIn: (session) => this.#authenticated(session),
      failed: () => void (this.#hasFailedLogin = true),
    });
  }

  connected(): void {
    // With SASL, the login says who the client is.
    if (this.#login !== null) return;
    const session = this.#options.sessionOf!(this.socket.tls!, this.socket.remoteAddress);
    if (session === null) this.socket.destroy();
    else this.#authenticated(session);
  }

  destination(): Uint8Array {
    return this.#frames.destination();
  }

  received(length: number): void {
    if (!this.#frames.received(length, this.#take)) this.socket.destroy();
  }

  written(): void {
    this.#isBusy = false;
  }

  ended(): void {
    this.socket.end();
  }

  closed(code: string, reason?: string): void {
    const { tls, remoteAddress } = this.socket;
    if (code === TLS_FAILED && tls === null) this.#options.handshakeFailed(remoteAddress, reason!);
    this.#isClosed = true;
    this.#deadline?.cancel();
    this.#login?.close();
    this.#options.closed(this);
  }

  #authenticated(session: Session): void {
    this.#session = session;
    this.#deadline?.cancel();
  }

  readonly #take = (frame: Uint8Array): boolean => {
    // Responses would pile up in memory for a client that does not read them, and a login takes one token at a time.
    const isTaken = !this.#isBusy && this.#begin(frame);
    if (!isTaken) this.socket.destroy();
    return isTaken;
  };

  #begin(frame: Uint8Array): boolean {
    const { ports, serve } = this.#options;
    const body = new ByteReader((bytes, start, end) => ports.kernels.decodeText(bytes, start, end)).resetTo(frame);
    const header = new RequestHeader();
    const error = readRequestHeader(body, header);
    const { apiKey, apiVersion } = header;
    const login = this.#login;
    const refusal = login?.refusal(apiKey, ports.clock.monotonicMs(), ports.clock.wallMs(), frame.length) ?? null;
    if (refusal !== null) return false;
    this.#isBusy = true;
    // A client that asks for an unknown version of ApiVersions understands version 0.
    const version = error === ErrorCode.NONE ? apiVersion : 0;
    const respond: JoiningRequest['respond'] = (message, value) => this.#respond(header, version, message, value);
    const request = { apiKey, apiVersion, body, session: this.#session, respond };
    const isOfLogin = apiKey === ApiKey.SaslHandshake || apiKey === ApiKey.SaslAuthenticate;
    this.hasAsked ||= !isOfLogin && apiKey !== ApiKey.ApiVersions;
    return login !== null && isOfLogin ? error === ErrorCode.NONE && logIn(login, request) : serve(request, error);
  }

  #respond<Response extends Fields>(
    { apiKey, correlationId }: RequestHeader,
    version: number,
    message: Message<Response>,
    value: Encodable<Message<Response>>,
  ): void {
    // The response to a failed login is held back, and the connection may end meanwhile.
    if (this.#isClosed) return;
    if (this.#hasFailedLogin && this.#options.hidesFailedLogins) return this.socket.destroy();
    const writer = new ByteWriter((text) => this.#options.ports.kernels.encodeText(text));
    const start = beginFrame(writer);
    writeResponseHeader(writer, apiKey, version, correlationId);
    codecOf(message).encode(writer, version, value);
    endFrame(writer, start);
    this.#isBusy = !this.socket.write([writer.written()], 1);
    if (this.#hasFailedLogin) this.socket.end();
  }
}

/** Passes on a request of a login. Returns false if it is malformed. */
function logIn(login: ServerLogin, { apiKey, apiVersion, body, respond }: JoiningRequest): boolean {
  if (apiKey === ApiKey.SaslHandshake) {
    // Version 0 would be followed by bare tokens, which no node or command sends.
    const request = apiVersion === 0 ? null : codecOf(saslHandshakeRequest).decode(body, apiVersion);
    if (request === null) return false;
    login.handshake(request.mechanism, apiVersion, (response) => respond(saslHandshakeResponse, response));
    return true;
  }
  const request = codecOf(saslAuthenticateRequest).decode(body, apiVersion);
  if (request === null) return false;
  login.authenticate(request.authBytes, (response) => respond(saslAuthenticateResponse, response));
  return true;
}
