import { ByteReader, ByteWriter } from '../../../base/bytes.ts';
import type { Kernels } from '../../../port/kernels.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { MEMBER_TOPICS_MAX } from '../../../protocol/member_topics.ts';
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  type ConsumerProtocolAssignment,
} from '../../../protocol/schema/consumer_protocol.ts';
import type { Decoded, Fields, Message } from '../../../protocol/schema_language.ts';
import { NO_PARTITIONS, type Partitions } from '../assigned/assignment.ts';
import { partitionsFrom } from '../assigned/stored_partitions.ts';
import type { MemberFacts } from '../classic/classic_member.ts';
import type { ConsumerMember } from '../consumer/consumer_records.ts';
import { fitsInRecord } from '../../record_text.ts';
import type { TopicNames } from '../topic_names.ts';

/** A classic member in the terms of a consumer group. */
export interface TranslatedMember {
  readonly member: ConsumerMember;
  /** What it still had when it joined. Only cooperative members keep partitions during a join (KIP-429). */
  readonly owned: Partitions;
}

/** Reads and writes the bytes that classic consumers exchange. These name topics, where a consumer group has their ids. */
export class EmbeddedProtocol {
  readonly #kernels: Kernels;
  readonly #topics: TopicNames;

  constructor(kernels: Kernels, topics: TopicNames) {
    this.#kernels = kernels;
    this.#topics = topics;
  }

  /** Returns null if `metadata` is no subscription that a consumer group can have. */
  readMember(facts: Omit<MemberFacts, 'id' | 'assignment'>, metadata: Uint8Array): TranslatedMember | null {
    const subscription = this.#decode(consumerProtocolSubscription, metadata);
    if (subscription === null) return null;
    const { topics, rackId, ownedPartitions } = subscription;
    if (topics.length > MEMBER_TOPICS_MAX || !fitsInRecord(rackId) || !topics.every(fitsInRecord)) return null;
    const { instanceId, clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols } = facts;
    const member: ConsumerMember = {
      instanceId,
      rackId: rackId === '' ? null : rackId,
      clientId,
      clientHost,
      subscribedTopicNames: [...new Set(topics)].sort(),
      subscribedTopicRegex: '',
      rebalanceTimeoutMs: rebalanceTimeoutMs < 0 ? sessionTimeoutMs : rebalanceTimeoutMs,
      serverAssignor: null,
      classicMemberMetadata: { sessionTimeoutMs, supportedProtocols: [...protocols] },
    };
    const owned = this.#byTopicId(ownedPartitions);
    return {
      member,
      owned: owned.size > 0 ? owned : this.#findOwned(protocols.filter((one) => one.metadata !== metadata)),
    };
  }

  /** Returns null if the bytes are no assignment. A member that has not got one yet has no bytes. */
  readAssignment(bytes: Uint8Array): { readonly partitions: Partitions; readonly hasUserData: boolean } | null {
    if (bytes.length === 0) return { partitions: NO_PARTITIONS, hasUserData: false };
    const assignment = this.#decode(consumerProtocolAssignment, bytes);
    if (assignment === null) return null;
    const { assignedPartitions, userData } = assignment;
    return { partitions: this.#byTopicId(assignedPartitions), hasUserData: userData !== null && userData.length > 0 };
  }

  /** Encodes an assignment in the version of the member's own `metadata`, without topics that were deleted. */
  writeAssignment(assignment: Partitions, metadata: Uint8Array): Uint8Array {
    const version = Math.max(0, Math.min(this.#readerOf(metadata).int16(), consumerProtocolAssignment.maxVersion));
    const assignedPartitions = [...assignment].flatMap(([id, partitions]) => {
      const topic = this.#topics.byId(id)?.name;
      return topic === undefined ? [] : [{ topic, partitions }];
    });
    const writer = new ByteWriter((text) => this.#kernels.encodeText(text), 256);
    writer.int16(version);
    codecOf(consumerProtocolAssignment).encode(writer, version, { assignedPartitions, userData: null });
    return writer.copyWritten();
  }

  /** Returns the owned partitions of the first protocol that lists any. franz-go lists them only under a cooperative one. */
  #findOwned(protocols: MemberFacts['protocols']): Partitions {
    for (const { metadata } of protocols) {
      const owned = this.#byTopicId(this.#decode(consumerProtocolSubscription, metadata)?.ownedPartitions ?? []);
      if (owned.size > 0) return owned;
    }
    return NO_PARTITIONS;
  }

  /** A later version begins with the fields of the earlier ones. */
  #decode<F extends Fields>(message: Message<F>, bytes: Uint8Array): Decoded<Message<F>> | null {
    const reader = this.#readerOf(bytes);
    const version = reader.int16();
    return version < 0 ? null : codecOf(message).decode(reader, Math.min(version, message.maxVersion));
  }

  #readerOf(bytes: Uint8Array): ByteReader {
    return new ByteReader((from, start, end) => this.#kernels.decodeText(from, start, end)).resetTo(bytes);
  }

  /** Leaves out what does not exist. A client may list a topic several times. */
  #byTopicId(named: ConsumerProtocolAssignment['assignedPartitions']): Partitions {
    const existing = [...Map.groupBy(named, ({ topic }) => topic)].flatMap(([name, entries]) => {
      const topic = this.#topics.byName(name);
      if (topic === undefined) return [];
      const all = entries.flatMap(({ partitions }) => partitions);
      return [{ id: topic.id, partitions: all.filter((one) => one >= 0 && one < topic.partitionCount) }];
    });
    return partitionsFrom(existing, ({ id }) => id);
  }
}
