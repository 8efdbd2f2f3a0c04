import type { ShareGroupMetadataValue } from '../../../protocol/schema/group_coordinator/11_share_group_metadata.ts';
import type { ShareGroupStatePartitionMetadataValue as StatePartitions } from '../../../protocol/schema/group_coordinator/15_share_group_state_partition_metadata.ts';
import type { Timeline } from '../../timeline.ts';
import { addToCount, AssignedGroup } from '../assigned/assigned_group.ts';
import type { GroupAccount } from '../group_budget.ts';
import { SHARE_KINDS, STATE_PARTITIONS, type ShareMember } from './share_records.ts';

/** A share group (KIP-932). Its members may have the same partitions. Its progress is stored by the share coordinators. */
export class ShareGroup extends AssignedGroup<ShareMember, ShareGroupMetadataValue> {
  readonly type = 'share';
  /** The `layoutVersion` of the cluster for which the topics were last checked. A change of the group resets it. */
  checkedLayout = -1;
  /** True while share coordinators create states of the group. */
  isInitializing = false;
  /** Monotonic time before which a failed attempt at that is not repeated. */
  initializeAtMs = 0;
  readonly #statePartitions = this.table(STATE_PARTITIONS, () => (this.checkedLayout = -1));
  /** How many members name each topic. */
  readonly #topics = new Map<string, number>();

  constructor(id: string, timeline: Timeline, account: GroupAccount) {
    super(id, SHARE_KINDS, timeline, account);
  }

  get statePartitions(): StatePartitions {
    return this.#statePartitions.get('') ?? NO_STATES;
  }

  get subscribedTopics(): Iterable<string> {
    return this.#topics.keys();
  }

  /** Members move to their targets without giving anything up, so Apache Kafka shows only these two states. */
  override get phase(): 'Empty' | 'Stable' {
    return this.isEmpty ? 'Empty' : 'Stable';
  }

  isSubscribedTo(topic: string): boolean {
    return this.#topics.has(topic);
  }

  /** A share group has no committed offsets. */
  keyOf(): undefined {
    return undefined;
  }

  protected memberChanged(_id: string, old: ShareMember | undefined, now: ShareMember | undefined): void {
    for (const name of now?.subscribedTopicNames ?? []) addToCount(this.#topics, name, 1);
    for (const name of old?.subscribedTopicNames ?? []) addToCount(this.#topics, name, -1);
    this.checkedLayout = -1;
  }
}

const NO_STATES: StatePartitions = { initializingTopics: [], initializedTopics: [], deletingTopics: [] };
