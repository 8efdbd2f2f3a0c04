import { addressText, type Address } from '../../../config/address.ts';
import type { ListenerConfig, NodeConfig } from '../../../config/node_config.ts';
import type { MountCheck } from '../../../log-dirs/former_start.ts';
import { openLinks } from '../../../security/links.ts';
import type { Joiner } from '../../../seeds/joiner/joiner.ts';
import {
  CALL_MS,
  UNANSWERED,
  UNSECURED,
  UNSUPPORTED,
  type JoinerEffect,
  type JoinerEvent,
} from '../../../seeds/joiner/joiner_steps.ts';
import { wasClosed, type PeerApi, type PeerFailure } from '../../../client/peer_request.ts';
import { joiningClient } from '../../../client/node_clients.ts';
import type { Peers } from '../../../client/peers.ts';
import type { Timer } from '../../../port/clock.ts';
import { PROBE } from '../../../protocol/schema/millrace/20000_probe.ts';
import { joinRequest, joinResponse } from '../../../protocol/schema/millrace/20001_join.ts';
import type { DescribeMembersResponse } from '../../../protocol/schema/millrace/20004_describe_members.ts';
import type { Decoded, Encodable, Fields, Message } from '../../../protocol/schema_language.ts';
import type { ControlPorts } from '../../control_ports.ts';
import { findForeignCluster } from './foreign_cluster.ts';
import { enterCluster, enterForeignCluster, type MemberStart } from './joined_node.ts';
import { JoiningListener } from './joining_listener.ts';
import { writeMembership } from './stored_membership.ts';

export type JoiningPorts = Omit<ControlPorts, 'background' | 'threads' | 'mailbox'>;

export interface JoiningEvents {
  /** The node belongs to a cluster. The `JoiningPhase` keeps serving other nodes until `close` is called. */
  joined(start: MemberStart): void;
  /** The node cannot start. */
  failed(message: string): void;
}

/**
 * Does the I/O for the `Joiner` of a node that belongs to no cluster: listens for other nodes, sends the joiner's
 * requests, and stores the join result.
 */
export class JoiningPhase {
  readonly #ports: JoiningPorts;
  readonly #config: NodeConfig;
  readonly #joiner: Joiner;
  readonly #events: JoiningEvents;
  readonly #formatted: MemberStart | null;
  readonly #listener: JoiningListener;
  readonly #peers: Peers;
  readonly #mountProblem: MountCheck;
  /** A placeholder id in `#peers` for each address, because the node ids are not known yet. */
  readonly #ids = new Map<string, number>();
  #timer: Timer | null = null;
  #isOver = false;
  /** The joiner gets no tick while probes are open: only their own timeouts tell a seed that hangs from an absent one. */
  #openProbes = 0;

