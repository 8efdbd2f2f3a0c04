/** Checks a StreamsGroupHeartbeat, and reads what it says about its member. */
import { javaTrim } from '../../../base/java_trim.ts';
import { shortened } from '../../../base/visible_text.ts';
import type { StreamsGroupHeartbeatRequest as Request } from '../../../protocol/schema/88_streams_group_heartbeat.ts';
import type { Client } from '../../coordinator_kind.ts';
import { MemberEpoch, type CurrentAssignment, type Reported } from '../assigned/assignment.ts';
import { fitsInRecord } from '../../record_text.ts';
import type { Layout } from './layouts.ts';
import { NO_TOPOLOGY, type StreamsMember } from './streams_records.ts';
import { subtopologyOf, withKeys } from './tasks.ts';
import { ID_CHARACTERS_MAX } from './topology_checks.ts';

/** Returns what is wrong with a request, whatever the state of its group, or null. */
export function problemOfRequest(request: Request, { clientId }: Client): string | null {
  const { memberEpoch, instanceId, processId, userEndpoint, taskOffsets, taskEndOffsets } = request;
  for (const field of IDS) {
    const id = request[field];
    if (id !== null && javaTrim(id) === '') return `The ${field} is empty.`;
    if (!fitsInRecord(id)) return `The ${field} is too long.`;
  }
  if (![clientId, processId].every(fitsInRecord)) return 'An id is too long.';
  const tags = request.clientTags ?? [];
  if (
    tags.length > TAGS_MAX ||
    tags.reduce((sum, { key, value }) => sum + key.length + value.length, 0) > TAGS_CHARACTERS_MAX
  ) {
    return `A member can have ${TAGS_MAX} tags at most, with ${TAGS_CHARACTERS_MAX} characters together.`;
  }
  if (new Set(tags.map(({ key }) => key)).size < tags.length) return 'Two tags have the same key.';
  const lists = [request.activeTasks, request.standbyTasks, request.warmupTasks];
  if ([...lists, taskOffsets, taskEndOffsets].some((list) => list !== null && list.length > LISTED_MAX)) {
    return `A list of tasks can have ${LISTED_MAX} entries at most.`;
  }
  if (userEndpoint !== null && userEndpoint.host.length > HOST_CHARACTERS_MAX) {
    return `The host in application.server can have ${HOST_CHARACTERS_MAX} characters at most.`;
  }
  if ([taskOffsets, taskEndOffsets].some((list) => list?.some((one) => one.subtopologyId.length > ID_CHARACTERS_MAX))) {
    return `The id of a subtopology can have ${ID_CHARACTERS_MAX} characters at most.`;
  }
  if (memberEpoch === MemberEpoch.joining) {
    if (request.rebalanceTimeoutMs === UNCHANGED) return 'A member that joins must send its rebalance timeout.';
    if (lists.some((list) => list?.length !== 0)) return 'A member that joins must send three empty lists of tasks.';
    return request.topology === null ? 'A member that joins must send its topology.' : null;
  }
  if (memberEpoch < MemberEpoch.away) return `There is no member epoch ${memberEpoch}.`;
  if (memberEpoch === MemberEpoch.away && instanceId === null) return 'Only a static member can leave for a while.';
  if (lists.includes(null) && lists.some((list) => list !== null)) return 'Send all three lists of tasks, or none.';
  return request.topology === null ? null : 'Only a member that joins may send a topology.';
}

export function reportedTasks({ activeTasks, standbyTasks, warmupTasks }: Request): Reported {
  if (activeTasks === null || standbyTasks === null || warmupTasks === null) return null;
  return withKeys(activeTasks, standbyTasks, warmupTasks).map(({ key, partitions }) => [key, partitions]);
}

/** Finds a task that does not exist. A member may still have one from before its topic was replaced by a smaller one. */
export function problemOfTasks(
  reported: Reported,
  layout: Layout,
  { assigned, revoked }: CurrentAssignment,
): string | null {
  if (reported === null || layout.problem !== null) return null;
  for (const [key, partitions] of reported) {
    const id = subtopologyOf(key);
    const taskCount = layout.subtopologies.get(id)?.taskCount;
    if (taskCount === undefined) return `The topology has no subtopology ${shortened(id)}.`;
    const isHeld = (one: number): boolean =>
      assigned.get(key)?.has(one) === true || revoked.get(key)?.has(one) === true;
    const unknown = partitions.find((one) => (one < 0 || one >= taskCount) && !isHeld(one));
    if (unknown !== undefined) return `The topology has no task ${shortened(id)}_${unknown}.`;
  }
  return null;
}

/** Returns the member as it is after a request. That is `old` itself if nothing has changed. */
export function memberAfter(request: Request, client: Client, old = BLANK): StreamsMember {
  // A member that joins without a rack, an endpoint or tags has none, whatever its former self had.
  const kept = request.memberEpoch === MemberEpoch.joining ? BLANK : old;
  const endpoint = request.userEndpoint ?? kept.userEndpoint;
  const isSameEndpoint = endpoint?.host === old.userEndpoint?.host && endpoint?.port === old.userEndpoint?.port;
  const tags = request.clientTags ?? kept.clientTags;
  const member: StreamsMember = {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? kept.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === UNCHANGED ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? old.topologyEpoch,
    processId: request.processId ?? old.processId,
    userEndpoint: isSameEndpoint ? old.userEndpoint : endpoint,
    clientTags: areSamePairs(tags, old.clientTags) ? old.clientTags : tags,
  };
  return MEMBER_FIELDS.every((field) => member[field] === old[field]) ? old : member;
}

/** Returns why a result of `memberAfter` needs a new target, or null if it does not. */
export function reasonToAssign(old: StreamsMember | undefined, now: StreamsMember): string | null {
  if (old === undefined) return 'a member joined';
  const changed = PLACEMENT_FIELDS.find((field) => old[field] !== now[field]);
  return changed === undefined ? null : `a member changed its ${changed}`;
}

/** Compares two short lists whose keys are unique, in any order. */
export function areSamePairs(some: StreamsMember['clientTags'], others: StreamsMember['clientTags']): boolean {
  if (some === others) return true;
  return (
    some.length === others.length &&
    some.every(({ key, value }) => others.some((other) => other.key === key && other.value === value))
  );
}

const UNCHANGED = -1;
const BLANK: StreamsMember = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: UNCHANGED,
  topologyEpoch: NO_TOPOLOGY,
  processId: '',
  userEndpoint: null,
  clientTags: [],
};
const MEMBER_FIELDS = Object.keys(BLANK) as (keyof StreamsMember)[];
const PLACEMENT_FIELDS = ['topologyEpoch', 'rackId', 'processId', 'clientTags'] as const;
const IDS = ['memberId', 'groupId', 'instanceId', 'rackId'] as const;
/** Kafka Streams allows five. */
const TAGS_MAX = 100;
/** The description of a group has the tags of all its members, and must fit into one response. */
const TAGS_CHARACTERS_MAX = 2000;
const LISTED_MAX = 50_000;
/** No name in DNS is longer. Each member gets the hosts of all others. */
const HOST_CHARACTERS_MAX = 255;
