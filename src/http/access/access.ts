import { hostKind, isLoopback } from '../../config/address.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { SECURITY_PROTOCOLS } from '../../protocol/security_protocols.ts';
import type { ServerHost } from '../http_part.ts';
import { loadedImage } from '../observed_node.ts';
import type { Caller } from '../transport/exchange.ts';
import type { Isolation } from './isolation.ts';
import type { Logins } from './logins.ts';
import type { Refusal } from './refusal.ts';

/** Decides who sees more than health and the metrics without names. A decision is null if the client may. */
export class Access {
  readonly #host: ServerHost;
  #logins: Promise<Logins> | null = null;
  #isolation: Isolation | null = null;

  constructor(host: ServerHost) {
    this.#host = host;
  }

  /** Decides on the metrics that name topics, groups or users. */
  async toNames(caller: Caller): Promise<Refusal | null> {
    if (this.#host.config.http.hasPublicNames) return null;
    const isSecured = this.isSecured();
    // A scrape can last until the node has names to show.
    if (isSecured !== true) return isSecured === null ? NOT_KNOWN : null;
    if (!hasCredentials(caller)) return noLogin('log in (curl --user), or set millrace.http.public.names.enable=true');
    return this.#logIn(caller);
  }

  /** Decides on a route such as `/events`. The API and the console have their own checks, in `api/visitors.ts`. */
  async toPrivate(caller: Caller): Promise<Refusal | null> {
    const { config } = this.#host;
    if (this.isSecured() === true) {
      return hasCredentials(caller) ? this.#logIn(caller) : noLogin(loginAdvice(config, caller));
    }
    return config.http.servesRemoteClients || isLocal(caller) ? null : NOT_LOCAL;
  }

  /** Loads the checks of logins. The API shares them, and so the limits on guesses. */
  logins(): Promise<Logins> {
    return (this.#logins ??= import('./logins.ts').then(({ Logins }) => new Logins(this.#host)));
  }

  /** Returns why the metadata of this node may be too old to act on, or null. It can wait seconds for other brokers. */
  async whyLeftBehind(): Promise<string | null> {
    const { node } = this.#host;
    if (!node?.isOutOfTouch) return null;
    const { Isolation } = await import('./isolation.ts');
    return (this.#isolation ??= new Isolation({ ...this.#host, node })).problem();
  }

  async #logIn(caller: Caller): Promise<Refusal | null> {
    const logins = await this.logins();
    let refusal = await logins.admit(caller);
    if (refusal === null && this.#host.node?.isOutOfTouch) {
      // The user may have been deleted without this node hearing of it. A scrape still gets the metrics without names.
      const why = await this.whyLeftBehind();
      if (why !== null) return { status: 503, why, isAnonymous: true };
      // The node may have caught up while it asked the other brokers.
      refusal = await logins.admit(caller);
    }
    return refusal?.status === 401 ? { ...refusal, headers: CHALLENGE } : refusal;
  }

  /**
   * The start file does not say everything: a controller may have no logins itself, and a listener may get them later.
   * Returns null while only the metadata could tell, and is not loaded.
   */
  isSecured(): boolean | null {
    const { config, node } = this.#host;
    if (config.http.isSecured) return true;
    const image = loadedImage(node);
    if (image === null) return null;
    const { cluster, configs } = image;
    const hasLogins = (protocol = ''): boolean =>
      protocol.startsWith('SASL_') || (protocol === 'SSL' && config.http.assumesClientAuth);
    return cluster.brokers.values().some(({ id, endpoints }) => {
      const stored = configs.ofBroker(id);
      return (
        endpoints.some(({ securityProtocol }) => hasLogins(SECURITY_PROTOCOLS[securityProtocol])) ||
        [...stored.cluster, ...stored.node].some(
          ([key, text]) => key.endsWith('ssl.client.auth') && /^\s*req/i.test(text),
        )
      );
    });
  }
}

/** Whether a request brings a login. The certificate of a proxy is none, because it says nothing about the proxy's clients. */
export function hasCredentials(caller: Caller): boolean {
  return caller.headers.authorization !== undefined || (caller.connection.peerSubject !== null && !isForwarded(caller));
}

/** Says how to log in. A cluster with `millrace.secure` takes only passwords. */
export function loginAdvice({ joining }: NodeConfig, { connection }: Caller): string {
  const withPassword = 'log in as a user of the cluster, with a password';
  if (joining?.secure) return withPassword;
  const when = connection.peerSubject === null ? 'with listener.name.http.ssl.client.auth' : 'without a proxy';
  return `${withPassword} or a bearer token; a client certificate counts only ${when}`;
}

function noLogin(why: string): Refusal {
  return { status: 401, why, headers: CHALLENGE, isAnonymous: true };
}

function isForwarded({ headers }: Caller): boolean {
  return ['forwarded', 'x-forwarded-for', 'x-real-ip'].some((name) => name in headers);
}

/**
 * Whether a program of this machine asks for itself. A proxy asks for others. So does a browser whose page has pointed its own
 * name at this machine (DNS rebinding), which shows in the header Host.
 */
export function isLocal(caller: Caller): boolean {
  return isLoopback(caller.connection.address) && isFixedName(hostNameOf(caller)) && !isForwarded(caller);
}

/** Returns the header Host without its port, in lower case. */
export function hostNameOf({ headers }: Caller): string {
  return (headers.host ?? 'localhost').toLowerCase().replace(/:\d*$/, '');
}

/** Whether nobody can point the name at another machine: it is localhost, or an IP address. */
export function isFixedName(host: string): boolean {
  return /^(?:.+\.)?localhost\.?$|^\[[\da-f:.]+\]$/.test(host) || hostKind(host) === 'ipv4';
}

const CHALLENGE = { 'www-authenticate': 'Basic realm="Millrace", charset="UTF-8"' };
const NOT_KNOWN: Refusal = { status: 503, why: 'the node has not loaded its metadata yet', isAnonymous: true };
const NOT_LOCAL: Refusal = {
  status: 403,
  why: 'this is served only to the machine of the node, at localhost; millrace.http.remote.enable=true opens it to all',
};
