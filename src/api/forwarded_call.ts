import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import { clientCall, type ClientIdentity } from '../calls/call_header.ts';
import type { EncodedCall } from '../calls/call_kind.ts';
import { refusalOf, type Refusal } from '../calls/executor.ts';
import { CONTROL } from '../calls/thread_calls.ts';
import { apiName } from '../protocol/api_keys.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { hasError, withError } from '../protocol/response_errors.ts';
import type { Decoded, Encodable, EncodableInSteps, Fields, Message } from '../protocol/schema_language.ts';
import { clientOf } from './client_identity.ts';
import { isPermittedHere, missingPermission } from './cluster_permission.ts';
import { awaited } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { respondInSteps } from './stepped_response.ts';
import { apiTable } from './table.ts';

/** The outcome of checks that only the receiving node can make, if it rejects or rewrites a part of a request. */
export interface CheckedHere<Q, R> {
  /** What is left for the active controller. */
  readonly rest: Q;
  /** Adds the rejected parts to the response to `rest`. */
  complete(answer: R): R;
}

/** An API whose requests shards forward to the control thread. It executes them, or asks the active controller. */
export interface ForwardedCall<Q extends Fields, R extends Fields> {
  readonly kind: EncodedCall<Q, R>;
  /**
   * API version for arguments and answer between the threads, whatever version the client uses. Leave it out if the
   * controller must know the client's version, as for the quota of mutations (KIP-599).
   */
  readonly version?: number;
  /** Returns whether the request has values for which its connection is closed. */
  isMalformed?(body: Decoded<Message<Q>>): boolean;
  /** Returns the response if this node rejects the whole request by itself. Otherwise returns null. */
  refuse?(body: Decoded<Message<Q>>, request: Request, host: ApiHost): EncodableInSteps<Message<R>> | null;
  /** Converts the client's request to `version`. */
  convertRequest(body: Decoded<Message<Q>>, apiVersion: number): Encodable<Message<Q>>;
  /**
   * Makes the checks for which the active controller does not know enough. Returns null if it changes nothing. The
   * controller has not seen the client's rights yet, so check them before a rejection says anything about the cluster.
   */
  check?(
    body: Decoded<Message<Q>>,
    request: Request,
    host: ApiHost,
  ): CheckedHere<Decoded<Message<Q>>, Encodable<Message<R>>> | null;
  /**
   * Returns the response for when the call to control has failed. The client must check whether anything has changed.
   */
  notDone(body: Decoded<Message<Q>>, apiVersion: number): Encodable<Message<R>>;
  /** Converts control's answer to a response in the client's version. */
  convertResponse(
    decided: Decoded<Message<R>>,
    body: Decoded<Message<Q>>,
    request: Request,
    host: ApiHost,
  ): Encodable<Message<R>>;
}

/**
 * Returns a handler that decodes and answers requests on the receiving shard and has control decide them.
 *
 * If the active controller executes the request, its ACLs decide (`ControllerLink.executor`): this node may not know yet
 * of a right that was just granted. For any other request, each node that it passes checks the permission here.
 */
