import type { KeyObject, X509Certificate } from 'node:crypto';
import { lateCrypto } from '../late_modules.ts';
import { Der, SEQUENCE } from './der.ts';
import { checkKeyIterations } from './iterations.ts';
import { KEY_WITHOUT_CERTIFICATE, StoreError, unreadableKey, type Store } from './store.ts';

/** Reads certificates and private keys in PEM, in any order. */
export function readPem(written: string): Store {
  // Files that lack their last line break get joined without one.
  const separated = written.replace(/(-----END [A-Z0-9 ]+-----),?/g, '$1\n');
  // An environment variable often has a backslash and an n in place of each line break.
  const text = separated
    .replace(/(?:\\r)?\\n/g, '\n')
    .replace(LINE_WITH_BEGIN, (line) => (isCommentedOut(line) ? line.replace(BEGIN, '') : line));
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----BEGIN )[^])*?)-----END \1-----/g)];
  if (blocks.length < text.split(BEGIN).length - 1) throw new StoreError('it is cut off');
  const labelled = (ending: string): typeof blocks => blocks.filter(([, label]) => label!.endsWith(ending));
  if (labelled('PKCS7').length > 0) throw new StoreError('it is PKCS #7; convert it with openssl pkcs7 -print_certs');
  const found = labelled('CERTIFICATE');
  const certificates = found.map(([, label, body]) => new (lateCrypto().X509Certificate)(withLines(label!, body!)));
  return {
    trusted: certificates.filter((_, at) => !isDistrusted(Buffer.from(found[at]![2]!, 'base64'))),
    keys(password) {
      const keys = labelled('PRIVATE KEY').map(([, label, body]) => ({
        label: label!,
        der: derOfKey(body!, password),
      }));
      // OpenSSL also decrypts a key that has the label of a plain one. It gets only the bytes that are checked here.
      checkKeyIterations(keys.filter(({ label }) => PKCS8_LABEL.test(label)).map(({ der }) => new Der(der)));
      return keys.map(({ label, der }) => {
        const key = privateKeyOf(withLines(label, der.toString('base64')), password);
        if (certificates.length === 0) throw new StoreError('it has no certificate; put that into the same file');
        const own = certificates.find((certificate) => certificate.checkPrivateKey(key));
        if (own === undefined) throw new StoreError(KEY_WITHOUT_CERTIFICATE);
        return { key, chain: [own, ...certificates.filter((other) => other !== own)] };
      });
    },
  };
}

/** Decodes a key, and removes OpenSSL's traditional encryption, which could hide a second one with any number of iterations. */
function derOfKey(body: string, password: string | null): Buffer {
  const { encryption, base64 } = partsOf(body);
  const bytes = Buffer.from(base64, 'base64');
  if (encryption === null) return bytes;
  const { createDecipheriv, getCipherInfo, hash } = lateCrypto();
  const [cipher, iv] = [encryption.split(',')[0]!, Buffer.from(encryption.split(',')[1]!, 'hex')];
  try {
    // This is EVP_BytesToKey with one round of MD5. Two digests are enough for the longest key.
    const salted = Buffer.concat([Buffer.from(password ?? ''), iv.subarray(0, 8)]);
    const first = hash('md5', salted, 'buffer');
    const secret = Buffer.concat([first, hash('md5', Buffer.concat([first, salted]), 'buffer')]);
    const decipher = createDecipheriv(cipher, secret.subarray(0, getCipherInfo(cipher)?.keyLength), iv);
    return new Der(Buffer.concat([decipher.update(bytes), decipher.final()])).encoded;
  } catch (error) {
    throw unreadableKey(error);
  }
}

/** Whether text stands before the BEGIN of this line. OpenSSL skips such a block, so people remove an authority that way. */
function isCommentedOut(line: string): boolean {
  const at = line.indexOf(BEGIN);
  if (at <= 0) return false;
  // Spaces, byte order marks and quotes do not count. A file is read as Latin-1.
  const before = line.slice(0, at).replace(/[\s"']|\xC2\xA0|\xEF\xBB\xBF|\xFF\xFE|\xFE\xFF/g, '');
  // If line breaks were lost, the text can be a title.
  return line.includes('-----END ') ? /^[#;/!]+$/.test(before) : before !== '';
}

/** Whether the purposes that OpenSSL's TRUSTED CERTIFICATE lists behind a certificate rule out TLS. Node drops them. */
function isDistrusted(bytes: Buffer): boolean {
  const rest = bytes.subarray(new Der(bytes).encoded.length);
  if (rest[0] !== SEQUENCE) return false;
  const hasTls = (list: Der): boolean => list.children.some(({ identifier }) => TLS_PURPOSES.has(identifier));
  return new Der(rest).children.some((list) =>
    list.tag === SEQUENCE ? !hasTls(list) : list.tag === REJECTED_PURPOSES && hasTls(list),
  );
}

/** Node must never get bare DER. It searches its input for PEM first, and would return a certificate that an extension holds. */
export function certificateFromDer(der: Buffer): X509Certificate {
  return new (lateCrypto().X509Certificate)(withLines('CERTIFICATE', der.toString('base64')));
}

/** Restores the lines that OpenSSL expects. A value in a properties file has spaces or nothing in their place. */
export function withLines(label: string, body: string): string {
  const { encryption, base64 } = partsOf(body);
  const header = encryption === null ? '' : `Proc-Type: 4,ENCRYPTED\nDEK-Info: ${encryption}\n\n`;
  return `-----BEGIN ${label}-----\n${header}${base64.replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
}

/** OpenSSL's traditional format names the cipher and the initialization vector of a key in a header before it. */
function partsOf(body: string): { readonly encryption: string | null; readonly base64: string } {
  const header = /DEK-Info: *([\w-]+,(?:[0-9A-Fa-f]{16}){1,2})/.exec(body);
  const base64 = body.slice(header === null ? 0 : header.index + header[0].length).replace(/\s+/g, '');
  return { encryption: header?.[1] ?? null, base64 };
}

function privateKeyOf(key: string, password: string | null): KeyObject {
  try {
    return lateCrypto().createPrivateKey({ key, passphrase: password ?? '' });
  } catch (error) {
    throw key.startsWith(`${BEGIN}ENCRYPTED`) || password !== null ? unreadableKey(error) : new StoreError(UNKNOWN_KEY);
  }
}

const UNKNOWN_KEY =
  "its private key is damaged, or has another format than its label says; convert it with 'openssl pkey'";
const BEGIN = '-----BEGIN ';
const LINE_WITH_BEGIN = /(?<![^\r\n])[^\r\n]*?-----BEGIN [^\r\n]*/g;
const PKCS8_LABEL = /^(?:ENCRYPTED )?PRIVATE KEY$/;
const REJECTED_PURPOSES = 0xa0;
/** serverAuth, clientAuth and anyExtendedKeyUsage */
const TLS_PURPOSES: ReadonlySet<string> = new Set(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2', '2.5.29.37.0']);
