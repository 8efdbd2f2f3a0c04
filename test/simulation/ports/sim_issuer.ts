import type { Clock } from '../../../src/port/clock.ts';
import { OAuthFailure, type FetchedDocument, type KeySet } from '../../../src/port/oauth.ts';
import type { SeededRandom } from '../random.ts';

/**
 * An issuer of OAuth tokens without cryptography. It has one key at a time, which is a number. That number is its whole
 * key set, and the signature of its tokens.
 */
export class SimIssuer {
  key = 1;
  isAway = false;
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  fetch(clock: Clock, done: (outcome: FetchedDocument | OAuthFailure) => void): void {
    const failures = [new OAuthFailure('the issuer does not respond'), { status: 503, text: '' }];
    const outcome = this.isAway ? this.#random.pick(failures) : { status: 200, text: String(this.key) };
    clock.schedule(this.#random.between(1, 300), () => done(outcome));
  }

  /** Makes a token that names the present key. With another `signature` it is forged. */
  token(claims: object, signature = this.key): string {
    return `${encoded({ alg: 'RS256', kid: String(this.key) })}.${encoded(claims)}.${signature}`;
  }
}

/** Works like `OAuth.readKeys`. */
export function simKeySet(clock: Clock, key: string): KeySet {
  return {
    verify(token, done) {
      const [header = '', , signature] = token.split('.');
      const { kid } = JSON.parse(Buffer.from(header, 'base64url').toString()) as { kid?: string };
      clock.defer(() => done(kid === key ? (signature === key ? 'valid' : 'invalid') : 'unknown key'));
    },
  };
}

const encoded = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
