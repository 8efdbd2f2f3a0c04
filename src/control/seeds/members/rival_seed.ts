import type { Stalls } from '../../../base/stalls.ts';
import { visibleText } from '../../../base/visible_text.ts';
import { addressText, isSameAddress, type Address } from '../../../config/address.ts';
import { ProbeState, type ProbeResponse } from '../../../protocol/schema/millrace/20000_probe.ts';
import type { MembershipView } from './membership_group.ts';

type Group = Pick<MembershipView, 'leadership' | 'image'>;
type SeedState = Pick<ProbeResponse, 'state' | 'clusterId' | 'nodeId' | 'leader'>;

/**
 * Reports a stall on the leader while the first seed runs in another cluster. Both clusters accept records and look healthy,
 * so nothing else would show that clients are split between them.
 */
export class RivalSeed {
  readonly #seed: Address;
  readonly #clusterId: string;
  readonly #group: Group;
  readonly #stalls: Pick<Stalls, 'report' | 'clear'>;
  #lastSaid: SeedState | null = null;

  constructor(seed: Address, clusterId: string, group: Group, stalls: Pick<Stalls, 'report' | 'clear'>) {
    this.#seed = seed;
    this.#clusterId = clusterId;
    this.#group = group;
    this.#stalls = stalls;
  }

  /** Whether the seed may have the id of another machine. The fetches of that member then say nothing about the seed. */
  get isIdInDoubt(): boolean {
    if (this.#lastSaid === null) return false;
    const { nodeId, leader } = this.#lastSaid;
    return !this.#isAt(nodeId, this.#seed) && !this.#isAt(this.#group.leadership.leaderId, leader);
  }

  /** @param said the seed's last response, or null if it does not answer or is not being asked */
  check(said: SeedState | null): void {
    this.#lastSaid = said ?? this.#lastSaid;
    if (said === null || !this.#isRival(said)) return this.#stalls.clear(RIVAL);
    this.#stalls.report(RIVAL, RIVAL, { seed: addressText(this.#seed), itsCluster: visibleText(said.clusterId ?? '') });
  }

  #isRival({ state, clusterId, nodeId, leader }: SeedState): boolean {
    const { leadership, image } = this.#group;
    if (!leadership.isLeader || state !== ProbeState.MEMBER) return false;
    if (clusterId !== this.#clusterId) return true;
    if (leader === null) return false;
    const member = [...image.nodes.values()].find(({ address }) => isSameAddress(address, leader));
    if (member === undefined) return true;
    // A seed that is cut off may name a former leader. But if it has led itself, it resigns within seconds.
    const namesItself = isSameAddress(leader, this.#seed) || this.#isAt(nodeId, leader);
    return member.nodeId !== leadership.leaderId && namesItself;
  }

  #isAt(nodeId: number, address: Address | null): boolean {
    const member = this.#group.image.nodes.get(nodeId);
    return member !== undefined && address !== null && isSameAddress(member.address, address);
  }
}

const RIVAL =
  'the first seed runs in another cluster, so its clients see other records. Keep the data of both, and follow ' +
  "'Two clusters' in docs/joining.md";
