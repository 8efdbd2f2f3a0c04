import { assert } from '../base/assert.ts';
import { ApiKey, type ApiName } from '../protocol/api_keys.ts';
import type { Operation, Resource } from '../security/authorizer/operations.ts';
import { requestKindsMax } from '../shared-memory/request_counts.ts';

/** Where a request takes effect. The shard that received it always decodes, checks and answers it. */
type Executes = 'receiver' | 'owner of the partition' | 'coordinator' | 'control';

/**
 * How a request relates to others on its connection. `alone`: it begins when all earlier ones are done, and later ones
 * wait for it. `overlaps its kind`: it may begin while earlier requests of the same kind are not done.
 */
type Order = 'alone' | 'overlaps its kind';

/** An operation on a type of resource, as in an ACL. `super user` means one of `super.users`, whatever the ACLs say. */
export type Permission = `${keyof typeof Operation} ${keyof typeof Resource}` | 'super user' | 'none';

export interface ApiEntry {
  readonly key: ApiKey;
  readonly name: ApiName;
  /** Versions served here. `protocol/api_keys.ts` has those of the protocol. */
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly executes: Executes;
  readonly order: Order;
  /**
   * What a client needs if there is an authorizer. The first is needed by the plainest request, the others by what a
   * request may name besides. The handler checks them, and a test sends every API as a user without them. For what
   * control executes, `cluster_permission.ts` enforces the first one from here.
   */
  readonly permissions: readonly [Permission, ...Permission[]];
  /** Whether listeners for clients serve it. */
  readonly onClients: boolean;
  /** Whether listeners for controllers serve it. */
  readonly onControllers: boolean;
  /** Request counter of `minVersion`. Those of later versions follow it. */
  readonly kindsFrom: number;
}

/** Counter for rejected requests: unknown API, unsupported version, or broken header. */
export const NOT_SERVED = 0;

let kinds = NOT_SERVED + 1;

/** What the nodes of a cluster ask the active controller, or the other voters. */
const ONLY_ON_CONTROLLERS: ReadonlySet<ApiName> = new Set([
  'Vote',
  'BeginQuorumEpoch',
  'EndQuorumEpoch',
  'FetchSnapshot',
  'BrokerRegistration',
  'BrokerHeartbeat',
  'ControllerRegistration',
  'AssignReplicasToDirs',
  'AlterPartition',
  'Envelope',
  'AllocateProducerIds',
  'UpdateRaftVoter',
  'Probe',
  'Join',
  'TopologyUpdate',
  'IssueCertificate',
] as const);

/** What both kinds of listeners serve. */
const ON_BOTH: ReadonlySet<ApiName> = new Set([
  'Fetch',
  'SaslHandshake',
  'ApiVersions',
  'SaslAuthenticate',
  'CreateTopics',
  'DeleteTopics',
  'DescribeAcls',
  'CreateAcls',
  'DeleteAcls',
  'DescribeConfigs',
  'AlterConfigs',
  'CreatePartitions',
  'CreateDelegationToken',
  'RenewDelegationToken',
  'ExpireDelegationToken',
  'DescribeDelegationToken',
  'ElectLeaders',
  'IncrementalAlterConfigs',
  'AlterPartitionReassignments',
  'ListPartitionReassignments',
  'AlterClientQuotas',
  'DescribeUserScramCredentials',
  'AlterUserScramCredentials',
  'DescribeQuorum',
  'UpdateFeatures',
  'DescribeCluster',
  'UnregisterBroker',
  'AddRaftVoter',
  'RemoveRaftVoter',
  'UnregisterController',
  'Leave',
  'DescribeMembers',
  'CreateJoinToken',
  'ListJoinTokens',
  'RevokeJoinToken',
  'DescribeStalls',
  'DescribeThreads',
  'DescribeEvents',
] as const);

