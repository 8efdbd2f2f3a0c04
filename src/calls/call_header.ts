import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import type { Payer } from '../shared-memory/quota_buckets.ts';
import type { CallKind } from './call_kind.ts';
import { callKinds } from './table.ts';

/** What every call says before its arguments. */
export interface CallHeader<Kind extends CallKind = CallKind> {
  readonly kind: Kind;
  /** Version of the call's messages. */
  readonly apiVersion: number;
  /** Slot of the partition, and the row epoch of its replica that the caller saw. Both are -1 without a partition. */
  readonly slot: number;
  readonly rowEpoch: number;
  /** Hash of the transactional id that the call is about, or else of its group. 0 without either. */
  readonly subject: number;
  /** Matters only if the route can lead to another node. */
  readonly forwarding: Forwarding;
  /** The client whose request the call serves. Null if the node itself calls. */
  readonly client: ClientIdentity | null;
}

/** A call that this thread must execute. Its executor calls either `answer` or `fail` once, at once or later. */
export interface ReceivedCall extends CallHeader {
  /** The arguments. Read them before the executor returns. */
  readonly body: ByteReader;
  answer(write: (writer: ByteWriter) => void): void;
  /** Ends the call without an answer, for example because its arguments are malformed. */
  fail(): void;
}

/**
 * Whether control sends a call on to the node that its route names.
 *
 * - `never`: this node executes the call, or rejects it. So no request goes round in circles.
 * - `once`: control makes one attempt, because the caller tries again soon.
 * - `repeatedly`: control repeats a call to the active controller while the controllers change their leader.
 */
type Forwarding = (typeof FORWARDINGS)[number];
const FORWARDINGS = ['never', 'once', 'repeatedly'] as const;

/** Who has sent a request, and through which listener. */
export interface ClientIdentity {
  /** Type and name, such as `User:alice`. */
  readonly principal: string;
  /** Whether the client has logged in with a delegation token. */
  readonly isByToken: boolean;
  /** Empty if the request has none. A long one is cut, unless the request is about one group (`clientOf`). */
  readonly clientId: string;
  /** IP address. */
  readonly address: string;
  /** Index of the listener in the node's configuration. */
  readonly listener: number;
  /** Set if another node has received the request, and sent it here in an Envelope. */
  readonly isForwarded?: true;
  /** When the request began at its shard, on the monotonic clock. Missing if no shard has received it. */
  readonly arrivalMs?: number;
  /** Its quota of request time on this node, if it has one. */
  readonly payer?: Payer;
}

type Details = Partial<Omit<CallHeader, 'kind' | 'client'>>;

/** Returns the header of a call that the node makes for itself. */
export function nodeCall<Kind extends CallKind>(kind: Kind, details?: Details): CallHeader<Kind> {
  return clientCall(kind, null, details);
}

/** Returns the header of a call for a client. By default it has version 0 and no partition, and is not forwarded. */
export function clientCall<Kind extends CallKind>(
  kind: Kind,
  client: ClientIdentity | null,
  { apiVersion = 0, slot = -1, rowEpoch = -1, subject = 0, forwarding = 'never' }: Details = {},
): CallHeader<Kind> {
  return { kind, apiVersion, slot, rowEpoch, subject, forwarding, client };
}

/** Writes a header. Only the header of a call for a client contains strings. */
export function writeHeader(writer: ByteWriter, header: CallHeader): void {
  const { client } = header;
  writer.int16(header.kind.id);
  writer.int16(header.apiVersion);
  writer.int32(header.slot);
  writer.int32(header.rowEpoch);
  writer.int32(header.subject);
  writer.int8(FORWARDINGS.indexOf(header.forwarding));
  writer.boolean(client !== null);
  if (client === null) return;
  writer.compactString(client.principal);
  writer.boolean(client.isByToken);
  // A client id that was not valid UTF-8 can have grown beyond what a length of 16 bits allows.
  writer.compactString(client.clientId);
  writer.compactString(client.address);
  writer.int16(client.listener);
  writer.boolean(client.isForwarded === true);
  const { arrivalMs, payer } = client;
  writer.boolean(arrivalMs !== undefined);
  if (arrivalMs !== undefined) writer.float64(arrivalMs);
  writer.boolean(payer !== undefined);
  if (payer === undefined) return;
  writer.int32(payer.set);
  writer.int32(payer.tag);
  writer.float64(payer.amountPerMs);
  writer.float64(payer.usedMsMax);
}

/** Reads a header, and returns the call that begins with it. `body` is left at the arguments. */
export function readCall(body: ByteReader, answer: ReceivedCall['answer'], fail: () => void): ReceivedCall {
  const kind = callKinds[body.int16()]!;
  const apiVersion = body.int16();
  const slot = body.int32();
  const rowEpoch = body.int32();
  const subject = body.int32();
  const forwarding = FORWARDINGS[body.int8()]!;
  const client = body.boolean() ? readClient(body) : null;
  return { kind, apiVersion, slot, rowEpoch, subject, forwarding, client, body, answer, fail };
}

function readClient(reader: ByteReader): ClientIdentity {
  const principal = reader.compactString();
  const isByToken = reader.boolean();
  const clientId = reader.compactString();
  const address = reader.compactString();
  const direct = { principal, isByToken, clientId, address, listener: reader.int16() };
  let client: ClientIdentity = reader.boolean() ? { ...direct, isForwarded: true } : direct;
  if (reader.boolean()) client = { ...client, arrivalMs: reader.float64() };
  if (!reader.boolean()) return client;
  const payer = {
    set: reader.int32(),
    tag: reader.int32(),
    amountPerMs: reader.float64(),
    usedMsMax: reader.float64(),
  };
  return { ...client, payer };
}

/** Returns a call that runs `ended` just before it is answered or fails. */
export function withEnding(call: ReceivedCall, ended: () => void): ReceivedCall {
  return {
    ...call,
    answer(write) {
      ended();
      call.answer(write);
    },
    fail() {
      ended();
      call.fail();
    },
  };
}
