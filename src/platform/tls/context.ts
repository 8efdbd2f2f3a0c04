import type { X509Certificate } from 'node:crypto';
import type net from 'node:net';
import type { SecureContext, SecureContextOptions, Server, TLSSocket } from 'node:tls';
import type { TlsSettings } from '../../port/tls.ts';
import { lateCrypto, lateTls } from '../late_modules.ts';
import { pinOf, provenPart } from './chains.ts';
import { protocolOptions } from './cipher_suites.ts';
import { isForHost } from './host_names.ts';
import { describeFailure, describeRejection } from './reasons.ts';
import type { KeyEntry } from './store.ts';
import { readKeys, readTrusted } from './stores.ts';
import { hasReadableSubject, subjectOf } from './subject.ts';

/** One of these is called once for a handshake. After `failed`, the caller destroys the socket. */
export interface HandshakeEvents {
  secured(stream: TLSSocket, peerSubject: string | null): void;
  failed(reason: string): void;
}

/**
 * Settings with the keys and certificates that their stores had at one moment. It performs handshakes, and decides whether
 * the peer is who it must be.
 */
export class TlsContext {
  readonly keys: readonly KeyEntry[];
  /** Null for the authorities that Node trusts. */
  readonly trusted: readonly X509Certificate[] | null;
  readonly #settings: TlsSettings;
  readonly #options: SecureContextOptions;
  readonly #context: SecureContext;
  #server: Server | null = null;
  readonly #handshakes = new WeakMap<net.Socket, HandshakeEvents>();

  /** Reads the stores, or with `keptKeys` only the trust store. Returns why the settings cannot be used, if so. */
  static load(settings: TlsSettings, keptKeys?: readonly KeyEntry[]): TlsContext | string {
    const keys = keptKeys ?? (settings.keys === null ? [] : readKeys(settings.keys));
    if (typeof keys === 'string') return keys;
    const trusted = settings.trust && readTrusted(settings.trust);
    if (typeof trusted === 'string') return trusted;
    const protocols = protocolOptions(settings);
    if (typeof protocols === 'string') return protocols;
    try {
      return new TlsContext(settings, keys, trusted, protocols);
    } catch (error) {
      return `OpenSSL refuses the keys or certificates: ${describeFailure(error as Error)}`;
    }
  }

