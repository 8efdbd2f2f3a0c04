import type { Uuid } from '../../base/uuid.ts';
import type { Address } from '../../config/address.ts';
import type { Entropy } from '../../port/entropy.ts';
import type { ProbeRequest, ProbeResponse } from '../../protocol/schema/millrace/20000_probe.ts';
import type { JoinRequest, JoinResponse } from '../../protocol/schema/millrace/20001_join.ts';
import type { GroupMembership, Membership } from './membership.ts';
import type { ProofPorts } from './proven_facts.ts';

export interface JoinerPorts extends ProofPorts {
  readonly entropy: Entropy;
}

export interface JoinerOptions {
  /** Random id of this process. */
  readonly instanceId: Uuid;
  /** The result of `parseSeeds`. */
  readonly seeds: readonly Address[];
  /** The address that this node advertises to other nodes: its controller listener, if it has one. */
  readonly address: Address;
  /**
   * Whether the configuration sets `address`. If not, a node that is a seed advertises its entry in `millrace.seeds`.
   * It recognizes that entry when it receives its own probe.
   */
  readonly isAddressSet: boolean;
  /** The id for the node's metadata directory. If another node has this id, the joiner chooses a new one. */
  readonly directoryId: Uuid;
  /**
   * Whether the metadata directory is already formatted for `chosenClusterId`. Such a node never forms a cluster, and
   * keeps its directory id. If the cluster rejects its secret or token, the start fails. If the cluster rejects the
   * node permanently for another reason, the joiner returns the effect `foreign`, and the node starts without joining.
   */
  readonly isFormatted: boolean;
  /**
   * Whether the node has `millrace.secure` without the secret. Its certificate names its directory id, so it could not
   * renew that certificate after joining with another id.
   */
  readonly asksForCertificates?: boolean;
  /** `node.id`, or -1 if the cluster shall choose one. */
  readonly nodeId: number;
  readonly isController: boolean;
  readonly isBroker: boolean;
  /** `CLUSTER_ID`: the only cluster that the node joins, and the id of one that it forms. Null for any. */
  readonly chosenClusterId: string | null;
  /** Key of `millrace.cluster.secret` (`keyOfSecret`), or null. */
  readonly secretKey: Uint8Array | null;
  /** `millrace.join.token`, with its key (`keyOfToken`), or null. */
  readonly token: { readonly tokenId: string; readonly key: Uint8Array } | null;
  /** `millrace.join.attempts` */
  readonly attempts: number;
  /** `millrace.join.backoff.max.ms` */
  readonly backoffMsMax: number;
  /** `millrace.join.keep.trying` */
  readonly keepsTrying: boolean;
  /** Whether to form a new cluster at once, whatever the seeds say (`--force-bootstrap`). */
  readonly isForced: boolean;
  /** The Raft groups with which a new cluster begins. */
  readonly groups: readonly GroupMembership[];
}

/** The `why` of an event if the peer does not support the request, because it is Apache Kafka or an older Millrace. */
export const UNSUPPORTED = 'unsupported';
/** The beginning of the `why` of an event if a process runs at the address, but TLS or the login has failed. */
export const UNSECURED = 'no secured connection: ';
/** The beginning of the `why` of an event if a process has accepted the connection, and then closed it or kept silent. */
export const UNANSWERED = 'accepts connections, but does not answer: ';

export type JoinerEvent =
  /** The time `nextMs` has come. The first one starts the joiner. */
  | { readonly kind: 'tick' }
  /** If no response came, `response` is null, and `why` is a reason for the log or `UNSUPPORTED`. */
  | {
      readonly kind: 'probe-answered';
      readonly number: number;
      readonly response: ProbeResponse | null;
      readonly why: string;
    }
  | {
      readonly kind: 'join-answered';
      readonly number: number;
      readonly response: JoinResponse | null;
      /** That of the TLS session, if the proof shall hold only in this session. */
      readonly channelBinding?: Uint8Array | null;
      readonly why: string;
    }
  /** The membership of the last `save` is on stable storage. If it cannot be stored, the process must end. */
  | { readonly kind: 'saved' };

export type JoinerEffect =
  /** Send a request. Report its outcome within `CALL_MS`: the joiner may ignore a later one. */
  | { readonly kind: 'probe'; readonly number: number; readonly to: Address; readonly request: ProbeRequest }
  | { readonly kind: 'join'; readonly number: number; readonly to: Address; readonly request: JoinRequest }
  /** Write the membership file, sync it, rename it and sync its directory. */
  | { readonly kind: 'save'; readonly membership: Membership }
  /** The node belongs to its cluster. The joiner has ended. */
  | { readonly kind: 'joined'; readonly membership: Membership }
  /**
   * The cluster at this address is *foreign*: it does not support Join, because Apache Kafka leads it or it was not
   * formed by seeds. The joiner has ended. A controller can still be added with AddRaftVoter.
   */
  | { readonly kind: 'foreign'; readonly address: Address }
  /** Log what the joiner waits for. Returned when the reason changes, and otherwise every ten minutes. */
  | { readonly kind: 'waiting'; readonly why: string }
  /** The node cannot join. The joiner has ended. */
  | { readonly kind: 'failed'; readonly reason: string };

/** The timeout of Probe and Join requests. */
export const CALL_MS = 2000;

/** The joiner's progress, which DescribeMembers reports as `ownState` and `ownDetail`. */
export interface JoinerState {
  readonly name: 'Starting' | 'Joining' | 'Ready' | 'Failed';
  /** The number of the attempt, what the node waits for, or why it has failed. */
  readonly detail: string | null;
}
