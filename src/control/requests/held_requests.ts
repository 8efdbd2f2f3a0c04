import { DECODED_ELEMENT_BYTES } from '../../base/bytes.ts';
import { withEnding, type ReceivedCall } from '../../calls/call_header.ts';

/**
 * Bounds the decoded requests of clients that control keeps while they wait for the active controller or its quorum. Each
 * shard limits its own requests, but those of all shards add up in this one heap.
 */
export class HeldRequests {
  /** Short requests count apart, so that a few long ones cannot keep them out. */
  readonly #ofShort: Share;
  readonly #ofLong: Share;

  constructor(heapBytes: number) {
    const freeBytes = Math.min(BYTES_MAX, Math.floor(heapBytes * HEAP_SHARE_MAX));
    this.#ofShort = { freeBytes };
    this.#ofLong = { freeBytes };
  }

  /** Whether a call with arguments of this size may be decoded. This node's own calls always may. */
  hasSpaceFor({ client }: ReceivedCall, bodyBytes: number): boolean {
    return client === null || this.#shareOf(bodyBytes).freeBytes > 0;
  }

  /** Counts a call whose arguments were just decoded. The returned call frees that memory when it ends. */
  hold(call: ReceivedCall, bodyBytes: number): ReceivedCall {
    const share = this.#shareOf(bodyBytes);
    // A character can take two bytes.
    const bytes = CALL_BYTES + call.body.elementsRead * DECODED_ELEMENT_BYTES + 2 * bodyBytes;
    share.freeBytes -= bytes;
    return withEnding(call, () => void (share.freeBytes += bytes));
  }

  #shareOf(bodyBytes: number): Share {
    return bodyBytes > SHORT_BYTES_MAX ? this.#ofLong : this.#ofShort;
  }
}

interface Share {
  freeBytes: number;
}

const BYTES_MAX = 256 * 1024 * 1024;
const HEAP_SHARE_MAX = 1 / 16;
const SHORT_BYTES_MAX = 1024;
/** An estimate. */
const CALL_BYTES = 2048;
