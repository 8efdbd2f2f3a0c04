import { shortened } from '../../base/visible_text.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { GroupConfig } from '../../config/node_config.ts';
import type { TransactionVerifier } from '../../partition/transaction_verifier.ts';
import type { Clock } from '../../port/clock.ts';
import type { Entropy } from '../../port/entropy.ts';
import type { Kernels } from '../../port/kernels.ts';
import type { Log } from '../../port/log.ts';
import type { Patterns } from '../../port/patterns.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { GroupMetadataValue } from '../../protocol/schema/group_coordinator/02_group_metadata.ts';
import { BulkWrites } from '../bulk_writes.ts';
import type { CoordinatorContext } from '../coordinator_kind.ts';
import type { CoordinatorState, Settled } from '../coordinator_state.ts';
import { ClientWarnings } from '../client_warnings.ts';
import type { CoordinatorRow, GroupTally, Survey, Surveying } from '../survey.ts';
import type { TimeShare } from '../time_share.ts';
import { GroupAdministration } from './administration.ts';
import { joinRejection, syncRejection } from './classic/classic_member.ts';
import { CommittedOffsets } from './committed_offsets.ts';
import { GroupWrites } from './assigned/group_writes.ts';
import type { AssignedRecord } from './assigned/record_kind.ts';
import { ConsumerGroups } from './consumer/consumer_groups.ts';
import type { GroupCluster, ShareStates, TopicCreator } from './group_cluster.ts';
import { Conversions } from './migration/conversions.ts';
import { EmbeddedProtocol } from './migration/embedded_protocol.ts';
import { MixedGroups } from './migration/mixed_groups.ts';
import { ShareGroups } from './share/share_groups.ts';
import { ShareOffsets } from './share/share_offsets.ts';
import { StreamsGroups } from './streams/streams_groups.ts';
import { GroupAccount, type GroupBudget } from './group_budget.ts';
import { GroupRecordFormat, NO_CHANGE, type GroupRecord, type OffsetRecord } from './group_records.ts';
import { GroupRegistry } from './group_registry.ts';
import { surveyGroups } from './group_survey.ts';
import { Joining } from './classic/joining.ts';
import { Membership } from './classic/membership.ts';
import { OffsetCleanup } from './offset_cleanup.ts';
import { OffsetCommits } from './offset_commits.ts';
import { OffsetRequests } from './offset_requests.ts';
import { Rebalances } from './classic/rebalances.ts';
import { causeWithoutMember } from './rebalance_history.ts';
import type { TopicNames } from './topic_names.ts';
import { TransactionalOffsets } from './transactional_offsets.ts';

export interface GroupCoordinatorOptions extends CoordinatorContext<GroupRecord> {
  readonly clock: Clock;
  readonly entropy: Entropy;
  readonly kernels: Kernels;
  readonly log: Log;
  readonly budget: GroupBudget;
  readonly compiling: TimeShare;
  readonly tally: GroupTally;
  readonly topics: TopicNames;
  readonly cluster: GroupCluster;
  readonly creator: TopicCreator;
  readonly shareStates: ShareStates;
  readonly patterns: Patterns;
  readonly verifier: TransactionVerifier;
  readonly config: GroupConfig;
}

/** The groups whose records are in one partition of `__consumer_offsets`, and their offsets. */
export class GroupCoordinator implements CoordinatorState<GroupRecord> {
  readonly format = new GroupRecordFormat();
  readonly joining: Joining;
  readonly membership: Membership;
  readonly consumers: ConsumerGroups;
  readonly shares: ShareGroups;
  readonly shareOffsets: ShareOffsets;
  readonly streams: StreamsGroups;
  readonly commits: OffsetCommits;
  readonly offsetRequests: OffsetRequests;
  readonly administration: GroupAdministration;
  readonly #options: GroupCoordinatorOptions;
  readonly #account: GroupAccount;
  readonly #groups: GroupRegistry;
  readonly #offsets: CommittedOffsets;
  readonly #transactional: TransactionalOffsets;
  readonly #bulk: BulkWrites<GroupRecord>;
  readonly #rebalances: Rebalances;
  readonly #cleanup: OffsetCleanup;
  /** Names of deleted topics whose offsets are not removed yet. */
  readonly #deletedTopics = new Set<string>();
  /** Topics of loaded offsets whose records have no topic id. */
  readonly #topicsWithoutId = new Set<string>();
  #isLoaded = false;

