import type { Stalls } from '../base/stalls.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { DescribeStallsResponse } from '../protocol/schema/millrace/20009_describe_stalls.ts';
import { Call } from './table.ts';
import { executorOf, type Executor } from './executor.ts';

/** Returns the executor with which a shard tells control its stalls. */
export function stallsExecutor(stalls: Stalls, nodeId: number, nowMs: () => number): Executor {
  return executorOf(Call.DescribeShardStalls, (_, answer) => answer(describeStalls(stalls, nodeId, nowMs())));
}

/** Describes the lasting stalls of one thread. */
export function describeStalls({ lasting }: Stalls, nodeId: number, nowMs: number): DescribeStallsResponse {
  const stalls = lasting.slice(0, STALLS_MAX).map(({ kind, message, fields, sinceMs }) => ({
    nodeId,
    kind,
    message: message.slice(0, TEXT_LENGTH_MAX),
    fields: Object.entries(fields).map(([name, value]) => ({ name, value: String(value).slice(0, TEXT_LENGTH_MAX) })),
    durationMs: Math.floor(nowMs - sinceMs),
  }));
  const omitted = lasting.length - stalls.length;
  return { errorCode: ErrorCode.NONE, errorMessage: null, stalls, omitted, silentNodes: [] };
}

const STALLS_MAX = 100;
const TEXT_LENGTH_MAX = 2000;
