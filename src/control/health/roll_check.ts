import { controlClient } from '../../client/node_clients.ts';
import { routeTo } from '../../client/node_links.ts';
import { isOfSecurity } from '../../client/peer_request.ts';
import type { Peers } from '../../client/peers.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { METADATA_VERSION_OF } from '../../metadata/features.ts';
import type { Timer } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { ABOUT_METADATA, DESCRIBE_QUORUM } from '../../protocol/schema/55_describe_quorum.ts';
import { DESCRIBE_STALLS, type NodeCondition } from '../../protocol/schema/millrace/20009_describe_stalls.ts';
import { PartitionState } from '../../shared-memory/partition_columns.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { Foundation } from '../foundation.ts';
import { listNodes, presumedVoters } from '../status/listed_nodes.ts';
import { no, type Verdict } from './health_messages.ts';
import { decideRoll, type RollFacts } from './roll_decision.ts';

export interface RollCheckOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly foundation: Foundation;
  /** Returns what is wrong with this node as far as control knows, or ''. */
  readonly ailment: () => string;
  /** Asks the shards of this node too. */
  readonly askItself: (answered: (condition: NodeCondition) => void) => void;
}

interface Round {
  readonly asking: readonly ((verdict: Verdict) => void)[];
  readonly peers: Peers;
  readonly deadline: Timer;
  /** The voters as the leader has named them. Null if it was not asked, or has not told. */
  namedVoters: Set<number> | null;
  asked: readonly number[];
  /** The nodes that the round waits for, each with the reason to give at the deadline. */
  silent: Map<number, string>;
  /** The end of the metadata that this node had applied when the round began. Every node must have it in its log. */
  readonly beganEnd: number;
  /** The end of the newest metadata that any node has applied. */
  appliedEnd: number;
}

/**
 * Answers whether a node may be restarted now. The metadata alone cannot tell: it lists a node that has just died as in sync,
 * and this node's copy may be old. So each round asks every voter and every unfenced broker how it is, waits until this node
 * has the newest metadata that any of them has, and decides only then. Whatever goes wrong, the answer is no.
 *
 * A question is answered by a round that began after it. Questions share rounds, so their number costs nothing.
 */
export class RollCheck {
  readonly #options: RollCheckOptions;
  readonly #waiting: ((verdict: Verdict) => void)[] = [];
  #round: Round | null = null;
  #pause: Timer | null = null;

  constructor(options: RollCheckOptions) {
    this.#options = options;
  }

  ask(answered: (verdict: Verdict) => void): void {
    this.#waiting.push(answered);
    this.#begin();
  }

  /** Ends the round if all nodes have answered and their metadata is applied here. Call it once a turn. */
  tick(): void {
    const round = this.#round;
    if (round === null || round.silent.size > 0 || this.#appliedEnd < round.appliedEnd) return;
    const isNew = this.#nodeIds().some((id) => !round.asked.includes(id));
    this.#end(round, isNew ? no('a node has just joined') : this.#decide());
  }

  close(): void {
    this.#round?.peers.close();
    this.#round?.deadline.cancel();
    this.#round = null;
    this.#pause?.cancel();
  }

  get #appliedEnd(): number {
    return this.#options.foundation.metadata.appliedOffset + 1;
  }

  #begin(): void {
    if (this.#round !== null || this.#pause !== null || this.#waiting.length === 0) return;
    const { ports, config, foundation } = this.#options;
    const { metadata, links } = foundation;
    const round: Round = {
      asking: this.#waiting.splice(0),
      // An old connection could fail although its node runs again, so each round has new ones.
      peers: controlClient(ports, config.nodeId, { link: links.toControllers, requestTimeoutMs: ROUND_MS_MAX }),
      deadline: ports.clock.schedule(ROUND_MS_MAX, () => {
        const [reason = 'this node is behind with the metadata'] = round.silent.values();
        this.#end(round, no(reason));
      }),
      namedVoters: null,
      asked: [],
      silent: new Map(),
      beganEnd: this.#appliedEnd,
      appliedEnd: 0,
    };
    this.#round = round;
    const verdict = this.#decide();
    if (!verdict.isOk) return this.#end(round, verdict);
    // Only their registrations tell a broker where the voters of a static quorum are.
    const doRegister = metadata.image.features.metadataVersion >= METADATA_VERSION_OF.controllerRegistration;
    if (metadata.log.voters.length === 0 && doRegister) this.#askForVoters(round);
    else this.#askNodes(round);
  }

  /** Asks the leader, because a former controller stays registered, and a voter that has never run is not. */
  #askForVoters(round: Round): void {
    const { metadata, links } = this.#options.foundation;
    const leader = listNodes(metadata, links).find(({ nodeId }) => nodeId === metadata.leadership.leaderId);
    if (leader === undefined) return this.#askNodes(round);
    round.silent.set(leader.nodeId, silence(leader.nodeId));
    round.peers.setAddress(leader.nodeId, leader.route);
    round.peers.send(leader.nodeId, DESCRIBE_QUORUM, ABOUT_METADATA, (outcome) => {
      if (this.#round !== round) return;
      const quorum = 'failure' in outcome ? undefined : outcome.response.topics[0]?.partitions[0];
      if (quorum?.errorCode === ErrorCode.NONE) {
        round.namedVoters = new Set(quorum.currentVoters.map(({ replicaId }) => replicaId));
      }
      this.#askNodes(round);
    });
  }

