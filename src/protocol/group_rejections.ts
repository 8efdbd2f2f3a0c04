/** Responses that reject a request of a consumer, share or streams group. Both the receiving shard and the coordinator send them. */
import { ErrorCode } from './errors.ts';

export interface GroupError {
  readonly errorCode: ErrorCode;
  readonly errorMessage?: string | null;
}

export function consumerRejection({ errorCode, errorMessage = null }: GroupError) {
  return {
    throttleTimeMs: 0,
    errorCode,
    errorMessage,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
}

export function streamsRejection(error: GroupError) {
  return { ...EMPTY_STREAMS_RESPONSE, ...error };
}

export function undescribedConsumers(groupId: string, error: GroupError) {
  return { ...undescribed(groupId, error), assignorName: '' };
}

export function undescribed(groupId: string, error: GroupError) {
  return { ...error, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, members: [] };
}

export const EMPTY_STREAMS_RESPONSE = {
  errorCode: ErrorCode.NONE,
  memberId: '',
  memberEpoch: 0,
  heartbeatIntervalMs: 0,
  acceptableRecoveryLagLegacy: 0,
  taskOffsetIntervalMs: 0,
  status: [],
  endpointInformationEpoch: 0,
};
