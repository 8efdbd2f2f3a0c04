import type { ByteReader, ByteWriter } from '../base/bytes.ts';
import { writeRange } from '../base/write_range.ts';
import { clientCall, type CallHeader, type ClientIdentity } from '../calls/call_header.ts';
import type { CallKind, EncodedCall, Route } from '../calls/call_kind.ts';
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../metadata/topic_image.ts';
import { codecOf } from '../protocol/codec.ts';
import { LONG_NAMES_MAX } from '../protocol/long_names.ts';
import { coordinatorPartition, javaHashCode } from '../protocol/coordinator_partition.ts';
import type { Decoded, Encodable, Fields, Message } from '../protocol/schema_language.ts';
import { replicaState, RowPlacement } from '../shared-memory/partition_table.ts';
import { clientOf } from './client_identity.ts';
import { awaited, Gathering, SharedParts } from './gathering.ts';
import type { ApiHandler, ApiHost } from './host.ts';
import type { Request } from './request.ts';

/** What becomes of a request that the client may not make as a whole. */
type Restriction<Q extends Fields, R extends Fields> =
  /** Nothing goes to the coordinator. */
  | { readonly response: Encodable<Message<R>> }
  /** Only `rest` goes to the coordinator. `complete` adds the rejected parts to its answer. */
  | { readonly rest: Encodable<Message<Q>>; complete(answer: Decoded<Message<R>>): Encodable<Message<R>> };

/** Checks the permissions for a request. Returns null if the client has all of them. */
type Authorize<Q extends Fields, R extends Fields> = (
  body: Decoded<Message<Q>>,
  request: Request,
  host: ApiHost,
) => Restriction<Q, R> | null;

/**
 * Returns the handler of an API whose requests concern one group or one transactional id, as the route of `kind` says.
 * Without an authorizer, this shard decodes only that key, unless the request is large enough to have too many long
 * names. Unless something is denied, it sends the unchanged bytes of the request to the key's coordinator, and the
 * unchanged bytes of the response to the client. Coordinators do not check what a request names.
 *
 * @param authorize called only if there is an authorizer
 * @param keyPosition number of strings in the request before the key
 */
export function coordinatorHandler<Q extends Fields, R extends Fields>(
  kind: EncodedCall<Q, R>,
  authorize: Authorize<Q, R>,
  keyPosition = 0,
): ApiHandler {
  const { name, request: message } = kind;
  const flexibleFrom = message.flexible === undefined ? Infinity : Number.parseInt(message.flexible, 10);
  const respond = (request: Request, host: ApiHost, response: Encodable<Message<R>>): void => {
    codecOf(kind.response).encode(host.beginResponse(request), request.apiVersion, response);
    host.complete(request);
  };
  return {
    handle(request: Request, host: ApiHost): void {
      const { apiVersion, bodyStart, bodyEnd } = request;
      const body = host.body(request);
      const nextString = (): string => (apiVersion >= flexibleFrom ? body.compactString() : body.string());
      const subject = nextString();
      let key = subject;
      for (let at = 0; at < keyPosition; at++) key = nextString();
      if (body.failed) return host.closeConnection(request, `a malformed ${name} request`);
      let restriction: Restriction<Q, R> | null = null;
      if (host.authorizer.isEnabled || bodyEnd - bodyStart > UNDECODED_BYTES_MAX) {
        const decoded = codecOf(message).decode(host.body(request), apiVersion);
        if (decoded === null) return host.closeConnection(request, `a malformed ${name} request`);
        if (host.authorizer.isEnabled) restriction = authorize(decoded, request, host);
      }
      if (restriction !== null && 'response' in restriction) return respond(request, host, restriction.response);
      const part = restriction;
      if (part !== null && !host.holdDecoded(request)) {
        return host.closeConnection(request, `a ${name} request with denied topics while memory is short`);
      }
      // A group stores the whole client id of each member.
      const client = clientOf(request, host, Infinity);
      const { thread, header } = coordinatorOf(key, kind, apiVersion, client, host, subject);
      const write = (writer: ByteWriter): void => {
        if (part === null) writeRange(writer, host.arenaBytes, bodyStart, bodyEnd);
        else codecOf(message).encode(writer, apiVersion, part.rest);
      };
      const answered = awaited(request, host, (answer) => {
        if (answer === null) return host.closeConnection(request, `${name}, ${NOT_EXECUTED}`);
        if (part !== null) {
          const decoded = codecOf(kind.response).decode(answer, apiVersion);
          if (decoded === null) return host.closeConnection(request, `a ${name} request whose names are too long`);
          return respond(request, host, part.complete(decoded));
        }
        const { bytes, position, end } = answer;
        writeRange(host.beginResponse(request), bytes, position, end);
        host.complete(request);
      });
      host.ask(thread, header, write, answered);
    },
  };
}

const NOT_EXECUTED = 'which was malformed, lacked memory, or was overtaken by a later request of its client';
/** A request of this size has no space for too many names that V8 hashes badly. */
const UNDECODED_BYTES_MAX = LONG_NAMES_MAX * 16_384;

