import type { Uuid } from '../../src/base/uuid.ts';
import type { Follower } from '../../src/partition/follower.ts';
import type { IsrProposal, IsrProposer, ReplicationHost } from '../../src/partition/replication_host.ts';

/** Replaces the node around a leader: a clock that stands still, the registered brokers and the controller. */
export class FakeReplication implements ReplicationHost {
  readonly lagMsMax = 10_000;
  now = 1_000_000;
  /** Broker epochs of the brokers that may join an ISR. */
  readonly eligible = new Map<number, number>();
  readonly offlineDirectories = new Set<Uuid | null>();
  readonly proposals: IsrProposal[] = [];
  readonly published = new Map<number, Follower>();
  /** Leaders that want a call when time has passed. */
  readonly toCall: IsrProposer[] = [];

  nowMs(): number {
    return this.now;
  }

  isEligible(nodeId: number, brokerEpoch: number, directory: Uuid | null): boolean {
    if (this.offlineDirectories.has(directory)) return false;
    const epoch = this.eligible.get(nodeId);
    return epoch !== undefined && (brokerEpoch < 0 || brokerEpoch === epoch);
  }

  refuseRetryIfStale(): boolean {
    return false;
  }

  forgetFollowers(): void {
    this.published.clear();
  }

  publishFollower(_slot: number, index: number, follower: Follower | null): void {
    if (follower === null) this.published.delete(index);
    else this.published.set(index, Object.assign(Object.create(null), follower) as Follower);
  }

  proposeIsr(_leader: IsrProposer, proposal: IsrProposal): void {
    this.proposals.push(proposal);
  }

  callLater(leader: IsrProposer): void {
    this.toCall.push(leader);
  }

  /** Lets time pass, and calls the leaders that wait for it. */
  pass(ms: number): void {
    this.now += ms;
    for (const leader of this.toCall.splice(0)) leader.timePassed();
  }
}

/** For leaders without followers. They never ask for anything. */
export const withoutFollowers: ReplicationHost = new FakeReplication();
