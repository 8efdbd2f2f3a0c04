import type { CallHeader } from '../calls/call_header.ts';
import { Call, callKinds } from '../calls/table.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { javaHashCode } from '../protocol/coordinator_partition.ts';
import { CHANGES } from './late_requests.ts';

/**
 * Finds the changes that a much later change of the same client and subject has overtaken. Each shard has its own ring to
 * this one, so calls that have waited come in any order. Their client has usually given up and gone on, and a late deletion
 * would remove what it has written since. A client that still waits sends its request again.
 */
export class OvertakenCalls {
  /** When the newest executed change has reached the node, by a hash of its partition, its subject and its client. */
  readonly #newestMs = new Map<number, number>();

  /** Returns whether the call may be executed. */
  admit({ kind, slot, subject, client }: CallHeader): boolean {
    if (client?.arrivalMs === undefined || !IS_CHANGE[kind.id]) return true;
    const { address, clientId, arrivalMs } = client;
    // A coordinator repeats a marker with another client id (`MARKER_WAITS`).
    const sender = kind === Call.WriteTxnMarkers ? '' : clientId.slice(0, ID_LENGTH_MAX);
    const key = javaHashCode(`${slot} ${subject} ${address} ${sender}`);
    const newestMs = this.#newestMs.get(key) ?? -Infinity;
    if (arrivalMs <= newestMs) return newestMs - arrivalMs < LEAD_MS;
    if (this.#newestMs.size === KEYS_MAX) this.#newestMs.clear();
    this.#newestMs.set(key, arrivalMs);
    return true;
  }
}

const API_KEYS: Readonly<Record<string, number>> = ApiKey;
/**
 * By the id of the call. A call for a request has the name of its API. EndTxn is left to its coordinator, which has an exact
 * rule for it, because kafkajs cannot repeat one.
 */
const IS_CHANGE = callKinds.map(({ name }) => name !== 'EndTxn' && CHANGES.has(API_KEYS[name] ?? -1));
/** Requests that arrive closer together may just run side by side. */
const LEAD_MS = 1000;
const ID_LENGTH_MAX = 255;
const KEYS_MAX = 32_768;
