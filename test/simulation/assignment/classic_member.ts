import { ErrorCode } from '../../../src/protocol/errors.ts';
import type { JoinGroupResponse } from '../../../src/protocol/schema/11_join_group.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../src/protocol/schema/consumer_protocol.ts';
import { HEARTBEAT, JOIN, LEAVE, REBALANCE_MS, SESSION_MS, SYNC } from '../clients/sim_group_member.ts';
import type { Script } from '../transactions/script.ts';
import { embed, extract, partitionsIn } from './embedded.ts';
import { Member, RETRIABLE } from './member.ts';
import { byTopic, partitionsOf, type Partition } from './partitions.ts';
import { GROUP_ID } from './stage.ts';

/** A consumer with `group.protocol=classic`. It never learns whether its group is a classic one. */
export class ClassicMember extends Member {
  readonly protocol = 'classic';
  /** Whether it keeps its partitions while it joins (KIP-429). */
  readonly #isCooperative = this.random.chance(0.5);
  readonly #embeddedVersion = this.random.between(this.#isCooperative ? 1 : 0, 3);
  readonly #joinApi = { ...JOIN, apiVersion: this.random.between(this.instance.instanceId === null ? 3 : 5, 9) };
  #mustJoin = true;

  protected *poll(): Script {
    if (this.#mustJoin || this.instance.announced !== this.stamp) return yield* this.#join();
    yield* this.work();
    this.#isGood(yield* this.ask(HEARTBEAT, { ...this.#who, generationId: this.epoch }));
  }

  protected *leave(): Script {
    if (this.instance.instanceId !== null && this.random.chance(0.8)) return;
    yield* this.ask(LEAVE, { groupId: GROUP_ID, members: [this.#who] });
  }

  get #who() {
    return { groupId: GROUP_ID, memberId: this.memberId, groupInstanceId: this.instance.instanceId };
  }

  *#join(): Script {
    const { stamp, instance } = this;
    // The return of a static member begins no rebalance, whatever has changed.
    if (instance.announced !== stamp) instance.announced = '';
    const announced = this.memberId === '' && instance.instanceId !== null ? instance.announced : stamp;
    this.#mustJoin = true;
    const request = {
      ...this.#who,
      sessionTimeoutMs: SESSION_MS,
      rebalanceTimeoutMs: REBALANCE_MS,
      protocolType: 'consumer',
      protocols: [{ name: 'in turn', metadata: this.#prepare(announced) }],
    };
    // Nor does a classic group begin the second round of a cooperative rebalance, so a successor must ask for that.
    if (this.owned.size > 0) instance.announced = '';
    const joined = yield* this.ask(this.#joinApi, request, REBALANCE_MS + 500);
    if (joined?.errorCode === ErrorCode.MEMBER_ID_REQUIRED) return void (this.memberId = joined.memberId);
    if (!this.#isGood(joined)) return;
    this.memberId = joined.memberId;
    this.epoch = joined.generationId;
    const assignments = joined.leader === this.memberId && !joined.skipAssignment ? this.#assign(joined) : [];
    const synced = yield* this.ask(SYNC, { ...this.#who, generationId: this.epoch, assignments }, REBALANCE_MS);
    // After a change of the metadata, a name in the assignment may stand for a deleted topic.
    if (!this.#isGood(synced) || stamp !== this.stamp) return;
    const assigned = partitionsIn(synced.assignment, this.stage.host);
    this.#mustJoin = this.keepOnly(assigned).length > 0;
    if (!this.#mustJoin) instance.announced = announced;
    this.take(assigned);
  }

  /** Gives up what it must before it joins, and returns its subscription. New user data makes a classic group rebalance. */
  #prepare(userData: string): Uint8Array {
    this.keepOnly(this.#isCooperative ? this.wanted() : []);
    return embed(consumerProtocolSubscription, this.#embeddedVersion, {
      topics: this.subscribedNames(),
      userData: Buffer.from(userData),
      ownedPartitions: byTopic(this.owned.values().map((one) => ({ ...one, topic: this.topicOf(one)!.name }))),
      generationId: this.epoch || -1,
    });
  }

  /** Deals out the partitions. One that another member still has gets its new owner in the next generation. */
  #assign(joined: JoinGroupResponse): { memberId: string; assignment: Uint8Array }[] {
    const members = joined.members
      .toSorted((one, other) => (one.memberId < other.memberId ? -1 : 1))
      .map(({ memberId, metadata }) => ({
        memberId,
        ...extract(consumerProtocolSubscription, metadata),
        gets: [] as Partition[],
      }));
    for (const { name, partitionCount } of this.stage.host.topics.values()) {
      const readers = members.filter(({ topics }) => topics.includes(name));
      for (const partition of partitionsOf(name, partitionCount)) {
        const reader = readers[partition.index % readers.length];
        const owners = members.filter(({ ownedPartitions }) =>
          ownedPartitions.some(({ topic, partitions }) => topic === name && partitions.includes(partition.index)),
        );
        if (owners.every((owner) => owner === reader)) reader?.gets.push(partition);
      }
    }
    return members.map(({ memberId, gets }) => ({
      memberId,
      assignment: embed(consumerProtocolAssignment, this.#embeddedVersion, { assignedPartitions: byTopic(gets) }),
    }));
  }

  /** Does what clients do after an error. */
  #isGood<Response extends { readonly errorCode: number }>(response: Response | null): response is Response {
    if (response === null || RETRIABLE.includes(response.errorCode)) return false;
    const { errorCode } = response;
    if (errorCode === ErrorCode.NONE) return true;
    this.#mustJoin = true;
    if (errorCode === ErrorCode.REBALANCE_IN_PROGRESS) return false;
    this.keepOnly([]);
    this.epoch = 0;
    if (errorCode === ErrorCode.FENCED_INSTANCE_ID) this.kill();
    else if (OUTSIDE.includes(errorCode)) this.memberId = '';
    else if (errorCode !== ErrorCode.ILLEGAL_GENERATION) this.unexpected(errorCode);
    return false;
  }
}

const OUTSIDE: readonly number[] = [
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.GROUP_MAX_SIZE_REACHED,
  ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
];
