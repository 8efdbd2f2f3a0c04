import type { DecodedShare, Request } from '../api/request.ts';
import { apiTable } from '../api/table.ts';
import { DECODED_ELEMENT_BYTES } from '../base/bytes.ts';
import { ApiKey } from '../protocol/api_keys.ts';

/**
 * Counts the heap that unfinished requests hold. The arena bounds their frames, but a decoded request can be a hundred
 * times as large as its frame, and a response any multiple of it. Fetch has a limit of its own.
 */
export class RequestMemory {
  readonly #ofLarge: DecodedShare = { freeBytes: LARGE_REQUESTS_BYTES_MAX };
  /** By API. Requests that wait for a dead node must not keep out those that do not need it. */
  readonly #ofSmall = sharesOf(apiTable.keys(), SMALL_REQUESTS_BYTES_MAX);
  /** Listeners for controllers have their own shares. Otherwise clients could end the leadership of a node. */
  readonly #onControllers = {
    ofSmall: sharesOf(apiTable.keys(), SMALL_REQUESTS_BYTES_MAX),
    ofAdministrators: { freeBytes: CONTROLLER_REQUESTS_BYTES_MAX },
    ofNodes: { freeBytes: CONTROLLER_REQUESTS_BYTES_MAX },
  };
  readonly #ofLists = sharesOf(LISTING, LISTS_BYTES_MAX);
  /** For appends without an outcome. They outlast both the frame and the response of their request. */
  readonly ofAppends: DecodedShare = { freeBytes: APPENDS_BYTES_MAX };
  readonly #ofProduce: DecodedShare = { freeBytes: PRODUCE_BYTES_MAX };
  #responseBytes = 0;
  #errorTexts = 0;

  /** Returns the share against which a request counts. None may be decoded while its share is overdrawn. */
  shareOf(apiKey: number, frameBytes: number, isOfController = false): DecodedShare {
    const { ofSmall, ofAdministrators, ofNodes } = this.#onControllers;
    const small = frameBytes > SMALL_FRAME_BYTES ? undefined : (isOfController ? ofSmall : this.#ofSmall).get(apiKey);
    if (small !== undefined) return small;
    if (!isOfController) return this.#ofLarge;
    return apiTable.get(apiKey)?.onClients === false ? ofNodes : ofAdministrators;
  }

  /** Returns the share of an API whose requests can list all that the cluster has. None may begin while it is overdrawn. */
  shareOfLists(apiKey: number): DecodedShare | undefined {
    return this.#ofLists.get(apiKey);
  }

  /** Counts the list from which an unfinished request writes its response, if its API has one. */
  holdList(request: Request, topicCount: number): void {
    const share = this.#ofLists.get(request.apiKey);
    if (share === undefined) return;
    if (request.apiKey === ApiKey.Metadata) request.listedBytes = topicCount * LISTED_TOPIC_BYTES;
    else request.listedBytes = request.apiKey === ApiKey.DescribeConfigs ? LISTED_CONFIGS_BYTES : LIST_BYTES;
    share.freeBytes -= request.listedBytes;
  }

  releaseList(request: Request): void {
    this.#ofLists.get(request.apiKey)!.freeBytes += request.listedBytes;
    request.listedBytes = 0;
  }

  /** Counts a request that keeps this many decoded elements, and the texts of this many bytes, until it is answered. */
  holdDecoded(request: Request, elements: number, textBytes: number): void {
    // One character beyond Latin-1 makes each character of its string take two bytes.
    request.decodedBytes = Math.max(elements * DECODED_ELEMENT_BYTES, 2 * textBytes, REQUEST_BYTES);
    request.decodedShare!.freeBytes -= request.decodedBytes;
  }

  /**
   * Counts the response of a Produce request that waits for followers, if it is long. The arena does not bound it, because
   * the frame is released during the wait. Returns false if the request must not wait.
   */
  holdProduce(request: Request): boolean {
    const { response, details, errorTexts } = request;
    const bytes = response.position + (details === null ? 0 : (details.length + errorTexts) * DECODED_ELEMENT_BYTES);
    if (bytes <= FREE_PRODUCE_BYTES) return true;
    request.decodedBytes = bytes;
    request.decodedShare = this.#ofProduce;
    return (this.#ofProduce.freeBytes -= bytes) >= 0;
  }

  /** Returns how many of these error messages a Produce response may have. It gets its first whatever others do. */
  holdErrorTexts(request: Request, count: number): number {
    const free = Math.max(ERROR_TEXTS_MAX - this.#errorTexts, request.errorTexts === 0 ? 1 : 0);
    const held = Math.min(count, free, ERROR_TEXTS_OF_REQUEST_MAX - request.errorTexts);
    request.errorTexts += held;
    this.#errorTexts += held;
    return held;
  }

  /** Counts more memory for the response of a request. Returns false if the response must be given up. */
  holdResponse(request: Request, bytes: number, mayWait = false): boolean {
    // Beyond a few KiB, a response that may wait has used up what is free.
    if (mayWait && request.heldResponseBytes + bytes > FREE_WAITING_BYTES) {
      request.heldResponseBytes = Math.max(request.heldResponseBytes, FREE_RESPONSE_BYTES);
    }
    const before = Math.max(0, request.heldResponseBytes - FREE_RESPONSE_BYTES);
    request.heldResponseBytes += bytes;
    if (request.heldResponseBytes <= FREE_RESPONSE_BYTES) return true;
    this.#responseBytes += request.heldResponseBytes - FREE_RESPONSE_BYTES - before;
    return this.#responseBytes <= RESPONSE_BYTES_MAX;
  }

  release(request: Request): void {
    if (request.decodedBytes > 0) request.decodedShare!.freeBytes += request.decodedBytes;
    this.#responseBytes -= Math.max(0, request.heldResponseBytes - FREE_RESPONSE_BYTES);
    this.#errorTexts -= request.errorTexts;
    request.errorTexts = 0;
    request.decodedBytes = 0;
    request.heldResponseBytes = 0;
  }
}

function sharesOf(apiKeys: Iterable<number>, freeBytes: number): ReadonlyMap<number, DecodedShare> {
  return new Map(Array.from(apiKeys, (apiKey) => [apiKey, { freeBytes }]));
}

const LISTING = [
  ApiKey.Metadata,
  ApiKey.DescribeConfigs,
  ApiKey.ListGroups,
  ApiKey.ListTransactions,
  ApiKey.ListConfigResources,
  ApiKey.DescribeAcls,
  ApiKey.DescribeLogDirs,
  ApiKey.DescribeDelegationToken,
  ApiKey.DescribeClientQuotas,
  ApiKey.DescribeUserScramCredentials,
  ApiKey.DescribeTraffic,
  ApiKey.DescribeCommits,
  // The active controller keeps these lists while earlier decisions are committed.
  ApiKey.ElectLeaders,
  ApiKey.ListPartitionReassignments,
];
const LISTS_BYTES_MAX = 127 * 1024 * 1024;
/** An estimate for a large cluster. Only Metadata is frequent enough to need a better one. */
const LIST_BYTES = 16 * 1024 * 1024;
const LISTED_TOPIC_BYTES = 12;
/** DescribeConfigs lists the configs of one resource at a time. A broker has the most. */
const LISTED_CONFIGS_BYTES = 256 * 1024;
/** What an append takes in the queue of its partition, and on its way back from another shard. */
export const APPEND_BYTES = 128;
const APPENDS_BYTES_MAX = 256 * 1024 * 1024;
/** The least that a request counts. So the short requests of one API cannot take the whole pool. */
const REQUEST_BYTES = 512;
export const SMALL_FRAME_BYTES = 1024;
const SMALL_REQUESTS_BYTES_MAX = 8 * 1024 * 1024;
const LARGE_REQUESTS_BYTES_MAX = 128 * 1024 * 1024;
const CONTROLLER_REQUESTS_BYTES_MAX = 64 * 1024 * 1024;
const PRODUCE_BYTES_MAX = 128 * 1024 * 1024;
const FREE_PRODUCE_BYTES = 4096;
/** Each text is far longer than a record. Further batches get only their error code. */
const ERROR_TEXTS_OF_REQUEST_MAX = 10_000;
const ERROR_TEXTS_MAX = 250_000;
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024;
/** A response up to this size is never given up because of others, unless it may wait. */
export const FREE_RESPONSE_BYTES = 1024 * 1024;
const FREE_WAITING_BYTES = 16 * 1024;
