import type { Uuid } from '../base/uuid.ts';
import type { ListenerConfig, NodeConfig } from '../config/node_config.ts';
import type { SharedMemory } from '../shared-memory/layout.ts';

/** What control gives to a new shard: plain data and shared memory, which can be cloned. */
export interface ShardBoot {
  /** Number of the shard, from 1. */
  readonly thread: number;
  readonly config: NodeConfig;
  /** The listeners with the TLS settings that hold until the metadata is known. Without it, those of `config` do. */
  readonly earlyListeners?: readonly ListenerConfig[];
  readonly clusterId: string;
  /** Random id of this process, which is in the registration of the broker. */
  readonly incarnationId: Uuid;
  readonly shared: SharedMemory;
  /** See `PublishedOffset`. The shard has no metadata until control announces there where it starts. */
  readonly publishedOffset: SharedArrayBuffer;
  /** See `PartitionIndex`. */
  readonly partitionIndex: SharedArrayBuffer;
  /** See `RecoveryPoints`: first the values from the checkpoints, then what the owners have flushed. */
  readonly recoveryPoints: SharedArrayBuffer;
  /** Port of each listener. Shared memory, because the kernel chooses the ports of listeners with port 0 later. */
  readonly ports: SharedArrayBuffer;
  /** See `KnownController`. */
  readonly knownController: SharedArrayBuffer;
  /** One byte for each kind of thing that is not served. The shard that logs it first sets the byte. */
  readonly unservedKinds: SharedArrayBuffer;
}

/** Port of each listener, one word each. Control publishes it before the first client can connect. */
export class ListenerPorts {
  readonly #words: Int32Array;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
  }

  get(listener: number): number {
    return Atomics.load(this.#words, listener);
  }

  set(listener: number, port: number): void {
    Atomics.store(this.#words, listener, port);
  }
}

/** Node id of the active controller as this node knows it, or -1. Only control writes it. */
export class KnownController {
  static readonly BYTES = 8;
  readonly #words: Int32Array;
  #lastId = -1;

  constructor(memory: SharedArrayBuffer) {
    this.#words = new Int32Array(memory);
  }

  get id(): number {
    return Atomics.load(this.#words, 0);
  }

  set id(nodeId: number) {
    if (nodeId >= 0 && nodeId !== this.#lastId) {
      this.#lastId = nodeId;
      Atomics.add(this.#words, 1, 1);
    }
    Atomics.store(this.#words, 0, nodeId);
  }

  /** How often the id has changed, not counting -1. */
  get takeovers(): number {
    return Atomics.load(this.#words, 1);
  }
}