  private constructor(
    settings: TlsSettings,
    keys: readonly KeyEntry[],
    trusted: readonly X509Certificate[] | null,
    protocols: SecureContextOptions,
  ) {
    const { SSL_OP_NO_RENEGOTIATION, SSL_OP_NO_TICKET } = lateCrypto().constants;
    this.keys = keys;
    this.trusted = trusted;
    this.#settings = settings;
    this.#options = {
      ...protocols,
      key: keys.map(({ key }) => key.export({ format: 'pem', type: 'pkcs8' })),
      cert: keys.map(({ chain }) => chain.join('')),
      ...(trusted && { ca: trusted.map(String) }),
      // Java trusts every certificate of a trust store, and not only roots.
      allowPartialTrustChain: trusted !== null,
      honorCipherOrder: true,
      sessionIdContext: 'millrace',
      // Each connection shows its certificate exactly once: it can neither resume a session nor change its identity.
      secureOptions: SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET,
    };
    this.#context = lateTls().createSecureContext(this.#options);
  }

  /** When the first of the own certificates expires, in milliseconds since 1970. */
  get expiresMs(): number {
    return Math.min(...this.keys.flatMap(({ chain }) => chain.map(({ validToDate }) => validToDate.getTime())));
  }

  /** Performs the server's part of a handshake. */
  accept(raw: net.Socket, events: HandshakeEvents): void {
    this.#handshakes.set(raw, events);
    // A client that closes its side can never finish the handshake. The TLS socket inherits this, until it is secured.
    raw.allowHalfOpen = false;
    (this.#server ??= this.#createServer()).emit('connection', raw);
  }

  /** Performs the client's part of a handshake, on a socket that is connected to `host`. */
  connect(raw: net.Socket, host: string, events: HandshakeEvents): void {
    const stream = lateTls().connect({
      socket: raw,
      secureContext: this.#context,
      // An address must not be sent as the name of a server (RFC 6066).
      ...(/^[\d.]+$|:/.test(host) ? {} : { servername: host }),
      // `#serverProblem` decides, because a pin can take the place of an authority.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    // For `checkServerIdentity`, Node asks for the issuers too. It follows them through the trust store, and never ends if
    // two authorities there have signed each other. Only pins need the issuers.
    if (this.#settings.pins.length === 0) {
      Object.assign(stream, { getPeerCertificate: stream.getPeerCertificate.bind(stream, false) });
    }
    const failed = (error: Error): void => events.failed(describeFailure(error));
    stream.on('error', failed);
    stream.once('secureConnect', () => {
      // Node 24.0 aborts in `getPeerCertificate` if a name holds no string, so a stranger's certificate is left unread.
      const isUnchecked = this.#settings.acceptsAnyServer === true && this.#settings.pins.length === 0;
      const problem = isUnchecked ? null : this.#serverProblem(stream, host);
      if (problem !== null) return events.failed(problem);
      stream.off('error', failed);
      events.secured(stream, isUnchecked ? null : subjectOf(stream.getPeerCertificate().raw));
    });
  }

  /** The server never listens. It is needed because a bare `TLSSocket` does not verify the certificates of clients. */
  #createServer(): Server {
    const { clientAuth, refusesClients = false } = this.#settings;
    const server = lateTls().createServer({
      ...this.#options,
      requestCert: clientAuth !== 'none',
      rejectUnauthorized: clientAuth === 'required',
    });
    // Node's server does not pass on `allowPartialTrustChain`. If this field goes away, only roots are trusted.
    Object.assign(server, { _sharedCreds: this.#context });
    server.on('secureConnection', (stream) => {
      // Node reads on behind the handshake, even if the client is refused. In early versions of Node 24, a damaged record
      // there would end the thread.
      stream.on('error', () => {});
      const events = this.#eventsOf(stream);
      if (events === undefined) return void stream.destroy();
      if (refusesClients) return events.failed('ssl.truststore.* or ssl.client.auth in the metadata is faulty');
      stream.allowHalfOpen = true;
      const certificate = stream.getPeerX509Certificate();
      if (certificate === undefined && clientAuth !== 'required') events.secured(stream, null);
      else if (certificate === undefined || !stream.authorized) events.failed(describeRejection('client', stream));
      else if (hasReadableSubject(certificate.raw)) events.secured(stream, subjectOf(certificate.raw));
      else events.failed("the client's certificate has a malformed subject");
    });
    server.on('tlsClientError', (error, stream) => {
      const reason = stream.authorizationError ? describeRejection('client', stream) : describeFailure(error);
      this.#eventsOf(stream)?.failed(reason);
      stream.destroy();
    });
    return server;
  }

  /** Node has no documented way from a TLS socket of a server to the socket below it. Without one, nobody gets in. */
  #eventsOf(stream: TLSSocket): HandshakeEvents | undefined {
    const { _parent: raw } = stream as unknown as { _parent: net.Socket };
    return this.#handshakes.get(raw);
  }

  #serverProblem(stream: TLSSocket, host: string): string | null {
    const { pins, trust, checksHostName } = this.#settings;
    const isPinEnough = pins.length > 0 && trust === null;
    if (!stream.authorized && !isPinEnough) {
      const hint = trust === null ? WITHOUT_TRUST_STORE : '';
      return describeRejection('server', stream) + hint;
    }
    if (pins.length > 0 && !provenPart(chainOf(stream)).some((certificate) => pins.includes(pinOf(certificate)))) {
      return "the server's certificate is not valid, or does not lead to a pinned key";
    }
    const certificate = stream.getPeerCertificate();
    if (!hasReadableSubject(certificate.raw)) return "the server's certificate has a malformed subject";
    if (!checksHostName || isForHost(certificate, host, trust !== null)) return null;
    const names = certificate.subjectaltname ?? subjectOf(certificate.raw);
    return `the server's certificate is for ${names}, not for ${host}; use one of its names, or turn the check off with an empty ssl.endpoint.identification.algorithm`;
  }
}

function chainOf(stream: TLSSocket): X509Certificate[] {
  const links = new Set([stream.getPeerCertificate(true)]);
  // The loop also visits what it adds. A root is its own issuer, and the last link of a shorter chain has none.
  for (const link of links) if ('issuerCertificate' in link) links.add(link.issuerCertificate);
  return [...links].filter((link) => 'raw' in link).map(({ raw }) => new (lateCrypto().X509Certificate)(raw));
}

const WITHOUT_TRUST_STORE =
  '; only public authorities count, because ssl.truststore.location is not set (for an OAuth issuer, in the login module)';
