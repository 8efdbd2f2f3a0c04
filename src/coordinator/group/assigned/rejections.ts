import { ErrorCode } from '../../../protocol/errors.ts';
import type { Client } from '../../coordinator_kind.ts';
import type { ClientWarnings } from '../../client_warnings.ts';
import type { GroupAccount } from '../group_budget.ts';
import type { AssignedType } from './record_kind.ts';

/** Why a request is rejected, with the fields of its response. */
export interface Rejection {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export function rejection(errorCode: ErrorCode, errorMessage: string | null = null): Rejection {
  return { errorCode, errorMessage };
}

export const UNKNOWN_MEMBER = rejection(
  ErrorCode.UNKNOWN_MEMBER_ID,
  'The group does not have this member. Its session may have timed out.',
);
export const FENCED_INSTANCE = rejection(
  ErrorCode.FENCED_INSTANCE_ID,
  'Another member has taken over this group.instance.id.',
);
/** After this error, every client lists its partitions. */
export const REPORT_NEEDED = rejection(
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  'Repeat the heartbeat with all that the member owns.',
);
export const DROPPED_UNCONFIRMED = rejection(
  ErrorCode.FENCED_MEMBER_EPOCH,
  'The member may still be taking partitions of a topic that it has dropped or may not describe. It must join again.',
);

/** Reports the stall of a used-up budget, and returns the rejection for the member. */
export function lackOfMemory(account: GroupAccount, groupId: string): Rejection {
  account.rejected(groupId);
  return rejection(ErrorCode.GROUP_MAX_SIZE_REACHED, "Groups have used up the broker's millrace.groups.bytes.max.");
}

/** Logs that a group is full, and returns the rejection for the member. */
export function fullGroup(
  warnings: ClientWarnings,
  group: { readonly id: string; readonly type: AssignedType },
  client: Client,
  membersMax: number,
): Rejection {
  const key = `group.${group.type}.max.size`;
  warnings.warn(group.id, client, `a member was refused: its group has ${key} members`);
  return rejection(ErrorCode.GROUP_MAX_SIZE_REACHED, `The group is full: ${key} is ${membersMax}.`);
}
