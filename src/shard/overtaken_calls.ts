import type { CallHeader } from '../calls/call_header.ts';
import { NewestArrivals } from '../calls/newest_arrivals.ts';
import { callKinds } from '../calls/table.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { javaHashCode } from '../protocol/coordinator_partition.ts';
import { CHANGES } from './late_requests.ts';

/**
 * Finds the changes that a much later change of the same client and subject has overtaken. Each shard has its own ring to
 * this one, so calls that have waited come in any order. Their client has usually given up and gone on, and a late deletion
 * would remove what it has written since. A client that still waits sends its request again.
 */
export class OvertakenCalls {
  /** By a hash of the partition, the subject and the client. */
  readonly #arrivals = new NewestArrivals<number>();

  /** Returns whether the call may be executed. */
  admit({ kind, slot, subject, client }: CallHeader): boolean {
    if (client?.arrivalMs === undefined || !IS_CHANGE[kind.id]) return true;
    const key = javaHashCode(`${slot} ${subject} ${client.address} ${client.clientId.slice(0, ID_LENGTH_MAX)}`);
    return this.#arrivals.note(key, client.arrivalMs) < LEAD_MS;
  }
}

const API_KEYS: Readonly<Record<string, number>> = ApiKey;
/** These have exact rules of their own, in `decideEnd` and `MarkerWrites`. */
const CHECKED_ELSEWHERE = new Set(['EndTxn', 'WriteTxnMarkers']);
/** By the id of the call. A call for a request has the name of its API. */
const IS_CHANGE = callKinds.map(({ name }) => !CHECKED_ELSEWHERE.has(name) && CHANGES.has(API_KEYS[name] ?? -1));
/** Requests that arrive closer together may just run side by side. */
const LEAD_MS = 1000;
const ID_LENGTH_MAX = 255;
