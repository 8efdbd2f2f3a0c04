import { withEnding, type ReceivedCall } from '../calls/call_header.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type { CoordinatorApi } from './coordinator_kind.ts';

/**
 * Limits the memory of the calls that wait in the coordinators of a shard. A decoded request takes ten times its size, and
 * all shards can send some while the log is slow. Unusual calls have their own shares, so that they keep out no others.
 */
export class CallMemory {
  readonly #ofSmall = { bytes: 0 };
  readonly #ofLarge = { bytes: 0 };
  readonly #ofLongIds = { bytes: 0 };

  /** Executes a call, or rejects it with an error after which clients try again. */
  execute<State>(call: ReceivedCall, api: CoordinatorApi<State>, state: State): void {
    const bodyBytes = api.waitsDecoded ? call.body.remaining : 0;
    const idLength = call.client?.clientId.length ?? 0;
    if (bodyBytes <= FREE_BYTES && idLength <= FREE_BYTES) return api.execute(call, state);
    const share = bodyBytes > SMALL_BYTES ? this.#ofLarge : idLength > FREE_BYTES ? this.#ofLongIds : this.#ofSmall;
    if (share.bytes > SHARE_BYTES_MAX) return api.reject(call, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
    let bytes = 0;
    const count = (newBytes: number): void => {
      share.bytes += newBytes - bytes;
      bytes = newBytes;
    };
    const counted = withEnding(call, () => count(0));
    count(idLength + bodyBytes);
    api.execute(counted, state, (elements) => count(idLength + Math.max(bodyBytes, elements * ELEMENT_BYTES)));
  }
}

const FREE_BYTES = 256;
const SMALL_BYTES = 4096;
/** The least that an element of an array counts. An empty topic has three bytes, but as many objects as an offset. */
const ELEMENT_BYTES = 16;
/** Enough for 800,000 offsets that wait for the log together. */
const SHARE_BYTES_MAX = 16 * 1024 * 1024;
