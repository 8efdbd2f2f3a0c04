import { controlClient } from '../../client/node_clients.ts';
import type { NodeLink } from '../../client/node_links.ts';
import { CLOSED_AFTER_HANDSHAKE } from '../../client/peer_connection.ts';
import { PeerTimer } from '../../client/peer_timer.ts';
import type { Peers } from '../../client/peers.ts';
import { addressText, isEveryAddress, isSameAddress, type Address } from '../../config/address.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { isAfterRecovery } from '../../consensus/other_history.ts';
import { NO_NODE } from '../../consensus/replica_key.ts';
import { QuorumClient, type QuorumFailure } from '../../consensus/wire/quorum_client.ts';
import type { ClusterImage } from '../../metadata/cluster_image.ts';
import type { QuorumLog } from '../../metadata/quorum_log.ts';
import type { Timer } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { ControlPorts } from '../control_ports.ts';
import { WHO_LEADS } from './second_cluster.ts';

export interface MissedRecoveryOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly clusterId: string;
  readonly link: NodeLink;
  readonly files: QuorumLog;
  /** The result of `otherControllers`. */
  readonly addresses: readonly Address[];
  /** Called once, in a later event, with why the node must not start, or null. */
  readonly checked: (problem: string | null) => void;
}

/**
 * Keeps a former only voter from leading a second cluster after `millrace quorum recover` has run on another node. Such a
 * voter wins its election alone, so it would never hear of the recovery. It asks the other controllers before it opens any listener.
 *
 * The node stops only if the leader of the recovered quorum itself answers, because `quorum rejoin` needs that leader.
 * Silence is no obstacle: the only voter often starts first, and nothing works without it.
 */
export class MissedRecovery {
  readonly #options: MissedRecoveryOptions;
  readonly #peers: Peers;
  readonly #client: QuorumClient;
  readonly #timer: PeerTimer;
  readonly #deadline: Timer;
  readonly #report: Timer;
  #lastPeer = -1;
  #awaited = 0;
  /** A controller that knows of a recovery, or null. */
  #witness: Address | null = null;
  /** Another leader that no recovery has made, or null. It does not stop the start, because its history may be the wrong one. */
  #rival: { readonly leader: number; readonly address: string } | null = null;

  constructor(options: MissedRecoveryOptions) {
    const { ports, config, clusterId, link, addresses } = options;
    const { requestTimeoutMs } = config.quorum;
    this.#options = options;
    this.#peers = controlClient(ports, config.nodeId, { link, requestTimeoutMs });
    this.#client = new QuorumClient(this.#peers, clusterId, () => []);
    this.#timer = new PeerTimer(this.#peers, ports.clock);
    // A distant or busy node gets the timeout for each step of TLS and the login. That must not fail the start.
    this.#deadline = ports.clock.schedule(config.startTimeoutMs / 2, () => this.#pass());
    this.#report = ports.clock.schedule(QUIET_MS, () =>
      ports.log.info(WAITING, { controllers: addresses.map(addressText).join(', ') }),
    );
    for (const address of addresses) this.#ask(address, null);
  }

  /** Ends the check without calling `checked`. */
  close(): void {
    this.#deadline.cancel();
    this.#report.cancel();
    this.#timer.cancel();
    this.#peers.close();
  }

  /**
   * Asks a node who leads. If it knows of a recovery or of another leader, a second fetch names that epoch, which only a running
   * leader accepts.
   *
   * @param epoch null for the first fetch
   */
  #ask(address: Address, epoch: number | null): void {
    const { config, files, checked } = this.#options;
    const peer = --this.#lastPeer;
    this.#awaited++;
    this.#peers.setAddress(peer, address);
    this.#client.send(peer, files.group, { ...WHO_LEADS, epoch: epoch ?? 0 }, (outcome) => {
      if (outcome.response === null) this.#warnIfUnasked(address, outcome);
      else {
        const { response, leader } = outcome;
        const leads = response.errorCode === ErrorCode.NONE;
        const isRecovered = isAfterRecovery(files, response.epoch);
        if (leads && isRecovered) {
          this.close();
          return checked(refusal(config, response.leaderId, address));
        }
        if (leads) this.#rival = { leader: response.leaderId, address: addressText(address) };
        if (isRecovered) this.#witness ??= address;
        const namesOtherLeader = response.leaderId !== NO_NODE && response.leaderId !== config.nodeId;
        if (epoch === null && (isRecovered || namesOtherLeader)) {
          // A leader may name an address of its own that this node cannot reach.
          this.#ask(address, response.epoch);
          if (leader !== null && !isSameAddress(leader, address)) this.#ask(leader, response.epoch);
        }
      }
      if (--this.#awaited === 0) this.#pass();
    });
    this.#timer.plan();
  }

  /** A node that is down, belongs to another cluster, or serves no Fetch because it still waits to join, needs no warning. */
  #warnIfUnasked(address: Address, failure: QuorumFailure): void {
    // A refused certificate counts as unreachable too. It needs a warning here, because the link warns only at a second attempt.
    const isDown = failure.isUnreachable && !failure.closedAfterHandshake;
    if (isDown || failure.isUnsupported || failure.why === 'INCONSISTENT_CLUSTER_ID') return;
    const why = failure.closedAfterHandshake ? CLOSED_AFTER_HANDSHAKE : failure.why;
    this.#options.ports.log.warn(UNASKED, { controller: addressText(address), why });
  }

  #pass(): void {
    const { ports, checked } = this.#options;
    this.close();
    if (this.#witness !== null) ports.log.error(UNCONFIRMED, { controller: addressText(this.#witness) });
    if (this.#rival !== null) ports.log.error(TWO_LEADERS, this.#rival);
    checked(null);
  }
}

