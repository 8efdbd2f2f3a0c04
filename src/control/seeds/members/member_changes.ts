import { addressText } from '../../../config/address.ts';
import type { TokenPorts } from '../../../seeds/joiner/token_requests.ts';
import type { ClusterSecret } from '../../../seeds/members/cluster_secret.ts';
import { changeOf } from '../../../seeds/members/join_plan.ts';
import { planToken } from '../../../seeds/members/join_tokens.ts';
import type { Member } from '../../../seeds/members/member.ts';
import type { MembershipImage } from '../../../seeds/members/membership_image.ts';
import { TokenPermissions } from '../../../seeds/members/token_permissions.ts';
import { metadataRecord } from '../../../metadata/metadata_record.ts';
import type { MetadataRecord } from '../../../metadata/records.ts';
import type { Clock } from '../../../port/clock.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { LeaveRequest, LeaveResponse } from '../../../protocol/schema/millrace/20002_leave.ts';
import { MemberState } from '../../../protocol/schema/millrace/20003_topology_update.ts';
import type {
  CreateJoinTokenRequest,
  CreateJoinTokenResponse,
} from '../../../protocol/schema/millrace/20005_create_join_token.ts';
import type { ListJoinTokensResponse } from '../../../protocol/schema/millrace/20006_list_join_tokens.ts';
import type {
  RevokeJoinTokenRequest,
  RevokeJoinTokenResponse,
} from '../../../protocol/schema/millrace/20007_revoke_join_token.ts';
import { memberRecord } from '../../../protocol/schema/millrace/records/member_record.ts';
import { removeJoinTokenRecord } from '../../../protocol/schema/millrace/records/remove_join_token_record.ts';
import type { MembershipView } from './membership_group.ts';

export interface MemberChangesOptions {
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  readonly proofPorts: TokenPorts;
  readonly secret: ClusterSecret;
  /** Null if this node has no replica of the membership quorum. All requests are then rejected. */
  readonly group: MembershipView | null;
  /** False on a broker-only node. Such a node handles a request only if it knows no controller to forward it to. */
  readonly isController: boolean;
  /** Returns why a node cannot leave, or null. */
  readonly rejectDecommissioning: (member: Member, image: MembershipImage) => string | null;
  /** Called when a node is marked as leaving. Returns what the operator must know, or null. */
  readonly decommissioningBegun: (nodeId: number, acceptsDataLoss: boolean) => string | null;
}

interface Outcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

type Answer<T> = (response: T) => void;

/** Handles the operator's requests: Leave, CreateJoinToken, RevokeJoinToken and ListJoinTokens. */
export class MemberChanges {
  readonly #options: MemberChangesOptions;
  readonly #permissions: TokenPermissions;

  constructor(options: MemberChangesOptions) {
    this.#options = options;
    this.#permissions = new TokenPermissions(options.proofPorts, options.secret);
  }

