import type { Findings } from '../../../admin/live/findings.ts';
import { isForeign } from '../../../admin/live/own_apis.ts';
import type { MissingNode } from '../../../admin/shapes/common.ts';
import type { Reason, Summary } from '../../../admin/shapes/live.ts';
import { countText, durationText } from '../../../base/figures.ts';
import type { DescribeStallsResponse } from '../../../protocol/schema/millrace/20009_describe_stalls.ts';

export type Stalls = Pick<DescribeStallsResponse, 'stalls' | 'silentNodes'>;

/** `silentNodes` has only the controllers that are no brokers. The numbers count partitions. */
interface Symptoms extends Stalls {
  /** Whether every node has answered or timed out. */
  readonly isComplete: boolean;
  readonly controllerId: number | null;
  readonly silent: readonly MissingNode[];
  readonly nodes: Findings['nodes'];
  readonly offline: number;
  readonly underMinIsr: number;
  readonly underReplicated: number;
}

/** A cluster is failing if it must refuse some work, and degraded if anything else needs attention. */
export function verdictOf(symptoms: Symptoms): Pick<Summary, 'verdict' | 'reasons'> {
  const { offline, underMinIsr, underReplicated } = symptoms;
  const reasons: Reason[] = [];
  const add = (level: Reason['level'], about: Reason['about'], words: string): void =>
    void reasons.push({ level, about, text: `${words.charAt(0).toUpperCase()}${words.slice(1).replace(/\.$/, '')}.` });
  const have = (partitions: number): string => countText(partitions, 'partition has', 'partitions have');

  if (symptoms.controllerId === null) {
    add('failing', 'quorum', 'this node reaches no active controller, so topics and leaders cannot change');
  }
  if (offline > 0) add('failing', 'topics', `${have(offline)} no leader, and can be neither read nor written`);
  if (underMinIsr > 0) {
    add('failing', 'topics', `${have(underMinIsr)} too few replicas in sync to accept records with acks=all`);
  }
  for (const node of symptoms.silent) if (!isForeign(node)) add('degraded', 'brokers', node.why);
  for (const nodeId of symptoms.silentNodes) {
    add('degraded', 'quorum', `controller ${nodeId} does not answer, or is not a current Millrace`);
  }
  if (underReplicated > 0) add('degraded', 'topics', `${have(underReplicated)} replicas that are not in sync`);
  for (const { nodeId, ailments, threads } of symptoms.nodes) {
    for (const ailment of ailments) {
      const isStall = symptoms.stalls.some(
        (stall) => stall.nodeId === nodeId && stall.message === `this node ${ailment}`,
      );
      if (!isStall) add('degraded', 'brokers', `node ${nodeId} ${ailment}`);
    }
    for (const { name, delayMs } of threads) {
      if ((delayMs ?? 0) > DELAY_MS_MAX) {
        add('degraded', 'threads', `${name} of node ${nodeId} is ${durationText(delayMs)} late`);
      }
    }
  }
  // The fields of a stall are left out, because they name topics.
  for (const [message, stalls] of Map.groupBy(symptoms.stalls, (stall) => stall.message)) {
    const nodes = [...new Set(stalls.map(({ nodeId }) => nodeId))];
    const more = stalls.some(({ fields }) => fields.length > 0) ? "; 'millrace cluster status' has the details" : '';
    add('degraded', 'brokers', `${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')}: ${message}${more}`);
  }
  return { verdict: reasons[0]?.level ?? (symptoms.isComplete ? 'well' : 'unknown'), reasons };
}

const DELAY_MS_MAX = 2000;
