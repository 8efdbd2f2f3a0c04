import * as v from 'valibot';

import { sessionLogin, sessionState, type SessionState } from '../../admin/shapes/session.ts';
import { addressText } from '../../config/address.ts';
import type { RegisteredEndpoint } from '../../metadata/cluster_image.ts';
import { PLAINTEXT, SECURITY_PROTOCOLS } from '../../protocol/security_protocols.ts';
import { ANONYMOUS } from '../../security/session.ts';
import { hasCredentials, type Access } from '../access/access.ts';
import type { Login } from '../access/credentials.ts';
import { notServedHere } from '../broker_clients.ts';
import type { HttpHost } from '../http_part.ts';
import type { Caller } from '../transport/exchange.ts';
import { BrowserSessions, SESSION_HEADER } from './browser_sessions.ts';
import { HttpError, json } from './responses.ts';
import { InputReader } from './inputs.ts';
import type { Declared } from './route.ts';
import type { Visitor } from './visitors.ts';

const SESSION = { path: '/session', input: v.object({}), output: sessionState };
const LOG_IN = { ...SESSION, method: 'POST', summary: 'Log a browser in', input: sessionLogin } as const;

/** The operations that need no login. */
export const SESSION_ROUTES: readonly Declared<unknown, unknown>[] = [
  { ...SESSION, method: 'GET', summary: 'Say who is logged in, and how to log in' },
  LOG_IN,
  { ...SESSION, method: 'DELETE', summary: 'Log a browser out' },
];

/** Finds the user of a request, and serves `/session`. */
export class ApiLogins {
  readonly sessions: BrowserSessions;
  readonly #host: HttpHost;
  readonly #access: Access;
  readonly #reader = new InputReader(LOG_IN);

  constructor(host: HttpHost, access: Access) {
    this.sessions = new BrowserSessions(host.clock);
    this.#host = host;
    this.#access = access;
  }

  /**
   * Returns null without credentials, or if their session has ended. Throws if they are wrong.
   *
   * @param isSecured whether the cluster had logins when the visitor was admitted
   */
  async find(caller: Caller, visitor: Visitor, isSecured: boolean): Promise<Login | null> {
    const isOpen = (): boolean => this.#access.isSecured() === false;
    if (!isSecured) return { principal: ANONYMOUS, expiresWallMs: Infinity, mechanisms: [], holds: isOpen };
    const { headers } = caller;
    if (headers[SESSION_HEADER]) return this.sessions.find(caller);
    return hasCredentials(caller) ? this.#check(headers.authorization, caller, visitor) : null;
  }

  async respond(caller: Caller, visitor: Visitor, isSecured: boolean): Promise<Response> {
    if (caller.method === 'POST') return this.#logIn(caller, visitor, isSecured);
    const headers = caller.method === 'DELETE' ? { 'set-cookie': this.sessions.close(caller, visitor) } : {};
    return json(await this.#stateOf(await this.find(caller, visitor, isSecured), isSecured), 200, headers);
  }

  async #logIn(caller: Caller, visitor: Visitor, isSecured: boolean): Promise<Response> {
    if (!isSecured) throw new HttpError(400, 'this cluster has no logins');
    const given = await this.#reader.read(caller, {}, LOGIN_BYTES_MAX);
    if ('user' in given && given.user.includes(':')) {
      const advice = given.user.startsWith('User:') ? '; leave out User:' : '';
      throw new HttpError(400, `a user with a colon in its name cannot log in over HTTP${advice}`);
    }
    if ('token' in given && /\s/.test(given.token.trim())) {
      throw new HttpError(400, 'the token has a space or a line break; give it on one line, without the word Bearer');
    }
    const header =
      'token' in given
        ? `Bearer ${given.token.trim()}`
        : `Basic ${Buffer.from(`${given.user}:${given.password}`).toString('base64')}`;
    const login = await this.#check(header, caller, visitor);
    this.sessions.close(caller, visitor);
    const { session, key, cookie } = this.sessions.open(login, caller, visitor);
    return json({ ...(await this.#stateOf(session, isSecured)), sessionKey: key }, 200, { 'set-cookie': cookie });
  }

  async #check(header: string | undefined, { connection }: Caller, { address }: Visitor): Promise<Login> {
    const outcome = await (await this.#access.logins()).identify(header, connection, address);
    if ('principal' in outcome) return outcome;
    throw new HttpError(outcome.status, outcome.why, outcome.headers);
  }

  async #stateOf(login: Login | null, isSecured: boolean): Promise<SessionState> {
    const node = this.#host.node!;
    const { nodeId, roles, http } = node.config;
    const methods = isSecured ? (await this.#access.logins()).methods : [];
    if (login === null && methods.length === 0 && !roles.includes('broker')) {
      throw notServedHere('has no listener that takes passwords or tokens', []);
    }
    const endpoint = login && this.#bootstrap(login);
    return {
      isSecured,
      principal: login?.principal ?? null,
      methods,
      expiresMs: login === null || login.expiresWallMs === Infinity ? null : login.expiresWallMs,
      isReadOnly: http.api.mode === 'read-only',
      nodeId,
      bootstrap: endpoint && addressText(endpoint),
      needsClientSettings: endpoint !== null && endpoint.securityProtocol !== PLAINTEXT,
    };
  }

  /** Prefers this node, and a listener that takes the user's certificate, password or token. The listener between brokers comes last. */
  #bootstrap({ mechanisms }: Login): RegisteredEndpoint | null {
    const node = this.#host.node!;
    const { brokers } = node.image().cluster;
    const { endpoints = [] } =
      brokers.get(node.config.nodeId) ?? brokers.values().find(({ isFenced }) => !isFenced) ?? {};
    const fitting = endpoints.filter(({ name, securityProtocol }) => {
      if (mechanisms === null) return SECURITY_PROTOCOLS[securityProtocol] === 'SSL';
      const sasl = node.config.listeners.find((listener) => listener.name === name)?.sasl;
      // A node that is only a controller does not know the mechanisms of the brokers.
      const isOffered = sasl?.mechanisms.some((offered) => mechanisms.includes(offered.name)) ?? true;
      return SECURITY_PROTOCOLS[securityProtocol]?.includes('SASL') && isOffered;
    });
    const usable = fitting.length === 0 ? endpoints : fitting;
    return usable.find(({ name }) => name !== node.config.interBrokerListener) ?? usable[0] ?? null;
  }
}

const LOGIN_BYTES_MAX = 32 * 1024;
