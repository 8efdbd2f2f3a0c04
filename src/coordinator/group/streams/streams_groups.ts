import { shortened } from '../../../base/visible_text.ts';
import type { StreamsSettings } from '../../../config/group_settings.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { EMPTY_STREAMS_RESPONSE, streamsRejection, undescribed } from '../../../protocol/group_rejections.ts';
import type {
  StreamsGroupHeartbeatRequest as Request,
  streamsGroupHeartbeatResponse,
} from '../../../protocol/schema/88_streams_group_heartbeat.ts';
import type { StreamsGroupDescribeRequest } from '../../../protocol/schema/89_streams_group_describe.ts';
import type { Encodable } from '../../../protocol/schema_language.ts';
import type { Client } from '../../coordinator_kind.ts';
import { textBytes } from '../../memory_budget.ts';
import {
  areSamePartitions,
  listedBytes,
  MemberEpoch,
  partitionsOf,
  UNASSIGNED,
  type CurrentAssignment,
  type Reported,
} from '../assigned/assignment.ts';
import { Descriptions, notFound } from '../assigned/descriptions.ts';
import { Members, type MembersOptions } from '../assigned/members.ts';
import { assignedRecord, type AssignedRecord } from '../assigned/record_kind.ts';
import { lackOfMemory, rejection, type Rejection } from '../assigned/rejections.ts';
import { partitionsFrom } from '../assigned/stored_partitions.ts';
import type { GroupCluster, TopicCreator } from '../group_cluster.ts';
import type { Conversions } from '../migration/conversions.ts';
import { causeWithoutMember } from '../rebalance_history.ts';
import type { TopicNames } from '../topic_names.ts';
import { Endpoints, type EndpointsOptions } from './endpoints.ts';
import {
  areSamePairs,
  memberAfter,
  problemOfRequest,
  problemOfTasks,
  reasonToAssign,
  reportedTasks,
} from './heartbeat_request.ts';
import { Layouts, type HashedLayout, type Layout } from './layouts.ts';
import { someOf, status, type Status } from './status.ts';
import { describedStreams, type StreamsDescription } from './streams_description.ts';
import { StreamsGroup } from './streams_group.ts';
import { NO_TOPOLOGY, TOPOLOGY, type StreamsMember } from './streams_records.ts';
import { taskTargets } from './task_targets.ts';
import { taskLists } from './tasks.ts';
import { Topology } from './topology.ts';
import { checkedTopology } from './topology_checks.ts';

type Response = Encodable<typeof streamsGroupHeartbeatResponse>;

export interface StreamsGroupsOptions extends MembersOptions, EndpointsOptions {
  readonly topics: TopicNames;
  readonly cluster: GroupCluster;
  readonly creator: TopicCreator;
  readonly conversions: Conversions;
}

/** The heartbeat of a member that joins or stays. */
interface Beat {
  readonly request: Request;
  readonly client: Client;
  readonly group: StreamsGroup;
  readonly topology: Topology;
  readonly layout: HashedLayout;
  readonly settings: StreamsSettings;
}

/** Serves StreamsGroupHeartbeat and StreamsGroupDescribe (KIP-1071). */
export class StreamsGroups {
  readonly members: Members<StreamsMember, StreamsGroup>;
  readonly #options: StreamsGroupsOptions;
  readonly #layouts: Layouts;
  readonly #endpoints: Endpoints;
  readonly #askedForReport = new WeakSet<CurrentAssignment>();
  readonly #descriptions: Descriptions<StreamsDescription>;

  constructor(options: StreamsGroupsOptions) {
    const { cluster, topics } = options;
    this.#options = options;
    this.#descriptions = new Descriptions(options.writes);
    this.#layouts = new Layouts(cluster, topics);
    this.#endpoints = new Endpoints(options);
    this.members = new Members<StreamsMember, StreamsGroup>(options, {
      settings: (groupId) => cluster.streamsSettings(groupId),
      assign: (group) =>
        group.topology === undefined || this.#isDelayed(group)
          ? null
          : taskTargets(group, this.#layouts.of(group.topology), cluster.streamsSettings(group.id).standbyReplicas),
      wants: () => true,
      membersRemoved: () => {},
    });
  }

  heartbeat(request: Request, client: Client, answer: (response: Response) => void): void {
    const problem = problemOfRequest(request, client);
    if (problem !== null) return answer(streamsRejection(rejection(ErrorCode.INVALID_REQUEST, problem)));
    const result = this.#execute(request, client);
    this.#options.writes.respond(
      result,
      (response) => answer('memberId' in response ? response : streamsRejection(response)),
      'memberId' in result ? textBytes(result.memberId) + this.#bytesOf(result) : 0,
    );
  }

