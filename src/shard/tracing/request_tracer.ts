import { clientOf } from '../../api/client_identity.ts';
import type { FetchPlan } from '../../api/fetch/fetch_plan.ts';
import type { ApiHost } from '../../api/host.ts';
import type { Request } from '../../api/request.ts';
import { TRACED, type Span } from '../../api/telemetry/telemetry_messages.ts';
import { ByteReader } from '../../base/bytes.ts';
import type { OtlpConfig } from '../../config/telemetry_config.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';
import { ApiKey, apiName, apiOf } from '../../protocol/api_keys.ts';
import { codecOf } from '../../protocol/codec.ts';
import { ErrorCode, errorName } from '../../protocol/errors.ts';
import { produceResponse } from '../../protocol/schema/00_produce.ts';
import { counter, type CounterBlock } from '../../shared-memory/counters.ts';
import { TraceContexts } from './trace_contexts.ts';

type Sampling = Pick<OtlpConfig, 'tracedRatio' | 'followsTraces'>;
type TracerPorts = Pick<ShardPorts, 'entropy' | 'mailbox'>;
type BegunSpan = Omit<Span, 'durationMs' | 'error'>;

/** What became of one partition of a request. */
interface Outcome {
  readonly topic: string;
  readonly partition: number;
  readonly errorCode: number;
  readonly offset: number;
}

/** Makes spans of sampled requests. A span lasts from the turn in which its request begins until the response is complete. */
export class RequestTracer {
  readonly #sampling: Sampling;
  readonly #ports: TracerPorts;
  readonly #counters: CounterBlock;
  readonly #contexts = new TraceContexts();
  readonly #begun = new Map<Request, BegunSpan>();
  /** Number of requests before the next sampled one. */
  #skipped: number;
  #secondEndsMs = 0;
  #spansLeft = 0;

  /** Returns null if no request would get a span. */
  static of(sampling: Sampling | null, ports: TracerPorts, counters: CounterBlock): RequestTracer | null {
    const isWanted = sampling !== null && (sampling.tracedRatio > 0 || sampling.followsTraces);
    return isWanted ? new RequestTracer(sampling, ports, counters) : null;
  }

  private constructor(sampling: Sampling, ports: TracerPorts, counters: CounterBlock) {
    this.#sampling = sampling;
    this.#ports = ports;
    this.#counters = counters;
    this.#skipped = this.#drawSkipped();
  }