/** A request about several groups, transactional ids or share partitions. The coordinator of each key is asked about this key alone. */
export interface KeysRequest<Q extends Fields, R extends Fields, Answer> {
  readonly keys: readonly string[];
  /** The call with which coordinators are asked. Its version may differ from that of the client's request. */
  readonly kind: EncodedCall<Q, R>;
  readonly apiVersion: number;
  /** Returns the response for the key at `index` if the client may not ask about it, and otherwise null. */
  deniedAnswerOf(index: number): Answer | null;
  /** Returns the request for the coordinator of the key at `index`. */
  bodyOf(index: number): Encodable<Message<Q>>;
  /** Whether the request for the key at `index` has more than the key. If not, a repeated key is asked once. */
  hasDetails?(index: number): boolean;
  /** Returns the response for the key at `index`. `response` is null if its coordinator could not be asked. */
  answerOf(index: number, response: Decoded<Message<R>> | null): Answer;
  /** Writes the response to the client, once there is one for each key. */
  write(responses: readonly Answer[]): void;
}

export function askCoordinators<Q extends Fields, R extends Fields, Answer>(
  request: Request,
  host: ApiHost,
  asked: KeysRequest<Q, R, Answer>,
): void {
  const { keys, kind, apiVersion } = asked;
  const responses = new Array<Answer>(keys.length);
  const gathering = new Gathering(request, host, () => asked.write(responses));
  const parts = new SharedParts<Answer>(gathering);
  // Decode the client id now, because the request's memory may be released before the last coordinator is asked.
  const client = clientOf(request, host);
  gathering.beginEach([...keys.keys()], (index) => {
    const denied = asked.deniedAnswerOf(index);
    if (denied !== null) return void (responses[index] = denied);
    const { thread, header } = coordinatorOf(keys[index]!, kind, apiVersion, client, host);
    const write = (writer: ByteWriter): void => codecOf(kind.request).encode(writer, apiVersion, asked.bodyOf(index));
    const decode = (answer: ByteReader | null): Answer =>
      asked.answerOf(index, answer === null ? null : codecOf(kind.response).decode(answer, apiVersion));
    parts.begin(
      asked.hasDetails?.(index) === true ? null : keys[index]!,
      (answered) => host.ask(thread, header, write, (answer) => answered(answer?.remaining ?? 0, () => decode(answer))),
      (answer) => (responses[index] = answer),
    );
  });
}

/**
 * Sends the same question to every shard, for the coordinators that it has. `write` writes the response to the client.
 * It gets null for each shard that could not be asked.
 */
export function askAllShards<Q extends Fields, R extends Fields>(
  request: Request,
  host: ApiHost,
  kind: EncodedCall<Q, R>,
  body: Encodable<Message<Q>>,
  write: (responses: readonly (Decoded<Message<R>> | null)[]) => void,
): void {
  const apiVersion = kind.request.maxVersion;
  const responses: (Decoded<Message<R>> | null)[] = [];
  const gathering = new Gathering(request, host, () => write(responses));
  const header = clientCall(kind, clientOf(request, host), { apiVersion });
  for (let shard = 1; shard <= host.shards; shard++) {
    gathering.begin();
    host.ask(
      shard,
      header,
      (writer) => codecOf(kind.request).encode(writer, apiVersion, body),
      (answer) => {
        const hasSpace = answer !== null && gathering.hasSpaceFor(answer.remaining);
        responses.push(hasSpace ? codecOf(kind.response).decode(answer, apiVersion) : null);
        gathering.end();
      },
    );
  }
  gathering.end();
}

/**
 * Whether a list from the shards would lack a partition of the topic that this node is expected to coordinate. A starting
 * broker leads nothing until it is unfenced, although after a crash the metadata still names it the leader.
 */
export function awaitsCoordinator(topic: string, { image, columns, table, node }: ApiHost): boolean {
  const isFenced = image.cluster.brokers.get(node.nodeId)?.isFenced ?? true;
  const isAwaited = (slot: number): boolean => {
    if (slot < 0 || !table.placement(slot, placement) || !BEFORE_LEADING.has(placement.state)) return false;
    const leader = columns.leaderOf(slot);
    return leader === node.nodeId || (leader < 0 && isFenced);
  };
  return image.topicByName(topic)?.slots.some(isAwaited) === true;
}

/**
 * Returns the shard that coordinates the key, and the header of a call to it. The route of `kind` names the topic.
 *
 * @param subject differs from the key if a transaction commits the offsets of a group
 */
function coordinatorOf(
  key: string,
  kind: CallKind,
  apiVersion: number,
  client: ClientIdentity,
  host: ApiHost,
  subject = key,
): { readonly thread: number; readonly header: CallHeader } {
  const topic = host.image.topicByName(TOPIC_OF_ROUTE[kind.route]!);
  const slot = topic === undefined ? -1 : topic.slotOf(coordinatorPartition(key, topic.partitionCount));
  // While a write of the owner hangs, only the metadata shows that the partition has a successor.
  const isElected = slot >= 0 && host.columns.leaderOf(slot) === host.node.nodeId;
  if (!isElected || !host.table.placement(slot, placement) || placement.state !== replicaState.leader) {
    // This node does not coordinate the key. This shard encodes the error itself, because a disk may block any other.
    return { thread: host.thread, header: clientCall(kind, client, { apiVersion }) };
  }
  const { owner, rowEpoch } = placement;
  const header = clientCall(kind, client, { apiVersion, slot, rowEpoch, subject: javaHashCode(subject) });
  return { thread: owner, header };
}

const TOPIC_OF_ROUTE: Partial<Record<Route, string>> = {
  'group coordinator': OFFSETS_TOPIC,
  'transaction coordinator': TRANSACTIONS_TOPIC,
  'share coordinator': SHARE_STATE_TOPIC,
};
/** Shared by all calls, because it is only used within one function call. */
const placement = new RowPlacement();
const BEFORE_LEADING = new Set<number>([replicaState.recovering, replicaState.opening, replicaState.follower]);
