import type { Uuid } from '../../base/uuid.ts';
import type { ShareConfig } from '../../config/share_config.ts';
import type { Clock } from '../../port/clock.ts';

/** What the share coordinators of a shard need from it. */
export interface ShareHost {
  readonly clock: Clock;
  readonly config: ShareConfig;
  /** Returns the number of partitions of a topic, or 0 if there is no such topic. */
  readonly partitionCount: (topicId: Uuid) => number;
}