  /** Decides whether the request gets a span. Called before its handler. */
  begin(request: Request, host: ApiHost): void {
    const isDrawn = this.#skipped-- === 0;
    if (isDrawn) this.#skipped = this.#drawSkipped();
    const isProduce = request.apiKey === ApiKey.Produce;
    if (!isDrawn && !(isProduce && this.#sampling.followsTraces)) return;
    if (!this.#ports.mailbox.isConnected) return;
    if (host.nowMs >= this.#secondEndsMs) {
      this.#secondEndsMs = host.nowMs + 1000;
      this.#spansLeft = SPANS_A_SECOND;
    }
    const contexts = isProduce && (this.#spansLeft > 0 || !isDrawn) ? this.#contexts.of(request, host) : null;
    if (!isDrawn && contexts === null) return;
    if (this.#spansLeft === 0) return this.#counters.add(counter.spansDropped, 1);
    this.#spansLeft--;
    const attributes = attributesOf(request, host);
    this.#begun.set(request, {
      name: apiName(request.apiKey),
      startMs: host.wallMs,
      contexts: contexts ?? [],
      attributes,
    });
  }

  /** Ends the request's span, if it has one. Called when its response is complete, or when it will get none. */
  end(request: Request, host: ApiHost, isAnswered: boolean): void {
    const begun = this.#begun.size === 0 ? undefined : this.#begun.get(request);
    if (begun === undefined) return;
    this.#begun.delete(request);
    const outcomes = isAnswered ? outcomesOf(request, host) : [];
    const failed = outcomes.find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    const span: Span = {
      ...begun,
      durationMs: host.clock.monotonicMs() - request.arrivalMs,
      attributes: { ...begun.attributes, ...(isAnswered ? responseAttributes(request, outcomes, failed) : {}) },
      error: isAnswered ? (failed === undefined ? null : errorName(failed.errorCode)) : 'CONNECTION_CLOSED',
    };
    if (!this.#ports.mailbox.send(TRACED, span)) this.#counters.add(counter.spansDropped, 1);
  }

  /** Draws from the geometric distribution, so that a request that is not sampled needs no random number. */
  #drawSkipped(): number {
    const { tracedRatio } = this.#sampling;
    if (tracedRatio === 0) return Infinity;
    const uniform = (this.#ports.entropy.uint32() + 1) / 2 ** 32;
    return Math.abs(Math.trunc(Math.log(uniform) / Math.log1p(-tracedRatio)));
  }
}

/** The names are OpenTelemetry's where it has one. */
function attributesOf(request: Request, host: ApiHost): Span['attributes'] {
  const { clientId, principal, address, listener } = clientOf(request, host);
  return {
    'messaging.system': 'kafka',
    'messaging.client.id': clientId,
    'client.address': address,
    'kafka.principal': principal,
    'kafka.listener': host.node.listenerName(listener),
    'kafka.api.version': request.apiVersion,
    'kafka.correlation.id': request.correlationId,
    'kafka.request.size': request.bodyEnd - request.framePlace,
  };
}

/** Describes the response. Of several partitions it names the first that has failed, or else the first. */
function responseAttributes(request: Request, outcomes: readonly Outcome[], failed?: Outcome): Span['attributes'] {
  const bytes = request.pieces.reduce((sum, { length }) => sum + length, request.response.position);
  const common = { 'kafka.response.size': request.silent ? 0 : bytes, 'kafka.throttle.ms': request.throttleMs };
  const shown = failed ?? outcomes[0];
  if (shown === undefined) return common;
  return {
    ...common,
    'kafka.partition.count': outcomes.length,
    'messaging.destination.name': shown.topic.slice(0, TOPIC_CHARACTERS_MAX),
    'messaging.destination.partition.id': String(shown.partition),
    'messaging.kafka.offset': shown.offset,
  };
}

/** Returns the outcomes of a Produce or Fetch request. Other requests, and those with very many partitions, have none. */
function outcomesOf(request: Request, host: ApiHost): Outcome[] {
  if (request.fetch !== null) return fetchOutcomes(request.fetch);
  const { apiKey, apiVersion, response } = request;
  if (apiKey !== ApiKey.Produce || response.position > RESPONSE_BYTES_MAX) return [];
  const headerBytes = apiVersion >= apiOf(apiKey)!.flexibleFrom ? 9 : 8;
  const reader = new ByteReader((bytes, start, end) => host.kernels.decodeText(bytes, start, end));
  const body = codecOf(produceResponse).decode(reader.resetTo(response.written().subarray(headerBytes)), apiVersion);
  return (body?.responses ?? []).flatMap(({ name, topicId, partitionResponses }) => {
    const topic = name || (host.image.topicById(topicId)?.name ?? topicId);
    return partitionResponses.map(({ index, errorCode, baseOffset }) => ({
      topic,
      partition: index,
      errorCode,
      offset: baseOffset,
    }));
  });
}

function fetchOutcomes(plan: FetchPlan): Outcome[] {
  return Array.from({ length: plan.partitionCount > PARTITIONS_MAX ? 0 : plan.partitionCount }, (_, at) => ({
    topic: plan.topics[plan.topicOf[at]!]!.topic?.name ?? '',
    partition: plan.partitionIndex[at]!,
    errorCode: plan.errorCode[at]!,
    offset: plan.fetchOffset[at]!,
  }));
}

const SPANS_A_SECOND = 1000;
const PARTITIONS_MAX = 500;
/** About as many partitions, in the response to a Produce request. */
const RESPONSE_BYTES_MAX = 16 * 1024;
const TOPIC_CHARACTERS_MAX = 255;
