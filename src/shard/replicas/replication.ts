import type { Stalls } from '../../base/stalls.ts';
import type { Uuid } from '../../base/uuid.ts';
import { nodeCall, type ReceivedCall } from '../../calls/call_header.ts';
import type { Executor } from '../../calls/executor.ts';
import { FollowerReports } from '../../calls/follower_reports.ts';
import { Call } from '../../calls/table.ts';
import { askWith, CONTROL, type ThreadCalls } from '../../calls/thread_calls.ts';
import { hasOnlineDirectory, isActive, type ClusterImage } from '../../metadata/cluster_image.ts';
import type { Follower } from '../../partition/follower.ts';
import type { IsrProposal, IsrProposer, ReplicationHost } from '../../partition/replication_host.ts';
import type { Clock } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { alterPartitionRequest, type alterPartitionResponse } from '../../protocol/schema/56_alter_partition.ts';
import type { Decoded } from '../../protocol/schema_language.ts';
import { followersMax, type FollowerTable } from '../../shared-memory/follower_table.ts';
import type { PartitionTable } from '../../shared-memory/partition_table.ts';
import type { Replica } from './replica.ts';

export interface ReplicationOptions {
  readonly nodeId: number;
  /** `replica.lag.time.max.ms` */
  readonly lagMsMax: number;
  readonly clock: Clock;
  readonly cluster: ClusterImage;
  readonly isMetadataFresh: () => boolean;
  readonly stalls: Pick<Stalls, 'reportRefusal'>;
  readonly table: Pick<PartitionTable, 'logNumberOf'>;
  readonly followers: FollowerTable;
  /** Returns the replica in this slot, if this shard has it. */
  readonly replicaAt: (slot: number) => Replica | undefined;
  /** Has a thread execute a call; see `ThreadCalls.ask`. */
  readonly ask: ThreadCalls['ask'];
  /** Schedules a turn. */
  readonly wake: () => void;
}

/**
 * Connects the leaders of this shard with their followers and with control. Takes the reports of all shards about the
 * fetches of followers, publishes what is known of the followers, and sends requests for a larger ISR to control.
 */
export class Replication implements ReplicationHost {
  readonly lagMsMax: number;
  readonly #options: ReplicationOptions;
  /** Requests that are sent in this turn. */
  readonly #proposals = new Map<IsrProposer, IsrProposal>();
  /** Leaders whose `timePassed` is called next. */
  #toCall: IsrProposer[] = [];
  #callMs = Infinity;
  readonly #reports = new FollowerReports();

  constructor(options: ReplicationOptions) {
    this.#options = options;
    this.lagMsMax = options.lagMsMax;
  }

  nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  refuseRetryIfStale(slot: number): boolean {
    const { isMetadataFresh, replicaAt, stalls } = this.#options;
    if (isMetadataFresh()) return false;
    const { topic, partition } = replicaAt(slot)!.identity;
    stalls.reportRefusal('transactional retries', RETRY_WAITS, { topic, partition }, QUIET_MS);
    return true;
  }

  isEligible(nodeId: number, brokerEpoch: number, directory: Uuid | null): boolean {
    const broker = this.#options.cluster.brokers.get(nodeId);
    if (broker === undefined || !isActive(broker) || (brokerEpoch >= 0 && brokerEpoch !== broker.epoch)) return false;
    return directory === null || hasOnlineDirectory(broker, directory);
  }

  forgetFollowers(slot: number): void {
    const { table, followers } = this.#options;
    followers.clear(table.logNumberOf(slot));
  }

  publishFollower(slot: number, index: number, follower: Follower | null): void {
    const { table, followers } = this.#options;
    if (index >= followersMax) return;
    const logNumber = table.logNumberOf(slot);
    if (follower === null) return followers.write(logNumber, index, -1, -1, -1, -1);
    const { nodeId, endOffset, caughtUpMs, brokerEpoch } = follower;
    followers.write(logNumber, index, nodeId, endOffset, Math.max(caughtUpMs, 0), brokerEpoch);
  }

