import { createRequire } from 'node:module';
import type * as Forge from 'node-forge';
import { lateCrypto } from '../late_modules.ts';
import { SEQUENCE, type Der } from './der.ts';
import { checkIterations, PBES2 } from './iterations.ts';
import { StoreError } from './store.ts';

/** Returns whether the MAC of a PKCS #12 file fits its content. `mac` is a digest with its algorithm, a salt and a count. */
export function hasValidMac(content: Buffer, mac: Der, password: string): boolean {
  const digest = known(DIGESTS, mac.at(0).at(0).at(0));
  const expected = mac.at(0).at(1).octets;
  const count = mac.children[2]?.integer ?? 1;
  checkIterations([count]);
  const key = derive(password, mac.at(1), count, 'mac', lateCrypto().hash(digest, '', 'buffer').length, digest);
  return lateCrypto().createHmac(digest, key).update(content).digest().equals(expected);
}

/** Decrypts a part of a PKCS #12 file. Returns null if the result shows that the password is wrong. */
export function decrypt(algorithm: Der, encrypted: Buffer, password: string): Buffer | null {
  const scheme = known(SCHEMES, algorithm.at(0));
  const parameters = algorithm.at(1);
  if (scheme === 'PBES2') return decryptPbes2(parameters, encrypted, password);
  const [salt, count] = [parameters.at(0), parameters.at(1).integer];
  // A password ends with a zero character. Without a password, Windows leaves out that one too, which null stands for.
  for (const form of password === '' ? ['', null] : [password]) {
    const key = derive(form, salt, count, 'key', scheme.keyBytes, 'sha1');
    const iv = derive(form, salt, count, 'iv', 8, 'sha1');
    const plain = scheme.name === 'rc2' ? decryptRc2(key, iv, encrypted) : decipher(scheme.name, key, iv, encrypted);
    // One wrong key in 256 leaves a valid padding.
    if (plain?.[0] === SEQUENCE) return plain;
  }
  return null;
}

/** RFC 8018. The parameters are those of PBKDF2, and a cipher with its IV. */
function decryptPbes2(parameters: Der, encrypted: Buffer, password: string): Buffer | null {
  const derivation = parameters.at(0).at(1);
  const hmac = derivation.children.slice(2).find(({ tag }) => tag === SEQUENCE);
  const digest = hmac === undefined ? 'sha1' : known(DIGESTS, hmac.at(0));
  const { name, keyBytes } = known(CIPHERS, parameters.at(1).at(0));
  const key = lateCrypto().pbkdf2Sync(password, derivation.at(0).octets, derivation.at(1).integer, keyBytes, digest);
  return decipher(name, key, parameters.at(1).at(1).octets, encrypted);
}

function decipher(name: string, key: Buffer, iv: Buffer, encrypted: Buffer): Buffer | null {
  const cipher = lateCrypto().createDecipheriv(name, key, iv);
  try {
    return Buffer.concat([cipher.update(encrypted), cipher.final()]);
  } catch {
    return null;
  }
}

/** Node's OpenSSL has RC2 only with a flag on the command line. */
function decryptRc2(key: Buffer, iv: Buffer, encrypted: Buffer): Buffer | null {
  const cipher = forge().rc2.createDecryptionCipher(key.toString('latin1'), 8 * key.length);
  cipher.start(iv.toString('latin1'));
  cipher.update(forge().util.createBuffer(encrypted.toString('latin1')));
  return cipher.finish() ? Buffer.from(cipher.output.getBytes(), 'latin1') : null;
}

/** Derives bytes from a password as in appendix B of RFC 7292, which Node does not offer. */
function derive(password: string | null, salt: Der, count: number, use: Use, bytes: number, digest: Digest): Buffer {
  const { pkcs12, util, md } = forge();
  const saltBuffer = util.createBuffer(salt.octets.toString('latin1'));
  const derived = pkcs12.generateKey(password, saltBuffer, USES[use], count, bytes, md[digest].create());
  return Buffer.from(derived.getBytes(), 'latin1');
}

function known<Value>(table: Readonly<Record<string, Value>>, { identifier }: Der): Value {
  const value = table[identifier];
  if (value !== undefined) return value;
  throw new StoreError(
    `it uses the algorithm ${identifier}, which Millrace lacks; export it again with AES and SHA-256`,
  );
}

const forge = (): typeof Forge => createRequire(import.meta.url)('node-forge') as typeof Forge;

const USES = { key: 1, iv: 2, mac: 3 };
type Use = keyof typeof USES;
type Digest = 'sha1' | 'sha256' | 'sha384' | 'sha512';

interface Cipher {
  readonly name: string;
  readonly keyBytes: number;
}

/** By the identifier of the digest, and by that of its HMAC. */
const DIGESTS: Readonly<Record<string, Digest>> = {
  '1.3.14.3.2.26': 'sha1',
  '2.16.840.1.101.3.4.2.1': 'sha256',
  '2.16.840.1.101.3.4.2.2': 'sha384',
  '2.16.840.1.101.3.4.2.3': 'sha512',
  '1.2.840.113549.2.7': 'sha1',
  '1.2.840.113549.2.9': 'sha256',
  '1.2.840.113549.2.10': 'sha384',
  '1.2.840.113549.2.11': 'sha512',
};

const SCHEMES: Readonly<Record<string, Cipher | 'PBES2'>> = {
  [PBES2]: 'PBES2',
  '1.2.840.113549.1.12.1.3': { name: 'des-ede3-cbc', keyBytes: 24 },
  '1.2.840.113549.1.12.1.5': { name: 'rc2', keyBytes: 16 },
  '1.2.840.113549.1.12.1.6': { name: 'rc2', keyBytes: 5 },
};

const CIPHERS: Readonly<Record<string, Cipher>> = {
  '1.2.840.113549.3.7': { name: 'des-ede3-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.2': { name: 'aes-128-cbc', keyBytes: 16 },
  '2.16.840.1.101.3.4.1.22': { name: 'aes-192-cbc', keyBytes: 24 },
  '2.16.840.1.101.3.4.1.42': { name: 'aes-256-cbc', keyBytes: 32 },
};
