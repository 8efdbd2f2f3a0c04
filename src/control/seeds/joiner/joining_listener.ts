import { ZERO_UUID } from '../../../base/uuid.ts';
import type { ListenerConfig, NodeConfig } from '../../../config/node_config.ts';
import type { Listener, Socket } from '../../../port/network.ts';
import { TLS_FAILED } from '../../../port/tls.ts';
import { ApiKey, apiOf, OWN_SOFTWARE } from '../../../protocol/api_keys.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../../protocol/schema/18_api_versions.ts';
import {
  probeRequest,
  probeResponse,
  type ProbeRequest,
  type ProbeResponse,
} from '../../../protocol/schema/millrace/20000_probe.ts';
import { JoinError, joinResponse, NO_JOIN_RESULT } from '../../../protocol/schema/millrace/20001_join.ts';
import {
  describeMembersResponse,
  type DescribeMembersResponse,
} from '../../../protocol/schema/millrace/20004_describe_members.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import { AuditLog } from '../../../security/audit_log.ts';
import { CLUSTER } from '../../../security/authorizer/operations.ts';
import { sessionOfCertificate } from '../../../security/certificate_login.ts';
import { KeyFetches } from '../../../security/sasl/oauth/key_fetches.ts';
import { SaslListener } from '../../../security/sasl/sasl_listener.ts';
import type { SaslTools, ServerTools } from '../../../security/sasl/tools.ts';
import type { Session } from '../../../security/session.ts';
import type { ControlPorts } from '../../control_ports.ts';
import { JoiningConnection, type JoiningConnectionOptions, type JoiningRequest } from './joining_connection.ts';

export interface JoiningListenerOptions {
  readonly ports: SaslTools & Pick<ControlPorts, 'network' | 'kernels' | 'log'>;
  readonly listener: Pick<ListenerConfig, 'name' | 'host' | 'port' | 'tls' | 'sasl' | 'isController'>;
  readonly authorizer: NodeConfig['authorizer'];
  readonly probed: (request: ProbeRequest) => ProbeResponse;
  readonly described: () => DescribeMembersResponse;
  readonly listening: () => void;
  readonly failed: (why: string) => void;
}

/** The APIs that a node serves before it belongs to a cluster. */
const SERVED: readonly ApiKey[] = [ApiKey.ApiVersions, ApiKey.Probe, ApiKey.Join, ApiKey.DescribeMembers];
const OF_LOGIN: readonly ApiKey[] = [ApiKey.SaslHandshake, ApiKey.SaslAuthenticate];
/** A check of the port closes its connection sooner than this, and a member whose call times out later. */
const SLOW_CALLER_MS = 400;
const BACKLOG = 128;
const CONNECTIONS_MAX = 256;
const REQUEST_BYTES_MAX = 64 * 1024;

/**
 * Serves other nodes and `millrace cluster status` until the shards listen. Where the system allows it, this listener
 * shares its port with the shards, so that the node stays reachable during the handover.
 *
 * It has the TLS and SASL of the listener for which it stands in, but no metadata. So SCRAM knows only this node's own
 * user, and an authorizer only `super.users`.
 */
export class JoiningListener {
  readonly #options: JoiningListenerOptions;
  readonly #connections = new Set<JoiningConnection>();
  readonly #ofConnections: JoiningConnectionOptions;
  readonly #audit: AuditLog;
  readonly #listener: Listener;
  #hasCallerGivenUp = false;

