import type { KeyObject } from 'node:crypto';
import { lateCrypto } from '../late_modules.ts';
import { Der } from './der.ts';
import { checkKeyIterations } from './iterations.ts';
import { KEY_WITHOUT_CERTIFICATE, StoreError, unreadableKey, type Store } from './store.ts';

/** Reads certificates and private keys in PEM, in any order. */
export function readPem(text: string): Store {
  // An environment variable often has a backslash and an n in place of each line break.
  const blocks = [
    ...text.replace(/(?:\\r)?\\n/g, '\n').matchAll(/-----BEGIN ([A-Z0-9 ]+)-----([^]*?)-----END \1-----/g),
  ];
  if (blocks.length < text.split('-----BEGIN ').length - 1) throw new StoreError('it is cut off');
  const labelled = (ending: string): string[] =>
    blocks.filter(([, label]) => label!.endsWith(ending)).map(([, label, body]) => withLines(label!, body!));
  if (labelled('PKCS7').length > 0) throw new StoreError('it is PKCS #7; convert it with openssl pkcs7 -print_certs');
  const certificates = labelled('CERTIFICATE').map((pem) => new (lateCrypto().X509Certificate)(pem));
  return {
    trusted: certificates,
    keys(password) {
      const encrypted = blocks.filter(([, label]) => label === 'ENCRYPTED PRIVATE KEY');
      checkKeyIterations(encrypted.map(({ 2: body }) => new Der(Buffer.from(body!, 'base64'))));
      return labelled('PRIVATE KEY').map((pem) => {
        const key = privateKeyOf(pem, password);
        if (certificates.length === 0) throw new StoreError('it has no certificate; put that into the same file');
        const own = certificates.find((certificate) => certificate.checkPrivateKey(key));
        if (own === undefined) throw new StoreError(KEY_WITHOUT_CERTIFICATE);
        return { key, chain: [own, ...certificates.filter((other) => other !== own)] };
      });
    },
  };
}

/** Restores the lines that OpenSSL expects. A value in a properties file has spaces or nothing in their place. */
function withLines(label: string, body: string): string {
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
