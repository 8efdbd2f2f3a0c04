import { Call } from '../calls/table.ts';
import { shareStateHandler } from './share_state_request.ts';

/**
 * ReadShareGroupStateSummary (87), versions 0 to 1: KIP-932, KIP-1226.
 *
 * Returns the start offsets of share partitions, and what their lag is computed from.
 *
 *     served by  the share coordinators, gathered
 *     bound      100,000 partitions, millrace.shares.bytes.max
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_REQUEST
 *                UNKNOWN_TOPIC_OR_PARTITION CLUSTER_AUTHORIZATION_FAILED
 */
export const readShareGroupStateSummaryHandler = shareStateHandler(Call.ReadShareGroupStateSummary);
