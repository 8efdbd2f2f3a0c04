import { createPrivateKey, generateKeyPairSync, sign, X509Certificate } from 'node:crypto';
import { closeSync, existsSync, fsyncSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { pinOf } from './chains.ts';

/** What a node needs for TLS. All of it is PEM. */
export interface NodeCredentials {
  readonly key: string;
  readonly certificate: string;
  readonly trusted: string;
}

/** The files with a node's credentials. The key shares its file with the certificate, so that the two always fit. */
export class CertificateFiles {
  readonly nodePath: string;
  readonly authorityPath: string;

  constructor(nodePath: string, authorityPath: string) {
    this.nodePath = nodePath;
    this.authorityPath = authorityPath;
  }

  get exist(): boolean {
    return existsSync(this.nodePath);
  }

  /** Whether the node has a certificate that it cannot read, or that none of its authorities has signed. */
  get areDamaged(): boolean {
    const present = this.read();
    if (present === null) return this.exist;
    const own = new X509Certificate(present.certificate);
    return !certificatesIn(present.trusted).some(({ publicKey }) => own.verify(publicKey));
  }

  /** Returns null if a file is missing, unreadable or damaged. The node then needs a new certificate. */
  read(): (NodeCredentials & { readonly leftMs: number }) | null {
    try {
      const key = readFileSync(this.nodePath, 'utf8');
      const certificate = new X509Certificate(key);
      const privateKey = createPrivateKey(key);
      if (privateKey.asymmetricKeyType !== 'ec' || !certificate.checkPrivateKey(privateKey)) return null;
      const authorities = certificatesIn(readFileSync(this.authorityPath, 'utf8'));
      // Parsing finds little damage, but each authority has signed itself.
      if (!authorities.every((one) => one.verify(one.publicKey))) return null;
      const trusted = authorities.join('');
      return { key, certificate: String(certificate), trusted, leftMs: certificate.validToDate.getTime() - Date.now() };
    } catch {
      return null;
    }
  }

  /** Returns an error message, or null. Blocks. */
  write({ key, certificate, trusted }: NodeCredentials): string | null {
    try {
      // The same authority has other bytes each time, which would look like a change to whoever copies the file.
      const present = this.read()?.trusted;
      if (present === undefined || !areSameAuthorities(present, trusted)) this.#replace(this.authorityPath, trusted);
      this.#replace(this.nodePath, key + certificate);
      return null;
    } catch (error) {
      return `cannot write ${this.nodePath} or ${this.authorityPath}: ${(error as Error).message}`;
    }
  }

  /** The file has its mode from its creation on. With a later `chmod`, another user could open it in between. */
  #replace(path: string, text: string): void {
    const temporary = `${path}.tmp`;
    rmSync(temporary, { force: true });
    writeFileSync(temporary, text, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(temporary, path);
    const directory = openSync(dirname(path), 'r');
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  }
}

/** Returns a new key pair of P-256, in PEM. */
export function newKeyPair(): { readonly publicKey: string; readonly privateKey: string } {
  return generateKeyPairSync('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
}

/** Returns the signature that `Authority.signerOf` checks. */
export function signWith({ key }: Pick<NodeCredentials, 'key'>, bytes: Uint8Array): Uint8Array {
  return sign('sha256', bytes, key);
}

/** Parses a list of certificates in PEM. Throws if one is malformed. */
export function certificatesIn(pem: string): X509Certificate[] {
  return pem.split(/(?=-----BEGIN)/).map((one) => new X509Certificate(one));
}

/** Whether two nodes accept each other. Each has a list of authorities in PEM, of which the first signs its certificate. */
export function trustEachOther(one: string, other: string): boolean {
  const trusts = (list: string, peers: string): boolean =>
    certificatesIn(peers)
      .slice(0, 1)
      .some((issuer) => pinsOf(list).includes(pinOf(issuer)));
  return trusts(one, other) && trusts(other, one);
}

/** Whether two lists of certificates in PEM have the same keys in the same order. The first is that of the issuer. */
export function areSameAuthorities(one: string, other: string): boolean {
  return pinsOf(one) === pinsOf(other);
}

function pinsOf(pem: string): string {
  return certificatesIn(pem).map(pinOf).join();
}
