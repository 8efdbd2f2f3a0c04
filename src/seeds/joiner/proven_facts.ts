/**
 * The message fields ("facts") that each proof covers. Nodes of all versions must compute the same bytes from them, so
 * the lists must not change.
 */
import type { EncodeText } from '../../base/bytes.ts';
import type { Digests } from '../../port/digests.ts';
import type { ProbeRequest, ProbeResponse } from '../../protocol/schema/millrace/20000_probe.ts';
import type { JoinRequest, JoinResponse } from '../../protocol/schema/millrace/20001_join.ts';
import type {
  IssueCertificateRequest,
  IssueCertificateResponse,
} from '../../protocol/schema/millrace/20010_issue_certificate.ts';

export interface ProofPorts {
  readonly digests: Digests;
  readonly encodeText: EncodeText;
}

/** What a successful Join returns: the node's id, its peers and its Raft groups. The field is `grant` on the wire. */
export type JoinResult = NonNullable<JoinResponse['grant']>;

/** The response to a probe, without what it says about the secret. */
export type UnsignedProbeResponse = Omit<ProbeResponse, 'proof' | 'secretCheck'>;

export function factsOfProbe(request: ProbeRequest, response: UnsignedProbeResponse): readonly unknown[] {
  const { instanceId, state, clusterId, nodeId, leader, seeds } = response;
  return [request.instanceId, instanceId, state, clusterId, nodeId, leader?.host, leader?.port, seeds];
}

export function factsOfJoin(request: Omit<JoinRequest, 'proof'>): readonly unknown[] {
  const { clusterId, instanceId, nodeId, directoryId, address, isController, isBroker, tokenId } = request;
  const facts = [
    clusterId,
    instanceId,
    nodeId,
    directoryId,
    address.host,
    address.port,
    isController,
    isBroker,
    tokenId,
  ];
  return request.channelBinding.length === 0 ? facts : [...facts, [...request.channelBinding]];
}

export function factsOfCertificateRequest(
  request: Omit<IssueCertificateRequest, 'proof' | 'channelBinding'>,
): readonly unknown[] {
  const { directoryId, hosts, publicKey, tokenId, certificate } = request;
  return ['ask for certificate', directoryId, hosts, publicKey, tokenId, certificate];
}

export function factsOfCertificate({ certificate, trusted }: IssueCertificateResponse): readonly unknown[] {
  return ['certificate', certificate, trusted];
}

export function factsOfResult({ instanceId }: Pick<JoinRequest, 'instanceId'>, result: JoinResult): readonly unknown[] {
  const { clusterId, nodeId, topologyVersion, peers, groups } = result;
  return [
    instanceId,
    clusterId,
    nodeId,
    topologyVersion,
    peers.map((peer) => [peer.nodeId, peer.address.host, peer.address.port, peer.isController]),
    groups.map((group) => [group.topicName, group.topicId, group.partition, group.role]),
  ];
}

/**
 * Returns the bytes to sign. JSON delimits each string and list, so two different messages never give the same bytes.
 */
export function textOf({ encodeText }: ProofPorts, challenge: Uint8Array, facts: readonly unknown[]): Uint8Array {
  return encodeText(JSON.stringify([[...challenge], ...facts]));
}
