import type { Span, TraceContext } from '../../api/telemetry/telemetry_messages.ts';
import { BYTES, FIXED_64, nested, newWriter, tag, VARINT, writeAttributes } from './protobuf.ts';
import type { Attributes, Writer } from './protobuf.ts';

/**
 * Returns a span as a field of `ScopeSpans`. The numbers of the fields are those of OTLP's `trace.proto`.
 *
 * @param own the span's own id, and the id of its trace if it has no parent
 */
export function encodeSpan({ name, startMs, durationMs, contexts, attributes, error }: Span, own: TraceContext) {
  const [parent, ...linked] = contexts;
  const writer = nested(newWriter(), 2);
  writeIds(writer, { traceId: (parent ?? own).traceId, spanId: own.spanId });
  if (parent !== undefined) writer.uint32(tag(4, BYTES)).bytes(Buffer.from(parent.spanId, 'hex'));
  writer.uint32(tag(5, BYTES)).string(name).uint32(tag(6, VARINT)).uint32(KIND_SERVER);
  const startNanos = BigInt(startMs) * 1_000_000n;
  writer.uint32(tag(7, FIXED_64)).fixed64(startNanos);
  writer.uint32(tag(8, FIXED_64)).fixed64(startNanos + BigInt(Math.round(durationMs * 1e6)));
  writeAttributes(writer, 9, { ...attributes, 'error.type': error ?? '' });
  for (const context of linked) writeIds(nested(writer, 13), context).join();
  if (error !== null) {
    nested(writer, 15).uint32(tag(2, BYTES)).string(error).uint32(tag(3, VARINT)).uint32(STATUS_ERROR).join();
  }
  return writer.join().finish().slice();
}

/** Returns the `ExportTraceServiceRequest` for results of `encodeSpan` in a row. */
export function traceRequest(spans: Uint8Array, resource: Attributes): Uint8Array {
  const writer = nested(nested(newWriter(), 1), 1);
  writeAttributes(writer, 1, resource);
  nested(nested(writer.join(), 2), 1).uint32(tag(1, BYTES)).string('millrace').join();
  return writer.raw(spans).join().join().finish();
}

function writeIds(writer: Writer, { traceId, spanId }: TraceContext): Writer {
  writer.uint32(tag(1, BYTES)).bytes(Buffer.from(traceId, 'hex'));
  return writer.uint32(tag(2, BYTES)).bytes(Buffer.from(spanId, 'hex'));
}

const KIND_SERVER = 2;
const STATUS_ERROR = 2;
