import type { Uuid } from '../../base/uuid.ts';
import { addressText, isSameAddress, type Address } from '../../config/address.ts';
import { metadataRecord } from '../../metadata/metadata_record.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import { JoinError, type JoinRequest } from '../../protocol/schema/millrace/20001_join.ts';
import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import { joinTokenRecord } from '../../protocol/schema/millrace/records/join_token_record.ts';
import { memberRecord } from '../../protocol/schema/millrace/records/member_record.ts';
import { rejection, type JoinRejection } from './join_rejection.ts';
import { rejectToken } from './join_tokens.ts';
import type { Member } from './member.ts';
import type { MembershipImage } from './membership_image.ts';

/**
 * What the metadata log says about a node id. A broker or controller can be registered there without being a member.
 */
export interface RegisteredNode {
  /** The log directories of the node, as far as they are known. */
  readonly directories: readonly Uuid[];
  /** Whether the node is an unfenced broker, or a controller that has recently fetched from this leader. */
  readonly isAlive: boolean;
  /** The address in the node's latest controller registration. Missing if it has none. */
  readonly address?: Address;
  /** The listener for brokers in the node's registration. It serves as the address of a broker-only member. */
  readonly brokerAddress?: Address;
}

export type RegisteredNodes = ReadonlyMap<number, RegisteredNode>;

/** The node that wants to join, without its proof. */
export type Candidate = Pick<
  JoinRequest,
  'nodeId' | 'directoryId' | 'address' | 'isController' | 'isBroker' | 'tokenId'
>;

export interface PlannedMember {
  readonly nodeId: number;
  readonly records: readonly MetadataRecord[];
}

/**
 * Plans the first commit of a join: chooses the node id, and adds the member as JOINING. A node is recognized by the id
 * of its metadata directory, so a node that asks again gets the same node id.
 */
export function planEntry(
  image: MembershipImage,
  candidate: Candidate,
  registered: RegisteredNodes,
  idsWithReplicas: ReadonlySet<number>,
  wallMs: number,
): PlannedMember | JoinRejection {
  const nodeId = idOf(image, candidate, registered, idsWithReplicas);
  if (typeof nodeId !== 'number') return nodeId;
  const refused = rejectToken(image, candidate, nodeId, wallMs);
  if (refused !== null) return refused;
  const known = image.nodes.get(nodeId);
  if (known !== undefined && known.state !== MemberState.JOINING) return { nodeId, records: [] };
  const { directoryId, address, isController, isBroker } = candidate;
  const state = MemberState.JOINING;
  const joinedMs = known?.joinedMs ?? timeOfJoining(image, wallMs);
  const member = { nodeId, directoryId, state, address, isController, isBroker, joinedMs, successorId: -1 };
  return { nodeId, records: changeOf(known, member) };
}

/**
 * Returns `joinedMs` for a new member. It is later than that of all other members, even if the clocks of successive
 * leaders disagree, because `joinedMs` decides which of two members at one address is the newer.
 */
export function timeOfJoining({ nodes }: MembershipImage, wallMs: number): number {
  return Math.max(wallMs, ...Array.from(nodes.values(), ({ joinedMs }) => joinedMs + 1));
}

/** Plans the second commit of a join: makes the member ACTIVE, and records that it has used its token. */
export function planActivation(
  image: MembershipImage,
  nodeId: number,
  candidate: Candidate,
  wallMs: number,
): PlannedMember | JoinRejection {
  const known = image.nodes.get(nodeId);
  if (known?.directoryId !== candidate.directoryId) {
    return rejection(JoinError.BUSY, `Node ${nodeId} has taken too long to join. Try again.`);
  }
  const refused = rejectToken(image, candidate, nodeId, wallMs);
  if (refused !== null) return refused;
  const { address, isController, isBroker } = candidate;
  const member = { ...known, address, isController, isBroker, state: MemberState.ACTIVE, successorId: -1 };
  const records = changeOf(known, member);
  const token = image.tokens.get(candidate.tokenId);
  if (token !== undefined && !token.usedBy.includes(nodeId)) {
    records.push(metadataRecord(joinTokenRecord, 0, { ...token, usedBy: [...token.usedBy, nodeId] }));
  }
  return { nodeId, records };
}

