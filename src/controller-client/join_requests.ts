import { ApiKey } from '../protocol/api_keys.ts';
import { DESCRIBE_QUORUM } from '../protocol/schema/55_describe_quorum.ts';
import { addRaftVoterRequest, addRaftVoterResponse } from '../protocol/schema/80_add_raft_voter.ts';
import { removeRaftVoterRequest, removeRaftVoterResponse } from '../protocol/schema/81_remove_raft_voter.ts';
import type { MessagesOf } from './controller_requests.ts';

/** What a controller asks the leader of the quorum in order to become a voter. */
export const JOIN_APIS = {
  // Earlier versions do not contain the directories of the voters.
  [ApiKey.DescribeQuorum]: { ...DESCRIBE_QUORUM, minVersion: 2 },
  [ApiKey.AddRaftVoter]: { request: addRaftVoterRequest, response: addRaftVoterResponse, minVersion: 0 },
  [ApiKey.RemoveRaftVoter]: { request: removeRaftVoterRequest, response: removeRaftVoterResponse, minVersion: 0 },
} as const;

export type JoinRequest = MessagesOf<typeof JOIN_APIS, 'request'>;
export type JoinResponse = MessagesOf<typeof JOIN_APIS, 'response'>;
