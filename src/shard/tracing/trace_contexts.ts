import type { ApiHost } from '../../api/host.ts';
import type { Request } from '../../api/request.ts';
import type { TraceContext } from '../../api/telemetry/telemetry_messages.ts';
import { CodecFailure } from '../../port/codecs.ts';
import { ProduceRequestWalker } from '../../protocol/produce_walker.ts';
import {
  CODEC_NONE,
  CODEC_ZSTD,
  codecOf,
  CURRENT_MAGIC,
  magicOf,
  recordCountOf,
  RECORDS_AT,
} from '../../protocol/record_batch.ts';
import { RecordWalker } from '../../protocol/records.ts';

type RequestBody = Pick<Request, 'apiVersion' | 'bodyStart' | 'bodyEnd'>;
type ContextHost = Pick<ApiHost, 'arenaBytes' | 'arenaView' | 'codecs' | 'kernels'>;

/** Finds the sampled traces to which the records of a Produce request belong. Nobody has checked the request yet. */
export class TraceContexts {
  readonly #request = new ProduceRequestWalker();
  readonly #records = new RecordWalker();
  #recordsLeft = 0;
  #plainBytesLeft = 0;
  #unpackedBytesLeft = 0;

  /** Reads the header `traceparent` of the request's first records. Returns null if none names a sampled trace. */
  of({ apiVersion, bodyStart, bodyEnd }: RequestBody, host: ContextHost): TraceContext[] | null {
    const request = this.#request;
    if (!request.reset(host.arenaView, host.arenaBytes, bodyStart, bodyEnd, apiVersion)) return null;
    this.#recordsLeft = RECORDS_MAX;
    this.#plainBytesLeft = PLAIN_BYTES_MAX;
    this.#unpackedBytesLeft = UNPACKED_BYTES_MAX;
    let found: TraceContext[] | null = null;
    while (request.nextTopic()) {
      while (request.nextPartition()) {
        // A batch counts too, because it may have no record that can be read.
        if (--this.#recordsLeft <= 0) return found;
        if (!this.#open(request.recordsStart, request.recordsEnd, host)) continue;
        while (this.#recordsLeft-- > 0 && this.#records.next()) {
          const context = this.#contextOfRecord(host);
          if (context === null || found?.some(({ spanId }) => spanId === context.spanId)) continue;
          if ((found ??= []).push(context) === CONTEXTS_MAX) return found;
        }
      }
    }
    return found;
  }

  /** Opens the records of a batch. Returns false if they cannot be read within the limits. */
  #open(start: number, end: number, { arenaBytes, arenaView, codecs }: ContextHost): boolean {
    if (start < 0 || end - start < RECORDS_AT || magicOf(arenaView, start) !== CURRENT_MAGIC) return false;
    const codec = codecOf(arenaView, start);
    const count = recordCountOf(arenaView, start);
    if (codec === CODEC_NONE) {
      const bytes = Math.min(end - start - RECORDS_AT, this.#plainBytesLeft);
      this.#plainBytesLeft -= bytes;
      this.#records.reset(arenaBytes, start + RECORDS_AT, start + RECORDS_AT + bytes, count, 0, 0);
      return true;
    }
    if (codec > CODEC_ZSTD || end - start > this.#unpackedBytesLeft || codecs.isShareUsed) return false;
    const plain = codecs.decompress(codec, arenaBytes, start + RECORDS_AT, end, this.#unpackedBytesLeft, 'producer');
    if (plain instanceof CodecFailure) {
      this.#unpackedBytesLeft = 0;
      return false;
    }
    this.#unpackedBytesLeft -= plain.length;
    this.#records.reset(plain, 0, plain.length, count, 0, 0);
    return true;
  }

  #contextOfRecord({ kernels }: ContextHost): TraceContext | null {
    const records = this.#records;
    while (records.nextHeader()) {
      const { bytes, headerKeyStart, headerKeyEnd, headerValueStart, headerValueEnd } = records;
      if (headerValueEnd - headerValueStart !== VALUE_BYTES || !isKey(bytes, headerKeyStart, headerKeyEnd)) continue;
      const parts = SAMPLED.exec(kernels.decodeText(bytes, headerValueStart, headerValueEnd));
      return parts === null ? null : { traceId: parts[1]!, spanId: parts[2]! };
    }
    return null;
  }
}

function isKey(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start !== KEY.length) return false;
  for (let at = 0; at < KEY.length; at++) if (bytes[start + at] !== KEY.charCodeAt(at)) return false;
  return true;
}

const KEY = 'traceparent';
/** Version 00 of W3C Trace Context. Neither id may be zero, and the lowest bit of the flags means "sampled". */
const SAMPLED = /^00-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-[\da-f][13579bdf]$/;
const VALUE_BYTES = 55;
const RECORDS_MAX = 1000;
/** One record can have millions of headers, and the size of its batch is checked only later. */
const PLAIN_BYTES_MAX = 1024 * 1024;
const UNPACKED_BYTES_MAX = 256 * 1024;
const CONTEXTS_MAX = 16;
