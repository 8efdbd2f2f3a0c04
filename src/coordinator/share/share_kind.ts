import { SHARE_STATE_TOPIC } from '../../metadata/topic_image.ts';
import type { CoordinatorKind } from '../coordinator_kind.ts';
import { MemoryBudget } from '../memory_budget.ts';
import { shareApis } from './share_apis.ts';
import { ShareCoordinator } from './share_coordinator.ts';
import type { ShareHost } from './share_host.ts';
import type { ShareRecord } from './share_records.ts';

/** Returns what makes a shard store the progress of share groups in its partitions of `__share_group_state`. */
export function shareKind(host: ShareHost): CoordinatorKind<ShareRecord, ShareCoordinator> {
  const { bytesMax, writeTimeoutMs } = host.config;
  const budget = new MemoryBudget();
  const copies = new MemoryBudget();
  return {
    words: {
      topic: SHARE_STATE_TOPIC,
      subject: 'share groups',
      budgetConfig: 'millrace.shares.bytes.max',
      loaded: 'loaded the progress of share groups',
      retentionHarm: 'share groups will lose their progress',
      isPruned: true,
    },
    commitTimeoutMs: writeTimeoutMs,
    backlogBytesMax: bytesMax * BACKLOG_SHARE,
    create: (context) => new ShareCoordinator(context, host, budget, copies),
    apis: shareApis,
    executors: () => [],
    *survey(states, survey) {
      survey.totals.shareMemoryRatio = budget.usedBytes / bytesMax;
      yield 1;
      if (survey.withShares) for (const [state, row] of states) yield* state.survey(row, survey);
    },
  };
}

/** Records that wait for the log may take this part of `millrace.shares.bytes.max`. */
const BACKLOG_SHARE = 1 / 2;
