import { uuidOfWords, ZERO_UUID } from '../base/uuid.ts';
import { CodecFailure } from '../port/codecs.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { CODEC_NONE, CODEC_ZSTD } from '../protocol/record_batch.ts';
import {
  pushTelemetryRequest,
  pushTelemetryResponse,
  type PushTelemetryRequest,
} from '../protocol/schema/72_push_telemetry.ts';
import { clientOf } from './client_identity.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { dueAfter, type ClientInstance } from './telemetry/client_telemetry.ts';

/**
 * PushTelemetry (72), versions 0 to 0: KIP-714.
 *
 * Runs on the receiving shard, which unpacks the metrics and sends them to the HTTP thread. Never waits, so the client
 * does not learn whether they could be read there. The push of a client that no subscription matches is discarded.
 *
 *     served by  this shard alone
 *     bound      telemetry.max.bytes, packed and unpacked
 *     errors     INVALID_REQUEST THROTTLING_QUOTA_EXCEEDED UNKNOWN_SUBSCRIPTION_ID UNSUPPORTED_COMPRESSION_TYPE
 *                TELEMETRY_TOO_LARGE INVALID_RECORD
 */
export const pushTelemetryHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(pushTelemetryRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed PushTelemetry request');
    if (RESERVED_IDS.has(body.clientInstanceId)) return respond(request, host, ErrorCode.INVALID_REQUEST);
    host.inSteps(request, take(request, host, body, clientOf(request, host).clientId));
  },
};

function* take(request: Request, host: ApiHost, push: PushTelemetryRequest, clientId: string): Generator<void, void> {
  const { instance } = yield* host.telemetry.senderOf(request, push.clientInstanceId, clientId);
  const rejection = admit(push, instance, host);
  if (rejection !== ErrorCode.NONE || !instance.isSubscribed) return respond(request, host, rejection);
  if (host.codecs.isShareUsed || host.codecs.isTurnUsed) yield;
  respond(request, host, deliver(push, instance, host));
}

/** Checks a push in Kafka's order, and notes it in the client's state. */
function admit(push: PushTelemetryRequest, instance: ClientInstance, { nowMs, telemetry }: ApiHost): ErrorCode {
  if (instance.hasTerminated) return ErrorCode.INVALID_REQUEST;
  instance.hasTerminated = push.terminating;
  if (nowMs < instance.nextPushMs && !push.terminating) return ErrorCode.THROTTLING_QUOTA_EXCEEDED;
  instance.nextPushMs = dueAfter(nowMs, instance);
  // After the next two errors a client asks for its subscription at once.
  instance.nextGetMs = 0;
  if (push.subscriptionId !== instance.subscriptionId) return ErrorCode.UNKNOWN_SUBSCRIPTION_ID;
  if (push.compressionType < CODEC_NONE || push.compressionType > CODEC_ZSTD) {
    return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE;
  }
  instance.nextGetMs = instance.nextPushMs;
  return (push.metrics?.length ?? 0) > telemetry.pushBytesMax ? ErrorCode.TELEMETRY_TOO_LARGE : ErrorCode.NONE;
}

function deliver(push: PushTelemetryRequest, instance: ClientInstance, { codecs, telemetry }: ApiHost): ErrorCode {
  const { compressionType: codec, metrics: packed, terminating: isLast } = push;
  if (packed === null || packed.length === 0) return ErrorCode.NONE;
  const plain =
    codec === CODEC_NONE ? packed : codecs.decompress(codec, packed, 0, packed.length, telemetry.pushBytesMax);
  if (plain instanceof CodecFailure) {
    return plain.reason === 'too large' ? ErrorCode.TELEMETRY_TOO_LARGE : ErrorCode.INVALID_RECORD;
  }
  // A message takes the whole buffer of a view along, so the bytes get one of their own.
  telemetry.deliver({
    client: instance.facts,
    subscriptionId: instance.subscriptionId,
    intervalMs: instance.intervalMs,
    isLast,
    metrics: new Uint8Array(plain),
  });
  codecs.release();
  return ErrorCode.NONE;
}

function respond(request: Request, host: ApiHost, errorCode: ErrorCode): void {
  if (errorCode !== ErrorCode.NONE) host.telemetry.countRejection();
  codecOf(pushTelemetryResponse).encode(host.beginResponse(request), request.apiVersion, { errorCode });
  host.complete(request);
}

const RESERVED_IDS: ReadonlySet<string> = new Set([ZERO_UUID, uuidOfWords(0, 0, 0, 1)]);
