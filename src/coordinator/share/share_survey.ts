import { coordinatorKeyOf } from '../../protocol/share_partition.ts';
import type { CoordinatorRow, Survey, Surveying } from '../survey.ts';
import type { ShareStore } from './share_store.ts';

/** Lists the share partitions that have a start offset. Their backlog is measured from here, so it is known without any consumer. */
export function* surveyShares(store: ShareStore, row: CoordinatorRow, survey: Survey): Surveying {
  for (const { key, startOffset, deliveryCompleteCount } of store.states()) {
    const { groupId, topicId, partition } = key;
    if (startOffset >= 0 && survey.admits(ENTRIES, groupId.length)) {
      const topics = [{ topicId, partitions: [partition], offsets: [startOffset] }];
      const complete = Math.max(0, deliveryCompleteCount);
      survey.addShare({ id: coordinatorKeyOf(key), groupId, complete, row, topics });
    }
    yield SHARE_UNITS;
  }
}

/** A share partition takes the space and the time of a group with one offset. */
const ENTRIES = 2;
const SHARE_UNITS = 26;
