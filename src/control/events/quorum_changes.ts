import type { Leadership } from '../../consensus/consensus.ts';
import type { Change } from './event_messages.ts';

/** The replica of a quorum on this node. */
export interface SeenQuorum {
  readonly leadership: Pick<Leadership, 'leaderId' | 'epoch'>;
  readonly committedVoters: readonly { readonly id: number }[] | null;
  readonly consensus: { readonly unreachable: readonly { readonly id: number }[] };
}

/** Finds the changes of the leader, the epoch and the voters of one quorum. */
export class QuorumChanges {
  readonly #subject: { readonly quorum: string };
  readonly #quorum: SeenQuorum;
  #epoch: number;
  #leaderId = -1;
  #voters: SeenQuorum['committedVoters'] = null;
  /** Why the last leader does not lead any more. */
  #whyElected = 'this node has started, and has found or elected a leader';

  constructor(name: string, quorum: SeenQuorum) {
    this.#subject = { quorum: name };
    this.#quorum = quorum;
    this.#epoch = quorum.leadership.epoch;
  }

  /** @param isStopping whether the metadata or this node itself says that a node stops */
  look(add: (change: Change) => void, isStopping: (nodeId: number) => boolean): void {
    const { leadership, committedVoters, consensus } = this.#quorum;
    const { leaderId, epoch } = leadership;
    const subject = this.#subject;
    const former = this.#leaderId;
    if (former >= 0 && (leaderId !== former || epoch !== this.#epoch)) {
      const isSilent = consensus.unreachable.some(({ id }) => id === former);
      const why = isStopping(former)
        ? 'is stopping'
        : isSilent
          ? 'does not respond'
          : 'has resigned or lost its majority';
      this.#whyElected = `the leader, node ${former}, ${why}`;
    }
    const cause = this.#whyElected;
    if (epoch !== this.#epoch) add({ kind: 'epoch', subject, from: this.#epoch, to: epoch, cause });
    if (leaderId !== former) {
      add({
        kind: 'leader',
        subject,
        from: former < 0 ? null : former,
        to: leaderId < 0 ? null : leaderId,
        epoch,
        cause,
      });
    }
    this.#epoch = epoch;
    this.#leaderId = leaderId;
    if (committedVoters === null || committedVoters === this.#voters) return;
    const [from, to] = [idsOf(this.#voters ?? committedVoters), idsOf(committedVoters)];
    this.#voters = committedVoters;
    const causes = [
      ...to.filter((id) => !from.includes(id)).map((id) => `the leader has made node ${id} a voter`),
      ...from.filter((id) => !to.includes(id)).map((id) => `the leader has taken the vote of node ${id}`),
    ];
    if (causes.length > 0) add({ kind: 'member', subject, from, to, cause: causes.join('; ') });
  }
}

const idsOf = (voters: readonly { readonly id: number }[]): number[] =>
  voters.map(({ id }) => id).toSorted((one, other) => one - other);