  /** Describes the first group of the request. */
  describe(request: StreamsGroupDescribeRequest, answer: (description: StreamsDescription) => void): void {
    const { groups } = this.#options;
    const groupId = request.groupIds[0]!;
    if (groupId === '') return answer(undescribed(groupId, rejection(ErrorCode.INVALID_GROUP_ID)));
    const group = groups.get(groupId);
    const describe = (): StreamsDescription | Rejection =>
      group?.type === 'streams'
        ? describedStreams(group, this.#layouts, request.includeTopologyDescription)
        : notFound(groupId, group);
    this.#descriptions.respond(`${request.includeTopologyDescription} ${groupId}`, describe, (result) =>
      answer('groupId' in result ? result : undescribed(groupId, result)),
    );
  }

  stop(): void {
    this.members.stop();
    this.#endpoints.stop();
  }

  #execute(request: Request, client: Client): Response | Rejection {
    const { conversions, cluster } = this.#options;
    const { groupId, memberId, memberEpoch } = request;
    const sent = request.topology && checkedTopology(request.topology);
    if (sent !== null && !(sent instanceof Topology)) return this.#refuseTopology(groupId, client, sent);
    // Apache Kafka cannot describe a group that has no topology.
    const essentials = sent === null ? [] : [assignedRecord(TOPOLOGY, groupId, '', sent)];
    const group = conversions.groupFor(
      'streams',
      groupId,
      memberEpoch === MemberEpoch.joining,
      client,
      null,
      essentials,
    );
    if (!(group instanceof StreamsGroup)) return group;
    if (memberEpoch < MemberEpoch.joining) {
      // An instance that fails may have been removed already. Its request to stop the others counts anyway, as in Apache Kafka.
      this.#noteShutdown(group, request, client);
      return this.members.leave(group, request) ?? { ...EMPTY_STREAMS_RESPONSE, memberId, memberEpoch };
    }
    const topology = group.topology ?? sent;
    if (topology === null) return rejection(ErrorCode.UNKNOWN_MEMBER_ID, 'Join again: the group lacks its topology.');
    const refusal = sent && this.#checkAgainstGroup(group, sent, client);
    if (refusal !== null) return refusal;
    const [layout, settings] = [this.#layouts.of(topology), cluster.streamsSettings(groupId)];
    return this.#stay({ request, client, group, topology, layout, settings });
  }

