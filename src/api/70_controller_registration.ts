import { Call } from '../calls/table.ts';
import { ErrorCode } from '../protocol/errors.ts';
import { forwardedHandler, NOT_DONE } from './forwarded_call.ts';

/**
 * ControllerRegistration (70), versions 0 to 0: KIP-919.
 *
 * Decoded on the receiving shard, decided by the active controller. Answered when the registration is committed.
 *
 *     served by  control, forwarded
 *     bound      the frame
 *     errors     UNSUPPORTED_VERSION NOT_CONTROLLER REQUEST_TIMED_OUT KAFKA_STORAGE_ERROR CLUSTER_AUTHORIZATION_FAILED
 *                INVALID_REGISTRATION
 */
export const controllerRegistrationHandler = forwardedHandler({
  kind: Call.ControllerRegistration,
  version: 0,
  convertRequest: (body) => body,
  notDone: () => ({ errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: NOT_DONE }),
  convertResponse: (decided) => decided,
});
