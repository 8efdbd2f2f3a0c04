import type { QuorumFailure } from '../../consensus/wire/quorum_client.ts';

/**
 * Says in the log why a controller does not answer, so that the administrator knows what to correct.
 *
 * @param problem see `QuorumClient.problemOf`
 * @param clusterId the cluster for which this node is formatted
 */
export function silenceText(problem: QuorumFailure | null, clusterId: string): string {
  if (problem === null) return 'there was no response in time';
  const { why, isClosed, isUnsupported } = problem;
  if (isClosed) {
    return 'the node has closed the connection; if it always does, check whether its listener expects TLS or a login';
  }
  if (isUnsupported) {
    return `${why}; check whether it waits to join with empty directories, or is no controller at that port`;
  }
  switch (why) {
    case 'ECONNREFUSED':
      return 'nothing listens there';
    case 'ENOTFOUND':
    case 'EAI_AGAIN':
      return 'the host name is unknown';
    case 'INCONSISTENT_CLUSTER_ID':
      return `the node belongs to another cluster than this one, which was formatted for ${clusterId}`;
    default:
      return why;
  }
}