  #stay(beat: Beat): Response | Rejection {
    const { request, client, group, layout, settings } = beat;
    const { memberId } = request;
    const reported = reportedTasks(request);
    // Static members stay in the group when they stop. They must be able to start again.
    if (group.shutdownBy !== null && areAllAway(group)) group.shutdownBy = null;
    const refusal = this.members.admit(group, request, reported, client);
    if (refusal !== null) return refusal;
    const before = group.currentOf(memberId);
    const problem = problemOfTasks(reported, layout, before);
    if (problem !== null) return rejection(ErrorCode.INVALID_REQUEST, problem);
    const groupEpoch = group.metadata.epoch;
    // Read before the member's change, so that both changes share one epoch.
    const { comingEpoch } = group;
    const wasReady = group.metadata.validatedTopologyEpoch !== NO_TOPOLOGY;
    const failure =
      this.#updateMember(beat) ??
      this.#updateMetadata(beat, comingEpoch) ??
      this.members.advance(group, memberId, reported, request.memberEpoch === MemberEpoch.joining);
    if (failure !== null) return failure;
    if (group.metadata.epoch !== groupEpoch) this.#warnOfUnequalInputs(beat);
    this.#warnOfDeletedTopics(beat, wasReady);
    this.#noteShutdown(group, request, client);
    if (request.memberEpoch === MemberEpoch.joining) this.#askedForReport.delete(before);
    if (reported === null && this.#asksForReport(group, memberId, before)) return TASKS_NEEDED;
    const current = group.currentOf(memberId);
    const hasChanged = current.assigned !== before.assigned;
    if (hasChanged && group.members.get(memberId)!.userEndpoint !== null) group.endpointChanges++;
    const directory = this.#endpoints.directory(group, layout, request.endpointInformationEpoch);
    const response: Response = {
      errorCode: ErrorCode.NONE,
      memberId,
      memberEpoch: current.epoch,
      heartbeatIntervalMs: settings.heartbeatIntervalMs,
      acceptableRecoveryLagLegacy: 0,
      taskOffsetIntervalMs: settings.taskOffsetIntervalMs,
      // As a number, the largest int64 is rounded up and would be sent as the smallest.
      acceptableRecoveryLag: Math.min(settings.acceptableRecoveryLag, Number.MAX_SAFE_INTEGER),
      status: this.#statuses(beat),
      endpointInformationEpoch: directory.epoch,
      partitionsByUserEndpoint: directory.served,
    };
    const isNews = hasChanged || mayHaveMissed(before, request.memberEpoch, reported);
    const mustSend = this.members.reminders.mustSend(before, current, isNews, settings.heartbeatIntervalMs);
    return mustSend ? { ...response, ...taskLists(partitionsOf(current.assigned)) } : response;
  }

  /**
   * Returns true once for a member that cannot follow its target before it confirms its tasks. A stream thread that joins again and
   * gets its former tasks sees no change to report. Only an error makes it list them.
   */
  #asksForReport(group: StreamsGroup, memberId: string, before: CurrentAssignment): boolean {
    if (before.epoch >= group.targetMetadata.assignmentEpoch || before.state === 'revoking') return false;
    if (group.currentOf(memberId) !== before || this.members.targets.isStoring(group)) return false;
    if (this.#askedForReport.has(before)) return false;
    this.#askedForReport.add(before);
    return true;
  }

  #bytesOf({ activeTasks, standbyTasks, partitionsByUserEndpoint: served }: Response): number {
    return listedBytes(activeTasks) + listedBytes(standbyTasks) + (served ? this.#endpoints.ownBytesOf(served) : 0);
  }

