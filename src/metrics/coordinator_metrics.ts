import { counter, gauge, PARTITION, TOPIC, untyped, type Label } from './metric.ts';

const GROUP: Label = { name: 'consumergroup', bound: 'the groups that the node coordinates', isPrivate: true };
const GROUP_STATE: Label = {
  name: 'state',
  bound: 'Empty, PreparingRebalance, CompletingRebalance, NotReady, Assigning, Reconciling and Stable',
};
const GROUP_TYPE: Label = { name: 'type', bound: 'classic, consumer, share and streams' };
const SHARE_GROUP: Label = { name: 'group', bound: 'the share groups that the node serves', isPrivate: true };
const KIND: Label = { name: 'kind', bound: 'groups, transactions and shares' };

/** The names that begin with `kafka_consumergroup` are those of kafka_exporter. */
export const LAG_METRICS = {
  offset: gauge(
    'kafka_consumergroup_current_offset',
    'The offset that the group has committed.',
    GROUP,
    TOPIC,
    PARTITION,
  ),
  offsetSum: untyped(
    'kafka_consumergroup_current_offset_sum',
    'The sum of the committed offsets in the topic.',
    GROUP,
    TOPIC,
  ),
  lag: gauge(
    'kafka_consumergroup_lag',
    'Offsets from the first unread record to the high watermark. Left out while the leader of the partition does not answer.',
    GROUP,
    TOPIC,
    PARTITION,
  ),
  lagSum: untyped(
    'kafka_consumergroup_lag_sum',
    'The sum of the lags in the topic. Left out unless all of them are known.',
    GROUP,
    TOPIC,
  ),
  lagSeconds: gauge(
    'millrace_consumergroup_lag_seconds',
    'The age of the first unread record by its timestamp, or 0 if the group has read everything. Left out while it is not known.',
    GROUP,
    TOPIC,
    PARTITION,
  ),
  removed: gauge(
    'millrace_consumergroup_removed_offsets',
    'Offsets that were removed from the log before the group had read them. Left out if there are none.',
    GROUP,
    TOPIC,
    PARTITION,
  ),
  unknown: gauge(
    'millrace_consumergroup_lags_unknown',
    'Committed offsets whose lag is left out, because it is not known or beyond the limit of series.',
    { name: 'unit', bound: 'records and seconds' },
  ),
  age: gauge('millrace_consumergroup_sample_age_seconds', 'Time since the offsets of this scrape were read.'),
};

export const GROUP_METRICS = {
  members: gauge('kafka_consumergroup_members', 'Members of the group.', GROUP),
  state: gauge(
    'millrace_consumergroup_state',
    'Always 1, with the present state and type of the group.',
    GROUP,
    GROUP_STATE,
    GROUP_TYPE,
  ),
  generation: gauge(
    'millrace_consumergroup_generation',
    'The generation of a classic group, or the epoch of another. Each rebalance raises it.',
    GROUP,
  ),
  groups: gauge('millrace_groups', 'Groups that the node coordinates.', GROUP_STATE),
  types: gauge('millrace_groups_by_type', 'Groups that the node coordinates, by their type.', GROUP_TYPE),
  offsets: gauge('millrace_group_offsets', 'Committed offsets that the node stores for its groups.'),
  rebalances: counter(
    'millrace_group_rebalances_total',
    'Rebalances in which a group has reached a new generation, or has settled in a new epoch.',
  ),
  commits: counter('millrace_group_offset_commits_total', 'Offsets that were committed, one for each partition.'),
};

export const SHARE_METRICS = {
  backlog: gauge(
    'millrace_sharegroup_backlog',
    'Offsets up to the high watermark that the group has not dealt with, including those in flight. The node that stores its progress reports it.',
    SHARE_GROUP,
    TOPIC,
    PARTITION,
  ),
  oldest: gauge(
    'millrace_sharegroup_oldest_seconds',
    'The age of the first record of the backlog by its timestamp, or 0 if there is none. Left out while it is not known.',
    SHARE_GROUP,
    TOPIC,
    PARTITION,
  ),
  inFlight: gauge(
    'millrace_sharegroup_records_in_flight',
    'Records that members of the group hold, in the partitions that the node leads.',
    SHARE_GROUP,
  ),
  waiting: gauge(
    'millrace_sharegroup_records_waiting',
    'Records that were found to be delayed, or are in back-off, in the partitions that the node leads.',
    SHARE_GROUP,
  ),
  archiving: gauge(
    'millrace_sharegroup_dead_letters_pending',
    'Records whose dead letters are not written yet. If it does not return to 0, the log of the node says why.',
    SHARE_GROUP,
  ),
  groupRedeliveries: counter(
    'millrace_sharegroup_redeliveries_total',
    'Records that the group has got again since the partition has come into use at its leader. Left out while it is 0.',
    SHARE_GROUP,
    TOPIC,
    PARTITION,
  ),
  deliveries: counter('millrace_share_deliveries_total', 'Records that members of share groups have acquired.'),
  redeliveries: counter('millrace_share_redeliveries_total', 'Acquired records that had been delivered before.'),
};

export const TRANSACTION_METRICS = {
  ids: gauge('millrace_transactional_ids', 'Transactional ids that the node coordinates.', {
    name: 'state',
    bound: 'Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit and CompleteAbort',
  }),
  oldest: gauge(
    'millrace_transaction_oldest_open_seconds',
    'The age of the oldest transaction that this coordinator has not completed, or 0. Only millrace transaction find-hanging finds those that no coordinator knows.',
  ),
  completed: counter('millrace_transactions_total', 'Transactions that were completed.', {
    name: 'outcome',
    bound: 'commit and abort',
  }),
  timeouts: counter(
    'millrace_transaction_timeouts_total',
    'Transactions that were aborted after transaction.timeout.ms.',
  ),
};

export const COORDINATOR_METRICS = {
  partitions: gauge(
    'millrace_coordinator_partitions',
    'Partitions of __consumer_offsets, __transaction_state and __share_group_state that the node leads. Only a serving one answers its clients.',
    KIND,
    { name: 'state', bound: 'loading, serving and failed' },
  ),
  memory: gauge(
    'millrace_coordinator_memory_ratio',
    'The used part of millrace.groups.bytes.max, millrace.transactions.bytes.max or millrace.shares.bytes.max, in the shard that uses most.',
    KIND,
  ),
};