  /** Begins or cancels the decommissioning of a node. `Decommissioning` does the rest. */
  leave({ nodeId, isCancelled, acceptsDataLoss }: LeaveRequest, answer: Answer<LeaveResponse>): void {
    this.#decide(
      (image) => {
        const member = image.nodes.get(nodeId);
        if (member === undefined) {
          const errorMessage = `Node ${nodeId} is no member of this cluster. 'millrace cluster status' lists them.`;
          return { errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage };
        }
        const planned = isCancelled ? planStay(member) : this.#planDecommissioning(member, image);
        return typeof planned === 'string' ? { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: planned } : planned;
      },
      (outcome) => {
        const isLeaving = outcome.errorCode === ErrorCode.NONE && !isCancelled;
        answer({
          ...outcome,
          nodeId,
          note: isLeaving ? this.#options.decommissioningBegun(nodeId, acceptsDataLoss) : null,
        });
      },
    );
  }

  #planDecommissioning(member: Member, image: MembershipImage): readonly MetadataRecord[] | string {
    const { nodeId, state } = member;
    if (state === MemberState.LEAVING || state === MemberState.LEFT) return [];
    if (state === MemberState.JOINING) {
      return `Node ${nodeId} is still joining. It is forgotten when it has not asked again for a minute.`;
    }
    const problem = this.#options.rejectDecommissioning(member, image);
    return problem ?? changeOf(member, { ...member, state: MemberState.LEAVING });
  }

  createToken(request: CreateJoinTokenRequest, answer: Answer<CreateJoinTokenResponse>): void {
    const { clock, proofPorts, group, secret } = this.#options;
    if (group?.leadership.isLeader === true) {
      const refused = this.#permissions.refuse(request, group.image, leaderText(group), clock.monotonicMs());
      const errorCode = ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
      if (refused !== null) return answer({ ...NO_TOKEN, errorCode, ...refused });
    }
    let created = NO_TOKEN;
    this.#decide(
      (image) => {
        const planned = planToken(image, request, proofPorts, clock.wallMs(), secret.isSecure);
        if (typeof planned === 'string') return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: planned };
        const { tokenId, expiresMs } = planned.token;
        created = { ...NO_TOKEN, tokenId, token: planned.text, expiresMs };
        return planned.records;
      },
      (outcome) => answer({ ...created, ...(outcome.errorCode === ErrorCode.NONE ? {} : NO_TOKEN), ...outcome }),
    );
  }

  revokeToken({ tokenId }: RevokeJoinTokenRequest, answer: Answer<RevokeJoinTokenResponse>): void {
    this.#decide((image) => {
      if (image.tokens.has(tokenId)) return [metadataRecord(removeJoinTokenRecord, 0, { tokenId })];
      const errorMessage = `There is no token ${tokenId}. 'millrace token list' shows the ids of all tokens.`;
      return { errorCode: ErrorCode.RESOURCE_NOT_FOUND, errorMessage };
    }, answer);
  }

  listTokens(): ListJoinTokensResponse {
    const { group, clock } = this.#options;
    if (group === null) return { ...this.#withoutGroup, tokens: [] };
    const valid = [...group.image.tokens.values()].filter(({ expiresMs }) => clock.wallMs() < expiresMs);
    return { ...DONE, tokens: valid.map((token) => ({ ...token, usedBy: [...token.usedBy] })) };
  }

  get #withoutGroup(): Outcome {
    return this.#options.isController ? NO_GROUP : NO_CONTROLLER;
  }

  #decide(plan: (image: MembershipImage) => readonly MetadataRecord[] | Outcome, answer: Answer<Outcome>): void {
    const { group } = this.#options;
    if (group === null) return answer(this.#withoutGroup);
    if (!group.leadership.isLeader) return answer(notLeader(group));
    let refused: Outcome | null = null;
    group.decide(
      (image) => {
        const planned = plan(image);
        if (!('errorCode' in planned)) return planned;
        refused = planned;
        return [];
      },
      // The change may still be committed by the next leader, so report a timeout: the outcome is unknown.
      (why) => answer(why === null ? (refused ?? DONE) : { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: why }),
    );
  }
}

/** Plans the cancellation of a decommissioning. Returns an error message if the node has already left. */
function planStay(member: Member): readonly MetadataRecord[] | string {
  const { nodeId, state, successorId } = member;
  if (state === MemberState.LEFT) {
    return `Node ${nodeId} has left already. To let it join again, start it with empty log directories.`;
  }
  // This record changes nothing. Its commit proves that there is no newer leader, which could have told the node to leave.
  if (state !== MemberState.LEAVING) return [metadataRecord(memberRecord, 0, member)];
  return changeOf(member, { ...member, state: successorId < 0 ? MemberState.ACTIVE : MemberState.LOST });
}

function leaderText({ image, leadership: { leaderId } }: MembershipView): string {
  const leader = image.nodes.get(leaderId);
  return leader === undefined ? `node ${leaderId}` : `node ${leaderId} at ${addressText(leader.address)}`;
}

function notLeader({ image, leadership }: MembershipView): Outcome {
  const leader = image.nodes.get(leadership.leaderId);
  const errorMessage =
    leader === undefined
      ? 'Nobody decides about the members at the moment. Try again.'
      : `Node ${leader.nodeId} at ${addressText(leader.address)} decides about the members. Ask it, or any broker.`;
  return { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage };
}

/** The error of a controller that has no replica of the membership quorum. */
export const NO_GROUP: Outcome = {
  errorCode: ErrorCode.UNSUPPORTED_VERSION,
  errorMessage:
    'The controller knows neither join tokens nor a list of members. If the cluster was formed with millrace.seeds, ask one ' +
    'of its members that is a controller. Otherwise add and remove its controllers with ' +
    "millrace cluster voters, and remove its brokers with Apache Kafka's kafka-cluster.sh unregister.",
};
const NO_CONTROLLER: Outcome = {
  errorCode: ErrorCode.NOT_CONTROLLER,
  errorMessage: "This broker reaches no active controller. 'millrace cluster status' says which controllers to start.",
};
const DONE: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };
/** The fields of a response that rejects CreateJoinToken. */
export const NO_TOKEN = { tokenId: '', token: '', expiresMs: -1, challenge: new Uint8Array(), salt: '' };