/** Returns the record that changes `member` to `next`, or no record if they are equal. */
export function changeOf(member: Member | undefined, next: Member): MetadataRecord[] {
  const isSame = member !== undefined && JSON.stringify(next) === JSON.stringify({ ...next, ...member });
  return isSame ? [] : [metadataRecord(memberRecord, 0, next)];
}

/** Returns the node id that the candidate gets, or its conflict with another node. */
function idOf(
  image: MembershipImage,
  candidate: Candidate,
  registered: RegisteredNodes,
  idsWithReplicas: ReadonlySet<number>,
): number | JoinRejection {
  const { nodeId, directoryId, address } = candidate;
  const twin = [...image.nodes.values()].find((member) => member.directoryId === directoryId);
  // A JOINING node has not been told its id yet, so it may safely retry from another address. For any other member, a
  // second address with the same directory id means that a disk was copied.
  if (twin !== undefined && twin.state !== MemberState.JOINING && !isSameAddress(twin.address, address)) {
    const sides = `the nodes at ${addressText(twin.address)} and ${addressText(address)}`;
    return rejection(JoinError.DIRECTORY_TAKEN, `The directory ${directoryId} belongs to ${sides}, so one is a copy.`);
  }
  const own = ownerOf(directoryId, image, registered);
  if (own !== null) {
    if (nodeId < 0 || nodeId === own) return own;
    const advice = `Set node.id=${own}, or start the node with empty log directories.`;
    return rejection(
      JoinError.ID_TAKEN,
      `The directory ${directoryId} is that of node ${own}, not of ${nodeId}. ${advice}`,
    );
  }
  if (nodeId < 0) return lowestFreeId([image.nodes, image.formerNodes, registered, idsWithReplicas]);
  // The same id and address with a new directory: the node's disk was wiped in the middle of its join.
  const present = image.nodes.get(nodeId);
  if (present?.state === MemberState.JOINING && isSameAddress(present.address, address)) return nodeId;
  const holder = describeHolder(nodeId, image, registered);
  if (holder !== null) {
    const advice = 'Choose another node.id, or none, so that the cluster chooses one.';
    const sides = `The node at ${addressText(address)} with the directory ${directoryId} cannot be node ${nodeId}`;
    return rejection(JoinError.ID_TAKEN, `${sides}: ${holder}. ${advice}`);
  }
  const neighbour = [...image.nodes.values()].find((member) => isSameAddress(member.address, address));
  if (neighbour === undefined) return nodeId;
  const advice = `Remove node ${neighbour.nodeId} with 'millrace leave', or leave out node.id, so that a new node takes its place.`;
  const sides = `Node ${nodeId} cannot have the address ${addressText(address)}: it is that of node ${neighbour.nodeId}`;
  return rejection(JoinError.ADDRESS_TAKEN, `${sides}. ${advice}`);
}

/** Returns the id of the node whose directory this is, or null. */
function ownerOf(directoryId: Uuid, image: MembershipImage, registered: RegisteredNodes): number | null {
  for (const member of image.nodes.values()) if (member.directoryId === directoryId) return member.nodeId;
  for (const [nodeId, former] of image.formerNodes) if (former === directoryId) return nodeId;
  for (const [nodeId, { directories }] of registered) if (directories.includes(directoryId)) return nodeId;
  return null;
}

function lowestFreeId(taken: readonly Pick<ReadonlySet<number>, 'has'>[]): number {
  const isTaken = (id: number): boolean => taken.some((ids) => ids.has(id));
  let nodeId = 1;
  while (isTaken(nodeId)) nodeId++;
  return nodeId;
}

/** Describes the node that has or had an id, as the end of an error message. Returns null if the id is free. */
function describeHolder(nodeId: number, image: MembershipImage, registered: RegisteredNodes): string | null {
  const member = image.nodes.get(nodeId);
  if (member !== undefined) {
    return `that is the node at ${addressText(member.address)} with the directory ${member.directoryId}`;
  }
  const former = image.formerNodes.get(nodeId);
  if (former !== undefined) return `that was the node with the directory ${former}, and no id is used twice`;
  return registered.has(nodeId) ? 'a broker or controller with this id is registered' : null;
}