  proposeIsr(leader: IsrProposer, proposal: IsrProposal): void {
    this.#proposals.set(leader, proposal);
    this.#options.wake();
  }

  callLater(leader: IsrProposer): void {
    this.#toCall.push(leader);
    if (this.#callMs === Infinity) this.#callMs = this.nowMs() + CALL_AFTER_MS;
  }

  /** Monotonic time of the next call of `tick` that does something. */
  get nextTickMs(): number {
    return this.#proposals.size > 0 ? 0 : this.#callMs;
  }

  /** Sends the requests of this turn, and calls the leaders that have asked for it. */
  tick(nowMs: number): void {
    if (nowMs >= this.#callMs) {
      const due = this.#toCall;
      this.#toCall = [];
      this.#callMs = Infinity;
      for (const leader of due) leader.timePassed();
    }
    if (this.#proposals.size === 0) return;
    const proposals = [...this.#proposals];
    this.#proposals.clear();
    for (const [leader, proposal] of proposals) this.#send(leader, proposal);
  }

  executors(): Executor[] {
    return [{ kind: Call.ReportFollowerFetch, execute: (call) => this.#takeReports(call) }];
  }

  #takeReports(call: ReceivedCall): void {
    const reports = this.#reports;
    // Reads all of it first, because a leader may make calls, whose memory this one would share.
    reports.read(call.body);
    const { nodeId, brokerEpoch, atMs, count } = reports;
    for (let index = 0; index < count; index++) {
      const replica = this.#options.replicaAt(reports.slotAt(index));
      // The row may belong to another partition by now, or the leader may have changed.
      if (replica?.rowEpoch !== reports.rowEpochAt(index)) continue;
      if (replica.leader?.leaderEpoch !== reports.leaderEpochAt(index)) continue;
      replica.leader.followerFetched({
        nodeId,
        brokerEpoch,
        fetchOffset: reports.fetchOffsetAt(index),
        logStartOffset: reports.logStartOffsetAt(index),
        leaderEndOffset: reports.leaderEndOffsetAt(index),
        atMs,
      });
    }
    call.answer(() => {});
  }

  #send(leader: IsrProposer, proposal: IsrProposal): void {
    const { nodeId, replicaAt } = this.#options;
    const replica = replicaAt(leader.slot);
    if (replica?.leader !== leader) return;
    const { slot, topicId, partition } = replica.identity;
    const { leaderEpoch, partitionEpoch, isr } = proposal;
    const newIsrWithEpochs = isr.map((member) => ({ brokerId: member.nodeId, brokerEpoch: member.brokerEpoch }));
    const partitions = [{ partitionIndex: partition, leaderEpoch, newIsrWithEpochs, partitionEpoch }];
    const header = nodeCall(Call.ProposeIsr, { apiVersion: ALTER_PARTITION_VERSION, slot, rowEpoch: replica.rowEpoch });
    askWith(this.#options, CONTROL, header, { brokerId: nodeId, topics: [{ topicId, partitions }] }, (response) =>
      leader.isrAnswered(proposal, response === null ? null : errorOf(response)),
    );
  }
}

function errorOf(response: Decoded<typeof alterPartitionResponse>): number | null {
  return response.errorCode === ErrorCode.NONE
    ? (response.topics[0]?.partitions[0]?.errorCode ?? null)
    : response.errorCode;
}

const ALTER_PARTITION_VERSION = alterPartitionRequest.maxVersion;
const CALL_AFTER_MS = 200;
const RETRY_WAITS =
  'a transactional producer that retries a batch waits because this broker has no current metadata and may no longer be the leader: check that it reaches an active controller, and that the disk of its metadata log works and has space';
/** A producer that still waits retries within this time. */
const QUIET_MS = 15_000;
