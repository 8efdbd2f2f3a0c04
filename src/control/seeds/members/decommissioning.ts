import { countText } from '../../../base/figures.ts';
import type { Stalls } from '../../../base/stalls.ts';
import type { EncodedCall } from '../../../calls/call_kind.ts';
import { Call } from '../../../calls/table.ts';
import type { NodeConfig } from '../../../config/node_config.ts';
import { ImageView, type PartitionOfTopic } from '../../../controller/cluster_view.ts';
import { NO_LEADER } from '../../../controller/election_candidates.ts';
import { planEvacuation, type Evacuation, type EvacuationRules } from '../../../controller/evacuation.ts';
import { isUsable } from '../../../controller/replica_placer.ts';
import type { Member } from '../../../seeds/members/member.ts';
import type { MembershipImage } from '../../../seeds/members/membership_image.ts';
import { isActive, mayDestroyRecords } from '../../../metadata/cluster_image.ts';
import { METADATA_VERSION_OF } from '../../../metadata/features.ts';
import { metadataRecord } from '../../../metadata/metadata_record.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { Log } from '../../../port/log.ts';
import { MemberState } from '../../../protocol/schema/millrace/20003_topology_update.ts';
import { formerMemberRecord } from '../../../protocol/schema/millrace/records/former_member_record.ts';
import { memberRecord } from '../../../protocol/schema/millrace/records/member_record.ts';
import type { Encodable, Fields, Message } from '../../../protocol/schema_language.ts';
import type { PartitionColumns } from '../../../shared-memory/partition_columns.ts';
import type { ClusterMetadata } from '../../cluster_metadata.ts';
import { DecommissioningStalls, describeElections, describeObstacles } from './decommissioning_obstacles.ts';
import type { MembersLink } from './members_link.ts';
import type { MembershipView } from './membership_group.ts';

/** Executes a request on the control thread, as if a client had sent it. Calls `answered` after success or failure. */
export type AskControl = <Request extends Fields, Response extends Fields>(
  kind: EncodedCall<Request, Response>,
  body: Encodable<Message<Request>>,
  answered: () => void,
) => void;

export interface DecommissioningOptions {
  readonly config: NodeConfig;
  readonly metadata: Pick<ClusterMetadata, 'image' | 'committedVoters' | 'kraftVersion' | 'leadership'>;
  readonly columns: PartitionColumns;
  readonly group: MembershipView;
  readonly ask: AskControl;
  readonly link: Pick<MembersLink, 'isRunning'>;
  readonly log: Pick<Log, 'warn'>;
  readonly stalls: Pick<Stalls, 'report' | 'clear'>;
}

/**
 * Decommissions the members that `millrace leave` has marked as LEAVING. Runs on the leader of the membership quorum.
 *
 * 1. While a member is LEAVING, this class reassigns its partitions to other brokers, and the leader of each quorum
 *    removes it from the voters (`VoterPromotion`).
 * 2. When it has no replica and no vote, this class commits it as LEFT. The node then stops (`OwnDecommissioning`).
 * 3. When the node has stopped, this class unregisters its broker and controller, and makes it a former member.
 *
 * Each step follows from committed state, so a new leader continues the work. Only `--accept-data-loss` is not stored:
 * the operator must repeat it after a change of leader.
 */
export class Decommissioning {
  readonly #options: DecommissioningOptions;
  #nextMs = 0;
  /** Ids of the nodes for which a request or a commit is in flight. */
  readonly #busy = new Set<number>();
  /**
   * The result of `describe` for each leaving node. It is cached for a second, because it needs a scan of the
   * partitions.
   */
  readonly #described = new Map<number, { readonly text: string | null; readonly endMs: number }>();
  /** The stalls of each leaving node. */
  readonly #stalls = new Map<number, DecommissioningStalls>();
  /** By leaving node: its partitions that had no leader when the operator accepted data loss, and whether each is given up. */
  readonly #givenUp = new Map<number, ReadonlyMap<string, boolean>>();
  #nowMs = 0;

  constructor(options: DecommissioningOptions) {
    this.#options = options;
  }

