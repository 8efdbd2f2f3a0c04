import type { ThreadCalls } from '../../calls/thread_calls.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';
import { auditCounts, AuditLog } from '../../security/audit_log.ts';
import type { AddressQuotas } from '../../security/quotas/address_quotas.ts';
import { SaslListener } from '../../security/sasl/sasl_listener.ts';
import type { ServerTools } from '../../security/sasl/tools.ts';
import { Arena } from '../../shared-memory/arena.ts';
import { counter, CounterSums } from '../../shared-memory/counters.ts';
import type { SharedMemory } from '../../shared-memory/layout.ts';
import type { ThreadMemory } from '../../shared-memory/thread_memory.ts';
import { CertificateLogins } from './certificate_logins.ts';
import type { Connection } from './connection.ts';
import { ConnectionGate } from './connection_gate.ts';
import { ConnectionMoves } from './connection_moves.ts';
import { Connections } from './connections.ts';
import { IssuerFetches } from './issuer_fetches.ts';
import { Responses } from './responses.ts';
import { SendBuffers } from './send_buffers.ts';

/** The part of a shard that accepts connections, receives their frames and sends their responses. */
export interface ShardNetwork {
  /** The memory that frames are received into. */
  readonly arena: Arena;
  /** The memory that responses are sent from. */
  readonly buffers: SendBuffers;
  readonly gate: ConnectionGate;
  readonly connections: Connections;
  readonly responses: Responses;
  readonly moves: ConnectionMoves;
  readonly issuers: IssuerFetches;
}

interface NetworkOptions {
  readonly ports: ShardPorts;
  readonly config: NodeConfig;
  readonly shared: SharedMemory;
  readonly memory: ThreadMemory;
  readonly users: ServerTools['users'];
  readonly addressQuotas: AddressQuotas;
  readonly ask: ThreadCalls['ask'];
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** What the network needs from the other parts of its shard. */
export interface NetworkHost {
  /** Schedules a turn unless one is running. */
  readonly wakeUnlessInTurn: () => void;
  /** Runs a turn now, because much has been received since the last one. */
  readonly crowded: () => void;
  /** Removes the connection's oldest request, whose response was sent. */
  readonly retire: (connection: Connection) => void;
  /** Abandons the requests of a closed connection. */
  readonly abandon: (connection: Connection) => void;
  /** Ends the wait of the connection's fetch, if nothing more can be heard from its client. */
  readonly stopWaiting: (connection: Connection) => void;
}

/** Builds the network of a shard. It has no listener yet; control asks for them later. */
export function buildNetwork(options: NetworkOptions, host: NetworkHost): ShardNetwork {
  const { ports, config, shared, memory, ask, wake } = options;
  const { clock, network, kernels, log } = ports;
  const { counters, self: thread } = memory;
  const arena = new Arena(shared.arenas[thread - 1]!, shared.geometry.arenaBudgetBytes);
  const buffers = new SendBuffers(config.network.arenaBytes);
  // Failed logins have their own share of the log, so that a flood of them hides no denied operation.
  const audit = new AuditLog(log, clock, auditCounts(config, memory));
  const issuers = new IssuerFetches({ ports, thread, ask, wake });
  const connections: Connections = new Connections(config.network, arena, counters, buffers, clock, log, {
    wake,
    wakeUnlessInTurn: host.wakeUnlessInTurn,
    crowded: host.crowded,
    abandoned: (connection) => {
      gate.left(connection.claim);
      host.abandon(connection);
    },
    stopWaiting: (connection) => {
      host.stopWaiting(connection);
      wake();
    },
    listenerName: (listener) => config.listeners[listener]!.name,
    hasRoom: ({ listener, remoteAddress }) => gate.hasRoom(listener, remoteAddress),
    saslListeners: saslListenersOf(options, audit, issuers),
    certificates: new CertificateLogins(config.listeners, audit),
  });
  const gate = new ConnectionGate({
    config,
    network,
    clock,
    kernels,
    log,
    limits: memory.connections,
    tokens: memory.tokens,
    addressQuotas: options.addressQuotas,
    counters,
    expires: (listener, expiresMs) => memory.listenerFacts.setExpiry(listener, expiresMs),
    enter: (listener, socket, claim) => connections.add(listener, socket, claim),
  });
  const counts = new CounterSums(shared.counters);
  const moves = new ConnectionMoves({ thread, shards: config.shards, network, connections, counts, ask });
  const responses = new Responses(buffers, memory.stop, {
    get sentFileBytesMin() {
      return network.sentFileBytesMin;
    },
    nowMs: () => clock.monotonicMs(),
    finish: (connection) => connections.finish(connection),
    retire: host.retire,
    sent: (bytes, copied) => {
      counters.add(counter.bytesSent, bytes);
      counters.add(counter.bytesCopied, copied);
    },
    settled: (connection) => {
      if (connection.frames.size > 0) connections.run(connection);
      connections.settled(connection);
      moves.consider(connection);
    },
  });
  return { arena, buffers, gate, connections, responses, moves, issuers };
}

function saslListenersOf(
  { ports, config, users }: NetworkOptions,
  audit: AuditLog,
  issuers: IssuerFetches,
): (SaslListener | null)[] {
  const keyFetcherOf: ServerTools['keyFetcherOf'] = (endpoint) => issuers.fetcherOf(endpoint);
  const tools = { ...ports, users, tokenSecretKey: config.delegationTokens.secretKey, keyFetcherOf };
  return config.listeners.map(({ name, sasl }) => sasl && new SaslListener(name, sasl, tools, audit));
}