  constructor(options: JoiningListenerOptions) {
    const { ports, listener, listening, failed } = options;
    const { name, host, port, tls, sasl } = listener;
    const { network } = ports;
    this.#options = options;
    this.#audit = new AuditLog(ports.log, ports.clock);
    const keyFetcherOf: ServerTools['keyFetcherOf'] = (endpoint) => {
      const fetches = new KeyFetches(endpoint, ports);
      return (done) => fetches.fetch(done);
    };
    const tools = { ...ports, users: () => null, tokenSecretKey: null, keyFetcherOf };
    this.#ofConnections = {
      ports,
      landing: new Uint8Array(REQUEST_BYTES_MAX),
      sessionOf: tls && ((handshake, address) => sessionOfCertificate(listener, handshake, address, this.#audit)),
      handshakeFailed: (address, why) => this.#audit.loginFailed(null, address, name, 'TLS', why),
      sasl: sasl && new SaslListener(name, sasl, tools, this.#audit),
      // The users of the cluster are not known yet, and Java names its software only after its login.
      hidesFailedLogins: !listener.isController,
      serve: (request, headerError) => this.#serve(request, headerError),
      closed: (connection) => {
        this.#connections.delete(connection);
        const openMs = ports.clock.monotonicMs() - connection.acceptedMs;
        this.#hasCallerGivenUp ||= !connection.hasAsked && openMs >= SLOW_CALLER_MS;
      },
    };
    this.#listener = network.listen(
      { host, port, backlog: BACKLOG, shared: network.sharesPorts, tls },
      {
        listening,
        accepted: (socket) => this.#accept(socket),
        failed: (code, message) => failed(code === TLS_FAILED ? message : code),
        closed: () => {},
      },
    );
  }

  /** Whether a caller has not got beyond its handshake, ApiVersions and login: it still tries, or has run out of time. */
  get hasUnknownCaller(): boolean {
    return this.#hasCallerGivenUp || [...this.#connections].some(({ hasAsked }) => !hasAsked);
  }

  close(): void {
    this.#listener.close();
    for (const { socket } of this.#connections) socket.end();
  }

  #accept(socket: Socket): void {
    const [oldest] = this.#connections;
    if (oldest !== undefined && this.#connections.size >= CONNECTIONS_MAX) {
      this.#connections.delete(oldest);
      oldest.socket.destroy();
    }
    const connection = new JoiningConnection(socket, this.#ofConnections);
    this.#connections.add(connection);
    socket.start(connection);
  }

  #serve({ apiKey, apiVersion, body, session, respond }: JoiningRequest, headerError: ErrorCode): boolean {
    const asksForVersions = apiKey === ApiKey.ApiVersions && headerError === ErrorCode.UNSUPPORTED_VERSION;
    if (headerError !== ErrorCode.NONE && !asksForVersions) return false;
    switch (apiKey) {
      case ApiKey.ApiVersions:
        if (!asksForVersions && this.#isClientOfBrokers(body, apiVersion)) return false;
        respond(apiVersionsResponse, { errorCode: headerError, apiKeys: this.#versions() });
        return true;
      case ApiKey.Probe: {
        const request = codecOf(probeRequest).decode(body, apiVersion);
        if (request === null) return false;
        respond(probeResponse, this.#allows(session, 'ClusterAction') ? this.#options.probed(request) : DENIED_PROBE);
        return true;
      }
      case ApiKey.Join:
        // This node has just formed the cluster, and its shards do not listen yet.
        respond(joinResponse, { ...NO_JOIN_RESULT, errorCode: JoinError.BUSY, errorMessage: 'The node is starting.' });
        return true;
      case ApiKey.DescribeMembers: {
        const denial = this.#allows(session, 'Describe') ? {} : { ...DENIED, ownState: '', ownDetail: '' };
        respond(describeMembersResponse, { ...this.#options.described(), ...denial });
        return true;
      }
      default:
        return false;
    }
  }

  /**
   * Whether one of Kafka's clients takes this node for a broker. It would give up on learning that the node lacks
   * Metadata. After a closed connection it tries another broker. Our commands name no software.
   */
  #isClientOfBrokers(body: JoiningRequest['body'], apiVersion: number): boolean {
    if (this.#options.listener.isController) return false;
    const software = codecOf(apiVersionsRequest).decode(body, apiVersion)?.clientSoftwareName ?? '';
    return software !== '' && software !== OWN_SOFTWARE;
  }

  #allows({ principal, address }: Session, operation: string): boolean {
    if (this.#options.authorizer?.superUsers.includes(principal) ?? true) return true;
    this.#audit.denied(principal, address, operation, `Cluster:${CLUSTER}`);
    return false;
  }

  #versions(): { apiKey: ApiKey; minVersion: number; maxVersion: number }[] {
    return [...SERVED, ...(this.#options.listener.sasl === null ? [] : OF_LOGIN)].map((apiKey) => {
      const { minVersion, maxStableVersion } = apiOf(apiKey)!;
      return { apiKey, minVersion: apiKey === ApiKey.SaslHandshake ? 1 : minVersion, maxVersion: maxStableVersion };
    });
  }
}

const DENIED = {
  errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  errorMessage: 'This node belongs to no cluster yet, so it has no ACLs, and serves only super.users.',
};
const DENIED_PROBE: Encodable<typeof probeResponse> = {
  ...DENIED,
  instanceId: ZERO_UUID,
  state: 0,
  clusterId: null,
  nodeId: -1,
  leader: null,
  seeds: [],
  proof: new Uint8Array(),
};
