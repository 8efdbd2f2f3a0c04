import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, ByteWriter } from '../../../src/base/bytes.ts';
import { nodeCall, type ReceivedCall } from '../../../src/calls/call_header.ts';
import type { EncodedCall } from '../../../src/calls/call_kind.ts';
import { Call } from '../../../src/calls/table.ts';
import { PLAIN_LINK } from '../../../src/client/link.ts';
import type { ControllerRequest } from '../../../src/controller-client/controller_requests.ts';
import type { BrokerRequests } from '../../../src/controller/broker_requests.ts';
import type { ClusterMetadata } from '../../../src/control/cluster_metadata.ts';
import type { ControlPorts } from '../../../src/control/control_ports.ts';
import { ControllerLink } from '../../../src/control/requests/controller_link.ts';
import { THIS_NODE } from '../../../src/control/requests/on_behalf.ts';
import type { SocketEvents } from '../../../src/port/network.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import type { Encodable, Fields, Message } from '../../../src/protocol/schema_language.ts';
import { ALLOW_ALL } from '../../../src/security/authorizer/authorizer.ts';
import { LogMachine } from '../../log/log_machine.ts';
import { nodeConfig, roomySettings } from '../../simulation/product.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

/** Returns the link of a node whose active controller is at other:9093. */
function linkOver(network: object, { clock }: LogMachine, limitBytes = Infinity): ControllerLink {
  const metadata = {
    isActiveController: false,
    member: { hasForeignLeader: false },
    leadership: { leaderId: 2, isLeader: false },
    addressOf: (nodeId: number) => ({ nodeId, host: 'other', port: 9093 }),
  };
  return new ControllerLink(
    { clock, kernels: simKernels, network, threads: { heap: () => ({ limitBytes }) } } as unknown as ControlPorts,
    nodeConfig('node', roomySettings),
    metadata as unknown as ClusterMetadata,
    PLAIN_LINK,
    {} as BrokerRequests,
    ALLOW_ALL,
  );
}

test('a heartbeat does not share a connection with the requests of clients, which can take long', () => {
  const connected: string[] = [];
  const network = { connect: (host: string, port: number) => void connected.push(`${host}:${port}`) };
  const link = linkOver(network, new LogMachine(1));
  const api = { request: createTopicsRequest, response: createTopicsResponse };
  const heartbeat: ControllerRequest = {
    apiKey: ApiKey.BrokerHeartbeat,
    body: {
      brokerId: 1,
      brokerEpoch: 5,
      currentMetadataOffset: 9,
      wantFence: false,
      wantShutDown: false,
      offlineLogDirs: [],
      cordonedLogDirs: [],
    },
  };
  for (let round = 0; round < 2; round++) {
    link.forward(api, { topics: [] }, () => {}, THIS_NODE);
    link.ask(heartbeat, () => {});
  }
  deepEqual(connected, ['other:9093', 'other:9093']);
});

test('no request waits behind a reassignment, unless eight of them are unanswered', () => {
  const machine = new LogMachine(1);
  const connections: SocketEvents[] = [];
  const connect = (_host: string, _port: number, events: SocketEvents) => {
    connections.push(events);
    return { write: () => true, destroy: () => {} };
  };
  const link = linkOver({ connect }, machine);
  const reassign = (): boolean => link.forward(Call.AlterPartitionReassignments, { topics: [] }, () => {}, THIS_NODE);
  reassign();
  link.forward(Call.CreateTopics, { topics: [] }, () => {}, THIS_NODE);
  deepEqual(connections.length, 2);
  for (let more = 0; more < 20; more++) reassign();
  deepEqual(connections.length, 9);
});

test('a forwarded request is repeated after its connection was lost, but not after a too long or malformed response', () => {
  checkFailsAfter('01000001');
  checkFailsAfter('00000006 00000001 00 00');
});