  #checkAgainstGroup({ id, topology }: StreamsGroup, sent: Topology, client: Client): Rejection | null {
    const { account, cluster } = this.#options;
    const { identity } = client;
    if (topology === undefined) return sent.bytes > account.spaceForOffsets ? lackOfMemory(account, id) : null;
    if (sent.epoch >= topology.epoch) {
      return topology.equals(sent) ? null : this.#refuseTopology(id, client, OTHER_TOPOLOGY);
    }
    // Only the topics that the member has sent are authorized so far, but responses name those of the group.
    const maySee =
      identity === null || [...topology.requiredTopics].every((name) => cluster.mayDescribe(identity, name));
    return maySee
      ? null
      : rejection(
          ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          "A member with an older topology needs Describe on the topics of the group's topology.",
        );
  }

  #refuseTopology(groupId: string, client: Client, refusal: Rejection): Rejection {
    this.#options.warnings.warn(groupId, client, 'a member was refused for its topology', {
      why: refusal.errorMessage,
    });
    return refusal;
  }

  #updateMember({ request, client, group, topology, settings }: Beat): Rejection | null {
    const { memberId } = request;
    const old = group.members.get(memberId);
    const member = memberAfter(request, client, old);
    if (member !== old || group.topology === undefined) {
      if (group.isEmpty) group.delayEndsMs = this.#options.clock.monotonicMs() + settings.initialDelayMs;
      const others: AssignedRecord[] = group.topology === undefined ? [group.record(TOPOLOGY, '', topology)] : [];
      // The batch can end before the member's first step. Apache Kafka fails on a member that has no current assignment.
      if (old === undefined) others.push(group.record(group.kinds.current, memberId, UNASSIGNED));
      const failure = this.members.update(group, memberId, member, reasonToAssign(old, member), others);
      if (failure !== null) return failure;
    }
    group.taskOffsets.note(memberId, request);
    return null;
  }

  /** Asks for a new target if topics or settings have changed. The member's own change may have begun `epoch` already. */
  #updateMetadata({ group, topology, layout, settings }: Beat, epoch: number): Rejection | null {
    const old = group.metadata;
    const { metadataHash } = layout;
    const validatedTopologyEpoch = layout.problem === null ? topology.epoch : NO_TOPOLOGY;
    const lastAssignmentConfigs = assignmentConfigs(settings);
    const hasSameTopics = metadataHash === old.metadataHash && validatedTopologyEpoch === old.validatedTopologyEpoch;
    if (hasSameTopics && areSamePairs(lastAssignmentConfigs, old.lastAssignmentConfigs ?? [])) return null;
    const metadata = { ...old, epoch, metadataHash, validatedTopologyEpoch, lastAssignmentConfigs };
    const failure = this.#options.writes.store([group.record(group.kinds.metadata, '', metadata)]);
    if (failure !== null) return failure;
    group.endpointChanges++;
    const reason = hasSameTopics ? 'a setting of the group changed' : 'a topic of the topology changed';
    this.members.noteCause(group, causeWithoutMember(reason));
    return null;
  }

  /** Kafka Streams 4.3 and 4.4 give a task its partition of every input, and wait for ever for one that does not exist. */
  #warnOfUnequalInputs({ group, client, layout }: Beat): void {
    for (const { inputs, taskCount } of layout.subtopologies.values()) {
      const smallest = inputs.at(-1);
      if (smallest === undefined || smallest.partitionCount === taskCount) continue;
      const partitions = `${inputs[0]!.name} has ${taskCount}, ${smallest.name} has ${smallest.partitionCount}`;
      return this.#options.warnings.warn(group.id, client, UNEQUAL_INPUTS, { partitions });
    }
  }

  /** Kafka Streams restores its stores from the new, empty changelog, and reports no error. */
  #warnOfDeletedTopics({ request, group, client, layout }: Beat, wasReady: boolean): void {
    const former = group.internalIds;
    if (former === layout.internalIds) return;
    group.internalIds = layout.internalIds;
    // A producer of the application can create a topic again before any heartbeat finds it missing, so compare the ids.
    const changed = [...(former ?? [])]
      .filter(([name, id]) => layout.internalIds.get(name) !== id)
      .map(([name]) => name);
    const deleted = former === null && wasReady ? layout.missing.map(({ name }) => name) : changed;
    // The first member after a reset finds the topics missing too.
    const isAlone = request.memberEpoch === MemberEpoch.joining && group.members.size === 1;
    if (deleted.length === 0 || isAlone) return;
    this.#options.warnings.warn(group.id, client, DELETED_TOPICS, { topics: someOf(deleted) });
  }

  #noteShutdown(
    group: StreamsGroup,
    { memberId, shutdownApplication }: Request,
    { clientId, clientHost }: Client,
  ): void {
    if (!shutdownApplication || group.shutdownBy !== null || group.isEmpty) return;
    group.shutdownBy = shortened(memberId);
    this.#options.log.warn(SHUTDOWN, {
      group: group.id,
      member: group.shutdownBy,
      client: shortened(clientId),
      host: clientHost,
    });
  }

  #statuses({ request, client, group, topology, layout, settings }: Beat): Status[] {
    const { topologyEpoch, clientTags } = group.members.get(request.memberId)!;
    const statuses: Status[] = [];
    if (topologyEpoch < topology.epoch) {
      statuses.push(
        status('STALE_TOPOLOGY', `The group runs topology ${topology.epoch}, this member ${topologyEpoch}.`),
      );
    }
    // At this status, Kafka Streams 4.4 pauses all tasks of the thread until its next heartbeat.
    const hasTasks = group.currentOf(request.memberId).assigned.size > 0;
    if (!hasTasks && group.metadata.epoch > group.targetMetadata.assignmentEpoch) {
      statuses.push(this.#isDelayed(group) ? WAITS_FOR_MEMBERS : WAITS_FOR_TARGET);
    }
    // This must precede INCORRECTLY_PARTITIONED_TOPICS, at which Kafka Streams throws and reads no further status.
    if (group.shutdownBy !== null) {
      statuses.push(
        status('SHUTDOWN_APPLICATION', `Member ${group.shutdownBy} has asked the whole application to stop.`),
      );
    }
    if (layout.problem !== null) statuses.push(this.#pursueTopics(group.id, client, layout.problem, layout));
    const lacking = settings.rackAwareTags.filter((tag) => !clientTags.some(({ key }) => key === tag));
    if (lacking.length > 0 && client.apiVersion >= TAGS_STATUS_FROM) {
      const keys = someOf(lacking.map((tag) => `client.tag.${tag}`));
      statuses.push(status('MISSING_CLIENT_TAGS', `Set ${keys}, as streams.rack.aware.assignment.tags asks.`));
    }
    return statuses;
  }

  /** Has the missing internal topics created, and logs a problem that somebody must solve. Returns the status for the member. */
  #pursueTopics(groupId: string, client: Client, problem: Status, { missing }: Layout): Status {
    const { creator, warnings } = this.#options;
    let { statusDetail } = problem;
    if (missing.length > 0) {
      const failures = client.identity === null ? [] : [...creator.create(client.identity, missing)];
      if (failures.length === 0) return problem;
      statusDetail = `Internal topics cannot be created: ${someOf(failures.map(([name, why]) => `${name} (${why})`))}.`;
    }
    warnings.warn(groupId, client, 'a streams group gets no tasks because of its topics', {
      why: statusDetail,
    });
    return { ...problem, statusDetail };
  }

  #isDelayed(group: StreamsGroup): boolean {
    return this.#options.clock.monotonicMs() < group.delayEndsMs;
  }
}

