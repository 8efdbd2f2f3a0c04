import { shortened } from '../../base/visible_text.ts';
import type { Log, LogFields } from '../../port/log.ts';

/** Why a group rebalances, and which member caused it. */
export interface Rebalance {
  readonly reason: string;
  /** What the client said about it (KIP-800). Every client words it differently, often with ids or versions in it. */
  readonly clientReason?: string | null;
  /** Empty if no member has caused it. */
  readonly member: string;
  /** Set where the broker assigns, because only the id of a classic member begins with it. */
  readonly clientId?: string;
  readonly clientHost: string;
  readonly beganMs: number;
}

export type Cause = Omit<Rebalance, 'beganMs'>;

export function causeWithoutMember(reason: string): Cause {
  return { reason, member: '', clientHost: '' };
}

/** Returns a rebalance that takes little memory, whatever the client has sent. */
export function rebalanceOf(cause: Cause, beganMs: number): Rebalance {
  return {
    ...cause,
    clientReason: shortened(cause.clientReason ?? ''),
    member: shortened(cause.member),
    clientId: shortened(cause.clientId ?? ''),
    beganMs,
  };
}

/** A member that has not joined the rebalance of its group. */
export interface MissingMember {
  readonly id: string;
  readonly clientHost: string;
}

/**
 * Logs what operators need to know when consumers stop reading: which group rebalanced, why, because of which member,
 * and for how long. If a group rebalances again and again, one warning names the most frequent cause.
 */
export class RebalanceHistory {
  readonly #log: Log;
  /** Recent rebalances of each group, oldest first. The group that rebalanced last is the last entry. */
  readonly #recent = new Map<string, Rebalance[]>();

  constructor(log: Log) {
    this.#log = log;
  }

  /** @param interrupts whether members stop reading for a rebalance. Those of a share group do not, so it gets no warning. */
  completed(
    group: string,
    generation: number,
    members: number,
    rebalance: Rebalance,
    nowMs: number,
    interrupts = true,
  ): void {
    this.#log.info(members === 0 ? 'a group has no members any more' : 'a group was rebalanced', {
      group,
      reason: fullReason(rebalance),
      ...memberBehind(rebalance),
      generation,
      members,
      tookMs: Math.round(nowMs - rebalance.beganMs),
    });
    if (interrupts) this.#remember(group, rebalance, nowMs);
  }

  /** The group cannot go on before these members have joined again, or are removed after `leftMs`. */
  delayed(group: string, missing: readonly MissingMember[], leftMs: number): void {
    this.#log.warn('a rebalance waits for members that are busy or gone', {
      group,
      ...namesOf(missing),
      removedInSeconds: Math.round(leftMs / 1000),
    });
  }

  /** The rebalance went on without these members. */
  leftBehind(group: string, missing: readonly MissingMember[]): void {
    this.#log.warn(
      'members were removed because they held up a rebalance for too long: raise max.poll.interval.ms if they were busy',
      { group, ...namesOf(missing) },
    );
  }

  /** The line of a rebalance names only its first cause, and comes only when the rebalance ends. */
  expired(group: string, silent: readonly MissingMember[]): void {
    this.#log.info('members were removed because they sent no heartbeat within their session timeout', {
      group,
      ...namesOf(silent),
    });
  }

  forget(group: string): void {
    this.#recent.delete(group);
  }

  #remember(group: string, rebalance: Rebalance, nowMs: number): void {
    const recent = (this.#recent.get(group) ?? []).filter(({ beganMs }) => nowMs - beganMs < WINDOW_MS);
    recent.push(rebalance);
    this.#recent.delete(group);
    if (recent.length < TOO_MANY) {
      if (this.#recent.size === GROUPS_MAX) this.#recent.delete(this.#recent.keys().next().value!);
      this.#recent.set(group, recent);
      return;
    }
    const byCause = Map.groupBy(recent, ({ clientHost, reason }) => `${clientHost}: ${reason}`);
    const most = [...byCause.values()].reduce((longest, next) => (next.length > longest.length ? next : longest));
    const last = most.at(-1)!;
    this.#log.warn('a group keeps rebalancing, which interrupts the reading of its members', {
      group,
      rebalances: recent.length,
      withinMinutes: WINDOW_MS / 60_000,
      mostOften: fullReason(last),
      times: most.length,
      ...memberBehind(last),
    });
  }
}

/** Adds the reason that the client sent. */
function fullReason({ reason, clientReason = null }: Rebalance): string {
  return clientReason === null || clientReason === '' ? reason : `${reason}: ${clientReason}`;
}

function memberBehind({ member, clientId, clientHost }: Rebalance): LogFields {
  return member === '' ? {} : { member, ...(clientId && { client: clientId }), host: clientHost };
}

function namesOf(missing: readonly MissingMember[]): LogFields {
  const named = missing.slice(0, NAMED_MAX).map(({ id, clientHost }) => `${shortened(id)} from ${clientHost}`);
  return { members: missing.length, names: named.join(', ') };
}

/** Groups whose rebalances are remembered. */
const GROUPS_MAX = 128;
/** Members whose names fit into one line. */
const NAMED_MAX = 5;
const WINDOW_MS = 600_000;
/** Number of rebalances within the window that causes the warning. A rolling restart of a few members causes fewer. */
const TOO_MANY = 12;
