import { FEATURES, KRAFT_VERSION, METADATA_VERSION, supportedLevels } from '../metadata/features.ts';
import { ApiKey, isOwnApi, OWN_SOFTWARE } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { beginFrame } from '../protocol/framing.ts';
import {
  apiVersionsRequest,
  apiVersionsResponse,
  type ApiVersionsRequest,
  type ApiVersionsResponse,
} from '../protocol/schema/18_api_versions.ts';
import type { ApiHandler, ApiHost, NodeView } from './host.ts';
import { responder } from './login_response.ts';
import type { Request } from './request.ts';
import { apiTable } from './table.ts';

/**
 * ApiVersions (18), versions 0 to 5: KIP-35, KIP-511 (unknown versions are answered in version 0), KIP-584 features, KIP-1242
 * (the client can name the cluster and the node that it expects).
 *
 * Runs on the receiving shard. Never waits. Lists only the APIs that the client's listener serves, and those for client
 * metrics only while the node wants such metrics.
 *
 *     served by  this shard alone
 *     bound      the frame
 *     errors     INVALID_REQUEST REBOOTSTRAP_REQUIRED UNSUPPORTED_VERSION ILLEGAL_SASL_STATE
 */
export const apiVersionsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(apiVersionsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed ApiVersions request');
    const onController = host.node.isControllerListener(request.origin.listener);
    const isNamed =
      request.apiVersion < 3 || (SOFTWARE.test(body.clientSoftwareName) && SOFTWARE.test(body.clientSoftwareVersion));
    const errorCode = isNamed ? checkDestination(body, host.node, onController) : ErrorCode.INVALID_REQUEST;
    const isAccepted = errorCode === ErrorCode.NONE;
    const { clientSoftwareName: name, clientSoftwareVersion: version } = body;
    if (isAccepted && name.length + version.length <= SOFTWARE_CHARACTERS_MAX) {
      request.origin.software = { name, version };
    }
    const offersTelemetry = !onController && host.telemetry.isOffered;
    codecOf(apiVersionsResponse).encode(host.beginResponse(request), request.apiVersion, {
      errorCode,
      apiKeys: isAccepted ? served(onController, name === OWN_SOFTWARE, offersTelemetry) : [],
      ...(isAccepted ? featuresOf(host, request.apiVersion) : {}),
    });
    host.complete(request);
  },
};

/**
 * Checks the cluster and the node that the client expects. A client that reaches another broker than it expects must
 * fetch its metadata again, from its bootstrap servers. On a controller's listener only the form is checked.
 */
function checkDestination({ clusterId, nodeId }: ApiVersionsRequest, node: NodeView, onController: boolean): ErrorCode {
  if ((clusterId === null) !== (nodeId === NO_NODE)) return ErrorCode.INVALID_REQUEST;
  if (clusterId === null || onController) return ErrorCode.NONE;
  const isThisNode = clusterId === node.clusterId && nodeId === node.nodeId;
  return isThisNode ? ErrorCode.NONE : ErrorCode.REBOOTSTRAP_REQUIRED;
}

const NO_NODE = -1;

/** Answers an unknown version of ApiVersions in version 0, with the versions that are known. */
export function respondToUnsupportedApiVersions(request: Request, host: ApiHost): void {
  const writer = request.response;
  beginFrame(writer);
  writer.int32(request.correlationId);
  const entry = apiTable.get(request.apiKey)!;
  codecOf(apiVersionsResponse).encode(writer, 0, {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: request.apiKey, minVersion: entry.minVersion, maxVersion: entry.maxVersion }],
  });
  host.complete(request);
}

/** Rejects ApiVersions in the middle of a SASL exchange. As in Kafka, the login fails and the client is told why. */
export function rejectApiVersionsInExchange(request: Request, host: ApiHost, why: string): void {
  const respond = responder(request, host, (errorCode: ErrorCode) =>
    codecOf(apiVersionsResponse).encode(host.beginResponse(request), request.apiVersion, { errorCode, apiKeys: [] }),
  );
  request.origin.login!.breakOff(why, () => respond(ErrorCode.ILLEGAL_SASL_STATE));
}

type Features = Pick<ApiVersionsResponse, 'supportedFeatures' | 'finalizedFeatures' | 'finalizedFeaturesEpoch'>;

/**
 * Returns the features that this build supports and the levels that the cluster has finalized, as of the last metadata
 * record.
 */
function featuresOf({ image, node }: ApiHost, apiVersion: number): Features {
  const supported = [METADATA_VERSION, ...FEATURES.map(({ name }) => name)].map((name) => ({
    name,
    minVersion: supportedLevels(name)!.min,
    maxVersion: supportedLevels(name)!.max,
  }));
  const finalized = new Map(image.features.levels);
  const kraftVersion = node.kraftVersion();
  if (kraftVersion > 0) finalized.set(KRAFT_VERSION, kraftVersion);
  return {
    supportedFeatures: supported.filter(({ minVersion }) => minVersion > 0 || apiVersion >= SWITCHED_OFF_FROM),
    finalizedFeatures: [...finalized].map(([name, level]) => ({
      name,
      maxVersionLevel: level,
      minVersionLevel: level,
    })),
    finalizedFeaturesEpoch: node.metadataEndOffset() - 1,
  };
}

function served(
  onController: boolean,
  isOwnNode: boolean,
  offersTelemetry: boolean,
): { apiKey: number; minVersion: number; maxVersion: number }[] {
  // Clients have no use for Millrace's own requests. Other nodes must know whether this one understands them.
  const entries = [...apiTable.values()].filter((entry) =>
    onController ? entry.onControllers : entry.onClients && (isOwnNode || !isOwnApi(entry.key)),
  );
  const listed = entries.filter(({ key }) => offersTelemetry || !TELEMETRY_APIS.has(key));
  return listed.map(({ key, minVersion, maxVersion }) => ({
    apiKey: key,
    minVersion: key === ApiKey.Produce ? PRODUCE_VERSION_LISTED : minVersion,
    maxVersion,
  }));
}

const TELEMETRY_APIS: ReadonlySet<number> = new Set([ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry]);

/** A connection remembers the name and version of its client's software only up to this length. */
const SOFTWARE_CHARACTERS_MAX = 255;

/** KIP-1022: clients of earlier versions cannot parse features whose minimum level is 0. */
const SWITCHED_OFF_FROM = 4;

/**
 * Kafka lists Produce from version 0 although it serves none below 3. If version 0 is missing, older versions of
 * librdkafka conclude that the broker supports no codecs but gzip and snappy.
 */
const PRODUCE_VERSION_LISTED = 0;

/** KIP-511: allowed names and versions of client software. */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
