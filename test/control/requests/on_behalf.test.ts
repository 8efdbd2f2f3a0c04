import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, ByteWriter } from '../../../src/base/bytes.ts';
import { Call } from '../../../src/calls/table.ts';
import type { Peers } from '../../../src/client/peers.ts';
import { ServedVersions } from '../../../src/client/served_versions.ts';
import { forbidsRepetition, sendOnBehalf } from '../../../src/control/requests/on_behalf.ts';
import { ApiKey } from '../../../src/protocol/api_keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { readRequestHeader, RequestHeader, writeResponseHeader } from '../../../src/protocol/headers.ts';
import type { EnvelopeRequest, EnvelopeResponse } from '../../../src/protocol/schema/58_envelope.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

const CLIENT = { principal: 'User:a:b', isByToken: true, clientId: 'app', address: '10.0.0.7', listener: 0 };
const api = Call.CreateTopics;

/** Forwards a CreateTopics request of this version to a controller that serves versions 2 to 6. */
function forward(apiVersion: number, address = CLIENT.address, name = 't', isOverdue = false) {
  const served = new ServedVersions([{ apiKey: ApiKey.CreateTopics, minVersion: 2, maxVersion: 6 }], 'node');
  const outcomes: unknown[] = [];
  let envelope!: EnvelopeRequest;
  let respond!: (response: EnvelopeResponse) => void;
  const peers = {
    open: (_node: number, opened: (outcome: ServedVersions) => void) => opened(served),
    send(_node: number, _api: unknown, body: EnvelopeRequest, answered: (outcome: object) => void) {
      envelope = body;
      respond = (response) => answered({ response });
    },
  } as unknown as Peers;
  const sender = { client: { ...CLIENT, address }, apiVersion, isOverdue: () => isOverdue };
  const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  sendOnBehalf(simKernels, sender, { peers, nodeId: 1, api, body: { topics } }, (response, failure) =>
    outcomes.push(response ?? (forbidsRepetition(failure) ? 'final' : failure!.failure)),
  );
  const header = new RequestHeader();
  if (outcomes.length === 0) {
    readRequestHeader(new ByteReader(simKernels.decodeText).resetTo(envelope.requestData), header);
  }
  return { envelope, header, respond, outcomes };
}

test('the envelope has the principal, the client id and the address of the client', () => {
  const { envelope, header } = forward(7);
  assert.equal(Buffer.from(envelope.requestPrincipal!).toString('latin1'), '\0\0\x05User\x04a:b\x01\0');
  assert.equal(Buffer.from(envelope.requestData.subarray(header.clientIdStart, header.clientIdEnd)).toString(), 'app');
  assert.deepEqual([...envelope.clientHostAddress], [10, 0, 0, 7]);
  const { clientHostAddress } = forward(7, 'fe80::1f%eth0').envelope;
  assert.equal(Buffer.from(clientHostAddress).toString('hex'), 'fe80000000000000000000000000001f');
});

test("the request keeps the client's version, on which its quota depends, unless the controller lacks it", () => {
  assert.deepEqual(
    [4, 6, 7].map((version) => forward(version).header.apiVersion),
    [4, 6, 6],
  );
});

test('only a complete response to the request in the envelope is passed on', () => {
  const { header, respond, outcomes } = forward(5);
  const response = { throttleTimeMs: 9, topics: [] };
  const encoded = (correlationId: number): Uint8Array => {
    const writer = new ByteWriter(simKernels.encodeText);
    writeResponseHeader(writer, ApiKey.CreateTopics, 5, correlationId);
    codecOf(api.response).encode(writer, 5, response);
    return writer.written();
  };
  const whole = encoded(header.correlationId);
  for (const responseData of [whole, whole.subarray(0, -2), encoded(header.correlationId + 1), null]) {
    respond({ errorCode: ErrorCode.NONE, responseData });
  }
  respond({ errorCode: ErrorCode.UNSUPPORTED_VERSION, responseData: null });
  respond({ errorCode: ErrorCode.NOT_CONTROLLER, responseData: whole });
  assert.deepEqual(outcomes, [response, 'final', 'final', 'final', 'unsupported', 'rejected envelope']);
});

test("a request is unsupported if it sets a field that the controller's version lacks", () => {
  const apiKey = ApiKey.AlterPartitionReassignments;
  const served = new ServedVersions([{ apiKey, minVersion: 0, maxVersion: 0 }], 'node');
  const outcomes: unknown[] = [];
  const peers = {
    open: (_node: number, opened: (outcome: ServedVersions) => void) => opened(served),
    send: () => outcomes.push('sent'),
  } as unknown as Peers;
  for (const allowReplicationFactorChange of [false, true]) {
    const body = { allowReplicationFactorChange, topics: [] };
    const sending = { peers, nodeId: 1, api: Call.AlterPartitionReassignments, body };
    sendOnBehalf(simKernels, { client: CLIENT, apiVersion: 1 }, sending, (_, why) => outcomes.push(why?.failure));
  }
  assert.deepEqual(outcomes, ['unsupported', 'sent']);
});

test('a request is not sent if a name has grown too long for the protocol', () => {
  const { envelope, outcomes } = forward(4, CLIENT.address, '\ufffd'.repeat(11_000));
  assert.deepEqual([envelope, outcomes], [undefined, ['final']]);
});

test('a request is not sent if its time has run out while the connection was opened', () => {
  const { envelope, outcomes } = forward(4, CLIENT.address, 't', true);
  assert.deepEqual([envelope, outcomes], [undefined, ['timed-out']]);
});
