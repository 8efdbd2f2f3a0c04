import type { DecodedShare, Request } from '../api/request.ts';
import { apiTable } from '../api/table.ts';

/**
 * Counts the heap that unfinished requests hold. The arena bounds their frames, but a decoded request can be a hundred
 * times as large as its frame, and a response any multiple of it. Fetch has a limit of its own.
 */
export class RequestMemory {
  readonly #ofLarge: DecodedShare = { freeBytes: LARGE_REQUESTS_BYTES_MAX };
  /** By API. Requests that wait for a dead node must not keep out those that do not need it. */
  readonly #ofSmall = new Map<number, DecodedShare>(
    [...apiTable.keys()].map((key) => [key, { freeBytes: SMALL_REQUESTS_BYTES_MAX }]),
  );
  readonly #ofProduce: DecodedShare = { freeBytes: PRODUCE_BYTES_MAX };
  #responseBytes = 0;

  /** Returns the share against which a request counts. None may be decoded while its share is overdrawn. */
  shareOf(apiKey: number, frameBytes: number): DecodedShare {
    return frameBytes > SMALL_FRAME_BYTES ? this.#ofLarge : (this.#ofSmall.get(apiKey) ?? this.#ofLarge);
  }

  /** Counts a request that keeps this many decoded elements, and the texts of this many bytes, until it is answered. */
  holdDecoded(request: Request, share: DecodedShare, elements: number, textBytes = 0): void {
    // One character beyond Latin-1 makes each character of its string take two bytes.
    request.decodedBytes = Math.max(elements * ELEMENT_BYTES, 2 * textBytes);
    request.decodedShare = share;
    share.freeBytes -= request.decodedBytes;
  }

  /**
   * Counts the response of a Produce request that waits for followers, if it is long. The arena does not bound it, because
   * the frame is released during the wait. Returns false if the request must not wait.
   */
  holdProduce(request: Request): boolean {
    const { response, details, errorTexts } = request;
    const bytes = response.position + (details === null ? 0 : (details.length + errorTexts) * ELEMENT_BYTES);
    if (bytes <= FREE_PRODUCE_BYTES) return true;
    request.decodedBytes = bytes;
    request.decodedShare = this.#ofProduce;
    return (this.#ofProduce.freeBytes -= bytes) >= 0;
  }

  /** Counts more memory for the response of a request. Returns false if the response must be given up. */
  holdResponse(request: Request, bytes: number): boolean {
    const before = Math.max(0, request.heldResponseBytes - FREE_RESPONSE_BYTES);
    request.heldResponseBytes += bytes;
    if (request.heldResponseBytes <= FREE_RESPONSE_BYTES) return true;
    this.#responseBytes += request.heldResponseBytes - FREE_RESPONSE_BYTES - before;
    return this.#responseBytes <= RESPONSE_BYTES_MAX;
  }

  release(request: Request): void {
    if (request.decodedBytes > 0) request.decodedShare!.freeBytes += request.decodedBytes;
    this.#responseBytes -= Math.max(0, request.heldResponseBytes - FREE_RESPONSE_BYTES);
    request.decodedBytes = 0;
    request.heldResponseBytes = 0;
  }
}

/** An element of an array in a request, with its place in the response. */
const ELEMENT_BYTES = 256;
const SMALL_FRAME_BYTES = 1024;
const SMALL_REQUESTS_BYTES_MAX = 8 * 1024 * 1024;
const LARGE_REQUESTS_BYTES_MAX = 128 * 1024 * 1024;
const PRODUCE_BYTES_MAX = 128 * 1024 * 1024;
const FREE_PRODUCE_BYTES = 4096;
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;
/** A response up to this size is never given up because of others. */
const FREE_RESPONSE_BYTES = 1024 * 1024;
