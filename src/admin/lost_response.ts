import { wasClosed, type PeerFailure } from '../client/peer_request.ts';
import { ApiKey } from '../protocol/api_keys.ts';
import { AdminError } from './admin_error.ts';

/**
 * Returns what to add to the reason why a request has got no response. While there is no active controller, a sound broker
 * holds the requests for it, and passes them on even after their client has given up.
 */
export function lostResponseAdvice(apiKey: ApiKey, failure: PeerFailure, isDryRun = false): string {
  const { cause } = failure;
  if (cause !== 'silence' && !wasClosed(failure) && cause !== 'no-memory') return '';
  const isChange = CHANGES_BY_CONTROLLER.has(apiKey);
  const mayLackController = cause === 'silence' && (isChange || QUESTIONS_TO_CONTROLLER.has(apiKey));
  const reason = mayLackController ? ', perhaps because the cluster has no active controller' : '';
  return !isDryRun && (isChange || CHANGES_BY_BROKER.has(apiKey)) ? reason + DOUBT : reason;
}

/** Returns the failure of a change that was sent. A broker that gives up waiting for its followers keeps what it has written. */
export function withDoubt(error: AdminError): AdminError {
  const { kind, message, errorCode } = error;
  return kind !== 'unavailable' || message.endsWith(DOUBT) ? error : new AdminError(kind, message + DOUBT, errorCode);
}

export const DOUBT = '; the change may still take effect';
const QUESTIONS_TO_CONTROLLER = new Set<ApiKey>([ApiKey.DescribeQuorum, ApiKey.ListPartitionReassignments]);
const CHANGES_BY_BROKER = new Set<ApiKey>([
  ApiKey.DeleteRecords,
  ApiKey.DeleteGroups,
  ApiKey.OffsetCommit,
  ApiKey.OffsetDelete,
  ApiKey.WriteTxnMarkers,
]);
const CHANGES_BY_CONTROLLER = new Set<ApiKey>([
  ApiKey.CreateTopics,
  ApiKey.DeleteTopics,
  ApiKey.CreatePartitions,
  ApiKey.IncrementalAlterConfigs,
  ApiKey.CreateAcls,
  ApiKey.DeleteAcls,
  ApiKey.AlterClientQuotas,
  ApiKey.AlterUserScramCredentials,
  ApiKey.AlterPartitionReassignments,
  ApiKey.ElectLeaders,
  ApiKey.UpdateFeatures,
  ApiKey.AddRaftVoter,
  ApiKey.RemoveRaftVoter,
]);
