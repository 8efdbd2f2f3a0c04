import { STALL_PATIENCE_MS, type Stalls } from '../../base/stalls.ts';
import type { QuorumMember } from '../quorum/quorum_member.ts';

/**
 * Shows a stall while this node reaches no leader of the metadata quorum. Other stalls come from the metadata, which stands
 * still then. The log has its own lines about it: from `LeaderReports`, or from the start that waits.
 */
export class MissingLeader {
  readonly #stalls: Stalls;
  /** When this node lost the leader. Null while it has one. */
  #sinceMs: number | null = null;

  constructor(stalls: Stalls) {
    this.#stalls = stalls;
  }

  tick(nowMs: number, member: QuorumMember): void {
    if (member.isLed || member.isKeptFromLeader) {
      if (this.#sinceMs !== null) this.#stalls.clear(NO_LEADER);
      this.#sinceMs = null;
      return;
    }
    this.#sinceMs ??= nowMs;
    if (nowMs - this.#sinceMs < STALL_PATIENCE_MS) return;
    const ids = member.missing.map(({ id }) => id);
    const refusing = ids.filter((id) => member.isRefusedBy(id));
    const silent = ids.filter((id) => !refusing.includes(id));
    const message = `${NO_LEADER}; ${refusing.length > 0 ? REPAIR_LINK : START_CONTROLLERS}`;
    const fields = { ...fieldOf('silentControllers', silent), ...fieldOf('refusingControllers', refusing) };
    this.#stalls.show(NO_LEADER, message, fields, { beganMs: this.#sinceMs });
  }
}

function fieldOf(name: string, ids: readonly number[]): Record<string, string> {
  // A bootstrap server whose id is unknown has a negative one.
  const known = ids.filter((id) => id >= 0).toSorted((one, other) => one - other);
  return known.length === 0 ? {} : { [name]: known.join(', ') };
}

const NO_LEADER =
  'the cluster has no leader that the node reaches, so nothing can be changed, no broker can start, and partitions wait ' +
  'if their leader or an in-sync replica is dead';
const START_CONTROLLERS =
  "start controllers until more than half of them run and have space on their disks. If they are lost for good, see 'millrace quorum recover --help'";
const REPAIR_LINK =
  'TLS, a login or a missing permission keeps the node from a controller, which may be well; see the logs of both. ' +
  'A stopped controller behind a proxy looks the same. Start those that do not run';
