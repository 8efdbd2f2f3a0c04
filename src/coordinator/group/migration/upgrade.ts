import { MEMBER_TOPICS_MAX } from '../../../protocol/member_topics.ts';
import { FIRST_EPOCH } from '../assigned/assigned_group.ts';
import { heldSince, NO_PARTITIONS, type CurrentAssignment, type Partitions } from '../assigned/assignment.ts';
import { assignedRecord, type AssignedRecord } from '../assigned/record_kind.ts';
import type { ClassicGroup } from '../classic/classic_group.ts';
import { CONSUMER_KINDS } from '../consumer/consumer_records.ts';
import { hasName } from '../consumer/subscription.ts';
import type { GroupCluster } from '../group_cluster.ts';
import type { TopicNames } from '../topic_names.ts';
import type { EmbeddedProtocol, TranslatedMember } from './embedded_protocol.ts';

export interface UpgradeOptions {
  readonly embedded: EmbeddedProtocol;
  readonly cluster: GroupCluster;
  readonly topics: TopicNames;
}

/**
 * Returns the records of a consumer group in which the members of a classic group go on, or why there can be none. The
 * generation becomes their epoch.
 *
 * A cooperative member can have partitions that its assignment does not list: it is revoking them, or a rebalance was
 * interrupted. These stay its own too, until it joins without them.
 */
export function upgradeRecords(group: ClassicGroup, options: UpgradeOptions): AssignedRecord[] | string {
  const { metadata, member: memberKind, target, targetMetadata, current: currentKind } = CONSUMER_KINDS;
  const taken = new TakenPartitions();
  const members = readMembers(group, options.embedded, taken);
  if (typeof members === 'string') return members;
  const isStable = group.phase === 'Stable';
  const names = new Set(members.flatMap(({ member }) => member.subscribedTopicNames));
  // From now on no leader looks for partitions that nobody reads.
  const isComplete =
    isStable && taken.cover(names, options.topics) && members.every((one) => wantsAssignment(one, options.topics));
  const epoch = Math.max(group.generation, FIRST_EPOCH);
  // Until the rebalance after a downgrade has ended, a member may know any earlier epoch.
  const previousEpoch = group.generation === group.inheritedGeneration ? 0 : epoch;
  const metadataHash = options.cluster.metadataHash(names);
  const records: AssignedRecord[] = [
    assignedRecord(metadata, group.id, '', { epoch: isComplete ? epoch : epoch + 1, metadataHash }),
    assignedRecord(targetMetadata, group.id, '', { assignmentEpoch: epoch, assignmentTimestamp: 0 }),
  ];
  for (const { id, member, owned, listed } of members) {
    const unlisted = taken.take(owned);
    const [assigned, revoked] = isStable ? [listed, unlisted] : [united(listed, unlisted), NO_PARTITIONS];
    const current: CurrentAssignment = {
      epoch,
      previousEpoch,
      state: revoked.size > 0 ? 'revoking' : 'stable',
      assigned: heldSince(assigned, epoch),
      revoked: heldSince(revoked, epoch),
    };
    records.push(
      assignedRecord(memberKind, group.id, id, member),
      assignedRecord(target, group.id, id, assigned),
      assignedRecord(currentKind, group.id, id, current),
    );
  }
  return records;
}

interface UpgradedMember extends TranslatedMember {
  readonly id: string;
  /** The partitions of its last assignment. */
  readonly listed: Partitions;
}

function readMembers(
  group: ClassicGroup,
  embedded: EmbeddedProtocol,
  taken: TakenPartitions,
): UpgradedMember[] | string {
  const members: UpgradedMember[] = [];
  for (const member of group.members.values()) {
    // During a rebalance, the group may have no protocol yet, or one that a new member does not support.
    const { metadata } = member.protocols.find(({ name }) => name === group.protocol) ?? member.protocols[0]!;
    const translated = embedded.readMember(member, metadata);
    const assignment = embedded.readAssignment(member.assignment);
    if (translated === null || assignment === null) {
      return `its members do not use the format of Kafka consumers, or name over ${MEMBER_TOPICS_MAX} topics; stop them all first`;
    }
    // librdkafka copies the data of each subscription into the assignment. Its sticky assignor never reads that copy.
    if (assignment.hasUserData && group.protocol !== 'cooperative-sticky') {
      return 'its assignor sends data of its own; change partition.assignment.strategy, or stop all members first';
    }
    members.push({ ...translated, id: member.id, listed: taken.take(assignment.partitions) });
  }
  return members;
}

/** Whether a member subscribes to all topics of its assignment. A static one keeps its assignment when it restarts with fewer. */
function wantsAssignment({ member, listed }: UpgradedMember, topics: TopicNames): boolean {
  return [...listed.keys()].every((id) => hasName(member.subscribedTopicNames, topics.byId(id)!.name));
}

/** Gives each partition to the first member that claims it. Apache Kafka does not load a group with two owners in one epoch. */
class TakenPartitions {
  readonly #byTopicId = new Map<string, Set<number>>();

  /** Returns those of the partitions that were free. */
  take(claimed: Partitions): Partitions {
    const granted = new Map<string, number[]>();
    for (const [topicId, partitions] of claimed) {
      const taken = this.#byTopicId.get(topicId) ?? new Set();
      const free = partitions.filter((partition) => !taken.has(partition));
      for (const partition of free) taken.add(partition);
      this.#byTopicId.set(topicId, taken);
      if (free.length > 0) granted.set(topicId, free);
    }
    return granted;
  }

  /** Whether all partitions of these topics are taken. */
  cover(names: Iterable<string>, topics: TopicNames): boolean {
    return [...names]
      .flatMap((name) => topics.byName(name) ?? [])
      .every(({ id, partitionCount }) => this.#byTopicId.get(id)?.size === partitionCount);
  }
}

function united(some: Partitions, others: Partitions): Partitions {
  const all = new Map(some);
  for (const [topicId, partitions] of others) {
    const both = partitions.concat(some.get(topicId) ?? []).sort((one, other) => one - other);
    all.set(topicId, both);
  }
  return all;
}