/**
 * Whether the response with a member's tasks may have been lost. If they came with a new epoch, the member's epoch tells. Else its
 * report does, which a client sends after every failure.
 */
function mayHaveMissed(current: CurrentAssignment, memberEpoch: number, reported: Reported): boolean {
  if (memberEpoch === MemberEpoch.joining || memberEpoch !== current.epoch) return true;
  if (reported === null || current.previousEpoch !== current.epoch) return false;
  const entries = reported.map(([key, partitions]) => ({ key, partitions }));
  return !areSamePartitions(
    partitionsFrom(entries, ({ key }) => key),
    partitionsOf(current.assigned),
  );
}

function areAllAway(group: StreamsGroup): boolean {
  for (const [id] of group.members.entries()) if (group.currentOf(id).epoch !== MemberEpoch.away) return false;
  return true;
}

/** Apache Kafka stores the same keys, and would rebalance a group that has others. */
function assignmentConfigs({ standbyReplicas, rackAwareTags }: StreamsSettings): { key: string; value: string }[] {
  const configs = [{ key: 'num.standby.replicas', value: String(standbyReplicas) }];
  if (rackAwareTags.length > 0) configs.push({ key: 'rack.aware.assignment.tags', value: rackAwareTags.join(',') });
  return configs;
}

/** No load is in progress. But after this error, the client soon repeats its heartbeat with all fields. */
const TASKS_NEEDED = rejection(
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  'Repeat the heartbeat with the tasks of the member.',
);
const OTHER_TOPOLOGY = rejection(
  ErrorCode.INVALID_REQUEST,
  'The group has another topology. To replace it and keep the offsets, stop all instances, run one for a moment with group.protocol=classic, and wait until the group is empty. Or use a new application.id.',
);
const WAITS_FOR_MEMBERS = status(
  'ASSIGNMENT_DELAYED',
  'The group waits for more members (streams.initial.rebalance.delay.ms).',
);
const WAITS_FOR_TARGET = status(
  'ASSIGNMENT_DELAYED',
  'The next assignment is not computed yet (streams.assignment.interval.ms).',
);
const SHUTDOWN =
  'a member has asked its streams application to stop: look for the error in its log, stop all instances, and start none until the group is empty';
const UNEQUAL_INPUTS =
  'some tasks of a streams group may process nothing, because their topics differ in partitions: set max.task.idle.ms=-1 or group.protocol=classic in the application';
const DELETED_TOPICS =
  'internal topics of a running streams application were deleted, so it may have lost state or records: reset the application';
const TAGS_STATUS_FROM = 1;
