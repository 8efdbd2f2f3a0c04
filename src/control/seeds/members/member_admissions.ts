import { routeTo, type NodeLinks } from '../../../client/node_links.ts';
import type { Address } from '../../../config/address.ts';
import type { NodeConfig } from '../../../config/node_config.ts';
import { ImageView } from '../../../controller/cluster_view.ts';
import {
  Admissions,
  RESPONSE_MS,
  type AdmissionEffect,
  type AdmissionEvent,
  type RaftGroup,
} from '../../../seeds/members/admissions.ts';
import type { ClusterSecret } from '../../../seeds/members/cluster_secret.ts';
import type { RegisteredNode } from '../../../seeds/members/join_plan.ts';
import type { SelfDescription } from '../../../seeds/members/member_upkeep.ts';
import { MEMBERSHIP_QUORUM } from '../../../seeds/members/membership_topic.ts';
import { FETCH_MS_MAX } from '../../../seeds/members/voter_selection.ts';
import { METADATA_QUORUM } from '../../../metadata/metadata_topic.ts';
import { controlClient } from '../../../client/node_clients.ts';
import type { Peers } from '../../../client/peers.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { PROBE } from '../../../protocol/schema/millrace/20000_probe.ts';
import type { JoinRequest, JoinResponse } from '../../../protocol/schema/millrace/20001_join.ts';
import {
  topologyUpdateRequest,
  topologyUpdateResponse,
} from '../../../protocol/schema/millrace/20003_topology_update.ts';
import type { LogDirs } from '../../../log-dirs/log_dirs.ts';
import type { PartitionColumns } from '../../../shared-memory/partition_columns.ts';
import type { ClusterMetadata } from '../../cluster_metadata.ts';
import type { ControlPorts } from '../../control_ports.ts';
import { routeToMember } from './member_route.ts';
import type { MembershipView } from './membership_group.ts';

export interface MemberAdmissionsOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly directories: LogDirs;
  readonly self: () => SelfDescription;
  readonly secret: ClusterSecret;
  readonly metadata: ClusterMetadata;
  readonly columns: PartitionColumns;
  readonly group: MembershipView;
  readonly links: NodeLinks;
}

/** Does the I/O for `Admissions`: passes it Join requests and outcomes, and carries out the effects that it returns. */
export class MemberAdmissions {
  readonly #options: MemberAdmissionsOptions;
  readonly #machine: Admissions;
  readonly #peers: Peers;
  readonly #answers = new Map<number, (response: JoinResponse) => void>();
  #lastNumber = 0;

