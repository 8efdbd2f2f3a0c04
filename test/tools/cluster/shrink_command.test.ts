import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { metadataResponse } from '../../../src/protocol/schema/03_metadata.ts';
import { listPartitionReassignmentsResponse } from '../../../src/protocol/schema/46_list_partition_reassignments.ts';
import { leaveResponse } from '../../../src/protocol/schema/millrace/20002_leave.ts';
import { MemberState } from '../../../src/protocol/schema/millrace/20003_topology_update.ts';
import { describeMembersResponse } from '../../../src/protocol/schema/millrace/20004_describe_members.ts';
import { shrinkCluster } from '../../../src/tools/cluster/shrink_command.ts';
import { FakeServer } from '../common/fake_server.ts';

const LISTED = [
  { apiKey: metadataResponse.apiKey!, minVersion: 4, maxVersion: 4 },
  { apiKey: listPartitionReassignmentsResponse.apiKey!, minVersion: 0, maxVersion: 0 },
];
const DONE = { errorCode: 0, errorMessage: null };
const OWN = { ownState: 'Ready', ownDetail: null, clusterId: 'abc', topologyVersion: 1, leaderId: 1, groups: [] };
const NODE = {
  directoryId: ZERO_UUID,
  state: MemberState.ACTIVE,
  isController: true,
  isBroker: true,
  joinedMs: 0,
  progress: null,
};

const threeNodes = () => [0, 1, 2].map((nodeId) => ({ ...NODE, nodeId, address: { host: `k-${nodeId}`, port: 9093 } }));

/** Shrinks these nodes to one. `leave` returns the error code for each LEAVE request. */
async function shrink(nodes: ReturnType<typeof threeNodes>, leave: () => ErrorCode) {
  await using server = await FakeServer.serving((apiKey, writer) => {
    if (apiKey === leaveResponse.apiKey) {
      codecOf(leaveResponse).encode(writer, 0, { ...DONE, nodeId: nodes[1]!.nodeId, errorCode: leave() });
    } else if (apiKey === describeMembersResponse.apiKey) {
      codecOf(describeMembersResponse).encode(writer, 0, { ...DONE, ...OWN, nodes });
    } else if (apiKey === metadataResponse.apiKey) {
      codecOf(metadataResponse).encode(writer, 4, { throttleTimeMs: 0, brokers: [], controllerId: 1, topics: [] });
    } else codecOf(listPartitionReassignmentsResponse).encode(writer, 0, { ...DONE, throttleTimeMs: 0, topics: [] });
    return true;
  }, LISTED);
  let printed = '';
  const print = (text: string): void => void (printed += text);
  const client = { servers: server.address, commandConfig: null, output: 'text' } as const;
  const exitCode = await shrinkCluster({ hosts: 'k-{ordinal}', count: 1, client }, { say: print, complain: print }, 0);
  return { exitCode, printed };
}

test('shrinking outlasts the election after the first node has left', async () => {
  const nodes = threeNodes();
  const errorCodes = [ErrorCode.NONE, ErrorCode.NOT_CONTROLLER, ErrorCode.NONE];
  const { exitCode, printed } = await shrink(nodes, () => {
    const errorCode = errorCodes.shift()!;
    if (errorCode === ErrorCode.NONE) nodes.splice(1, 1);
    return errorCode;
  });
  equal(exitCode, 0, printed);
  equal(nodes.length, 1);
});

test('a refusal after an election cancels the leave that began before it', async () => {
  const nodes = threeNodes();
  const errorCodes = [ErrorCode.NONE, ErrorCode.NOT_CONTROLLER, ErrorCode.INVALID_REQUEST];
  const { exitCode, printed } = await shrink(nodes, () => {
    Object.assign(nodes[1]!, { state: MemberState.LEAVING });
    return errorCodes.shift() ?? ErrorCode.INVALID_REQUEST;
  });
  equal(exitCode, 2);
  match(printed, /Node 1 leaves all the same/);
});

test('a refusal cancels a leave that has timed out and yet begun', async () => {
  const nodes = threeNodes();
  const errorCodes = [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.INVALID_REQUEST];
  const { printed } = await shrink(nodes, () => {
    Object.assign(nodes[1]!, { state: MemberState.LEAVING });
    return errorCodes.shift() ?? ErrorCode.INVALID_REQUEST;
  });
  match(printed, /Node 1 leaves all the same/);
});
