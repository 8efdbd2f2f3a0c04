import { scramKeys, type SaltedPassword, type ScramMechanism } from '../../../src/security/scram_credential.ts';
import { simDigests } from '../ports/sim_digests.ts';
import { EXISTS, tokenKey, userKey, type SecurityState } from './security_truth.ts';

/** Something with which a client tries to log in. */
export interface Credential {
  readonly kind: 'password' | 'delegation token' | 'OAuth token';
  readonly mechanism: string;
  /** For findings. */
  readonly text: string;
  /** Whether a node with this state must accept it. Null if it may do either. */
  isValid(state: SecurityState): boolean | null;
  /** Returns the client's next message, given the server's last one. The first call gets an empty text. */
  begin(): (challenge: string) => string;
}

export function passwordOf(user: string, mechanism: ScramMechanism, password: string): Credential {
  return {
    kind: 'password',
    mechanism: mechanism.name,
    text: `${user} with "${password}"`,
    isValid: ({ facts }) => facts.get(userKey(user, mechanism.type)) === password,
    begin: () => scram(mechanism, `n=${user},r=nonce`, password),
  };
}

export function delegationTokenOf(id: string, mechanism: ScramMechanism, hmac: Uint8Array): Credential {
  return {
    kind: 'delegation token',
    mechanism: mechanism.name,
    text: `the token ${id}`,
    isValid: ({ facts }) => facts.get(tokenKey(id)) === EXISTS,
    begin: () => scram(mechanism, `n=${id},r=nonce,tokenauth=true`, base64(hmac)),
  };
}

export function oauthTokenOf(token: string, isValid: boolean | null): Credential {
  return {
    kind: 'OAuth token',
    mechanism: 'OAUTHBEARER',
    text: token,
    isValid: () => isValid,
    begin: () => (challenge) => (challenge === '' ? `n,,\x01auth=Bearer ${token}\x01\x01` : '\x01'),
  };
}

/** The password is its own salt, so that a checker can tell it from the metadata. */
export function salted(mechanism: ScramMechanism, password: string): SaltedPassword {
  const salt = Buffer.from(password);
  const iterations = mechanism.iterationsMin;
  return { mechanism, salt, iterations, saltedPassword: simDigests.pbkdf2(mechanism.digest, salt, salt, iterations) };
}

/** Unlike the product's client, this one does not check the server. So it notices a server that lets anybody in. */
function scram({ digest }: ScramMechanism, first: string, password: string): (challenge: string) => string {
  return (challenge) => {
    if (challenge === '') return `n,,${first}`;
    const [nonce, salt, iterations] = challenge.split(',').map((part) => part.slice(2));
    const key = simDigests.pbkdf2(digest, Buffer.from(password), Buffer.from(salt!, 'base64'), Number(iterations));
    const { clientKey, storedKey } = scramKeys(simDigests, digest, key);
    const final = `c=biws,r=${nonce}`;
    const signature = simDigests.hmac(digest, storedKey, Buffer.from(`${first},${challenge},${final}`));
    return `${final},p=${base64(clientKey.map((byte, at) => byte ^ signature[at]!))}`;
  };
}

const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
