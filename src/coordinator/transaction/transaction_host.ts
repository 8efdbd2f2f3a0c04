import type { Uuid } from '../../base/uuid.ts';
import type { ProducerIds } from '../../calls/producer_ids.ts';
import type { TransactionConfig } from '../../config/node_config.ts';
import type { Clock } from '../../port/clock.ts';
import type { Kernels } from '../../port/kernels.ts';
import type { Log } from '../../port/log.ts';
import type { Patterns } from '../../port/patterns.ts';
import type { TransactionTally } from '../survey.ts';
import type { MarkerSender } from './marker_sender.ts';
import type { Moment } from './transaction.ts';

/** What the transaction coordinators of a shard need from it. */
export interface TransactionHost {
  readonly clock: Clock;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly patterns: Patterns;
  readonly config: TransactionConfig;
  readonly tally: TransactionTally;
  readonly markers: MarkerSender;
  readonly producerIds: Pick<ProducerIds, 'next'>;
  /** Returns the cluster's level of `transaction.version`. */
  readonly level: () => number;
  /** Returns the number of partitions of a topic, or 0 if there is no such topic. */
  readonly partitionCount: (topic: string) => number;
  readonly topicId: (topic: string) => Uuid | undefined;
  /** The number of partitions with which `__consumer_offsets` will be created, if it does not exist yet. */
  readonly offsetsPartitions: number;
}

export function momentNow(clock: Clock): Moment {
  return { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
}
