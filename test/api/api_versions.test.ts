import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { apiVersionsHandler } from '../../src/api/18_api_versions.ts';
import type { ApiHost } from '../../src/api/host.ts';
import type { Request } from '../../src/api/request.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode, errorName } from '../../src/protocol/errors.ts';
import { apiVersionsRequest, apiVersionsResponse } from '../../src/protocol/schema/18_api_versions.ts';
import { decodeText, encodeText, imageWithColumns } from '../metadata/metadata_fixture.ts';

const CONTROLLER_LISTENER = 1;

/** Returns the response of node 1 of the cluster "here" to a client that expects this cluster and this node. */
function ask(clusterId: string | null, nodeId: number, listener = 0) {
  const writer = new ByteWriter(encodeText);
  const software = { clientSoftwareName: 'a', clientSoftwareVersion: '1' };
  codecOf(apiVersionsRequest).encode(writer, 5, { ...software, clusterId, nodeId });
  const answered = new ByteWriter(encodeText);
  const host = {
    image: imageWithColumns(4).image,
    node: {
      nodeId: 1,
      clusterId: 'here',
      isControllerListener: (index: number) => index === CONTROLLER_LISTENER,
      kraftVersion: () => 1,
      metadataEndOffset: () => 5,
    },
    telemetry: { isOffered: false },
    body: () => new ByteReader(decodeText).resetTo(writer.copyWritten()),
    beginResponse: () => answered,
    complete: () => {},
  } as unknown as ApiHost;
  apiVersionsHandler.handle({ apiVersion: 5, origin: { listener } } as unknown as Request, host);
  return codecOf(apiVersionsResponse).decode(new ByteReader(decodeText).resetTo(answered.copyWritten()), 5)!;
}

test('a client that expects another cluster or node must bootstrap again', () => {
  const errors = (listener: number) =>
    [ask(null, -1, listener), ask('here', 1, listener), ask('there', 1, listener), ask('here', 2, listener)].map(
      ({ errorCode }) => errorName(errorCode),
    );
  deepEqual(errors(0), ['NONE', 'NONE', 'REBOOTSTRAP_REQUIRED', 'REBOOTSTRAP_REQUIRED']);
  deepEqual(errors(CONTROLLER_LISTENER), ['NONE', 'NONE', 'NONE', 'NONE']);
});

test('a client names the cluster and the node together', () => {
  for (const listener of [0, CONTROLLER_LISTENER]) {
    equal(ask('here', -1, listener).errorCode, ErrorCode.INVALID_REQUEST);
    equal(ask(null, 1, listener).errorCode, ErrorCode.INVALID_REQUEST);
  }
});

test('a response with an error lists neither APIs nor features', () => {
  const { apiKeys, supportedFeatures, finalizedFeatures, finalizedFeaturesEpoch } = ask('there', 1);
  deepEqual([apiKeys, supportedFeatures, finalizedFeatures, finalizedFeaturesEpoch], [[], [], [], -1]);
});
