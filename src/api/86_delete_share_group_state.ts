import { Call } from '../calls/table.ts';
import { shareStateHandler } from './share_state_request.ts';

/**
 * DeleteShareGroupState (86), versions 0 to 0: KIP-932.
 *
 * Deletes the state of share partitions.
 *
 *     served by  the share coordinators, gathered
 *     bound      100,000 partitions, millrace.shares.bytes.max
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_REQUEST
 *                UNKNOWN_TOPIC_OR_PARTITION CLUSTER_AUTHORIZATION_FAILED
 */
export const deleteShareGroupStateHandler = shareStateHandler(Call.DeleteShareGroupState);
