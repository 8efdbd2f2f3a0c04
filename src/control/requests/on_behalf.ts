import { ByteReader, ByteWriter, STRING_BYTES_MAX } from '../../base/bytes.ts';
import type { CallHeader, ClientIdentity } from '../../calls/call_header.ts';
import type { PeerApi, PeerFailure } from '../../client/peer_request.ts';
import type { Peers } from '../../client/peers.ts';
import { octetsOf } from '../../config/address.ts';
import type { Kernels } from '../../port/kernels.ts';
import { apiName, type ApiKey } from '../../protocol/api_keys.ts';
import { codecOf } from '../../protocol/codec.ts';
import { FieldNotInVersion } from '../../protocol/codec_runtime.ts';
import { encodePrincipal } from '../../protocol/envelope_principal.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { readResponseHeader, writeRequestHeader } from '../../protocol/headers.ts';
import { envelopeRequest, envelopeResponse, type EnvelopeRequest } from '../../protocol/schema/58_envelope.ts';
import type { Decoded, Encodable, Fields, Message } from '../../protocol/schema_language.ts';

/** For whom a request is sent, and the highest version in which a client's request may be sent. */
export interface Sender extends Pick<CallHeader, 'client' | 'apiVersion'> {
  /** Whether it is too late to send the client's request. */
  readonly isOverdue?: (() => boolean) | undefined;
}

export const THIS_NODE: Sender = { client: null, apiVersion: 0 };

/** The other node has not executed the request in an Envelope, or is not the active controller any more. */
interface RejectedEnvelope {
  readonly failure: 'rejected envelope';
  readonly errorCode: number;
}

/** This node has closed the connection after a timeout, perhaps that of an earlier request. TCP can still deliver the Envelope. */
interface StrandedEnvelope {
  readonly failure: 'stranded envelope';
}

export type SendingFailure = PeerFailure | RejectedEnvelope | StrandedEnvelope;

/** Gets the response, or null and the reason. */
export type Answered<Response extends Fields> = (
  response: Decoded<Message<Response>> | null,
  failure?: SendingFailure,
) => void;

/** A request, and where it goes. */
export interface Sending<Request extends Fields, Response extends Fields> {
  readonly peers: Peers;
  readonly nodeId: number;
  readonly api: PeerApi<Request, Response>;
  readonly body: Encodable<Message<Request>>;
}

/**
 * Sends a request to a controller. That of a client goes in an Envelope (KIP-590), so the controller applies the ACLs and
 * quotas of the client, and not those of this node.
 */
export function sendOnBehalf<Request extends Fields, Response extends Fields>(
  kernels: Kernels,
  { client, apiVersion, isOverdue }: Sender,
  { peers, nodeId, api, body }: Sending<Request, Response>,
  answered: Answered<Response>,
): void {
  if (client === null) {
    return peers.send(nodeId, api, body, (outcome) =>
      'failure' in outcome ? answered(null, outcome) : answered(outcome.response),
    );
  }
  const apiKey = api.request.apiKey as ApiKey;
  // The client negotiates only the version of the Envelope, so the one inside is chosen here.
  peers.open(nodeId, (served) => {
    if ('failure' in served) return answered(null, served);
    if (isOverdue?.() === true) return answered(null, { failure: 'timed-out', why: 'the request is too old to send' });
    const highest = served.highest(apiKey, api.minVersion);
    if (highest === null) return answered(null, unsupported(apiKey));
    const version = Math.min(highest, apiVersion);
    let longestBytes = 0;
    const writer = new ByteWriter((text) => {
      const encoded = kernels.encodeText(text);
      longestBytes = Math.max(longestBytes, encoded.length);
      return encoded;
    });
    writeRequestHeader(writer, apiKey, version, CORRELATION_ID, client.clientId);
    try {
      codecOf(api.request).encode(writer, version, body);
    } catch (error) {
      // The client can ask for something that an older controller does not know.
      if (error instanceof FieldNotInVersion && version < apiVersion) return answered(null, unsupported(apiKey));
      throw error;
    }
    // A text that was not UTF-8 has grown. Apache Kafka cannot repeat it in a response, and then sends none at all.
    if (longestBytes > STRING_BYTES_MAX) return answered(null, malformed('the request has a string that is too long'));
    peers.send(nodeId, ENVELOPE, envelopeOf(kernels, client, writer.written()), (outcome) => {
      if ('failure' in outcome) return answered(null, outcome.failure === 'timed-out' ? STRANDED : outcome);
      const { errorCode, responseData } = outcome.response;
      if (errorCode === ErrorCode.UNSUPPORTED_VERSION) return answered(null, unsupported(apiKey));
      if (errorCode !== ErrorCode.NONE) return answered(null, { failure: 'rejected envelope', errorCode });
      const reader = new ByteReader((bytes, start, end) => kernels.decodeText(bytes, start, end));
      reader.resetTo(responseData ?? new Uint8Array(0));
      const isOfRequest = readResponseHeader(reader, apiKey, version) === CORRELATION_ID && !reader.failed;
      const response = isOfRequest ? codecOf(api.response).decode(reader, version) : null;
      if (response !== null) answered(response);
      else answered(null, malformed(`the node has sent a malformed response to ${apiName(apiKey)}`));
    });
  });
}

/** Whether the other node has answered an Envelope by saying that it is not the active controller. */
export function isAtWrongController(failure: SendingFailure | undefined): boolean {
  return failure?.failure === 'rejected envelope' && failure.errorCode === ErrorCode.NOT_CONTROLLER;
}

/**
 * Whether the request must not be sent again. A stranded copy could still arrive after the repetition has succeeded. A
 * response that is malformed or too long would only come again.
 */
export function forbidsRepetition(failure: SendingFailure | undefined): boolean {
  if (failure?.failure === 'stranded envelope') return true;
  return failure?.failure === 'refused' && (failure.cause === 'wrong-length' || failure.cause === 'malformed');
}

function envelopeOf(kernels: Kernels, client: ClientIdentity, requestData: Uint8Array): EnvelopeRequest {
  // An Envelope has no place for the zone of an IPv6 address. A socket that was reset at once has no address at all.
  const octets = octetsOf(client.address.replace(/%.*/, ''));
  const clientHostAddress = octets.length > 0 ? Uint8Array.from(octets) : new Uint8Array(4);
  return { requestData, requestPrincipal: encodePrincipal(kernels, client), clientHostAddress };
}

function unsupported(apiKey: ApiKey): PeerFailure {
  return { failure: 'unsupported', why: `the node serves no suitable version of ${apiName(apiKey)}` };
}

function malformed(why: string): PeerFailure {
  return { failure: 'refused', why, cause: 'malformed' };
}

const STRANDED: StrandedEnvelope = { failure: 'stranded envelope' };
const ENVELOPE = { request: envelopeRequest, response: envelopeResponse };
/** The Envelope has the id that pairs it with its response. */
const CORRELATION_ID = 0;