  /** Takes the next step of each node that leaves. Call it at least once a second. */
  tick(nowMs: number): void {
    const { group } = this.#options;
    this.#nowMs = nowMs;
    this.#forgetEnded();
    if (nowMs < this.#nextMs || !group.leadership.isLeader) return;
    this.#nextMs = nowMs + STEP_MS;
    this.#unregisterReturned();
    for (const member of group.image.nodes.values()) {
      if (this.#busy.has(member.nodeId)) continue;
      if (member.state === MemberState.LEAVING) this.#relieve(member);
      else if (member.state === MemberState.LEFT) this.#forget(member);
    }
  }

  /** Drops what this node remembers of nodes that have left, or whose decommissioning another leader continues. */
  #forgetEnded(): void {
    const { leadership, image } = this.#options.group;
    const goesOn = (id: number): boolean => leadership.isLeader && image.stateOf(id) === MemberState.LEAVING;
    for (const nodeId of this.#givenUp.keys()) if (!goesOn(nodeId)) this.#givenUp.delete(nodeId);
    for (const [nodeId, stalls] of this.#stalls) {
      if (goesOn(nodeId)) continue;
      stalls.clear();
      this.#stalls.delete(nodeId);
    }
  }

  /** Called when a node was marked as LEAVING. Returns a note for the operator on data loss and obstacles, or null. */
  begun(nodeId: number, acceptsDataLoss: boolean): string | null {
    const sentences = acceptsDataLoss ? [this.#giveUp(nodeId)] : [];
    const obstacles = describeObstacles(nodeId, this.#evacuation(nodeId).obstacles);
    if (obstacles.length > 0) sentences.push(`It cannot finish yet: ${obstacles.join('; ')}.`);
    return sentences.length === 0 ? null : sentences.join(' ');
  }

  /**
   * Implements `--accept-data-loss`: lets partitions continue without the records that may exist only on the leaving
   * node. The consent covers only the partitions that have no leader now, not those that lose it later. Returns a note
   * for the operator.
   */
  #giveUp(nodeId: number): string {
    const { metadata, columns, config } = this.#options;
    const cluster = new ImageView(metadata.image, columns, config);
    const keys = new Map<string, boolean>();
    cluster.visitReplicas((topic, index, replicas, leader) => {
      if (leader === NO_LEADER && replicas.includes(nodeId)) keys.set(keyOf(cluster.partition(topic, index)!), false);
    });
    const { obstacles } = this.#evacuation(nodeId, (partition) => {
      keys.set(keyOf(partition), true);
      return false;
    });
    const held = obstacles.get('last copy');
    this.#givenUp.set(nodeId, keys);
    this.#described.clear();
    if (held === undefined) return 'Nothing is given up: no partition waits for this node alone.';
    this.#options.log.warn('the operator gives up the records that are only on a leaving node', {
      node: nodeId,
      ...held.tally.fields,
    });
    return `The records of ${held.tally.text} that only this node has are given up.`;
  }

  /** Returns why a node cannot leave, or null. */
  refuse({ nodeId, isController }: Member, image: MembershipImage): string | null {
    const others = [...image.nodes.values()].filter((one) => one.nodeId !== nodeId && one.state === MemberState.ACTIVE);
    if (isController && !others.some((other) => other.isController)) {
      return `Node ${nodeId} is the only controller that is left. Let another one join first.`;
    }
    if (this.#isStaticVoter(nodeId)) return `Node ${nodeId} cannot give up its vote, because ${STATIC_VOTER}.`;
    const { problem } = this.#evacuation(nodeId);
    return problem === null ? null : `Node ${nodeId} cannot leave: ${problem}. Let another broker join first.`;
  }

  #evacuation(nodeId: number, isGivenUp?: EvacuationRules['isGivenUp']): Evacuation {
    const { metadata, columns, config, group } = this.#options;
    const stateOf = (id: number): MemberState => group.image.nodes.get(id)?.state ?? MemberState.ACTIVE;
    const givenUp = this.#givenUp.get(nodeId);
    const { controllers, brokers } = metadata.image.cluster;
    const voters = metadata.committedVoters?.map(({ id }) => id) ?? [...controllers.keys()];
    // While the leaving node runs and has its vote, it can be the active controller.
    const mayElect = (id: number): boolean => id !== nodeId || isActive(brokers.get(id));
    return planEvacuation(new ImageView(metadata.image, columns, config), nodeId, {
      isStaying: (id) => stateOf(id) === MemberState.ACTIVE,
      isLeaving: (id) => stateOf(id) === MemberState.LEAVING,
      isLost: (id, partition) => this.#givenUp.get(id)?.has(keyOf(partition)) === true,
      isGivenUp: isGivenUp ?? ((partition) => givenUp?.get(keyOf(partition)) === true),
      olderVoters: voters.filter((id) => mayElect(id) && mayDestroyRecords(controllers.get(id) ?? brokers.get(id))),
    });
  }

  /** Says what still keeps a node from leaving, or null. */
  describe({ nodeId }: Member): string | null {
    const known = this.#described.get(nodeId);
    if (known !== undefined && this.#nowMs < known.endMs) return known.text;
    const text = this.#whatIsLeft(nodeId, this.#evacuation(nodeId));
    this.#described.set(nodeId, { text, endMs: this.#nowMs + STEP_MS });
    return text;
  }

  #whatIsLeft(nodeId: number, { partitionsLeft, obstacles, elections }: Evacuation): string | null {
    const votes = this.#votesOf(nodeId);
    const quorumsHave = countText(votes, 'quorum has', 'quorums have');
    const texts = [
      ...(partitionsLeft > 0 ? [`${countText(partitionsLeft, 'partition has', 'partitions have')} to move`] : []),
      ...(votes > 0 ? [`${quorumsHave} to do without its vote, ${this.#voteCondition(nodeId)}`] : []),
      ...(this.#mayGetReplicas(nodeId) ? ['it still has to refuse new partitions'] : []),
      ...describeObstacles(nodeId, obstacles),
      ...(elections === null ? [] : [describeElections(elections)]),
    ];
    return texts.length === 0 ? null : texts.join('; ');
  }

  /** Says what the removal of a node's votes depends on. Only a member runs `VoterPromotion`. */
  #voteCondition(nodeId: number): string {
    const { metadata, group } = this.#options;
    if (this.#isStaticVoter(nodeId)) return `but ${STATIC_VOTER}`;
    const voters = metadata.committedVoters ?? [];
    const leader = voters.find(({ id }) => id === metadata.leadership.leaderId);
    const isStranger = leader !== undefined && group.image.nodes.get(leader.id)?.directoryId !== leader.directoryId;
    if (!isStranger || !voters.some(({ id }) => id === nodeId)) return 'for which most other voters must run';
    return `but node ${leader.id} leads the metadata and is no member: run 'millrace cluster voters remove ${leader.id}'`;
  }

  /** Returns in how many quorums a node may have a vote. */
  #votesOf(nodeId: number): number {
    const { metadata, group } = this.#options;
    const mayBeIn = (voters: readonly { id: number }[] | null): boolean =>
      voters?.some(({ id }) => id === nodeId) ?? true;
    const mayBeStatic = this.#isStaticVoter(nodeId) || metadata.leadership.leaderId < 0;
    const ofMetadata = metadata.kraftVersion === 0 ? mayBeStatic : mayBeIn(metadata.committedVoters);
    return Number(ofMetadata) + Number(mayBeIn(group.member.committedVoters));
  }

  /**
   * Whether the node is known as a voter of a metadata log that names no voters. A node with seeds has no
   * `controller.quorum.voters`, so it may know only the leader.
   */
  #isStaticVoter(nodeId: number): boolean {
    const { kraftVersion, leadership, committedVoters } = this.#options.metadata;
    const voters = committedVoters ?? this.#options.config.quorum.voters;
    return kraftVersion === 0 && (leadership.leaderId === nodeId || voters.some(({ id }) => id === nodeId));
  }

  /**
   * Whether the active controller may still place new replicas on the node. That ends when the node learns that it is
   * LEAVING and cordons its log directories.
   */
  #mayGetReplicas(nodeId: number): boolean {
    const { cluster, features } = this.#options.metadata.image;
    const broker = cluster.brokers.get(nodeId);
    return (
      features.metadataVersion >= METADATA_VERSION_OF.cordonedLogDirectories && isActive(broker) && isUsable(broker)
    );
  }

  /** Moves partitions off a LEAVING member, and commits it as LEFT when nothing depends on it any more. */
  #relieve(member: Member): void {
    const { nodeId } = member;
    const evacuation = this.#evacuation(nodeId);
    const left = this.#whatIsLeft(nodeId, evacuation);
    if (left === null) {
      return this.#decide(member, metadataRecord(memberRecord, 0, { ...member, state: MemberState.LEFT }));
    }
    const { request, elections, obstacles } = evacuation;
    const stalls = this.#stalls.get(nodeId) ?? new DecommissioningStalls(this.#options.stalls, nodeId);
    this.#stalls.set(nodeId, stalls);
    stalls.report(obstacles, left, this.#nowMs);
    if (elections !== null) this.#ask(nodeId, Call.ElectLeaders, elections);
    if (request !== null) this.#ask(nodeId, Call.AlterPartitionReassignments, request);
  }

  /**
   * Unregisters former members again. A broker that was decommissioned while it was down can restart and register
   * before it learns that it has left.
   */
  #unregisterReturned(): void {
    const { group, metadata } = this.#options;
    for (const [nodeId, directoryId] of group.image.formerNodes) {
      const broker = metadata.image.cluster.brokers.get(nodeId);
      const hasStopped = broker?.isFenced === true && broker.logDirectories.includes(directoryId);
      if (!hasStopped || group.image.nodes.has(nodeId) || this.#busy.has(nodeId)) continue;
      // A broker with an older Millrace never learns that it has left, and may have been given replicas since.
      if (this.#evacuation(nodeId).partitionsLeft === 0) this.#ask(nodeId, Call.UnregisterBroker, { brokerId: nodeId });
    }
  }

  /** Takes the next step for a LEFT member, once its process has stopped: unregisters it, and finally removes it. */
  #forget(member: Member): void {
    const { metadata, link } = this.#options;
    const { nodeId, directoryId } = member;
    const { cluster, features } = metadata.image;
    const { brokers, controllers } = cluster;
    const mayRemoveController = features.metadataVersion >= METADATA_VERSION_OF.controllerRemoval;
    const broker = brokers.get(nodeId);
    // An unfenced broker may still be running, so wait until the active controller has fenced it.
    if (broker?.isFenced === false || this.#votesOf(nodeId) > 0) return;
    this.#busy.add(nodeId);
    link.isRunning(member, (isRunning) => {
      this.#busy.delete(nodeId);
      if (isRunning) return;
      if (broker !== undefined) this.#ask(nodeId, Call.UnregisterBroker, { brokerId: nodeId });
      else if (controllers.has(nodeId) && mayRemoveController) {
        this.#ask(nodeId, Call.UnregisterController, { controllerId: nodeId });
      } else this.#decide(member, metadataRecord(formerMemberRecord, 0, { nodeId, directoryId }));
    });
  }

  #ask<Request extends Fields, Response extends Fields>(
    nodeId: number,
    kind: EncodedCall<Request, Response>,
    body: Encodable<Message<Request>>,
  ): void {
    this.#busy.add(nodeId);
    this.#options.ask(kind, body, () => this.#busy.delete(nodeId));
  }

  /** Commits `record`, unless the member's state has changed in the meantime. */
  #decide({ nodeId, state }: Member, record: MetadataRecord): void {
    this.#busy.add(nodeId);
    this.#options.group.decide(
      (image) => (image.nodes.get(nodeId)?.state === state ? [record] : []),
      () => this.#busy.delete(nodeId),
    );
  }
}

/** Consent to data loss must extend neither to a new topic of the same name, nor to the records of a later leader. */
const keyOf = ({ topicId, partition, state }: PartitionOfTopic): string =>
  `${topicId} ${partition} ${state.leaderEpoch}`;

const STATIC_VOTER =
  "the voters of the metadata cannot change before 'millrace cluster features --set kraft.version=1'";
const STEP_MS = 1000;
