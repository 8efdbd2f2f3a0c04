import { Call } from '../calls/table.ts';
import { Operation } from '../security/authorizer/operations.ts';
import { offsetChangeHandler, TOPIC_DENIED } from './share/offset_changes.ts';

/**
 * DeleteShareGroupOffsets (92), versions 0 to 0: KIP-932.
 *
 * Deletes the progress of a share group without members in whole topics. Its next member begins there by the reset policy.
 *
 *     served by  the group's coordinator
 *     bound      the frame
 *     errors     COORDINATOR_LOAD_IN_PROGRESS COORDINATOR_NOT_AVAILABLE NOT_COORDINATOR INVALID_GROUP_ID GROUP_ID_NOT_FOUND
 *                NON_EMPTY_GROUP UNKNOWN_TOPIC_OR_PARTITION UNSUPPORTED_VERSION GROUP_AUTHORIZATION_FAILED
 *                TOPIC_AUTHORIZATION_FAILED
 */
export const deleteShareGroupOffsetsHandler = offsetChangeHandler(
  Call.DeleteShareGroupOffsets,
  Operation.Delete,
  () => TOPIC_DENIED,
);