/** All requests that this broker serves. For clients no others exist. `handlers.ts` has the handlers. */
const entries: readonly ApiEntry[] = [
  entry('Produce', 3, 13, 'owner of the partition', 'Write Topic', 'Write TransactionalId'),
  entry('Fetch', 4, 18, 'receiver', 'Read Topic', 'ClusterAction Cluster'),
  entry('ListOffsets', 1, 11, 'receiver', 'Describe Topic'),
  entry('Metadata', 0, 13, 'receiver', 'Describe Topic', 'Create Topic'),
  entry('OffsetCommit', 2, 10, 'coordinator', 'Read Group', 'Read Topic'),
  entry('OffsetFetch', 1, 10, 'coordinator', 'Describe Group', 'Describe Topic'),
  entry('FindCoordinator', 0, 6, 'receiver', 'Describe Group', 'Describe TransactionalId', 'ClusterAction Cluster'),
  entry('JoinGroup', 0, 9, 'coordinator', 'Read Group'),
  entry('Heartbeat', 0, 4, 'coordinator', 'Read Group'),
  entry('LeaveGroup', 0, 5, 'coordinator', 'Read Group'),
  entry('SyncGroup', 0, 5, 'coordinator', 'Read Group'),
  entry('DescribeGroups', 0, 6, 'coordinator', 'Describe Group'),
  entry('ListGroups', 0, 5, 'coordinator', 'Describe Group'),
  entry('SaslHandshake', 0, 1, 'receiver', 'none'),
  entry('ApiVersions', 0, 5, 'receiver', 'none'),
  entry('CreateTopics', 2, 7, 'control', 'Create Topic'),
  entry('DeleteTopics', 1, 6, 'control', 'Delete Topic'),
  entry('DeleteRecords', 0, 2, 'owner of the partition', 'Delete Topic'),
  entry('InitProducerId', 0, 5, 'coordinator', 'Write TransactionalId', 'IdempotentWrite Cluster'),
  entry('OffsetForLeaderEpoch', 2, 4, 'owner of the partition', 'Describe Topic'),
  entry('AddPartitionsToTxn', 0, 5, 'coordinator', 'Write TransactionalId', 'Write Topic', 'ClusterAction Cluster'),
  entry('AddOffsetsToTxn', 0, 4, 'coordinator', 'Write TransactionalId', 'Read Group'),
  entry('EndTxn', 0, 5, 'coordinator', 'Write TransactionalId'),
  entry('WriteTxnMarkers', 1, 2, 'owner of the partition', 'ClusterAction Cluster'),
  entry('TxnOffsetCommit', 0, 6, 'coordinator', 'Write TransactionalId', 'Read Group', 'Read Topic'),
  entry('AlterReplicaLogDirs', 1, 2, 'receiver', 'Alter Cluster'),
  entry('DescribeLogDirs', 1, 5, 'receiver', 'Describe Cluster'),
  entry('DescribeProducers', 0, 0, 'owner of the partition', 'Read Topic'),
  entry('DescribeAcls', 1, 3, 'receiver', 'Describe Cluster'),
  entry('CreateAcls', 1, 3, 'control', 'Alter Cluster'),
  entry('DeleteAcls', 1, 3, 'control', 'Alter Cluster'),
  entry(
    'DescribeConfigs',
    1,
    4,
    'receiver',
    'DescribeConfigs Topic',
    'DescribeConfigs Cluster',
    'DescribeConfigs Group',
  ),
  entry('AlterConfigs', 0, 2, 'control', 'AlterConfigs Topic', 'AlterConfigs Cluster', 'AlterConfigs Group'),
  entry('SaslAuthenticate', 0, 2, 'receiver', 'none'),
  entry('CreatePartitions', 0, 3, 'control', 'Alter Topic'),
  entry('CreateDelegationToken', 1, 3, 'control', 'none', 'CreateTokens User'),
  entry('RenewDelegationToken', 1, 2, 'control', 'none'),
  entry('ExpireDelegationToken', 1, 2, 'control', 'none'),
  entry('DescribeDelegationToken', 1, 3, 'receiver', 'none', 'DescribeTokens User', 'Describe DelegationToken'),
  entry('DeleteGroups', 0, 3, 'coordinator', 'Delete Group'),
  entry('OffsetDelete', 0, 0, 'coordinator', 'Delete Group', 'Read Topic'),
  entry('ElectLeaders', 0, 2, 'control', 'Alter Cluster'),
  entry('IncrementalAlterConfigs', 0, 1, 'control', 'AlterConfigs Topic', 'AlterConfigs Cluster', 'AlterConfigs Group'),
  entry('AlterPartitionReassignments', 0, 1, 'control', 'Alter Cluster'),
  entry('ListPartitionReassignments', 0, 0, 'control', 'Describe Cluster'),
  entry('DescribeClientQuotas', 0, 1, 'receiver', 'DescribeConfigs Cluster'),
  entry('AlterClientQuotas', 0, 1, 'control', 'AlterConfigs Cluster'),
  entry('DescribeUserScramCredentials', 0, 0, 'receiver', 'Describe Cluster'),
  entry('AlterUserScramCredentials', 0, 0, 'control', 'Alter Cluster'),
  entry('Vote', 0, 2, 'control', 'ClusterAction Cluster'),
  entry('BeginQuorumEpoch', 0, 1, 'control', 'ClusterAction Cluster'),
  entry('EndQuorumEpoch', 0, 1, 'control', 'ClusterAction Cluster'),
  entry('DescribeQuorum', 0, 2, 'control', 'Describe Cluster'),
  entry('AlterPartition', 2, 3, 'control', 'ClusterAction Cluster'),
  entry('UpdateFeatures', 0, 2, 'control', 'Alter Cluster'),
  entry('Envelope', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('FetchSnapshot', 0, 1, 'control', 'ClusterAction Cluster'),
  entry('DescribeCluster', 0, 2, 'receiver', 'none'),
  entry('BrokerRegistration', 0, 4, 'control', 'ClusterAction Cluster'),
  entry('BrokerHeartbeat', 0, 2, 'control', 'ClusterAction Cluster'),
  entry('UnregisterBroker', 0, 0, 'control', 'Alter Cluster'),
  entry('DescribeTransactions', 0, 0, 'coordinator', 'Describe TransactionalId', 'Describe Topic'),
  entry('ListTransactions', 0, 2, 'coordinator', 'Describe TransactionalId'),
  entry('AllocateProducerIds', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('ConsumerGroupHeartbeat', 0, 1, 'coordinator', 'Read Group', 'Describe Topic'),
  entry('ConsumerGroupDescribe', 0, 1, 'coordinator', 'Describe Group', 'Describe Topic'),
  entry('ControllerRegistration', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('GetTelemetrySubscriptions', 0, 0, 'receiver', 'none'),
  entry('PushTelemetry', 0, 0, 'receiver', 'none'),
  entry('AssignReplicasToDirs', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('ListConfigResources', 0, 1, 'receiver', 'DescribeConfigs Cluster'),
  entry('DescribeTopicPartitions', 0, 0, 'receiver', 'Describe Topic'),
  entry('ShareGroupHeartbeat', 1, 1, 'coordinator', 'Read Group', 'Describe Topic'),
  entry('ShareGroupDescribe', 1, 1, 'coordinator', 'Describe Group', 'Describe Topic'),
  entry('ShareFetch', 1, 2, 'owner of the partition', 'Read Group', 'Read Topic'),
  entry('ShareAcknowledge', 1, 2, 'owner of the partition', 'Read Group', 'Read Topic'),
  entry('AddRaftVoter', 0, 1, 'control', 'Alter Cluster'),
  entry('RemoveRaftVoter', 0, 0, 'control', 'Alter Cluster'),
  entry('UpdateRaftVoter', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('InitializeShareGroupState', 0, 0, 'coordinator', 'ClusterAction Cluster'),
  entry('ReadShareGroupState', 0, 0, 'coordinator', 'ClusterAction Cluster'),
  entry('WriteShareGroupState', 0, 1, 'coordinator', 'ClusterAction Cluster'),
  entry('DeleteShareGroupState', 0, 0, 'coordinator', 'ClusterAction Cluster'),
  entry('ReadShareGroupStateSummary', 0, 1, 'coordinator', 'ClusterAction Cluster'),
  entry('StreamsGroupHeartbeat', 0, 1, 'coordinator', 'Read Group', 'Describe Topic', 'Create Topic'),
  entry('StreamsGroupDescribe', 0, 1, 'coordinator', 'Describe Group', 'Describe Topic'),
  entry('DescribeShareGroupOffsets', 0, 1, 'coordinator', 'Describe Group', 'Describe Topic'),
  entry('AlterShareGroupOffsets', 0, 0, 'coordinator', 'Read Group', 'Read Topic'),
  entry('DeleteShareGroupOffsets', 0, 0, 'coordinator', 'Delete Group', 'Read Topic'),
  entry('StreamsGroupTopologyDescriptionUpdate', 0, 0, 'receiver', 'Read Group'),
  entry('UnregisterController', 0, 0, 'control', 'Alter Cluster'),
  entry('Probe', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('Join', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('Leave', 0, 0, 'control', 'Alter Cluster'),
  entry('TopologyUpdate', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('DescribeMembers', 0, 0, 'control', 'Describe Cluster'),
  entry('CreateJoinToken', 0, 0, 'control', 'super user'),
  entry('ListJoinTokens', 0, 0, 'control', 'Describe Cluster'),
  entry('RevokeJoinToken', 0, 0, 'control', 'Alter Cluster'),
  entry('DescribeLogEnds', 0, 0, 'control', 'ClusterAction Cluster'),
  entry('DescribeStalls', 0, 0, 'control', 'Describe Cluster'),
  entry('IssueCertificate', 0, 0, 'control', 'none'),
  entry('ActAs', 0, 0, 'receiver', 'ClusterAction Cluster'),
  entry('DescribeThreads', 0, 0, 'control', 'Describe Cluster'),
  entry('DescribeEvents', 0, 0, 'control', 'Describe Cluster'),
  entry('DescribeTraffic', 0, 0, 'receiver', 'Describe Cluster'),
  entry('DescribeCommits', 0, 0, 'coordinator', 'Describe Cluster'),
  entry('DescribeShares', 0, 0, 'owner of the partition', 'Describe Group', 'Describe Topic'),
];

function entry(
  name: ApiName,
  minVersion: number,
  maxVersion: number,
  executes: Executes,
  ...permissions: ApiEntry['permissions']
): ApiEntry {
  const key = ApiKey[name];
  const order = name === 'Produce' ? 'overlaps its kind' : 'alone';
  const onClients = !ONLY_ON_CONTROLLERS.has(name);
  const onControllers = !onClients || ON_BOTH.has(name);
  const kindsFrom = kinds;
  kinds += maxVersion - minVersion + 1;
  return { key, name, minVersion, maxVersion, executes, order, permissions, onClients, onControllers, kindsFrom };
}

export const apiTable: ReadonlyMap<number, ApiEntry> = new Map(entries.map((one) => [one.key, one]));

assert(kinds <= requestKindsMax, 'each version that is served is counted');
