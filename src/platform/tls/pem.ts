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
  const lines = separated.split(/(?:\\r)?\\n|[\r\n]/);
  const text = lines.map((line) => (isCommentedOut(line) ? line.replace(BEGIN, '') : line)).join('\n');
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----BEGIN )[^])*?)-----END \1-----/g)];
  if (blocks.length < text.split(BEGIN).length - 1) throw new StoreError('it is cut off');
  const labelled = (ending: string): typeof blocks => blocks.filter(([, label]) => label!.endsWith(ending));
  if (labelled('PKCS7').length > 0) throw new StoreError('it is PKCS #7; convert it with openssl pkcs7 -print_certs');
  const found = labelled('CERTIFICATE');
  const certificates = found.map(([, label, body]) => new (lateCrypto().X509Certificate)(withLines(label!, body!)));
  return {
    trusted: certificates.filter((_, at) => !isDistrusted(Buffer.from(found[at]![2]!, 'base64'))),
    keys(password) {
      const pkcs8 = blocks.filter(([, label, body]) => mayBeEncryptedPkcs8(label!, body!));
      checkKeyIterations(pkcs8.map(({ 2: body }) => new Der(Buffer.from(body!, 'base64'))));
      return labelled('PRIVATE KEY').map(([, label, body]) => {
        const key = privateKeyOf(withLines(label!, body!), password);
        if (certificates.length === 0) throw new StoreError('it has no certificate; put that into the same file');
        const own = certificates.find((certificate) => certificate.checkPrivateKey(key));
        if (own === undefined) throw new StoreError(KEY_WITHOUT_CERTIFICATE);
        return { key, chain: [own, ...certificates.filter((other) => other !== own)] };
      });
    },
  };
}

/** OpenSSL also decrypts a key that has the label of a plain one. With DEK-Info, the key has OpenSSL's traditional encryption. */
function mayBeEncryptedPkcs8(label: string, body: string): boolean {
  return label === 'ENCRYPTED PRIVATE KEY' || (label === 'PRIVATE KEY' && !body.includes('DEK-Info:'));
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
  // OpenSSL's traditional format describes the encryption of a key in two lines before it.
  const encryption = /DEK-Info: *([\w-]+,(?:[0-9A-F]{16}){1,2})/.exec(body);
  const header = encryption === null ? '' : `Proc-Type: 4,ENCRYPTED\nDEK-Info: ${encryption[1]}\n\n`;
  const base64 = body.slice(encryption === null ? 0 : encryption.index + encryption[0].length).replace(/\s/g, '');
  return `-----BEGIN ${label}-----\n${header}${base64.replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`;
}

function privateKeyOf(key: string, password: string | null): KeyObject {
  try {
    return lateCrypto().createPrivateKey({ key, passphrase: password ?? '' });
  } catch (error) {
    throw unreadableKey(error);
  }
}

const BEGIN = '-----BEGIN ';
const REJECTED_PURPOSES = 0xa0;
/** serverAuth, clientAuth and anyExtendedKeyUsage */
const TLS_PURPOSES: ReadonlySet<string> = new Set(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2', '2.5.29.37.0']);
