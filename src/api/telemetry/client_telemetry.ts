import { UUID_BYTES, uuidOfRandomBytes, type Uuid } from '../../base/uuid.ts';
import type { TelemetryConfig } from '../../config/telemetry_config.ts';
import type { ConfigsImage } from '../../metadata/configs_image.ts';
import type { ShardPorts } from '../../port/shard_ports.ts';
import { counter, type CounterBlock } from '../../shared-memory/counters.ts';
import type { Request, RequestOrigin } from '../request.ts';
import { PUSHED, type ClientFacts, type Push } from './telemetry_messages.ts';
import { NO_DEMAND, Subscriptions, type Demand } from './subscriptions.ts';

/** What a shard remembers of the client that has last spoken about metrics on a connection. */
export interface ClientInstance {
  readonly intervalMs: number;
  /** Whether it must push any metrics. Their list can be too long to keep for each connection. */
  readonly isSubscribed: boolean;
  readonly facts: ClientFacts;
  readonly subscriptionId: number;
  /** `Subscriptions.version` at which the demand was computed. */
  version: number;
  /** The times before which its requests are throttled. */
  nextGetMs: number;
  nextPushMs: number;
  hasTerminated: boolean;
}

/** The sender of one request. */
interface Sender {
  readonly instance: ClientInstance;
  /** Null unless the subscriptions were matched for this request. */
  readonly demand: Demand | null;
}

type TelemetryPorts = Pick<ShardPorts, 'entropy' | 'kernels' | 'log' | 'mailbox' | 'patterns'>;

/** Tells the clients of one shard which metrics to push, and passes their pushes to the HTTP thread. */
export class ClientTelemetry {
  readonly pushBytesMax: number;
  readonly #offer: TelemetryConfig['offer'];
  readonly #ports: TelemetryPorts;
  readonly #counters: CounterBlock;
  readonly #subscriptions: Subscriptions;
  readonly #instances = new WeakMap<RequestOrigin, ClientInstance>();

  constructor(config: TelemetryConfig, ports: TelemetryPorts, configs: ConfigsImage, counters: CounterBlock) {
    this.pushBytesMax = config.pushBytesMax;
    this.#offer = config.offer;
    this.#ports = ports;
    this.#counters = counters;
    this.#subscriptions = new Subscriptions(configs, ports.patterns, ports.log);
  }

  /** Whether ApiVersions lists the two APIs. Clients that do not find them there send no request about metrics. */
  get isOffered(): boolean {
    if (this.#offer === 'never' || !this.#ports.mailbox.isConnected) return false;
    return this.#offer === 'always' || !this.#subscriptions.isEmpty;
  }

  newInstanceId(): Uuid {
    const bytes = new Uint8Array(UUID_BYTES);
    this.#ports.entropy.fill(bytes);
    return uuidOfRandomBytes(bytes);
  }

  /** Returns the sender of a request, with what the present subscriptions ask of it. Yields between steps of work. */
  *senderOf({ origin, session }: Request, instanceId: Uuid, clientId: string): Generator<void, Sender> {
    const { version } = this.#subscriptions;
    const last = this.#instances.get(origin);
    const known = last?.facts.client_instance_id === instanceId ? last : null;
    if (known?.version === version) return { instance: known, demand: null };
    const facts: ClientFacts = {
      client_instance_id: instanceId,
      client_id: clientId,
      client_software_name: origin.software?.name ?? '',
      client_software_version: origin.software?.version ?? '',
      client_source_address: origin.remoteAddress,
      client_source_port: String(origin.socket?.remotePort ?? ''),
      principal: session.principal,
    };
    const demand = this.isOffered && !mayAbort(facts) ? yield* this.#subscriptions.demandOn(facts) : NO_DEMAND;
    const { kernels } = this.#ports;
    const text = kernels.encodeText([instanceId, demand.intervalMs, ...demand.metrics].join());
    const subscriptionId = kernels.crc32c(text, 0, text.length) | 0;
    const fresh = {
      intervalMs: demand.intervalMs,
      isSubscribed: demand.metrics.length > 0,
      facts,
      subscriptionId,
      version,
      nextGetMs: 0,
      nextPushMs: 0,
      hasTerminated: false,
    };
    const instance = known?.subscriptionId === subscriptionId ? known : fresh;
    instance.version = version;
    this.#instances.set(origin, instance);
    return { instance, demand };
  }

  /** Returns the metrics that a client must push. Yields between steps of work. */
  *metricsOf({ instance, demand }: Sender): Generator<void, Demand['metrics']> {
    return instance.isSubscribed ? (demand ?? (yield* this.#subscriptions.demandOn(instance.facts))).metrics : [];
  }

  /** Hands a push to the HTTP thread, or drops it if that is too far behind. */
  deliver(push: Push): void {
    const isSent = this.#ports.mailbox.send(PUSHED, push, push.metrics.length + LETTER_BYTES);
    if (!isSent) this.#counters.add(counter.pushesDropped, 1);
  }

  countRejection(): void {
    this.#counters.add(counter.pushesRejected, 1);
  }
}

/** Returns the time before which a client's next request is throttled. Half an interval spares timers that are early. */
export function dueAfter(nowMs: number, { intervalMs }: ClientInstance): number {
  return nowMs + intervalMs / 2;
}

/** Whether the client is built on librdkafka 2.5.0, which aborts its process if no prefix matches a metric that it has. */
function mayAbort({ client_software_name: name, client_software_version: version }: ClientFacts): boolean {
  return version.endsWith('rdkafka-2.5.0') || (version === '2.5.0' && /^(?:librdkafka|confluent-kafka-)/.test(name));
}

const LETTER_BYTES = 1024;
