/** Consumers of both protocols that read the four partitions of one topic. The test sends each of their requests. */
import { deepEqual, equal } from 'node:assert/strict';
import { ByteReader, ByteWriter } from '../../../../src/base/bytes.ts';
import type { GroupConfig } from '../../../../src/config/node_config.ts';
import { codecOf } from '../../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../../src/protocol/errors.ts';
import {
  consumerGroupHeartbeatRequest,
  consumerGroupHeartbeatResponse,
} from '../../../../src/protocol/schema/68_consumer_group_heartbeat.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '../../../../src/protocol/schema/consumer_protocol.ts';
import type { Encodable, Fields, Message } from '../../../../src/protocol/schema_language.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';
import { GROUP, GroupMachine, TOPIC } from '../../machine.ts';

export const ALL = [0, 1, 2, 3];

/** A cooperative consumer of the classic protocol. */
export class Classic {
  groups: GroupMachine;
  id = '';
  generation = -1;
  owned: readonly number[] = [];
  strategies = ['range'];
  /** The strategies under which it lists no partitions. */
  eager: string[] = [];
  protocol = 'range';
  readonly #instanceId: string | null;

  constructor(groups: GroupMachine, instanceId: string | null = null) {
    this.groups = groups;
    this.#instanceId = instanceId;
  }

  join(version = 9): ReturnType<GroupMachine['join']> {
    const protocols = this.strategies.map((name) => ({
      name,
      metadata: owning(this.eager.includes(name) ? [] : this.owned),
    }));
    const asked = this.groups.join({ memberId: this.id, groupInstanceId: this.#instanceId, protocols }, version);
    const { answer } = asked;
    if (answer === null) return asked;
    this.id = answer.memberId;
    if (answer.errorCode === ErrorCode.NONE) {
      [this.generation, this.protocol] = [answer.generationId, answer.protocolName!];
    }
    return answer.errorCode === ErrorCode.MEMBER_ID_REQUIRED ? this.join(version) : asked;
  }

  /** As the leader, it gives itself `assignment`. */
  sync(assignment = assignmentOf(ALL)) {
    const { id: memberId, generation: generationId, protocol: protocolName } = this;
    const asked = this.groups.sync({ memberId, generationId, protocolName, assignments: [{ memberId, assignment }] });
    if (asked.answer?.errorCode === ErrorCode.NONE) this.owned = partitionsIn(asked.answer.assignment);
    return asked;
  }

  heartbeat(): number {
    return this.groups.heartbeat(this.id, this.generation, this.#instanceId);
  }

  poll(): void {
    if (this.heartbeat() === ErrorCode.NONE) return;
    deepEqual([this.join().answer!.errorCode, this.sync().answer!.errorCode], [0, 0]);
  }
}

/** A consumer with `group.protocol=consumer`. */
export class Modern {
  groups: GroupMachine;
  readonly id = 'modern';
  epoch = 0;
  owned: readonly number[] = [];
  readonly #instanceId: string | null;

  constructor(groups: GroupMachine, instanceId: string | null = null) {
    this.groups = groups;
    this.#instanceId = instanceId;
  }

  heartbeat(memberEpoch = this.epoch) {
    const asked = this.groups.ask(consumerGroupHeartbeatRequest, consumerGroupHeartbeatResponse, 1, {
      groupId: GROUP,
      memberId: this.id,
      memberEpoch,
      instanceId: this.#instanceId,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: [TOPIC],
      topicPartitions:
        memberEpoch === 0 ? [] : [{ topicId: this.groups.topics.get(TOPIC)!.id, partitions: this.owned }],
    });
    if (asked.answer?.errorCode !== ErrorCode.NONE) return asked;
    this.epoch = asked.answer.memberEpoch;
    this.owned = asked.answer.assignment?.topicPartitions.flatMap(({ partitions }) => partitions) ?? this.owned;
    return asked;
  }

  poll(): void {
    equal(this.heartbeat().answer!.errorCode, ErrorCode.NONE);
  }
}

/** Lets the members poll in turns. No partition may have two owners meanwhile, and all must have equally many in the end. */
export function settle(...members: readonly (Classic | Modern)[]): void {
  for (let round = 0; round < 5; round++) {
    for (const member of members) {
      member.poll();
      const all = members.flatMap(({ owned }) => owned);
      equal(new Set(all).size, all.length, 'a partition has one owner');
    }
  }
  const { partitionCount } = members[0]!.groups.topics.get(TOPIC)!;
  const counts = members.map(({ owned }) => owned.length).sort((one, other) => one - other);
  deepEqual(
    counts,
    members.map((_, at) => Math.floor((partitionCount + at) / members.length)),
  );
}

/** Returns a stable classic group of one member, and a consumer that has not joined yet. */
export function classicGroup(config: Partial<GroupConfig> = {}, instanceId: string | null = null) {
  const groups = new GroupMachine(config);
  const classic = new Classic(groups, instanceId);
  classic.poll();
  return { groups, classic, modern: new Modern(groups, instanceId) };
}

/** Returns a stable consumer group with one member of each protocol. */
export function mixedGroup(config: Partial<GroupConfig> = {}) {
  const parts = classicGroup(config);
  settle(parts.modern, parts.classic);
  return parts;
}

export function typeOf(groups: GroupMachine): string | undefined {
  return ['classic', 'consumer', 'streams'].find((type) => groups.list({ typesFilter: [type] }).includes(GROUP));
}

export function configure({ cluster }: GroupMachine, settings: Partial<GroupMachine['cluster']['consumer']>): void {
  cluster.consumer = { ...cluster.consumer, ...settings };
}

/** Rejects the appends that wait, and lets later ones succeed. */
export function rejectAppends(groups: GroupMachine): void {
  groups.log.refuseNext(ErrorCode.NOT_ENOUGH_REPLICAS);
  groups.holdsAppends = false;
}

export function warnings({ lines }: GroupMachine): string {
  return lines.flatMap(({ level, message }) => (level === 'info' ? [] : message)).join('\n');
}

export function owning(partitions: readonly number[], version = 3): Uint8Array {
  return encoded(consumerProtocolSubscription, version, {
    topics: [TOPIC],
    ownedPartitions: [{ topic: TOPIC, partitions }],
  });
}

export function assignmentOf(partitions: readonly number[], userData: Uint8Array | null = null): Uint8Array {
  return encoded(consumerProtocolAssignment, 3, { assignedPartitions: [{ topic: TOPIC, partitions }], userData });
}

function encoded<F extends Fields>(message: Message<F>, version: number, value: Encodable<Message<F>>): Uint8Array {
  const writer = new ByteWriter((text) => simKernels.encodeText(text));
  writer.int16(version);
  codecOf(message).encode(writer, Math.min(version, 3), value);
  return writer.copyWritten();
}

function partitionsIn(assignment: Uint8Array): number[] {
  const reader = new ByteReader((from, start, end) => simKernels.decodeText(from, start, end)).resetTo(assignment);
  const { assignedPartitions } = codecOf(consumerProtocolAssignment).decode(reader, reader.int16())!;
  return assignedPartitions.flatMap(({ partitions }) => partitions);
}
