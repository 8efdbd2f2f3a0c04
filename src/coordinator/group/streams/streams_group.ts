import type { Uuid } from '../../../base/uuid.ts';
import type { StreamsGroupMetadataValue } from '../../../protocol/schema/group_coordinator/17_streams_group_metadata.ts';
import type { Timeline } from '../../timeline.ts';
import { AssignedGroup, type AssignedPhase } from '../assigned/assigned_group.ts';
import type { GroupAccount } from '../group_budget.ts';
import type { NamedTopic } from '../topic_names.ts';
import { STREAMS_KINDS, TOPOLOGY, type StreamsMember } from './streams_records.ts';
import { TaskOffsets } from './task_offsets.ts';
import { Role, roleOf, ROLES, subtopologyOf, taskKey } from './tasks.ts';
import type { Topology } from './topology.ts';

/** A Kafka Streams application (KIP-1071). Each member is a thread of one of its processes. */
export class StreamsGroup extends AssignedGroup<StreamsMember, StreamsGroupMetadataValue> {
  readonly type = 'streams';
  readonly taskOffsets: TaskOffsets;
  /** The member that has asked all others to stop. No record has this, nor the next three fields. */
  shutdownBy: string | null = null;
  /** The ids of the internal topics at the last heartbeat. Null before the first one since the load. */
  internalIds: ReadonlyMap<string, Uuid> | null = null;
  /** Until this time, a group that was empty waits for more members. */
  delayEndsMs = -Infinity;
  /** Rises whenever the partitions of an endpoint may have changed. */
  endpointChanges = 0;
  readonly #topology = this.table(TOPOLOGY);
  #endpoints = 0;

  constructor(id: string, timeline: Timeline, account: GroupAccount) {
    super(id, STREAMS_KINDS, timeline, account);
    this.taskOffsets = new TaskOffsets(account);
  }

  /** Undefined only if its record could not be read. The next member that joins then brings it. */
  get topology(): Topology | undefined {
    return this.#topology.get('');
  }

  get hasEndpoints(): boolean {
    return this.#endpoints > 0;
  }

  override get phase(): AssignedPhase {
    return this.isEmpty || this.topology?.epoch === this.metadata.validatedTopologyEpoch ? super.phase : 'NotReady';
  }

  isSubscribedTo(topic: string): boolean {
    return !this.isEmpty && this.topology?.readers.has(topic) === true;
  }

  keyOf({ name }: NamedTopic): string | undefined {
    const reader = this.topology?.readers.get(name);
    return reader && taskKey(Role.active, reader.subtopologyId);
  }

  /** A task is active only once. The threads of a process share its directory, so only one of them may have it in any role. */
  override isFreeFor(memberId: string, key: string, partition: number): boolean {
    const { processId } = this.members.get(memberId)!;
    return ROLES.every((role) => {
      const isExclusive = role === Role.active && roleOf(key) === Role.active;
      return this.holdersOf(taskKey(role, subtopologyOf(key)), partition).every(
        (holder) => holder === memberId || (!isExclusive && this.members.get(holder)?.processId !== processId),
      );
    });
  }

  protected memberChanged(memberId: string, old: StreamsMember | undefined, now: StreamsMember | undefined): void {
    const [before, after] = [old?.userEndpoint ?? null, now?.userEndpoint ?? null];
    this.#endpoints += Number(after !== null) - Number(before !== null);
    if (before !== after) this.endpointChanges++;
    if (now === undefined) this.taskOffsets.forget(memberId);
    if (this.isEmpty) this.shutdownBy = null;
  }
}