export function forwardedHandler<Q extends Fields, R extends Fields>(call: ForwardedCall<Q, R>): ApiHandler {
  const { kind } = call;
  const requests = codecOf(kind.request);
  const responses = codecOf(kind.response);
  return {
    handle(request: Request, host: ApiHost): void {
      const { apiKey, apiVersion } = request;
      const reader = host.body(request);
      const received = requests.decode(reader, apiVersion);
      if (received === null || call.isMalformed?.(received) === true) {
        return rejectWhole(request, host, `a malformed ${kind.name} request`);
      }
      const ownResponse = call.refuse?.(received, request, host) ?? null;
      if (ownResponse !== null) return respondInSteps(request, host, kind.response, ownResponse);
      // A client of the controller listener must find the active controller itself, so that requests cannot loop.
      const onlyThisNode = host.node.isControllerListener(request.origin.listener);
      // The API decides, not the listener, because every user that can log in there may send these to a controller.
      if (apiTable.get(apiKey)!.onClients && isTooLong(received, reader)) {
        return rejectWhole(request, host, `a ${kind.name} request that names too much for one decision; split it`);
      }
      if (kind.route !== 'active controller' && !isPermittedHere(request, host)) {
        const denied = refused(call.notDone(received, apiVersion), 'denied', apiKey);
        responses.encode(host.beginResponse(request), apiVersion, denied);
        return host.complete(request);
      }
      const { version = apiVersion } = call;
      const checked = call.check?.(received, request, host) ?? null;
      const body = checked?.rest ?? received;
      const answered = (answer: ByteReader | null): void => {
        const refusal = answer === null ? null : refusalOf(answer);
        if (refusal === 'late') return request.origin.readAhead(awaited(request, host, askAgain));
        const decided = answer === null || refusal !== null ? null : responses.decode(answer, version);
        if (kind.route === 'active controller' && hasError(decided, isNotController)) {
          request.envelopeError = ErrorCode.NOT_CONTROLLER;
        }
        let converted =
          decided === null ? call.notDone(body, apiVersion) : call.convertResponse(decided, body, request, host);
        if (refusal !== null) converted = refused(converted, refusal, apiKey);
        responses.encode(host.beginResponse(request), apiVersion, checked?.complete(converted) ?? converted);
        host.complete(request);
      };
      const asked = call.convertRequest(body, apiVersion);
      const write = (writer: ByteWriter): void => requests.encode(writer, version, asked);
      const forwarding = onlyThisNode ? 'never' : 'repeatedly';
      const client = clientOf(request, host);
      const sender = request.envelopeId === null ? client : { ...client, isForwarded: true as const };
      const ask = (from: ClientIdentity): void => {
        const header = clientCall(kind, from, { apiVersion: version, forwarding });
        host.ask(CONTROL, header, write, awaited(request, host, answered));
      };
      const askAgain = (isAwaited: boolean): void => {
        if (isAwaited) ask({ ...sender, arrivalMs: host.clock.monotonicMs() });
        else host.closeConnection(request, GIVEN_UP);
      };
      ask(sender);
    },
  };
}

/**
 * Rejects a request by closing its connection, or with an error in its Envelope. A broker's connection stays open,
 * because other clients share it, and the broker would repeat the request after each disconnect.
 */
function rejectWhole(request: Request, host: ApiHost, why: string): void {
  if (request.envelopeId === null) return host.closeConnection(request, why);
  request.envelopeError = ErrorCode.INVALID_REQUEST;
  host.complete(request);
}

function isNotController(errorCode: number): boolean {
  return errorCode === ErrorCode.NOT_CONTROLLER;
}

/**
 * Control decides a request in one piece, and sends no heartbeats meanwhile. The records for more elements than these
 * would not fit into one decision anyway.
 */
function isTooLong(body: object, reader: ByteReader): boolean {
  const isLong = (field: unknown): boolean => Array.isArray(field) && field.length > RESOURCES_MAX;
  return reader.elementsRead > ELEMENTS_MAX || Object.values(body).some(isLong);
}

/** Puts the reason for which nothing was executed into the response of `notDone`. */
function refused<Response>(response: Response, refusal: Exclude<Refusal, 'late'>, apiKey: number): Response {
  switch (refusal) {
    case 'denied':
      return withError(response, ErrorCode.CLUSTER_AUTHORIZATION_FAILED, missingPermission(apiKey));
    case 'unserved': {
      const why = `The active controller serves no version of ${apiName(apiKey)} that this node can use.`;
      return withError(response, ErrorCode.UNSUPPORTED_VERSION, `${why} Nothing has changed. Upgrade the controllers.`);
    }
    case 'not forwarded':
      // An error of authorization would blame the client's own rights.
      return withError(response, ErrorCode.UNKNOWN_SERVER_ERROR, NOT_FORWARDED);
  }
}

const GIVEN_UP = 'a request had to wait for the control thread, and its client has given up or could not be heard';
const NOT_FORWARDED =
  'The active controller accepts no forwarded requests from this broker. Nothing has changed. The log of the broker says why.';
const RESOURCES_MAX = 150_000;
const ELEMENTS_MAX = 500_000;

/** For requests that change nothing. */
export const NOT_ANSWERED = 'The controller has not answered.';
export const NOT_DONE = `${NOT_ANSWERED} The change may still take effect.`;
