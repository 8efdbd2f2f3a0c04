import { newTokenSecret, type TokenPorts } from '../joiner/token_requests.ts';
import { metadataRecord } from '../../metadata/metadata_record.ts';
import type { MetadataRecord } from '../../metadata/records.ts';
import { JoinError, type JoinRequest } from '../../protocol/schema/millrace/20001_join.ts';
import { TokenScope, type CreateJoinTokenRequest } from '../../protocol/schema/millrace/20005_create_join_token.ts';
import { joinTokenRecord } from '../../protocol/schema/millrace/records/join_token_record.ts';
import { rejection, type JoinRejection } from './join_rejection.ts';
import type { JoinToken } from './member.ts';
import { isOneOf, type MembershipImage } from './membership_image.ts';

export interface NewToken {
  readonly token: JoinToken;
  /**
   * The value for `millrace.join.token`: `<id>.<secret>`. Empty if the client chose the secret and sent only its
   * verifier.
   */
  readonly text: string;
  readonly records: readonly MetadataRecord[];
}

/** Plans a new join token. Returns an error message if the request is invalid, or if there are too many tokens. */
export function planToken(
  image: MembershipImage,
  request: CreateJoinTokenRequest,
  ports: TokenPorts,
  wallMs: number,
  isSecure = false,
): NewToken | string {
  const { scope, lifetimeMs, isSingleUse, description, voterDirectoryId, chosen } = request;
  if (!isOneOf(TokenScope, scope)) {
    return `The scope ${scope} is unknown. It must be 0 (any role), 1 (broker) or 2 (controller).`;
  }
  if (lifetimeMs <= 0 || lifetimeMs > LIFETIME_MS_MAX) {
    return `A token cannot be valid for ${lifetimeMs} ms. Allowed are 1 to ${LIFETIME_MS_MAX}, which is a year.`;
  }
  if (description.length > DESCRIPTION_MAX) {
    return `The description has ${description.length} characters, and at most ${DESCRIPTION_MAX} are allowed.`;
  }
  if (image.tokens.size >= TOKENS_MAX) {
    return `There are ${TOKENS_MAX} tokens already. Revoke some, or wait: one that has expired counts for a further day.`;
  }
  if (Math.max(chosen.verifier.length, chosen.salt.length, chosen.saltedVerifier.length) > VERIFIER_BYTES_MAX) {
    return 'The verifier of the token is malformed.';
  }
  const random = new Uint8Array(ID_BYTES);
  ports.entropy.fill(random);
  const tokenId = [...random].map((byte) => byte.toString(16).padStart(2, '0')).join('');
  const made = chosen.salt === '' ? newTokenSecret(ports) : null;
  const token: JoinToken = {
    tokenId,
    ...(made?.stored ?? chosen),
    scope,
    createdMs: wallMs,
    expiresMs: wallMs + lifetimeMs,
    isSingleUse,
    description,
    usedBy: [],
    voterDirectoryId,
    isSecure,
  };
  const text = made === null ? '' : `${tokenId}.${made.secret}`;
  return { token, text, records: [metadataRecord(joinTokenRecord, 0, token)] };
}

/** Returns why a node may not join with the token that it names. Returns null if it may, or if it names no token. */
export function rejectToken(
  { tokens }: MembershipImage,
  { tokenId, isController, isBroker }: Pick<JoinRequest, 'tokenId' | 'isController' | 'isBroker'>,
  nodeId: number,
  wallMs: number,
): JoinRejection | null {
  if (tokenId === '') return null;
  const token = tokens.get(tokenId);
  const refuse = (why: string, advice = 'Create'): JoinRejection =>
    rejection(
      JoinError.WRONG_PROOF,
      `The join token ${tokenId} ${why}. ${advice} another one with 'millrace token create'.`,
    );
  if (token === undefined) return refuse('does not exist, or was revoked');
  if (wallMs >= token.expiresMs) return refuse('has expired');
  const [user] = token.usedBy;
  if (token.isSingleUse && user !== undefined && user !== nodeId) {
    return refuse(`was good for one node, which is ${user}`);
  }
  if (token.scope === TokenScope.BROKER && isController) {
    return refuse(
      'is only for brokers, but process.roles makes the node a controller',
      'Set process.roles=broker, or create',
    );
  }
  if (token.scope === TokenScope.CONTROLLER && isBroker) {
    return refuse(
      'is only for controllers, but process.roles makes the node a broker',
      'Set process.roles=controller, or create',
    );
  }
  return null;
}

const ID_BYTES = 5;
const VERIFIER_BYTES_MAX = 64;
const TOKENS_MAX = 1000;
const DESCRIPTION_MAX = 1000;
const LIFETIME_MS_MAX = 365 * 24 * 3600 * 1000;