  constructor(options: MemberAdmissionsOptions) {
    const { ports, config, directories, self, secret, metadata, group } = options;
    const { clock, kernels, digests, entropy } = ports;
    this.#options = options;
    this.#machine = new Admissions({
      ports: { digests, entropy, encodeText: (text) => kernels.encodeText(text) },
      clusterId: directories.clusterId,
      instanceId: directories.incarnationId,
      self,
      secret,
      cluster: {
        get image() {
          return group.image;
        },
        get leadership() {
          return group.leadership;
        },
        get registered() {
          return registeredNodes(metadata, group.lastFetches, clock.monotonicMs(), config.interBrokerListener);
        },
        get idsWithReplicas() {
          return new ImageView(metadata.image, options.columns, config).idsWithReplicas();
        },
        get groups() {
          return raftGroups(metadata, group);
        },
      },
    });
    this.#peers = controlClient(ports, config.nodeId, {
      link: options.links.toControllers,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      responseBytesMax: RESPONSE_BYTES_MAX,
    });
  }

  join(request: JoinRequest, answer: (response: JoinResponse) => void): void {
    const number = ++this.#lastNumber;
    this.#answers.set(number, answer);
    this.#step({ kind: 'join', number, request });
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return Math.min(this.#machine.nextMs, this.#peers.nextMs);
  }

  /** Call it at `nextMs`, and when the members, a leader or the metadata have changed. */
  tick(nowMs: number): void {
    this.#peers.tick(nowMs);
    this.#step({ kind: 'tick' });
  }

  close(): void {
    this.#peers.close();
  }

  #step(event: AdmissionEvent): void {
    const { clock } = this.#options.ports;
    for (const effect of this.#machine.step(event, clock.monotonicMs(), clock.wallMs())) this.#carryOut(effect);
  }

  #carryOut(effect: AdmissionEffect): void {
    const { group, ports, links, metadata } = this.#options;
    switch (effect.kind) {
      case 'answer': {
        const answer = this.#answers.get(effect.number)!;
        this.#answers.delete(effect.number);
        return answer(effect.response);
      }
      case 'probe': {
        const { number, to, isController, expected, request } = effect;
        // An old connection could lead to a process that no longer has the address. It is kept only for further
        // attempts of the same process, because opening it can take longer than a distant node's first attempt.
        this.#peers.setAddress(ASKED_NODE, routeTo(links, to, isController), expected);
        return this.#peers.send(ASKED_NODE, PROBE, request, (outcome) => {
          const isAnswered = 'response' in outcome;
          const response = isAnswered ? outcome.response : null;
          const isOther = response !== null && response.instanceId !== expected;
          if (isOther) this.#peers.abandon(ASKED_NODE, 'another process answers');
          this.#step({ kind: 'probed', number, response, why: isAnswered ? '' : outcome.why });
        });
      }
      case 'decide':
        return group.decide(effect.plan, (rejection) =>
          this.#step({ kind: 'decided', number: effect.number, rejection }),
        );
      case 'tell': {
        const { nodeId, request } = effect;
        this.#peers.setAddress(nodeId, routeToMember(links, metadata.image.cluster, group.image.nodes.get(nodeId)!));
        return this.#peers.send(nodeId, TOPOLOGY_UPDATE, request, (outcome) => {
          const isKnown = 'response' in outcome && outcome.response.errorCode === ErrorCode.NONE;
          this.#step({ kind: 'told', nodeId, version: isKnown ? outcome.response.topologyVersion : -1 });
        });
      }
      case 'replayed': {
        const { address, times } = effect;
        return ports.log.warn('a request to join was sent a second time, and is refused', { ...address, times });
      }
      case 'joined':
        return ports.log.info('a node has joined the cluster', { node: effect.nodeId, ...effect.address });
    }
  }
}

/**
 * Returns the nodes that the metadata knows, whether or not they are members.
 *
 * @param lastFetches `MembershipView.lastFetches`. A controller has no session, so only its fetches show that it runs.
 */
export function registeredNodes(
  { image, log }: ClusterMetadata,
  lastFetches: ReadonlyMap<number, number>,
  nowMs: number,
  brokerListener: string,
): ReadonlyMap<number, RegisteredNode> {
  const nodes = new Map<number, RegisteredNode>();
  const fetches = (id: number): boolean => nowMs - (lastFetches.get(id) ?? -Infinity) <= FETCH_MS_MAX;
  const addressIn = ([first]: readonly Address[]): Pick<RegisteredNode, 'address'> =>
    first === undefined ? {} : { address: { host: first.host, port: first.port } };
  for (const { id, endpoints } of image.cluster.controllers.values()) {
    nodes.set(id, { directories: [], isAlive: fetches(id), ...addressIn(endpoints) });
  }
  for (const { id, directoryId } of log.voters) {
    nodes.set(id, { ...nodes.get(id), directories: [directoryId], isAlive: fetches(id) });
  }
  for (const { id, logDirectories, isFenced, endpoints } of image.cluster.brokers.values()) {
    const known = nodes.get(id);
    const directories = [...(known?.directories ?? []), ...logDirectories];
    const brokerAddress = addressIn([...endpoints.filter(({ name }) => name === brokerListener), ...endpoints]).address;
    nodes.set(id, {
      ...known,
      directories,
      isAlive: !isFenced || fetches(id),
      ...(brokerAddress && { brokerAddress }),
    });
  }
  return nodes;
}

function raftGroups(metadata: ClusterMetadata, { leadership }: MembershipView): readonly RaftGroup[] {
  return [
    { ...METADATA_QUORUM, isOfControllers: false, leaderId: metadata.leadership.leaderId },
    { ...MEMBERSHIP_QUORUM, isOfControllers: true, leaderId: leadership.leaderId },
  ];
}

/** A placeholder id in `Peers` for the joining node. -1 is taken: it means "no node". */
const ASKED_NODE = -2;
/** Shorter than the deadline of a join, so that the Join response can say why a probe has failed. */
const REQUEST_TIMEOUT_MS = RESPONSE_MS - 300;
const RESPONSE_BYTES_MAX = 64 * 1024;
const TOPOLOGY_UPDATE = { request: topologyUpdateRequest, response: topologyUpdateResponse };
