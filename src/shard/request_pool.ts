import { assert } from '../base/assert.ts';
import type { EncodeText } from '../base/bytes.ts';
import { Request } from '../api/request.ts';
import { ApiKey } from '../protocol/api_keys.ts';

/**
 * The request objects of one shard. An object returns to the pool when its response is sent or no longer wanted, and
 * all parts have come back. Until then its index identifies it in rings and timers.
 */
export class RequestPool {
  readonly #all: Request[] = [];
  readonly #free: Request[] = [];
  readonly #encodeText: EncodeText;

  constructor(encodeText: EncodeText) {
    this.#encodeText = encodeText;
  }

  /** Number of requests that are taken. */
  get inUse(): number {
    return this.#all.length - this.#free.length;
  }

  at(index: number): Request {
    const request = this.#all[index];
    assert(request !== undefined, 'an index names a request of this pool');
    return request;
  }

  /** Returns null if the maximum number of requests is taken. */
  take(apiKey = -1): Request | null {
    if (this.inUse >= requestsMaxFor(apiKey)) return null;
    const request = this.#free.pop() ?? this.#create();
    request.isOut = true;
    return request;
  }

  give(request: Request): void {
    assert(request.parts === 0, 'a request returns to the pool after all its parts');
    assert(request.isOut, 'a request returns to the pool once');
    request.isOut = false;
    request.fetch = null;
    // The memory of a rare large response is not kept.
    if (request.response.bytes.length > RESPONSE_BYTES_KEPT) request.response.shrink(RESPONSE_BYTES_KEPT);
    this.#free.push(request);
  }

  #create(): Request {
    const request = new Request(this.#all.length, this.#encodeText);
    this.#all.push(request);
    return request;
  }
}

/** Returns the number of requests in use from which on none of this API begins. */
export function requestsMaxFor(apiKey: number): number {
  return REQUESTS_MAX - leftToOthers(apiKey);
}

/** These requests can wait for minutes, even after their clients have left. They must not silence the shard. */
function leftToOthers(apiKey: number): number {
  if (apiKey === ApiKey.Produce) return 8192;
  return apiKey === ApiKey.JoinGroup || apiKey === ApiKey.SyncGroup ? 16_384 : 0;
}

/** Maximum number of requests of one shard at the same time. */
const REQUESTS_MAX = 65_536;
const RESPONSE_BYTES_KEPT = 4096;
