import type { Address } from '../../config/address.ts';
import type { GroupMembership, Membership, Peer } from './membership.ts';
import { problemOf } from './membership_checks.ts';

export const MEMBERSHIP_FILE = 'millrace-membership.json';
/** Appended to the name of the membership file when the node has been decommissioned. */
export const LEFT_SUFFIX = '.left';

const VERSION = 1;

export function encodeMembership(membership: Membership): string {
  return `${JSON.stringify({ version: VERSION, ...membership }, null, 2)}\n`;
}

/** Returns the membership, or an error that names the file. */
export function decodeMembership(text: string, path: string): Membership | string {
  const damaged = (how: string): string => `${path} is damaged: ${how}. Restore it from a backup.`;
  let content: unknown;
  try {
    content = JSON.parse(text);
  } catch {
    return damaged('it is no JSON');
  }
  if (!isObject(content) || typeof content['version'] !== 'number') return damaged('it has no version');
  if (content['version'] !== VERSION) {
    return `${path} has version ${content['version']}, but this Millrace supports only version ${VERSION}. Use the program that has written it.`;
  }
  const missing = missingField(content, SHAPE);
  if (missing !== null) return damaged(`${missing} is missing or has the wrong type`);
  const membership = membershipOf(content as unknown as Membership);
  const problem = problemOf(membership);
  return problem === null ? membership : damaged(problem);
}

/** Copies the known fields, and drops all others. */
function membershipOf(content: Membership): Membership {
  const { clusterId, nodeId, directoryId, address, isFounder, topologyVersion, peers, groups } = content;
  return {
    clusterId,
    nodeId,
    directoryId,
    address: addressOf(address),
    isFounder,
    topologyVersion,
    peers: peers.map((peer): Peer => ({
      nodeId: peer.nodeId,
      address: addressOf(peer.address),
      isController: peer.isController,
    })),
    groups: groups.map(({ topicName, topicId, partition }): GroupMembership => ({ topicName, topicId, partition })),
  };
}

const addressOf = ({ host, port }: Address): Address => ({ host, port });

/** The type of each field. An array stands for a list whose elements have this shape. */
type Shape = 'string' | 'number' | 'boolean' | { readonly [field: string]: Shape } | readonly [Shape];

const ADDRESS: Shape = { host: 'string', port: 'number' };
const SHAPE: Shape = {
  clusterId: 'string',
  nodeId: 'number',
  directoryId: 'string',
  address: ADDRESS,
  isFounder: 'boolean',
  topologyVersion: 'number',
  peers: [{ nodeId: 'number', address: ADDRESS, isController: 'boolean' }],
  groups: [{ topicName: 'string', topicId: 'string', partition: 'number' }],
};

/** Returns the path of the first field that does not have its type, or null. */
function missingField(value: unknown, shape: Shape, path = ''): string | null {
  if (typeof shape === 'string') return typeof value === shape ? null : path;
  if (isList(shape)) {
    if (!Array.isArray(value)) return path;
    return firstOf(value.map((element, at) => missingField(element, shape[0], `${path}[${at}]`)));
  }
  if (!isObject(value)) return path;
  const inner = path === '' ? '' : `${path}.`;
  return firstOf(Object.entries(shape).map(([name, field]) => missingField(value[name], field, `${inner}${name}`)));
}

const firstOf = (problems: readonly (string | null)[]): string | null =>
  problems.find((problem) => problem !== null) ?? null;

const isList = (shape: Shape): shape is readonly [Shape] => Array.isArray(shape);

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
