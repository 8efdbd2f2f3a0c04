import type { KeyObject, X509Certificate } from 'node:crypto';

/** The content of a key store or trust store, whatever its format. */
export interface Store {
  /** The certificates that count if the store is used as a trust store. */
  readonly trusted: readonly X509Certificate[];
  /** Decrypts the private keys. A trust store is never asked for them, because they may have another password. */
  keys(password: string | null): KeyEntry[];
}

export interface KeyEntry {
  readonly key: KeyObject;
  /** The certificate of the key comes first, and then its issuers. */
  readonly chain: readonly X509Certificate[];
}

/** A store cannot be used. The message quotes no secret. It is turned into a value before it leaves this folder. */
export class StoreError extends Error {}

export const WRONG_STORE_PASSWORD = 'its password is wrong or missing, or it is damaged';
export const WRONG_KEY_PASSWORD = 'its private key cannot be read; ssl.key.password may be wrong or missing';
export const KEY_WITHOUT_CERTIFICATE = 'its private key does not belong to its certificate';

/** Says why OpenSSL could not decrypt a private key. Without a flag, Node has none of the ciphers DES, RC2 and RC4. */
export function unreadableKey(error: unknown): StoreError {
  const { opensslErrorStack = [], message } = error as Error & { opensslErrorStack?: string[] };
  const lacksCipher = [message, ...opensslErrorStack].some((line) =>
    line.endsWith('digital envelope routines::unsupported'),
  );
  const outdated = 'its private key is encrypted with DES, RC2 or RC4, which Millrace lacks; export it again with AES';
  return new StoreError(lacksCipher ? outdated : WRONG_KEY_PASSWORD);
}
