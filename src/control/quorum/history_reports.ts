import type { Stalls } from '../../base/stalls.ts';
import type { Disagreement } from '../../consensus/other_history.ts';

const MESSAGES: Readonly<Record<Disagreement['kind'], string>> = {
  differs:
    'the leader has the same cluster id as this node, but another history, so this node does not follow it and keeps its ' +
    'files; controllers have lost their data, or controller.quorum.voters was changed; stop the nodes with the wrong ' +
    'history and see millrace quorum recover --help, or stop this node and see millrace quorum rejoin --help; but if a ' +
    'script has formatted this disk again with --initial-controllers, do not rejoin: mount the former disk, or replace the node',
  superseded:
    'The quorum was recovered from a log that lacks metadata of this node, so the two have different histories. This node ' +
    'keeps its files. To give up its metadata and keep its partitions, run millrace quorum rejoin. To keep its metadata, ' +
    'see --from in millrace quorum recover --help',
  ahead:
    'the leader is in an earlier epoch than this node, which follows it only after further elections; restart the ' +
    'leader; if this node has followed another cluster with the same id, see millrace quorum rejoin --help',
};

/** Tells the administrator why this node does not follow the leader of a quorum. */
export class HistoryReports {
  readonly #quorum: string;
  readonly #stalls: Stalls;
  readonly #superseded: (message: string) => void;

  /** @param superseded ends the node. As a broker it would go on leading partitions by metadata that no longer counts. */
  constructor(quorum: string, stalls: Stalls, superseded: (message: string) => void) {
    this.#quorum = quorum;
    this.#stalls = stalls;
    this.#superseded = superseded;
  }

  /** Call it after each step of consensus. */
  check(disagreement: Disagreement | null): void {
    const quorum = this.#quorum;
    if (disagreement === null) return this.#stalls.clear(`history ${quorum}`);
    const { kind, leaderId: leader, leaderEpoch: epoch, why } = disagreement;
    if (kind === 'superseded') this.#superseded(`${MESSAGES[kind]}. Node ${leader} leads ${quorum}, and ${why}.`);
    else this.#stalls.report(`history ${quorum}`, MESSAGES[kind], { quorum, leader, epoch, why });
  }
}
