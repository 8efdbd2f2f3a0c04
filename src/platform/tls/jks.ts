import type { KeyObject, X509Certificate } from 'node:crypto';
import { lateCrypto } from '../late_modules.ts';
import { Der } from './der.ts';
import { certificateFromDer } from './pem.ts';
import { StoreError, WRONG_KEY_PASSWORD, WRONG_STORE_PASSWORD, type Store } from './store.ts';

export const JKS_MAGIC = 0xfeedfeed;

/**
 * Reads Java's own format of key stores. As in Java, the digest is checked only if there is a password.
 *
 *     store        magic, version, count, entries, digest
 *     entry        1, alias, time, protected key, count, certificates  |  2, alias, time, certificate
 *     certificate  name of its type, DER
 */
export function readJks(bytes: Buffer, password: string | null): Store {
  const body = bytes.subarray(0, -SHA1_BYTES);
  if (password !== null && !sha1(utf16(password), DIGEST_SALT, body).equals(bytes.subarray(-SHA1_BYTES))) {
    throw new StoreError(WRONG_STORE_PASSWORD);
  }
  let at = 4;
  const take = (length: number): Buffer => {
    if (at + length > body.length) throw new StoreError('it is cut off');
    return body.subarray(at, (at += length));
  };
  const integer = (): number => take(4).readUInt32BE();
  const skipText = (): void => void take(take(2).readUInt16BE());
  const certificate = (): X509Certificate => {
    skipText();
    return certificateFromDer(take(integer()));
  };
  if (integer() !== VERSION) throw new StoreError('it has an unknown version of JKS');
  const trusted: X509Certificate[] = [];
  const entries: { readonly protectedKey: Buffer; readonly chain: X509Certificate[] }[] = [];
  for (let left = integer(); left > 0; left--) {
    const isKey = integer() === KEY_ENTRY;
    skipText();
    take(TIME_BYTES);
    const protectedKey = isKey ? take(integer()) : null;
    const chain: X509Certificate[] = [];
    for (let length = isKey ? integer() : 1; length > 0; length--) chain.push(certificate());
    // Of a key's chain, Java trusts only the key's own certificate.
    trusted.push(...chain.slice(0, 1));
    if (protectedKey !== null) entries.push({ protectedKey, chain });
  }
  return {
    trusted,
    keys: (keyPassword) =>
      entries.map(({ protectedKey, chain }) => ({ key: recover(protectedKey, keyPassword ?? password ?? ''), chain })),
  };
}

/** A protected key is a salt, the key XORed with a chain of digests that begins at the salt, and a digest of the key. */
function recover(protectedKey: Buffer, password: string): KeyObject {
  const { octets } = new Der(protectedKey).at(1);
  const secret = utf16(password);
  const key = Buffer.from(octets.subarray(SHA1_BYTES, -SHA1_BYTES));
  let digest = octets.subarray(0, SHA1_BYTES);
  for (let at = 0; at < key.length; at++) {
    if (at % SHA1_BYTES === 0) digest = sha1(secret, digest);
    key[at]! ^= digest[at % SHA1_BYTES]!;
  }
  if (!sha1(secret, key).equals(octets.subarray(-SHA1_BYTES))) throw new StoreError(WRONG_KEY_PASSWORD);
  return lateCrypto().createPrivateKey({ key, format: 'der', type: 'pkcs8' });
}

function sha1(...parts: readonly Buffer[]): Buffer {
  return lateCrypto().hash('sha1', Buffer.concat(parts), 'buffer');
}

function utf16(text: string): Buffer {
  return Buffer.from(text, 'utf16le').swap16();
}

const VERSION = 2;
const KEY_ENTRY = 1;
const TIME_BYTES = 8;
const SHA1_BYTES = 20;
/** The format prescribes these words. */
const DIGEST_SALT = Buffer.from('Mighty Aphrodite');
