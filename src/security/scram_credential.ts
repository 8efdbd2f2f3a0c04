import { metadataRecord } from '../metadata/metadata_record.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import type { DigestAlgorithm, Digests } from '../port/digests.ts';
import type { Entropy } from '../port/entropy.ts';
import type { Kernels } from '../port/kernels.ts';
import { userScramCredentialRecord } from '../protocol/schema/metadata/user_scram_credential_record.ts';

/** A SCRAM mechanism (RFC 5802, RFC 7677) with Kafka's limits. */
export interface ScramMechanism {
  readonly name: string;
  /** Kafka's number for the mechanism in records and requests. */
  readonly type: number;
  readonly digest: DigestAlgorithm;
  readonly iterationsMin: number;
  readonly iterationsMax: number;
}

/** The weakest comes first. */
export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', type: 1, digest: 'sha256', iterationsMin: 4096, iterationsMax: 16_384 },
  { name: 'SCRAM-SHA-512', type: 2, digest: 'sha512', iterationsMin: 4096, iterationsMax: 16_384 },
];

/** Length of the salts that Millrace chooses. */
export const SALT_BYTES = 24;

/** Returns a salt of 124 random bits. It is text like those of Kafka's tools, because kafka-ts decodes salts as UTF-8. */
export function newSalt(entropy: Entropy): Uint8Array {
  const salt = new Uint8Array(SALT_BYTES);
  entropy.fill(salt);
  return textSalt(salt);
}

/** Maps each byte to a digit or a small letter. */
export function textSalt(bytes: Uint8Array): Uint8Array {
  return bytes.map((byte) => BASE_36.charCodeAt(byte % BASE_36.length));
}

export function isTextSalt(salt: Uint8Array): boolean {
  return salt.every((byte) => BASE_36.includes(String.fromCharCode(byte)));
}

const BASE_36 = '0123456789abcdefghijklmnopqrstuvwxyz';

/** A password after PBKDF2. The component that received the password computes this, and passes on nothing else. */
export interface SaltedPassword {
  readonly mechanism: ScramMechanism;
  readonly salt: Uint8Array;
  readonly iterations: number;
  readonly saltedPassword: Uint8Array;
}

export function saltPassword(
  digests: Digests,
  mechanism: ScramMechanism,
  password: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): SaltedPassword {
  const saltedPassword = digests.pbkdf2(mechanism.digest, password, salt, iterations);
  return { mechanism, salt, iterations, saltedPassword };
}

/** Returns a random password of 192 bits. It has only letters and digits, so no file or shell needs it quoted. */
export function newPassword(entropy: Entropy): string {
  const bytes = new Uint8Array(24);
  entropy.fill(bytes);
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Salts a password for each mechanism, with a new salt. The credentials in `before` keep their iterations. */
export function saltAnew(
  { digests, entropy, kernels }: { digests: Digests; entropy: Entropy; kernels: Pick<Kernels, 'encodeText'> },
  password: string,
  before: readonly { readonly mechanism: number; readonly iterations: number }[] = [],
): SaltedPassword[] {
  return SCRAM_MECHANISMS.map((mechanism) => {
    const iterations = before.find((old) => old.mechanism === mechanism.type)?.iterations ?? mechanism.iterationsMin;
    return saltPassword(digests, mechanism, kernels.encodeText(password), newSalt(entropy), iterations);
  });
}

/** Returns the credential for the metadata log. It suffices to verify a client, but not to log in as that client. */
export function scramCredentialRecord(
  digests: Digests,
  user: string,
  { mechanism, salt, iterations, saltedPassword }: SaltedPassword,
): MetadataRecord {
  const { digest, type } = mechanism;
  const { storedKey, serverKey } = scramKeys(digests, digest, saltedPassword);
  return metadataRecord(userScramCredentialRecord, 0, {
    name: user,
    mechanism: type,
    salt,
    storedKey,
    serverKey,
    iterations,
  });
}

/** What follows from a salted password. A server stores `storedKey` and `serverKey`; only a client knows `clientKey`. */
export interface ScramKeys {
  readonly clientKey: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
}

export function scramKeys(digests: Digests, digest: DigestAlgorithm, saltedPassword: Uint8Array): ScramKeys {
  const clientKey = digests.hmac(digest, saltedPassword, ascii('Client Key'));
  const serverKey = digests.hmac(digest, saltedPassword, ascii('Server Key'));
  return { clientKey, storedKey: digests.hash(digest, clientKey), serverKey };
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