test('a revocation waits neither behind requests for tokens nor behind other changes', (t) => {
  const link = linkOver({}, new LogMachine(1));
  const forward = t.mock.method(link, 'forward', () => true);
  const send = <Q extends Fields, R extends Fields>(kind: EncodedCall<Q, R>, body: Encodable<Message<Q>>): void => {
    const writer = new ByteWriter(simKernels.encodeText);
    codecOf(kind.request).encode(writer, 2, body);
    const header = nodeCall(kind, { apiVersion: 2, forwarding: 'repeatedly' });
    const call = { ...header, body: new ByteReader(simKernels.decodeText).resetTo(writer.written()) };
    link.executor(kind, () => {}).execute(call as unknown as ReceivedCall);
  };
  for (let round = 0; round < 2; round++) {
    send(Call.RenewDelegationToken, { hmac: new Uint8Array(64), renewPeriodMs: 1n });
    send(Call.CreateTopics, { topics: [] });
    send(Call.DeleteAcls, { filters: [] });
  }
  deepEqual(
    forward.mock.calls.map(({ arguments: [api] }) => api!.request.apiKey),
    [ApiKey.RenewDelegationToken, ApiKey.CreateTopics, ApiKey.DeleteAcls],
  );
});

function checkFailsAfter(responseHex: string): void {
  const machine = new LogMachine(1);
  const connections: SocketEvents[] = [];
  const connect = (_host: string, _port: number, events: SocketEvents) => {
    connections.push(events);
    return { write: () => true, destroy: () => {} };
  };
  const link = linkOver({ connect }, machine);
  const receive = (events: SocketEvents, hex: string): void => {
    const bytes = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    events.destination().set(bytes);
    events.received(bytes.length);
  };
  /** Waits for the next attempt, and answers its greeting: CreateTopics is served in version 7. */
  const greeted = (): SocketEvents | undefined => {
    for (let step = 0; step < 10; step++) {
      machine.world.runFor(100);
      link.tick(machine.clock.monotonicMs());
    }
    const events = connections.shift();
    events?.connected();
    if (events !== undefined) receive(events, '00000013 00000000 0000 02 0013 0007 0007 00 00000000 00');
    return events;
  };

  const writer = new ByteWriter(simKernels.encodeText);
  codecOf(createTopicsRequest).encode(writer, 7, { topics: [] });
  const outcomes: string[] = [];
  const call = {
    ...nodeCall(Call.CreateTopics, { apiVersion: 7, forwarding: 'repeatedly' }),
    body: new ByteReader(simKernels.decodeText).resetTo(writer.written()),
    answer: () => void outcomes.push('answered'),
    fail: () => void outcomes.push('failed'),
  };
  link.executor(Call.CreateTopics, () => outcomes.push('executed here')).execute(call as ReceivedCall);
  greeted()!.ended();
  receive(greeted()!, responseHex);
  deepEqual([greeted() === undefined, outcomes], [true, ['failed']]);
}

test('long requests that wait for the controller are limited, and keep out no short ones', () => {
  checkHoldsThree(400_000, Infinity);
  checkHoldsThree(25_000, 256 * 2 ** 20);
});

function checkHoldsThree(elements: number, heapBytes: number): void {
  const endings: (() => void)[] = [];
  const executor = linkOver({}, new LogMachine(1), heapBytes).executor(Call.ElectLeaders, (_body, answer, fail) => {
    endings.push(endings.length === 0 ? fail : () => answer({ replicaElectionResults: [] }));
  });
  const client = { principal: 'User:a', isByToken: false, clientId: '', address: '127.0.0.1', listener: 0 };
  const isAdmitted = (length: number): boolean => {
    const writer = new ByteWriter(simKernels.encodeText);
    const topicPartitions = [{ topic: 't', partitions: Array.from({ length }, () => 0) }];
    codecOf(Call.ElectLeaders.request).encode(writer, 2, { topicPartitions });
    const body = new ByteReader(simKernels.decodeText).resetTo(writer.written());
    const header = nodeCall(Call.ElectLeaders, { apiVersion: 2, forwarding: 'never' });
    let hasFailed = false;
    executor.execute({ ...header, client, body, answer: () => {}, fail: () => void (hasFailed = true) });
    return !hasFailed;
  };
  for (let round = 0; round < 2; round++) {
    deepEqual([elements, elements, elements, 1_000, 1].map(isAdmitted), [true, true, true, false, true]);
    for (const end of endings.splice(0)) end();
  }
}
