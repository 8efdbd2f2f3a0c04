import type { Fields, Message } from '../protocol/schema_language.ts';

/** Who executes a call. The first five are shards. All others are reached through the control thread of this node. */
export type Route =
  /** The shard that the caller chooses. */
  | 'shard'
  /** The shard that owns the partition in the header. */
  | 'partition owner'
  /** The shard that owns the group's partition of `__consumer_offsets`. Any shard can say that this node has none. */
  | 'group coordinator'
  /** Likewise for the transactional id's partition of `__transaction_state`. */
  | 'transaction coordinator'
  /** Likewise for the partition of `__share_group_state` that stores a share partition. */
  | 'share coordinator'
  /** Control of this node, whichever node is the active controller. */
  | 'control'
  /** Control of the active controller. `CallHeader.forwarding` says whether the call goes there, and how often. */
  | 'active controller'
  /** Control of this node if it is a controller, and otherwise of the active controller. */
  | 'any controller'
  /** Control of the node that leads the Raft group of the members. */
  | 'leader of the members';

/** One entry of `table.ts`. */
export interface CallKind {
  /** Stands for the call in its header. It never leaves the process, so it may change between releases. */
  readonly id: number;
  readonly name: string;
  readonly route: Route;
}

/** A call whose arguments and answer are encoded like a request and a response of the protocol. */
export interface EncodedCall<Q extends Fields = Fields, R extends Fields = Fields> extends CallKind {
  readonly request: Message<Q>;
  readonly response: Message<R>;
}

/** Returns the kind of thread to which a call is sent. */
export function threadOf({ route }: CallKind): 'shard' | 'control' {
  return TO_SHARDS.includes(route) ? 'shard' : 'control';
}

const TO_SHARDS: readonly Route[] = [
  'shard',
  'partition owner',
  'group coordinator',
  'transaction coordinator',
  'share coordinator',
];
