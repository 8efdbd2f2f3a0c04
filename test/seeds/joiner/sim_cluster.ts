import type { Uuid } from '../../../src/base/uuid.ts';
import type { ClusterView } from '../../../src/seeds/members/admissions.ts';
import { MembershipImage } from '../../../src/seeds/members/membership_image.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { apply } from '../members/membership_fixture.ts';
import type { SimMachine } from './sim_machine.ts';
import type { SimMember } from './sim_member.ts';
import type { SimNodes } from './sim_nodes.ts';

const VOTERS_TARGET = 3;
const TICK_MS = 200;

interface SimVoter {
  readonly machine: SimMachine;
  readonly directoryId: Uuid;
  readonly nodeId: number;
}

/**
 * The Raft group with the members of a cluster, reduced to what others notice: there is at most one leader that can
 * commit, a majority of the voters must be connected, and all members see the same records, some later than others.
 */
export class SimCluster {
  readonly clusterId: string;
  /** The committed records, and what they say. */
  readonly log: MetadataRecord[] = [];
  readonly image = new MembershipImage();
  voters: SimVoter[] = [];
  leader: SimMember | null = null;
  #epoch = 0;
  readonly members = new Set<SimMember>();
  /** The brokers that have ever registered, and nodes with ids that an operator has chosen. */
  readonly registered = new Map<number, { directories: readonly Uuid[]; isAlive: boolean }>();
  /** The members that have joined for good, by version of the topology. */
  readonly history = new Map<number, string>();
  /** The member that leads the first of the Raft groups. */
  #otherLeaderId = -1;
  readonly #nodes: SimNodes;

  constructor(nodes: SimNodes, clusterId: string) {
    this.#nodes = nodes;
    this.clusterId = clusterId;
    this.#tick();
  }