  /** @param formatted how to start an already formatted node if it cannot join; null for an empty node */
  constructor(
    ports: JoiningPorts,
    config: NodeConfig,
    joiner: Joiner,
    events: JoiningEvents,
    formatted: MemberStart | null,
    mountProblem: MountCheck,
  ) {
    this.#ports = ports;
    this.#config = config;
    this.#joiner = joiner;
    this.#events = events;
    this.#formatted = formatted;
    this.#mountProblem = mountProblem;
    const { tls, ...rest } = openLinks(ports, config, null).toControllers;
    const link = { ...rest, tls: tls && { ...tls, pins: config.joining!.pins } };
    this.#peers = joiningClient(ports, { link, requestTimeoutMs: CALL_MS });
    const listener = listenerForNodes(config);
    this.#listener = new JoiningListener({
      ports,
      listener,
      authorizer: config.authorizer,
      probed: (request) => {
        const response = joiner.probed(request);
        // The probe may have cut the joiner's pause short.
        this.#schedule();
        return response;
      },
      described: () => this.#describe(),
      listening: () => this.#step({ kind: 'tick' }),
      failed: (why) => this.#fail(`Cannot listen on ${addressText(listener)}: ${why}`),
    });
  }

  /** Stops listening, and gives up if the node has not joined yet. */
  close(): void {
    this.#isOver = true;
    this.#timer?.cancel();
    this.#peers.close();
    this.#listener.close();
  }

  #step(event: JoinerEvent): void {
    if (this.#isOver) return;
    const problem = this.#mountProblem();
    if (problem !== null) return this.#fail(problem);
    this.#joiner.hasUnknownCaller = this.#listener.hasUnknownCaller;
    for (const effect of this.#joiner.step(event, this.#ports.clock.monotonicMs())) this.#execute(effect);
    this.#schedule();
  }

  #execute(effect: JoinerEffect): void {
    switch (effect.kind) {
      case 'probe': {
        const { number, to, request } = effect;
        this.#openProbes++;
        return this.#ask(to, PROBE, request, (response, why) => {
          this.#openProbes--;
          this.#step({ kind: 'probe-answered', number, response, why });
        });
      }
      case 'join': {
        const { number, to, request } = effect;
        return this.#ask(to, JOIN, request, (response, why) =>
          this.#step({ kind: 'join-answered', number, response, why, channelBinding: this.#channelBindingOf(to) }),
        );
      }
      case 'save': {
        const problem = writeMembership(this.#ports, this.#config, effect.membership);
        return problem === null ? this.#step({ kind: 'saved' }) : this.#fail(problem);
      }
      case 'joined':
        return this.#joined(enterCluster(this.#ports, this.#config, effect.membership));
      case 'foreign':
        if (this.#formatted !== null) return this.#joined(this.#formatted);
        return findForeignCluster(this.#peers, this.#config, effect.address, (found) =>
          this.#joined(
            typeof found === 'string' ? found : enterForeignCluster(this.#ports, this.#config, found.clusterId),
          ),
        );
      case 'waiting':
        return this.#ports.log.info(effect.why);
      case 'failed':
        return this.#fail(effect.reason);
    }
  }

  #joined(start: MemberStart | string): void {
    if (typeof start === 'string') this.#fail(start);
    else this.#events.joined(start);
  }

  #fail(message: string): void {
    if (this.#isOver) return;
    this.close();
    this.#events.failed(message);
  }

  #ask<Request extends Fields, Response extends Fields>(
    to: Address,
    api: PeerApi<Request, Response>,
    body: Encodable<Message<Request>>,
    answered: (response: Decoded<Message<Response>> | null, why: string) => void,
  ): void {
    this.#peers.send(this.#idOf(to), api, body, (outcome) => {
      if ('failure' in outcome) answered(null, reasonOf(outcome, this.#config.links.toControllers.tls !== null));
      else answered(outcome.response, '');
    });
  }

  /** Only with `millrace.secure` is it certain that the leader knows this field, and that no proxy ends TLS before it. */
  #channelBindingOf(address: Address): Uint8Array | null {
    return this.#config.joining!.secure === null ? null : this.#peers.channelBindingOf(this.#idOf(address));
  }

  #idOf(address: Address): number {
    const text = addressText(address);
    const id = this.#ids.get(text) ?? -1 - this.#ids.size;
    this.#ids.set(text, id);
    this.#peers.setAddress(id, address);
    return id;
  }

  #schedule(): void {
    const { clock } = this.#ports;
    this.#timer?.cancel();
    const tickMs = this.#openProbes > 0 ? Infinity : this.#joiner.nextMs;
    const nextMs = this.#isOver ? Infinity : Math.min(tickMs, this.#peers.nextMs);
    if (nextMs === Infinity) return;
    this.#timer = clock.schedule(Math.max(0, nextMs - clock.monotonicMs()), () => {
      this.#peers.tick(clock.monotonicMs());
      if (this.#openProbes > 0) this.#schedule();
      else this.#step({ kind: 'tick' });
    });
  }

  #describe(): DescribeMembersResponse {
    const { name, detail } = this.#joiner.state;
    return {
      errorCode: 0,
      errorMessage: null,
      ownState: name,
      ownDetail: detail,
      clusterId: null,
      topologyVersion: 0,
      leaderId: -1,
      nodes: [],
      groups: [],
      formerNodeIds: [],
      otherNodes: [],
    };
  }
}

/**
 * Returns the listener at which other nodes reach this one during its join: its first controller listener, or else
 * the one for brokers. Other nodes have a link to no other. But a link in plain text fits every controller listener in
 * plain text, so the seeds may name the port of any of these.
 */
export function listenerForNodes({ listeners, interBrokerListener, joining }: NodeConfig): ListenerConfig {
  const ofControllers = listeners.filter(({ isController }) => isController);
  const [first] = ofControllers;
  if (first === undefined) return listeners.find(({ name }) => name === interBrokerListener)!;
  const isPlainSeed = (listener: ListenerConfig): boolean =>
    [first, listener].every(({ securityProtocol }) => securityProtocol === 'PLAINTEXT') &&
    joining!.seeds.some(({ port }) => port === (listener.advertised ?? listener).port);
  return ofControllers.find(isPlainSeed) ?? first;
}

function reasonOf(peerFailure: PeerFailure, hasTls: boolean): string {
  const { failure, why, cause, awaitedCredentials } = peerFailure;
  if (cause === 'unsecured' || cause === 'tls-alert' || awaitedCredentials) return UNSECURED + why;
  const isClosed = wasClosed(peerFailure);
  // With TLS 1.3, a client has finished its handshake before the server judges its certificate. It sees only the close.
  if (hasTls && isClosed) {
    return `${UNSECURED}${why}; if it refuses the certificate of this node, its log says why`;
  }
  if (cause === 'silence') return `${UNANSWERED}it may hang or be overloaded`;
  if (isClosed) return `${UNANSWERED}${why}; it may run with --secure, or expect TLS or a login`;
  if (failure === 'unsupported') return UNSUPPORTED;
  return UNKNOWN_NAME.has(why) ? `no name server knows its name, ${why}` : why;
}

const UNKNOWN_NAME: ReadonlySet<string> = new Set(['ENOTFOUND', 'EAI_AGAIN']);

const JOIN = { request: joinRequest, response: joinResponse };