/**
 * Returns where a recovered node could be: at the seeds or bootstrap servers, and at the registered controllers. Returns
 * nothing for a new cluster. It returns the seeds even if the metadata names only this node, because that metadata may be a
 * backup from before the cluster grew.
 */
export function otherControllers(
  { nodeId, quorum, listeners }: NodeConfig,
  { brokers, controllers }: ClusterImage,
  listener: string,
): Address[] {
  if (brokers.size === 0 && controllers.size === 0) return [];
  const registered = [...controllers.values()]
    .filter(({ id }) => id !== nodeId)
    .flatMap(({ endpoints }) => endpoints.filter(({ name, host }) => name === listener && !isEveryAddress(host)))
    .map(({ host, port }) => ({ host, port }));
  const own = listeners.map((one) => one.advertised ?? one);
  const all = [...quorum.bootstrapServers, ...registered];
  return all.filter((one, at) => ![...own, ...all.slice(0, at)].some((other) => isSameAddress(one, other)));
}

function refusal({ joining }: NodeConfig, leaderId: number, address: Address): string {
  const key = joining === null ? 'controller.quorum.bootstrap.servers' : 'millrace.seeds';
  return (
    `The quorum was recovered without this node, and node ${leaderId} leads it at ${addressText(address)}. This node was the ` +
    'only voter, and would lead a second cluster. To give up its metadata and keep its partitions, run millrace quorum ' +
    `rejoin, and make sure that ${key} has that address. To keep its metadata, see --from in millrace quorum recover --help.`
  );
}

/** The log tells of the wait only after this time. By default, the wait for a silent address ends sooner. */
const QUIET_MS = 3000;
const WAITING = 'waiting until the other controllers say whether the quorum was recovered without this node';
const UNASKED = 'cannot ask a controller whether the quorum was recovered without this node, which is its only voter';
const UNCONFIRMED =
  'another controller knows of a recovery of the quorum, but no leader of it answers, so this node leads; if the recovered ' +
  'cluster is to go on, stop this node at once and run millrace quorum rejoin on it; otherwise run that on the others';
const TWO_LEADERS =
  'this node leads as the only voter, but another node leads a cluster with the same id; if the metadata of this node is from a ' +
  'backup, stop it at once and run millrace quorum rejoin on it; otherwise stop the nodes with the wrong history';
