import { isSameDigest } from '../../base/same_digest.ts';
import type { JoinRequest, JoinResponse } from '../../protocol/schema/millrace/20001_join.ts';
import type { Membership } from './membership.ts';
import { problemOf } from './membership_checks.ts';
import type { Proofs } from './proofs.ts';

/**
 * Checks the join result in a Join response. Returns the membership to store, or why the result cannot be used. One
 * invalid field discards the whole result.
 *
 * @param proofs checks that the cluster knows this node's secret or token; null if the node has neither
 */
export function membershipOf(request: JoinRequest, response: JoinResponse, proofs: Proofs | null): Membership | string {
  const { grant: result, proof } = response;
  if (result === null) return 'it has no join result';
  if (proofs !== null && !isSameDigest(proofs.ofResult(request, result), proof)) {
    return 'the cluster does not prove that it has the same secret';
  }
  const { clusterId, nodeId, topologyVersion, peers, groups } = result;
  if (request.clusterId !== null && clusterId !== request.clusterId) return `it is for the cluster ${clusterId}`;
  if (request.nodeId >= 0 && nodeId !== request.nodeId) return `it is for node ${nodeId}`;
  const unknown = groups.find(({ role }) => role !== 0);
  if (unknown !== undefined) return `it has the unknown role ${unknown.role}`;
  const membership: Membership = {
    clusterId,
    nodeId,
    directoryId: request.directoryId,
    address: request.address,
    isFounder: false,
    topologyVersion,
    peers,
    groups: groups.map(({ topicName, topicId, partition }) => ({ topicName, topicId, partition })),
  };
  return problemOf(membership) ?? membership;
}