  viewOf(member: SimMember): ClusterView {
    const groupsOf = ({ leadership }: SimMember): ClusterView['groups'] =>
      this.#nodes.groups.map((group, at) => {
        const leaderId = at === 0 ? this.#otherLeaderId : leadership.leaderId;
        return { ...group, isOfControllers: false, leaderId };
      });
    return {
      image: member.image,
      get leadership() {
        return member.leadership;
      },
      registered: this.registered,
      idsWithReplicas: new Set(),
      get groups() {
        return groupsOf(member);
      },
    };
  }

  arrived(member: SimMember): void {
    const { nodeId, directoryId, isFounder } = member.membership;
    const { machine } = member.process;
    if (isFounder && this.voters.length === 0) this.voters.push({ machine, directoryId, nodeId });
    this.members.add(member);
    this.registered.set(nodeId, { directories: [directoryId], isAlive: true });
  }

  left(member: SimMember): void {
    this.members.delete(member);
    if (this.leader === member) this.leader = null;
    const { nodeId, directoryId } = member.membership;
    if (this.registered.has(nodeId)) this.registered.set(nodeId, { directories: [directoryId], isAlive: false });
  }

  /** Whether the cluster survives if the disk of this machine is lost. */
  canSpare(machine: SimMachine): boolean {
    const left = this.voters.filter((voter) => isIntact(voter) && voter.machine !== machine);
    return left.length > this.voters.length / 2;
  }

  /** Calls `told` when the records are committed, or with the reason why they are not. */
  append(by: SimMember, records: readonly MetadataRecord[], told: (rejection: string | null) => void): void {
    const { world, commitMsMax } = this.#nodes;
    const epoch = this.leader === by ? this.#epoch : -1;
    const attempt = (): void => {
      if (!by.process.isAlive) {
        // The next leader may find the records in its log.
        const isLost = this.#epoch !== epoch || world.random.chance(0.5);
        if (!isLost) this.#commit(records);
        return;
      }
      if (this.#epoch !== epoch) return told('This node leads no more');
      if (!this.#hasMajority(by)) return void world.schedule(100, attempt);
      this.#commit(records);
      by.apply(this.log.length);
      if (world.random.chance(this.#nodes.deathChance)) {
        this.#nodes.counts.leaderDeaths++;
        return by.process.machine.kill();
      }
      told(null);
    };
    world.schedule(world.random.fraction() * commitMsMax, attempt);
  }

  #commit(records: readonly MetadataRecord[]): void {
    if (records.length === 0) return;
    this.log.push(...records);
    const { image } = this;
    const problem = apply(image, records);
    if (problem !== null) this.#nodes.world.violate('I10 a record cannot be applied', problem);
    const ids = [...image.nodes.values()]
      .filter(({ state }) => state === MemberState.ACTIVE)
      .map(({ nodeId }) => nodeId);
    this.history.set(image.version, ids.toSorted((a, b) => a - b).join());
  }

  #tick(): void {
    const { world } = this.#nodes;
    world.schedule(TICK_MS, () => {
      this.#elect();
      this.#electOther();
      this.#replicate();
      this.#changeVoters();
      this.#tick();
    });
  }

  #elect(): void {
    const { world, leaderMoveChance } = this.#nodes;
    const moves = world.random.chance(leaderMoveChance);
    if (this.leader !== null && this.#hasMajority(this.leader) && !moves) return;
    const candidates = this.#runningVoters().filter((member) => this.#hasMajority(member));
    if (candidates.length === 0) return;
    this.leader = world.random.pick(candidates);
    this.#epoch++;
    const { leader } = this;
    world.note(() => `node ${leader.membership.nodeId} leads`);
    leader.apply(this.log.length);
    leader.lead(leader.membership.nodeId, true);
  }

  /** Each Raft group has a leader of its own, which may be slow or unreachable. */
  #electOther(): void {
    const { random } = this.#nodes.world;
    const ids = [...this.members].map(({ membership }) => membership.nodeId);
    if (ids.length > 0 && (!ids.includes(this.#otherLeaderId) || random.chance(0.02))) {
      this.#otherLeaderId = random.pick(ids);
    }
  }

  #replicate(): void {
    const { leader } = this;
    const { world, lan, lagMsMax } = this.#nodes;
    if (leader === null) return;
    for (const member of this.members) {
      if (member === leader || !lan.connects(leader.process.machine, member.process.machine)) continue;
      const end = this.log.length;
      world.schedule(world.random.fraction() * lagMsMax, () => {
        if (!member.process.isAlive || member === this.leader) return;
        member.apply(end);
        const { nodeId } = leader.membership;
        if (member.leadership.leaderId !== nodeId || member.leadership.isLeader) member.lead(nodeId, false);
      });
    }
  }

  /** Members that have caught up become voters, and take the places of those whose disks are lost. */
  #changeVoters(): void {
    const { leader } = this;
    if (leader === null || !this.#hasMajority(leader)) return;
    const { nodes } = this.image;
    const lost = this.voters.find(({ nodeId }) => nodes.get(nodeId)?.state === MemberState.LOST);
    if (lost === undefined && this.voters.length >= VOTERS_TARGET) return;
    const isVoter = ({ process }: SimMember): boolean => this.voters.some(({ machine }) => machine === process.machine);
    const next = [...this.members].find(
      (member) =>
        member.applied === this.log.length &&
        member.process.machine.settings.isController &&
        nodes.get(member.membership.nodeId)?.state === MemberState.ACTIVE &&
        (!isVoter(member) || member.process.machine === lost?.machine),
    );
    if (next === undefined) return;
    const { nodeId, directoryId } = next.membership;
    this.voters = this.voters.filter((voter) => voter !== lost);
    if (!this.voters.some((voter) => voter.nodeId === nodeId)) {
      this.voters.push({ machine: next.process.machine, directoryId, nodeId });
    }
  }

  #runningVoters(): SimMember[] {
    return [...this.members].filter(({ membership }) =>
      this.voters.some(
        ({ nodeId, directoryId }) => nodeId === membership.nodeId && directoryId === membership.directoryId,
      ),
    );
  }

  #hasMajority(leader: SimMember): boolean {
    const connected = this.#runningVoters().filter((voter) =>
      this.#nodes.lan.connects(leader.process.machine, voter.process.machine),
    );
    return connected.length > this.voters.length / 2;
  }
}

const isIntact = ({ machine, directoryId }: SimVoter): boolean => machine.directoryId === directoryId;
