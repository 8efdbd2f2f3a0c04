import { ErrorCode } from '../../../src/protocol/errors.ts';
import { SESSION_MS } from '../clients/sim_group_member.ts';
import type { Script } from '../transactions/script.ts';
import { Member, RETRIABLE, type Owned } from './member.ts';
import { nameOf, type Partition } from './partitions.ts';

export interface Beat {
  readonly memberEpoch: number;
  /** Whether it repeats all that has not changed. */
  readonly isFull: boolean;
  /** Null if they have not changed. */
  readonly owned: readonly Partition[] | null;
}

export interface Echo {
  readonly errorCode: number;
  readonly memberId: string | null;
  readonly memberEpoch: number;
  readonly assigned: readonly Partition[] | null;
}

/** The application takes new partitions. Meanwhile the client repeats its former report, and follows no other assignment. */
interface Callback {
  readonly endsMs: number;
  readonly reported: readonly Partition[];
}

/** A member that the broker assigns. Like Java's client it sends only what has changed, and everything after a failure. */
export abstract class HeartbeatMember extends Member {
  /** See `ClientFaults.clingChance`. */
  protected readonly mayCling: boolean = true;
  #assigned: readonly Partition[] = [];
  #callback: Callback | null = null;
  /** An assignment that has come during the callback. */
  #deferred: readonly Partition[] | null = null;
  #isFull = true;
  #mustReport = false;
  /** When it will have given up what is no longer assigned to it. */
  #revokedMs: number | null = null;
  /** Until then the group has no reason to expel it. */
  #safeUntilMs = 0;
  /** Commits that are held up on another connection, such as a producer's, until their partition has had another owner. */
  #late: { readonly partition: Owned; readonly epoch: number }[] = [];

  protected abstract send(beat: Beat): Script<Echo | null>;

  protected *poll(): Script {
    yield* this.work();
    yield* this.#commitLate();
    if (this.#revokedMs !== null && this.#revokedMs <= this.stage.world.nowMs) this.#revoke();
    const { stamp } = this;
    const sentMs = this.stage.world.nowMs;
    const isFull = this.#isFull;
    const hasExpression = this.instance.subscription.regex !== '';
    this.#endCallbackIfDue();
    const reported = this.#callback?.reported ?? [...this.owned.values()];
    const owned = isFull || this.#mustReport ? reported : null;
    const echo = yield* this.send({ memberEpoch: this.epoch, isFull, owned });
    if (this.#callback !== null && owned !== null) this.stage.count('report from before a gain');
    this.#isFull = echo?.errorCode !== ErrorCode.NONE;
    if (echo === null || RETRIABLE.includes(echo.errorCode)) return;
    const mayAwaitMatches =
      (this.#callback ?? this.#deferred) !== null && hasExpression && stamp !== this.instance.announced;
    if (echo.errorCode !== ErrorCode.NONE) return this.#recover(echo.errorCode, isFull || mayAwaitMatches);
    this.instance.announced = stamp;
    this.#follow(echo);
    // A revocation does not wait for a topic that the expression has ceased to match.
    const mayBeSlow = this.#mustReport && this.#revokedMs === null && this.instance.subscription.regex === '';
    if (mayBeSlow && this.random.chance(0.3)) {
      this.#callback = { endsMs: sentMs + 900, reported };
      this.#mustReport = false;
    }
    this.#safeUntilMs = this.#revokedMs === null && this.#callback === null ? sentMs + SESSION_MS : 0;
  }

  protected *leave(): Script {
    const comesBack = this.instance.instanceId !== null && this.random.chance(0.8);
    const echo = yield* this.send({ memberEpoch: comesBack ? -2 : -1, isFull: false, owned: null });
    if (echo?.errorCode === ErrorCode.NONE) this.stage.count(comesBack ? 'static member away' : 'member left');
  }

  #endCallbackIfDue(): void {
    const { world } = this.stage;
    const callback = this.#callback;
    if (callback === null || world.nowMs < callback.endsMs) return;
    this.#callback = null;
    this.#mustReport = true;
  }

  #follow({ memberId, memberEpoch, assigned: sent }: Echo): void {
    const { world, faults } = this.stage;
    if (memberEpoch < Math.max(1, this.epoch)) {
      world.violate('I8 the epoch of a member goes back', `${this.name}: ${this.epoch}, then ${memberEpoch}`);
    }
    this.memberId = memberId ?? this.memberId;
    this.epoch = memberEpoch;
    this.#deferred = sent ?? this.#deferred;
    if (this.#callback !== null) return;
    const assigned = this.#deferred;
    this.#deferred = null;
    this.#mustReport = assigned?.some((partition) => !this.owned.has(nameOf(partition))) ?? false;
    if (assigned === null) return;
    this.#assigned = assigned;
    this.take(assigned);
    if (this.owned.size === assigned.length) return;
    const clingChance = this.mayCling ? faults.clingChance : 0;
    this.#revokedMs ??= this.random.chance(clingChance) ? Infinity : world.nowMs + this.random.pick([0, 0, 600]);
  }

  #revoke(): void {
    for (const partition of this.keepOnly(this.#assigned)) this.#late.push({ partition, epoch: this.epoch });
    this.#revokedMs = null;
    this.#mustReport = true;
  }

  *#commitLate(): Script {
    if (this.#late.length === 0 || this.random.chance(0.8)) return;
    const regained = this.#late.find(({ partition }) => this.owned.has(nameOf(partition)));
    const { partition, epoch } = regained ?? this.random.pick(this.#late);
    // A commit in the member's present epoch is accepted for any partition.
    if (epoch === this.epoch || this.stage.ledger.turnOf(nameOf(partition)) === partition.turn) return;
    if ((yield* this.commit(partition, epoch)) === ErrorCode.STALE_MEMBER_EPOCH) this.stage.count('late commit fenced');
  }

  #recover(errorCode: number, mayBeFenced: boolean): void {
    const event = SETBACKS.get(errorCode);
    if (event === undefined) return this.unexpected(errorCode);
    this.stage.count(event);
    if (errorCode === ErrorCode.FENCED_INSTANCE_ID) return this.kill();
    const { world, ledger } = this.stage;
    const lacksMemory = errorCode === ErrorCode.GROUP_MAX_SIZE_REACHED;
    // A classic member can take the place of a static one at any time.
    const isSafe =
      world.nowMs < this.#safeUntilMs && this.instance.instanceId === null && !ledger.removed.has(this.memberId);
    if (errorCode === ErrorCode.FENCED_MEMBER_EPOCH ? !mayBeFenced : isSafe && !lacksMemory) {
      world.violate('I17 a member is expelled although it has done its part', `${this.name}: ${event}`);
    }
    this.#safeUntilMs = 0;
    this.keepOnly([]);
    this.epoch = 0;
    this.#revokedMs = null;
    this.#callback = this.#deferred = null;
    this.#late = [];
  }
}

/** Errors after which a member has lost its partitions. */
const SETBACKS = new Map<number, string>([
  [ErrorCode.UNKNOWN_MEMBER_ID, 'member expelled'],
  [ErrorCode.FENCED_MEMBER_EPOCH, 'epoch fenced'],
  [ErrorCode.FENCED_INSTANCE_ID, 'instance fenced'],
  [ErrorCode.UNRELEASED_INSTANCE_ID, 'instance id in use'],
  [ErrorCode.GROUP_MAX_SIZE_REACHED, 'group full'],
  [ErrorCode.GROUP_ID_NOT_FOUND, 'group of another type'],
]);
