import { visibleText } from '../base/visible_text.ts';
import { ErrorCode, errorName } from '../protocol/errors.ts';
import type { ClientExchange, ClientStep } from '../protocol/sasl_exchange.ts';
import { saslHandshakeRequest, saslHandshakeResponse } from '../protocol/schema/17_sasl_handshake.ts';
import { saslAuthenticateRequest, saslAuthenticateResponse } from '../protocol/schema/36_sasl_authenticate.ts';
import type { Decoded, Encodable, Fields, Message } from '../protocol/schema_language.ts';
import type { Login } from './link.ts';
import type { PeerApi } from './peer_request.ts';

/** What a login needs from its connection. */
export interface LoginChannel {
  /** Sends a request ahead of those that wait for the login. If there is no response, the connection ends. */
  ask<Request extends Fields, Response extends Fields>(
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: (response: Decoded<Message<Response>>) => void,
  ): void;
  /** @param lifetimeMs for how long the server accepts requests; Infinity if it has set no limit */
  succeeded(lifetimeMs: number): void;
  /** @param lacksCredentials whether the mechanism could not make its first token, as when the issuer or KDC is away */
  failed(why: string, lacksCredentials: boolean): void;
}

/**
 * One login on a connection: SaslHandshake names the mechanism, and SaslAuthenticate carries its tokens (KIP-152). The
 * mechanism says when the login has succeeded, not the server. So with SCRAM, a server must prove that it knows the user.
 */
export class SaslLogin {
  readonly #login: Login;
  readonly #host: string;
  readonly #channel: LoginChannel;
  #exchange: ClientExchange | null = null;
  #lifetimeMs = Infinity;

  constructor(login: Login, host: string, channel: LoginChannel) {
    this.#login = login;
    this.#host = host;
    this.#channel = channel;
  }

  /** @param isRenewal whether the connection has logged in before */
  begin(isRenewal: boolean): void {
    const { mechanism } = this.#login;
    this.#channel.ask(HANDSHAKE, { mechanism }, ({ errorCode, mechanisms }) => {
      if (isRenewal && errorCode === ErrorCode.ILLEGAL_SASL_STATE) return this.#fail(TOO_SOON);
      if (errorCode !== ErrorCode.NONE) return this.#fail(handshakeProblem(errorCode, mechanisms));
      this.#exchange = this.#login.begin(this.#host);
      this.#exchange.step(null, (step) => this.#stepped(step, true));
    });
  }

  /** Gives up the login. A step of the mechanism that is under way has no effect any more. */
  close(): void {
    this.#exchange?.close?.();
    this.#exchange = null;
  }

  readonly #stepped = (step: ClientStep, isFirst = false): void => {
    if (this.#exchange === null) return;
    if (step.kind === 'failure') return this.#fail(step.why, isFirst);
    if (step.kind === 'send') return this.#send(step.token);
    this.close();
    this.#channel.succeeded(this.#lifetimeMs);
  };

  #send(token: Uint8Array): void {
    this.#channel.ask(
      AUTHENTICATE,
      { authBytes: token },
      ({ errorCode, errorMessage, authBytes, sessionLifetimeMs }) => {
        if (errorCode !== ErrorCode.NONE) {
          return this.#fail(`the server says "${shown(errorMessage ?? errorName(errorCode))}"`);
        }
        if (sessionLifetimeMs > 0) this.#lifetimeMs = sessionLifetimeMs;
        // The memory of a response can be used again while a slow mechanism still reads the token.
        this.#exchange!.step(authBytes.slice(), this.#stepped);
      },
    );
  }

  #fail(why: string, lacksCredentials = false): void {
    this.close();
    this.#channel.failed(`the login with ${this.#login.mechanism} has failed: ${why}`, lacksCredentials);
  }
}

function handshakeProblem(errorCode: number, offered: readonly string[]): string {
  if (errorCode === ErrorCode.ILLEGAL_SASL_STATE) return 'the listener expects no login';
  if (errorCode !== ErrorCode.UNSUPPORTED_SASL_MECHANISM) return errorName(errorCode);
  return `the listener offers ${offered.length === 0 ? 'no mechanism' : `only ${shown(offered.join(', '))}`}`;
}

/** The server is not trusted yet, and its words go into logs and onto terminals. */
const shown = (text: string): string => visibleText(text.slice(0, SHOWN_CHARACTERS_MAX));

const SHOWN_CHARACTERS_MAX = 300;
/** A server takes at most one renewal a second. */
const TOO_SOON = 'the session was too short to be renewed, as when a token is about to expire and no new one is issued';
/** After version 0, tokens would follow in bare frames. */
export const HANDSHAKE = { request: saslHandshakeRequest, response: saslHandshakeResponse, minVersion: 1 };
const AUTHENTICATE = { request: saslAuthenticateRequest, response: saslAuthenticateResponse };
