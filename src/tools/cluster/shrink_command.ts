import { setTimeout as sleep } from 'node:timers/promises';
import { visibleText } from '../../base/visible_text.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { metadataRequest, metadataResponse } from '../../protocol/schema/03_metadata.ts';
import {
  listPartitionReassignmentsRequest,
  listPartitionReassignmentsResponse,
} from '../../protocol/schema/46_list_partition_reassignments.ts';
import { LEAVE } from '../../protocol/schema/millrace/20002_leave.ts';
import { DESCRIBE_MEMBERS } from '../../protocol/schema/millrace/20004_describe_members.ts';
import type { ClientSettings } from '../common/client_settings.ts';
import { printResult, type Result } from '../common/command_result.ts';
import { ask, converse } from '../common/first_server.ts';
import { NoResponse } from '../common/no_response.ts';
import type { Output } from '../common/output.ts';
import type { ShrinkRequest } from './shrink_arguments.ts';
import { planShrink, type ShrinkPlan, type Size } from './shrink_plan.ts';

/** Executes `millrace cluster shrink`. Its progress goes to standard error. Returns the exit code. */
export function shrinkCluster(request: ShrinkRequest, output: Output, pauseMs = 500): Promise<number> {
  return printResult(request.client, output, (settings, progress) => shrink(settings, request, progress, pauseMs));
}

async function shrink(settings: ClientSettings, size: Size, output: Output, pauseMs: number): Promise<Result | string> {
  const leftNodeIds = new Set<number>();
  const toldNodeIds = new Set<number>();
  let shown: string | null = null;
  const show = (text: string): void => {
    if (text !== shown) output.complain(`${visibleText(text)}\n`);
    shown = text;
  };
  for (; ; await sleep(pauseMs)) {
    const members = await ask(settings, DESCRIBE_MEMBERS, { checksLiveness: true }, ROLL_CALL_MS);
    if (typeof members === 'string' || members.leaderId < 0 || members.nodes.length === 0) {
      const why = typeof members === 'string' ? members : 'Nobody decides about the members at the moment.';
      // Once the work has begun, it outlasts elections and restarts.
      if (shown === null) return why;
      show(why);
      continue;
    }
    const plan = planShrink(members, size);
    if (typeof plan === 'string') return plan;
    if (plan.surplus.length === 0) {
      const text = `No node with an ordinal of ${size.count} or more belongs to the cluster.\n`;
      return { text, note: '', facts: { leftNodeIds: [...leftNodeIds] }, exitCode: 0 };
    }
    for (const { nodeId } of plan.surplus) leftNodeIds.add(nodeId);
    const problem = plan.untold.length === 0 ? null : await tellToLeave(settings, plan, shown !== null, toldNodeIds);
    if (problem?.isFinal) return [problem.why, ...(await cancelLeaves(settings, plan, toldNodeIds))].join(' ');
    const states = plan.surplus.map(
      ({ nodeId, address, progress }) =>
        `node ${nodeId} at ${address.host}${progress === null ? '' : ` (${progress})`}`,
    );
    show(problem?.why ?? `Waiting for these to leave: ${states.join(', ')}`);
  }
}

interface Problem {
  readonly why: string;
  readonly isFinal: boolean;
}

/** Tells all nodes at once, so that none gets the partitions of another. Adds those that may have agreed to `toldNodeIds`. */
async function tellToLeave(
  settings: ClientSettings,
  { untold, stayingBrokers }: ShrinkPlan,
  hasBegun: boolean,
  toldNodeIds: Set<number>,
): Promise<Problem | null> {
  const widest = await widestPartition(settings);
  if (typeof widest === 'string') return { why: widest, isFinal: !hasBegun };
  if (widest.replicas > stayingBrokers) {
    const why = `${widest.name} has ${widest.replicas} replicas, but only ${stayingBrokers} brokers would stay. Give it fewer replicas first.`;
    return { why, isFinal: true };
  }
  for (const { nodeId } of untold) {
    let isFinal = false;
    const outcome = await converse(settings, LEAVE, async (connection) => {
      const response = await connection.ask(LEAVE, () => ({ nodeId, isCancelled: false }));
      isFinal = !(response instanceof NoResponse) && REFUSALS.includes(response.errorCode);
      return response;
    });
    // A request that has timed out may have taken effect.
    if (isFinal) toldNodeIds.delete(nodeId);
    else toldNodeIds.add(nodeId);
    if (typeof outcome === 'string') return { why: outcome, isFinal };
  }
  return null;
}

/** If one node must stay, the others stay too. Returns a sentence for each that cannot be kept. */
async function cancelLeaves(
  settings: ClientSettings,
  { surplus }: ShrinkPlan,
  toldNodeIds: ReadonlySet<number>,
): Promise<string[]> {
  const failures: string[] = [];
  for (const { nodeId } of surplus.filter((node) => toldNodeIds.has(node.nodeId))) {
    const kept = await ask(settings, LEAVE, { nodeId, isCancelled: true });
    if (typeof kept === 'string') failures.push(`Node ${nodeId} leaves all the same: ${kept}`);
  }
  return failures;
}

/**
 * Returns the partition with the most replicas, or an error message. The cluster checks only one leaving node at a time, so
 * it would accept several that it cannot do without together. Internal topics can lose replicas, and a partition that moves
 * has more of them for a while, so neither counts.
 */
async function widestPartition(settings: ClientSettings): Promise<{ name: string; replicas: number } | string> {
  const moves = await ask(settings, LIST_MOVES, { timeoutMs: settings.requestTimeoutMs, topics: null });
  if (typeof moves === 'string') return moves;
  const metadata = await ask(settings, METADATA, { topics: null, allowAutoTopicCreation: false });
  if (typeof metadata === 'string') return metadata;
  const moving = new Set(
    moves.topics.flatMap(({ name, partitions }) => partitions.map(({ partitionIndex }) => `${name}-${partitionIndex}`)),
  );
  let widest = { name: '', replicas: 0 };
  for (const topic of metadata.topics.filter(({ isInternal }) => !isInternal)) {
    for (const { partitionIndex, replicaNodes } of topic.partitions) {
      const name = `${topic.name}-${partitionIndex}`;
      if (replicaNodes.length > widest.replicas && !moving.has(name)) widest = { name, replicas: replicaNodes.length };
    }
  }
  return widest;
}

const LIST_MOVES = { request: listPartitionReassignmentsRequest, response: listPartitionReassignmentsResponse };
const METADATA = { request: metadataRequest, response: metadataResponse };
const REFUSALS: readonly number[] = [ErrorCode.INVALID_REQUEST, ErrorCode.CLUSTER_AUTHORIZATION_FAILED];
/** Only a roll call lists the brokers that are no members. It takes up to three seconds. */
const ROLL_CALL_MS = 5000;
