import { bool, bytes, int16, int32, int8, message, uuid, type Decoded } from '../schema_language.ts';

/** Sends a client's metrics in OTLP format (KIP-714). */
export const pushTelemetryRequest = message('PushTelemetryRequest', {
  apiKey: 72,
  versions: '0',
  flexible: '0+',
  listeners: ['broker'],
  fields: {
    clientInstanceId: uuid(),
    subscriptionId: int32(),
    terminating: bool(),
    compressionType: int8(),
    /** Compressed OTLP MetricsData. Kafka allows no null, but librdkafka 2.8 sends it if it has none of the metrics. */
    metrics: bytes({ nullable: '0+' }),
  },
});
export type PushTelemetryRequest = Decoded<typeof pushTelemetryRequest>;

export const pushTelemetryResponse = message('PushTelemetryResponse', {
  apiKey: 72,
  versions: '0',
  flexible: '0+',
  fields: {
    throttleTimeMs: int32({ default: 0 }),
    errorCode: int16(),
  },
});
export type PushTelemetryResponse = Decoded<typeof pushTelemetryResponse>;
