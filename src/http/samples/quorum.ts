import { QUORUM_STATES } from '../../control/quorum/quorum_states.ts';
import type { Exposition } from '../../metrics/exposition.ts';
import { QUORUM_METRICS } from '../../metrics/quorum_metrics.ts';
import { Recent } from '../../metrics/recent.ts';
import { counter } from '../../shared-memory/counters.ts';
import type { ObservedNode } from '../observed_node.ts';

/** This node in the metadata quorum, as `QuorumMeter` publishes it. */
export class QuorumSamples {
  readonly #recent: Recent;

  constructor(startMs: number) {
    this.#recent = new Recent(startMs);
  }

  write(exposition: Exposition, { counters }: ObservedNode, nowMs: number): void {
    const state = QUORUM_STATES[counters.sum(counter.quorumState) - 1];
    if (state === undefined) return;
    exposition.begin(QUORUM_METRICS.state);
    exposition.sample(1, state);
    for (const [metric, index] of PUBLISHED) exposition.single(metric, counters.sum(index));
    const sums = GROWING.map((index) => counters.sum(index));
    const { overMs, by } = this.#recent.growth(nowMs, sums);
    const [appended, fetched, commits, commitMs] = by as [number, number, number, number];
    exposition.single(QUORUM_METRICS.appendRate, (appended * 1000) / overMs);
    exposition.single(QUORUM_METRICS.fetchRate, (fetched * 1000) / overMs);
    exposition.single(QUORUM_METRICS.commitLatency, commits === 0 ? 0 : commitMs / commits);
  }
}

const GROWING = [counter.quorumAppended, counter.quorumFetched, counter.quorumCommits, counter.quorumCommitMs];
const PUBLISHED = [
  [QUORUM_METRICS.leader, counter.quorumLeader],
  [QUORUM_METRICS.vote, counter.quorumVote],
  [QUORUM_METRICS.epoch, counter.quorumEpoch],
  [QUORUM_METRICS.voters, counter.quorumVoters],
  [QUORUM_METRICS.highWatermark, counter.quorumHighWatermark],
  [QUORUM_METRICS.logEndOffset, counter.quorumEndOffset],
  [QUORUM_METRICS.requests, counter.quorumRequests],
  [QUORUM_METRICS.responses, counter.quorumResponses],
  [QUORUM_METRICS.bytesOut, counter.quorumBytesSent],
  [QUORUM_METRICS.bytesIn, counter.quorumBytesReceived],
] as const;