  #askNodes(round: Round): void {
    const { config, foundation, askItself } = this.#options;
    const asked = (round.asked = this.#nodeIds());
    round.silent = new Map(asked.map((id) => [id, silence(id)]));
    for (const { nodeId, route } of listNodes(foundation.metadata, foundation.links, this.#voters())) {
      if (nodeId === config.nodeId || !asked.includes(nodeId) || this.#round !== round) continue;
      round.peers.setAddress(nodeId, route);
      round.peers.send(nodeId, DESCRIBE_STALLS, { ofAllNodes: false }, (outcome) => {
        // Apache Kafka does not serve the request. That it says so shows that it runs.
        if ('failure' in outcome && outcome.failure === 'unsupported') return this.#take(round, nodeId, null);
        if ('failure' in outcome && isOfSecurity(outcome)) {
          return this.#end(round, no(`TLS or the login fails at node ${nodeId}, see the log`));
        }
        if ('failure' in outcome || outcome.response.errorCode !== ErrorCode.NONE) {
          return this.#end(round, no(silence(nodeId)));
        }
        this.#take(round, nodeId, outcome.response.nodeId < 0 ? null : outcome.response);
      });
    }
    askItself((condition) => this.#take(round, config.nodeId, condition));
  }

  /** @param condition null from a node that does not tell it */
  #take(round: Round, nodeId: number, condition: NodeCondition | null): void {
    if (condition !== null) {
      const { ailment, metadataEnd, appliedEnd } = condition;
      if (condition.nodeId !== nodeId) return this.#end(round, no(silence(nodeId)));
      if (ailment !== '') return this.#end(round, no(`node ${nodeId} ${ailment.slice(0, AILMENT_LENGTH_MAX)}`));
      if (metadataEnd < round.beganEnd) return this.#end(round, no(`node ${nodeId} is behind with the metadata`));
      round.appliedEnd = Math.max(round.appliedEnd, appliedEnd);
    }
    this.#reachAsBroker(round, nodeId, () => {
      round.silent.delete(nodeId);
      this.tick();
    });
  }

  /**
   * Reaches a broker as a follower would. A voter has responded only at its listener for controllers, and the ISRs do not
   * show that nobody can fetch from it while it leads nothing or gets no records.
   */
  #reachAsBroker(round: Round, nodeId: number, reached: () => void): void {
    const { config, foundation } = this.#options;
    const broker = foundation.metadata.image.cluster.brokers.get(nodeId);
    // A node that is only a controller may lack the settings of the listener between brokers.
    if (broker?.isFenced !== false || nodeId === config.nodeId || !config.roles.includes('broker')) return reached();
    const endpoint = broker.endpoints.find(({ name }) => name === config.interBrokerListener);
    if (endpoint === undefined) {
      const lack = `node ${nodeId} lacks the listener that inter.broker.listener.name names on node ${config.nodeId}`;
      return this.#end(round, no(`${lack}; give all brokers that listener`));
    }
    // A broker without a vote has just responded at this endpoint.
    if (!this.#voters().has(nodeId)) return reached();
    // The connection to the other listener has the id of the node.
    const peerId = -1 - nodeId;
    round.peers.setAddress(peerId, routeTo(foundation.links, endpoint, false));
    const advice = 'check the address, TLS and login of inter.broker.listener.name';
    const reason = `node ${config.nodeId} cannot connect to node ${nodeId} as a broker; ${advice}`;
    round.silent.set(nodeId, reason);
    round.peers.open(peerId, (outcome) => ('failure' in outcome ? this.#end(round, no(reason)) : reached()));
  }

  #end(round: Round, verdict: Verdict): void {
    if (this.#round !== round) return;
    const { clock } = this.#options.ports;
    this.#round = null;
    round.deadline.cancel();
    round.peers.close();
    this.#pause = clock.schedule(PAUSE_MS, () => {
      this.#pause = null;
      this.#begin();
    });
    for (const answered of round.asking) answered(verdict);
  }

  /** A fenced broker without a vote matters only if it has replicas, and the metadata shows that. */
  #nodeIds(): number[] {
    const { config, foundation } = this.#options;
    const { image } = foundation.metadata;
    const brokers = [...image.cluster.brokers.values()].filter(({ isFenced }) => !isFenced);
    return [...new Set([config.nodeId, ...this.#voters(), ...brokers.map(({ id }) => id)])];
  }

  #voters(): Set<number> {
    return this.#round?.namedVoters ?? presumedVoters(this.#options.foundation.metadata);
  }

  #decide(): Verdict {
    const { config, foundation, ailment } = this.#options;
    const { image } = foundation.metadata;
    const own = ailment();
    if (own !== '') return no(`node ${config.nodeId} ${own}`);
    const voters = this.#voters().size;
    return decideRoll({ brokers: image.cluster.brokers, voters, partitions: this.#partitions() });
  }

  *#partitions(): RollFacts['partitions'] {
    const { metadata, memory, topicConfigs } = this.#options.foundation;
    const state = new PartitionState();
    for (const topic of metadata.image.topics()) {
      const { minInsyncReplicas } = topicConfigs.of(topic);
      for (const slot of topic.slots) {
        if (slot >= 0 && memory.ofControl.columns.read(slot, state)) yield [state, minInsyncReplicas];
      }
    }
  }
}

const silence = (nodeId: number): string => `node ${nodeId} does not respond`;

/** A node waits two seconds for its shards before it answers. */
const ROUND_MS_MAX = 3000;
/** The time between two rounds. It limits what strangers can make the cluster do. */
const PAUSE_MS = 500;
const AILMENT_LENGTH_MAX = 200;
