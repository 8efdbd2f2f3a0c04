import { hostOfOctets } from '../config/address.ts';
import { ApiKey, isOwnApi } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { decodePrincipal } from '../protocol/envelope_principal.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { endFrame, FRAME_LENGTH_BYTES } from '../protocol/framing.ts';
import { readRequestHeader, RequestHeader } from '../protocol/headers.ts';
import { envelopeRequest, envelopeResponse } from '../protocol/schema/58_envelope.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { Session } from '../security/session.ts';
import { clusterDenial } from './denials.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { apiTable, type ApiEntry } from './table.ts';

/**
 * Envelope (58), versions 0 to 0: KIP-590. Brokers forward the requests of their clients in it.
 *
 * The receiving shard opens the envelope, and then handles the request in it as one of the client whom the envelope
 * names. The sender could name anybody, so it needs ClusterAction. Only the active controller takes Kafka's APIs; the
 * broker looks for it after the error NOT_CONTROLLER. If such a request may be late, the connection is closed. Millrace's
 * own APIs go to other controllers too.
 *
 *     served by  control, with the handler of the request inside
 *     bound      that of the request inside
 *     errors     PRINCIPAL_DESERIALIZATION_FAILURE NOT_CONTROLLER INVALID_REQUEST UNSUPPORTED_VERSION
 *                CLUSTER_AUTHORIZATION_FAILED
 */
export class EnvelopeHandler implements ApiHandler {
  readonly #handlers: { of(apiKey: number): ApiHandler };
  readonly #header = new RequestHeader();

  constructor(handlers: { of(apiKey: number): ApiHandler }) {
    this.#handlers = handlers;
  }

  handle(request: Request, host: ApiHost): void {
    const envelope = codecOf(envelopeRequest).decode(host.body(request), request.apiVersion);
    if (envelope === null) return host.closeConnection(request, 'a malformed Envelope request');
    if (clusterDenial(request, host, Operation.ClusterAction) !== ErrorCode.NONE) {
      return reject(request, host, ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    }
    const { requestPrincipal, clientHostAddress } = envelope;
    const client = requestPrincipal === null ? null : decodePrincipal(host.kernels, requestPrincipal);
    if (client === null) return reject(request, host, ErrorCode.PRINCIPAL_DESERIALIZATION_FAILURE);
    const address = hostOfOctets(clientHostAddress);
    if (address === null) return reject(request, host, ErrorCode.INVALID_REQUEST);

    // The request inside is the first field. It is read in place, behind its length.
    const inner = host.body(request);
    inner.compactNullableLength();
    const end = inner.position + envelope.requestData.length;
    inner.end = end;
    const header = this.#header;
    const verdict = readRequestHeader(inner, header);
    const entry = apiTable.get(header.apiKey);
    if (entry === undefined || !mayBeForwarded(entry)) return reject(request, host, ErrorCode.INVALID_REQUEST);
    const isServed = header.apiVersion >= entry.minVersion && header.apiVersion <= entry.maxVersion;
    if (verdict !== ErrorCode.NONE || !isServed) return reject(request, host, ErrorCode.UNSUPPORTED_VERSION);
    const isActive = host.node.activeController() === host.node.nodeId;
    if (!isActive && !isOwnApi(entry.key)) return reject(request, host, ErrorCode.NOT_CONTROLLER);
    if (!isOwnApi(entry.key) && mayBeLate(request, host)) return host.closeConnection(request, MAY_BE_LATE);

    request.session = new Session(client.principal, address, client.isByToken);
    request.envelopeId = request.correlationId;
    request.apiKey = header.apiKey;
    request.apiVersion = header.apiVersion;
    request.correlationId = header.correlationId;
    request.clientIdStart = header.clientIdStart;
    request.clientIdEnd = header.clientIdEnd;
    request.bodyStart = inner.position;
    request.bodyEnd = end;
    this.#handlers.of(header.apiKey).handle(request, host);
  }
}

/**
 * Puts the complete response to a request that came in an envelope into an envelope, too. If another controller is
 * active, the envelope itself says so. The broker then looks for that controller and repeats the request.
 */
export function putInEnvelope(request: Request, host: Pick<ApiHost, 'beginResponse'>): void {
  const responseData = request.response.copyWritten().subarray(FRAME_LENGTH_BYTES);
  request.apiKey = ApiKey.Envelope;
  request.apiVersion = 0;
  request.correlationId = request.envelopeId!;
  request.response.clear();
  const errorCode = request.envelopeError;
  const response = errorCode === ErrorCode.NONE ? { responseData, errorCode } : { errorCode };
  codecOf(envelopeResponse).encode(host.beginResponse(request), 0, response);
  endFrame(request.response, 0);
}

/**
 * Whether another node has led since the connection's first request. The broker may then have repeated this request
 * there, and TCP delivers this copy late. It could delete a topic that was created again.
 */
function mayBeLate({ origin }: Request, { node }: ApiHost): boolean {
  return origin.takeoversAtFirstRequest !== node.controllerTakeovers();
}

/** Whether brokers forward the API, because only the active controller can execute it. */
function mayBeForwarded({ onClients, onControllers, executes }: ApiEntry): boolean {
  return onClients && onControllers && executes === 'control';
}

function reject(request: Request, host: ApiHost, errorCode: ErrorCode): void {
  codecOf(envelopeResponse).encode(host.beginResponse(request), request.apiVersion, { errorCode });
  host.complete(request);
}

const MAY_BE_LATE =
  'a forwarded request may be late, because another node has led meanwhile; its broker repeats it if it still waits';