  constructor(options: GroupCoordinatorOptions) {
    const { clock, log, records, timeline, config } = options;
    const deletedTopics = this.#deletedTopics;
    const account = (this.#account = new GroupAccount(options.budget, options.stalls));
    const rebalances = new Rebalances({ ...options, ...config });
    const groups = (this.#groups = new GroupRegistry(timeline, account, (displaced) =>
      rebalances.suspend(displaced, ErrorCode.COORDINATOR_NOT_AVAILABLE),
    ));
    const offsets = (this.#offsets = new CommittedOffsets(timeline, account));
    const transactional = (this.#transactional = new TransactionalOffsets(timeline, offsets, account));
    const bulk = (this.#bulk = new BulkWrites(options.steps, records));
    this.#options = options;
    this.#rebalances = rebalances;
    const warnings = new ClientWarnings(clock, log, 'group');
    const parts = {
      ...options,
      ...config,
      account,
      groups,
      writes: new GroupWrites(records, options.stalls, account),
      rebalances,
      warnings,
      offsets,
      transactional,
      deletedTopics,
    };
    const embedded = new EmbeddedProtocol(options.kernels, options.topics);
    const conversions = new Conversions({
      ...parts,
      embedded,
      consumerSessions: () => this.consumers.members.sessions,
    });
    this.consumers = new ConsumerGroups({ ...parts, conversions });
    this.shares = new ShareGroups({ ...parts, conversions });
    this.shareOffsets = new ShareOffsets({ ...parts, conversions }, this.shares.states);
    this.streams = new StreamsGroups({ ...parts, conversions });
    const mixed = new MixedGroups({ ...parts, embedded, conversions, consumers: this.consumers });
    this.joining = new Joining({ ...parts, mixed });
    this.membership = new Membership({ ...parts, mixed });
    this.commits = new OffsetCommits(parts);
    this.offsetRequests = new OffsetRequests(parts);
    this.#cleanup = new OffsetCleanup({ ...parts, bulk });
    this.administration = new GroupAdministration(groups, this.#cleanup, this.shareOffsets, records);
  }

  get isTooLarge(): boolean {
    return this.#account.isOverfull;
  }

  /** Whether another broker may have taken the place of this coordinator. */
  get mayHaveSuccessor(): boolean {
    return !this.#options.cluster.isMetadataFresh();
  }

  /** Writes a record that changes nothing. Only the present leader can get it committed. */
  proveLeadership(settled: Settled): void {
    this.#options.records.write([NO_CHANGE], settled);
  }

  survey(row: CoordinatorRow, survey: Survey): Surveying {
    const known = { topics: this.#options.topics, deletedTopics: this.#deletedTopics };
    return surveyGroups({ ...known, groups: this.#groups, offsets: this.#offsets }, row, survey);
  }

  topicsDeleted(names: ReadonlySet<string>): void {
    for (const name of names) this.#deletedTopics.add(name);
    this.#cleanup.topicsDeleted(names);
  }

  replay(record: GroupRecord, producerId: number): void {
    switch (record.type) {
      case 'offset':
        return this.#replayOffset(record, producerId);
      case 'group':
        return this.#replayGroup(record.group, record.value);
      case 'assigned':
        return this.#replayAssigned(record);
      case 'unreadable':
        return void this.#cleanup.unreadableGroups.add(record.group);
    }
  }

  replayTransactionEnd(producerId: number, isCommit: boolean): void {
    this.#transactional.end(producerId, isCommit);
  }

  /** Creates the groups that have only offsets. */
  *complete(): Generator<void, void> {
    const wallMs = this.#options.clock.wallMs();
    for (const ids of [this.#offsets.groups(), this.#transactional.groups()]) {
      for (const id of ids) {
        this.#groups.ensure(id, wallMs);
        yield;
      }
    }
  }

  loaded(): void {
    const { config, log, topics } = this.#options;
    this.#isLoaded = true;
    for (const name of this.#topicsWithoutId) if (topics.byName(name) === undefined) this.#deletedTopics.add(name);
    this.#topicsWithoutId.clear();
    for (const group of this.#groups.all()) {
      if (group.type === 'consumer') this.consumers.loaded(group);
      if (group.type === 'share') this.shares.loaded(group);
      if (group.type === 'streams') this.streams.members.loaded(group);
      if (group.type !== 'classic' || group.isEmpty) continue;
      for (const member of group.members.values()) this.#rebalances.heard(member);
      if (group.leader === null) {
        // The rebalance after a downgrade has not ended.
        group.inheritedGeneration = group.generation;
        this.#rebalances.begin(group, causeWithoutMember('only classic members are left'));
      }
      if (group.members.size <= config.membersMax) continue;
      log.warn('a group has more members than group.max.size: some will have to leave', { group: group.id });
      this.#rebalances.begin(group, causeWithoutMember('the group is larger than group.max.size'));
    }
    this.#warnOfUnreadableGroups();
    this.#cleanup.begin();
  }

  unload(): void {
    this.commits.stop();
    this.joining.stop();
    this.consumers.stop();
    this.shares.stop();
    this.streams.stop();
    this.#cleanup.stop();
    this.#bulk.stop();
    this.#account.close();
    this.answerWaiting();
    for (const group of this.#groups.all()) {
      if (group.type !== 'classic') continue;
      // The outcome of records in flight must not change the group any more.
      group.moveTo('Dead', group.phaseSinceMs);
      group.phaseEnd?.close();
      for (const promise of group.promisedIds.values()) promise.close();
      for (const member of group.members.values()) member.session.close();
    }
  }

  /** Answers all members that wait for a rebalance with an error after which their clients look for the coordinator. */
  answerWaiting(): void {
    for (const group of this.#groups.all()) {
      if (group.type !== 'classic') continue;
      for (const member of group.members.values()) {
        group.respondToJoin(member, joinRejection(ErrorCode.NOT_COORDINATOR, member.id));
        member.respondToSync(syncRejection(ErrorCode.NOT_COORDINATOR));
      }
    }
  }

  #replayOffset({ group, topic, partition, facts }: OffsetRecord, producerId: number): void {
    if (facts === null) {
      this.#offsets.remove(group, topic, partition);
      return this.#transactional.remove(group, topic, partition);
    }
    if (facts.topicId === ZERO_UUID && !this.#isLoaded) this.#topicsWithoutId.add(topic);
    if (producerId >= 0) return this.#transactional.add(producerId, group, topic, partition, facts);
    this.#offsets.put(group, topic, partition, facts);
    this.#transactional.overtake(group, topic, partition);
  }

  #replayGroup(id: string, stored: GroupMetadataValue | null): void {
    // A serving group is ahead of its record, which leaves out the rebalance and the members that wait.
    if (stored !== null && this.#isLoaded) return;
    this.#remove(id);
    if (stored !== null) this.#restore(id, stored);
  }

  /** After compaction, any record can be the first of its group, and a tombstone can outlive all that it removes. */
  #replayAssigned(record: AssignedRecord): void {
    const { kind, group: id, value } = record;
    let group = this.#groups.get(id);
    if (group === undefined || group.type === 'classic' || group.type !== kind.groupType) {
      if (value === null) return;
      this.#remove(id);
      group = this.#groups.createAssigned(id, kind.groupType);
    }
    if (value === null && kind === group.kinds.metadata) this.#remove(id);
    else group.replay(record);
  }

  #warnOfUnreadableGroups(): void {
    const { unreadableGroups } = this.#cleanup;
    if (unreadableGroups.size === 0) return;
    const message =
      'records of groups have an unknown format and are skipped: their offsets stay, but restart their members';
    const first = Array.from(unreadableGroups.values().take(NAMED_GROUPS_MAX), (id) => shortened(id)).join(', ');
    this.#options.log.warn(message, { groups: unreadableGroups.size, first, partition: this.#options.partition });
  }

  #remove(id: string): void {
    const group = this.#groups.get(id);
    if (group !== undefined) this.#groups.remove(group);
    if (group?.type === 'classic') this.#rebalances.forget(group);
  }

  #restore(id: string, stored: GroupMetadataValue): void {
    const group = this.#groups.createClassic(id, stored.currentStateTimestamp);
    group.protocolType = stored.protocolType === '' ? null : stored.protocolType;
    for (const { memberId, groupInstanceId, clientId, clientHost, ...one } of stored.members) {
      const member = this.#rebalances.createMember(group, {
        id: memberId,
        instanceId: groupInstanceId,
        clientId,
        clientHost,
        sessionTimeoutMs: one.sessionTimeout,
        rebalanceTimeoutMs: one.rebalanceTimeout,
        protocols: [{ name: stored.protocol ?? '', metadata: one.subscription }],
        assignment: one.assignment,
      });
      group.add(member, stored.protocolType);
    }
    group.generation = stored.generation;
    group.protocol = stored.protocol;
    group.leader = stored.leader;
    group.readSubscriptions();
    group.moveTo(group.members.size === 0 ? 'Empty' : 'Stable', stored.currentStateTimestamp);
  }
}

const NAMED_GROUPS_MAX = 10;
