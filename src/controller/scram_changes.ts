import { ADMINISTRATOR } from '../config/secure_config.ts';
import { METADATA_VERSION_OF, metadataVersionName } from '../metadata/features.ts';
import type { MetadataImage } from '../metadata/metadata_image.ts';
import { metadataRecord } from '../metadata/metadata_record.ts';
import { RECORDS_PER_APPEND_MAX, type MetadataRecord } from '../metadata/records.ts';
import type { Digests } from '../port/digests.ts';
import { ErrorCode } from '../protocol/errors.ts';
import type {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../protocol/schema/51_alter_user_scram_credentials.ts';
import { removeUserScramCredentialRecord } from '../protocol/schema/metadata/remove_user_scram_credential_record.ts';
import { SCRAM_MECHANISMS, scramCredentialRecord, type ScramMechanism } from '../security/scram_credential.ts';
import type { DecisionRejection } from './decider.ts';

type ScramState = Pick<MetadataImage, 'scram' | 'features'>;
type Upsertion = AlterUserScramCredentialsRequest['upsertions'][number];
type Change = Upsertion | AlterUserScramCredentialsRequest['deletions'][number];

/**
 * Plans AlterUserScramCredentials (KIP-554). Each user gets one result. As in Kafka, a request can name a user
 * only once, unless it has `isAtomic`.
 *
 * @param isSecure `millrace.secure`
 * @param nodeLogins the users and mechanisms with which this node logs in to other nodes
 */
export function planScramChanges(
  state: ScramState,
  { deletions, upsertions, isAtomic }: AlterUserScramCredentialsRequest,
  digests: Digests,
  isSecure = false,
  nodeLogins: readonly { readonly user: string | null; readonly mechanism: string }[] = [],
):
  | { readonly records: readonly MetadataRecord[]; readonly results: AlterUserScramCredentialsResponse['results'] }
  | DecisionRejection {
  // Checked first, because each credential costs three digests.
  if (deletions.length + upsertions.length > RECORDS_PER_APPEND_MAX) return TOO_MANY_CHANGES;
  const records: MetadataRecord[] = [];
  let credentials = state.scram.size;

  const plan = (name: string, changes: readonly Change[]): DecisionRejection | null => {
    const changesMax = isAtomic ? new Set(changes.map(({ mechanism }) => mechanism)).size : 1;
    if (changes.length > changesMax) return TWICE;
    if (state.features.metadataVersion < METADATA_VERSION_OF.scram) return TOO_OLD;
    if (name === '') return unacceptable('The name of the user is empty.');
    const stored = SCRAM_MECHANISMS.filter(({ type }) => state.scram.of(type, name) !== undefined);
    const planned: MetadataRecord[] = [];
    let count = credentials;
    for (const change of changes) {
      const mechanism = SCRAM_MECHANISMS.find(({ type }) => type === change.mechanism);
      if (mechanism === undefined) return UNKNOWN_MECHANISM;
      const exists = stored.includes(mechanism);
      if ('salt' in change) {
        if (change.mustExist && stored.length === 0) return NO_USER;
        if (change.mustBeNew && stored.length > 0) return USER_EXISTS;
        const fault = findFault(change, mechanism) ?? (!exists && count >= CREDENTIALS_MAX ? FULL : null);
        if (fault !== null) return fault;
        planned.push(scramCredentialRecord(digests, name, { ...change, mechanism }));
        if (!exists) count++;
      } else if (exists) {
        const isStrongest = mechanism === stored.at(-1);
        if (isSecure && name === ADMINISTRATOR && isStrongest) return KEEPS_ADMINISTRATOR;
        const isOfNodes = nodeLogins.some((login) => login.user === name && login.mechanism === mechanism.name);
        if (isOfNodes) return KEEPS_NODE_USER;
        planned.push(metadataRecord(removeUserScramCredentialRecord, 0, change));
        count--;
      } else if (!isAtomic) {
        return rejection(ErrorCode.RESOURCE_NOT_FOUND, `The user has no credential for ${mechanism.name}.`);
      }
    }
    records.push(...planned);
    credentials = count;
    return null;
  };

  const byUser = Map.groupBy<string, Change>([...deletions, ...upsertions], ({ name }) => name);
  const results = [...byUser].map(([user, changes]) => ({
    user,
    ...(plan(user, changes) ?? { errorCode: ErrorCode.NONE, errorMessage: null }),
  }));
  return { records, results };
}

function findFault(
  { name, iterations, salt, saltedPassword }: Upsertion,
  { iterationsMin, iterationsMax }: ScramMechanism,
): DecisionRejection | null {
  if (iterations < iterationsMin || iterations > iterationsMax) {
    return unacceptable(`The number of iterations is ${iterations}, but must be ${iterationsMin} to ${iterationsMax}.`);
  }
  // No password fits a length other than that of the digest. But Kafka stores it, and the tests of clients rely on that.
  if (saltedPassword.length === 0) return unacceptable('The salted password is empty.');
  if (name.length > LENGTH_MAX || salt.length > LENGTH_MAX) {
    return unacceptable(`The name can have at most ${LENGTH_MAX} characters, and the salt as many bytes.`);
  }
  return null;
}

function unacceptable(why: string): DecisionRejection {
  return rejection(ErrorCode.UNACCEPTABLE_CREDENTIAL, why);
}

function rejection(errorCode: ErrorCode, errorMessage: string): DecisionRejection {
  return { errorCode, errorMessage };
}

/** Every thread of every node keeps all credentials in memory. */
const CREDENTIALS_MAX = 100_000;
const LENGTH_MAX = 1024;

const NO_USER = rejection(ErrorCode.RESOURCE_NOT_FOUND, 'The user does not exist.');
const USER_EXISTS = rejection(ErrorCode.DUPLICATE_RESOURCE, 'The user already exists.');
const TWICE = rejection(
  ErrorCode.DUPLICATE_RESOURCE,
  'The request names the user twice. Send a request for each change.',
);
const UNKNOWN_MECHANISM = rejection(
  ErrorCode.UNSUPPORTED_SASL_MECHANISM,
  'The mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512.',
);
const TOO_OLD = rejection(
  ErrorCode.UNSUPPORTED_VERSION,
  `SCRAM needs metadata.version ${metadataVersionName(METADATA_VERSION_OF.scram)} or later.`,
);
/** The next active controller would create the user again, perhaps with a first password that was replaced long ago. */
const KEEPS_ADMINISTRATOR = rejection(
  ErrorCode.POLICY_VIOLATION,
  `With millrace.secure, the user ${ADMINISTRATOR} cannot be deleted. Give it a new password instead.`,
);
const KEEPS_NODE_USER = rejection(
  ErrorCode.POLICY_VIOLATION,
  'The nodes log in to each other as this user, and would shut each other out. Restart them with another user first.',
);
const FULL = rejection(
  ErrorCode.POLICY_VIOLATION,
  `The cluster has ${CREDENTIALS_MAX} SCRAM credentials, which is the maximum. Delete some that are not used.`,
);
const TOO_MANY_CHANGES = rejection(
  ErrorCode.POLICY_VIOLATION,
  `A request can change at most ${RECORDS_PER_APPEND_MAX} credentials. Split it into smaller requests.`,
);
