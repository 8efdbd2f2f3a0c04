import type { Timeline } from '../timeline.ts';
import type { AssignedType } from './assigned/record_kind.ts';
import { ConsumerGroup } from './consumer/consumer_group.ts';
import { ShareGroup } from './share/share_group.ts';
import { StreamsGroup } from './streams/streams_group.ts';
import { ClassicGroup } from './classic/classic_group.ts';
import type { GroupAccount } from './group_budget.ts';

export type Group = ClassicGroup | ConsumerGroup | ShareGroup | StreamsGroup;

/** The groups of one coordinator. */
export class GroupRegistry {
  readonly #timeline: Timeline;
  readonly #account: GroupAccount;
  readonly #displace: (group: ClassicGroup) => void;
  readonly #groups = new Map<string, Group>();
  /** Groups that were removed by a record which is not committed yet. They may come back. */
  readonly #leaving = new Map<string, Group>();

  /** @param displace stops a classic group that must give its id back, and answers its members */
  constructor(timeline: Timeline, account: GroupAccount, displace: (group: ClassicGroup) => void) {
    this.#displace = displace;
    this.#timeline = timeline;
    this.#account = account;
  }

  get(id: string): Group | undefined {
    return this.#groups.get(id);
  }

  classic(id: string): ClassicGroup | undefined {
    const group = this.#groups.get(id);
    return group?.type === 'classic' ? group : undefined;
  }

  /** Whether this very group is there, and no other that has taken its id. */
  has(group: { readonly id: string }): boolean {
    return this.#groups.get(group.id) === group;
  }

  all(): IterableIterator<Group> {
    return this.#groups.values();
  }

  /** Like `get`, but a group stays until its removal is committed. For responses that say whether a group exists. */
  shown(id: string): Group | undefined {
    return this.#groups.get(id) ?? this.#leaving.get(id);
  }

  *allShown(): Iterable<Group> {
    yield* this.#groups.values();
    for (const group of this.#leaving.values()) if (!this.#groups.has(group.id)) yield group;
  }

  /** Makes sure that offsets have a group. */
  ensure(id: string, wallMs: number): void {
    if (!this.#groups.has(id)) this.createClassic(id, wallMs);
  }

  /** The id must be free. */
  createClassic(id: string, wallMs: number): ClassicGroup {
    return this.addClassic(new ClassicGroup(id, wallMs, this.#account));
  }

  /** The id must be free. */
  addClassic(group: ClassicGroup): ClassicGroup {
    this.#groups.set(group.id, group);
    return group;
  }

  /** Creates a group under a free id, during the replay of its first record. It goes if the log rejects that record. */
  createAssigned(id: string, type: AssignedType): ConsumerGroup | ShareGroup | StreamsGroup {
    const group = new CLASSES[type](id, this.#timeline, this.#account);
    this.#groups.set(id, group);
    const revert = (): void => {
      this.#groups.delete(id);
      group.release();
    };
    this.#timeline.add({ commit() {}, revert });
    return group;
  }

  /** Removes a group with its members, during a replay. It comes back if the log rejects the record. */
  remove(group: Group): void {
    this.#groups.delete(group.id);
    this.#leaving.set(group.id, group);
    this.#timeline.add({ commit: () => this.#release(group), revert: () => this.#restore(group) });
  }

  #release(group: Group): void {
    if (this.#leaving.get(group.id) === group) this.#leaving.delete(group.id);
    group.release();
  }

  #restore(group: Group): void {
    // A client may have created a classic group of this id, which needs no record. It must go, or it would repeat generations.
    const created = this.#groups.get(group.id);
    if (created?.type === 'classic') this.#displace(created);
    created?.release();
    if (this.#leaving.get(group.id) === group) this.#leaving.delete(group.id);
    this.#groups.set(group.id, group);
  }
}

const CLASSES = { consumer: ConsumerGroup, share: ShareGroup, streams: StreamsGroup } as const;
