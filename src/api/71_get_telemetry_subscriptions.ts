import { ZERO_UUID, type Uuid } from '../base/uuid.ts';
import { codecOf } from '../protocol/codec.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { CODEC_GZIP, CODEC_LZ4, CODEC_SNAPPY, CODEC_ZSTD } from '../protocol/record_batch.ts';
import {
  getTelemetrySubscriptionsRequest,
  getTelemetrySubscriptionsResponse,
} from '../protocol/schema/71_get_telemetry_subscriptions.ts';
import { clientOf } from './client_identity.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';
import { dueAfter } from './telemetry/client_telemetry.ts';

/**
 * GetTelemetrySubscriptions (71), versions 0 to 0: KIP-714.
 *
 * Runs on the receiving shard, which matches the client with the subscriptions in its metadata image. Never waits.
 *
 * It asks for cumulative sums where Kafka asks for deltas. So a lost push loses nothing, and Prometheus can take them.
 *
 *     served by  this shard alone
 *     bound      the frame
 *     errors     THROTTLING_QUOTA_EXCEEDED
 */
export const getTelemetrySubscriptionsHandler: ApiHandler = {
  handle(request: Request, host: ApiHost): void {
    const body = codecOf(getTelemetrySubscriptionsRequest).decode(host.body(request), request.apiVersion);
    if (body === null) return host.closeConnection(request, 'a malformed GetTelemetrySubscriptions request');
    const id = body.clientInstanceId === ZERO_UUID ? host.telemetry.newInstanceId() : body.clientInstanceId;
    host.inSteps(request, respond(request, host, id, clientOf(request, host).clientId));
  },
};

function* respond(request: Request, host: ApiHost, id: Uuid, clientId: string): Generator<void, void> {
  const sender = yield* host.telemetry.senderOf(request, id, clientId);
  const { instance } = sender;
  const isEarly = host.nowMs < instance.nextGetMs;
  if (!isEarly) {
    instance.nextGetMs = dueAfter(host.nowMs, instance);
    // Clients send their first push after a random part of the interval.
    instance.nextPushMs = 0;
  }
  const requestedMetrics = isEarly ? [] : yield* host.telemetry.metricsOf(sender);
  codecOf(getTelemetrySubscriptionsResponse).encode(host.beginResponse(request), request.apiVersion, {
    errorCode: isEarly ? ErrorCode.THROTTLING_QUOTA_EXCEEDED : ErrorCode.NONE,
    clientInstanceId: id,
    subscriptionId: instance.subscriptionId,
    // Clients take the first. Only gzip needs no further library in Java, whose producer 3.9 hangs without that for zstd.
    acceptedCompressionTypes: [CODEC_GZIP, CODEC_ZSTD, CODEC_LZ4, CODEC_SNAPPY],
    pushIntervalMs: instance.intervalMs,
    telemetryMaxBytes: host.telemetry.pushBytesMax,
    deltaTemporality: false,
    requestedMetrics,
  });
  host.complete(request);
}
