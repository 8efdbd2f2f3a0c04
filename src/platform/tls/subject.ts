import { Der, SEQUENCE } from './der.ts';

/**
 * Returns the subject of a certificate as Java's `X500Principal` spells it (RFC 2253), so that ACLs and mapping rules that
 * were written for Apache Kafka match. Node's own spelling has another order, other names and other escapes.
 *
 * @param certificate has passed `readSubject`, as all that `stores.ts` returns have
 */
export function subjectOf(certificate: Buffer): string {
  const names = namesOf(certificate).map(({ children }) => children.map(spell).join('+'));
  return names.reverse().join(',');
}

/**
 * Works like `subjectOf`, but returns null for a malformed subject. OpenSSL accepts encodings that DER forbids, and an
 * authority may copy the subject of a request byte for byte.
 */
export function readSubject(certificate: Buffer): string | null {
  try {
    return subjectOf(certificate);
  } catch {
    return null;
  }
}

/** @param certificate has passed `readSubject` */
export function commonNamesOf(certificate: Buffer): string[] {
  return namesOf(certificate)
    .flatMap(({ children }) => children)
    .filter((attribute) => KEYWORDS.get(attribute.at(0).identifier) === 'CN')
    .flatMap((attribute) => textOf(attribute.at(1)) ?? []);
}

/** @param certificate has passed `readSubject` */
export function subjectBytesOf(certificate: Buffer): number {
  return encodedSubjectOf(certificate).encoded.length;
}

function namesOf(certificate: Buffer): Der[] {
  return encodedSubjectOf(certificate).children;
}

function encodedSubjectOf(certificate: Buffer): Der {
  // Signature algorithm, issuer, validity and subject are the first four sequences.
  return new Der(certificate).at(0).children.filter(({ tag }) => tag === SEQUENCE)[3]!;
}

function spell(attribute: Der): string {
  const { identifier } = attribute.at(0);
  const value = attribute.at(1);
  const keyword = KEYWORDS.get(identifier);
  const text = keyword === undefined ? null : textOf(value);
  if (text === null) return `${keyword ?? identifier}=#${value.encoded.toString('hex')}`;
  const escaped = text
    .replace(/[,=+<>#;"\\]/g, '\\$&')
    .replaceAll('\0', '\\00')
    .replace(/^[ \r]+|(?<![ \r])[ \r]+$/g, (blanks) => blanks.replace(/[ \r]/g, '\\$&'));
  return `${keyword}=${escaped}`;
}

/** Returns null if the value is no string. */
function textOf({ tag, content }: Der): string | null {
  if (tag === UTF8_STRING) return content.toString('utf8');
  if (tag === BMP_STRING && content.length % 2 === 0) return Buffer.from(content).swap16().toString('utf16le');
  return ONE_BYTE_STRINGS.includes(tag) ? content.toString('latin1') : null;
}

const KEYWORDS: ReadonlyMap<string, string> = new Map([
  ['2.5.4.3', 'CN'],
  ['2.5.4.6', 'C'],
  ['2.5.4.7', 'L'],
  ['2.5.4.8', 'ST'],
  ['2.5.4.9', 'STREET'],
  ['2.5.4.10', 'O'],
  ['2.5.4.11', 'OU'],
  ['0.9.2342.19200300.100.1.1', 'UID'],
  ['0.9.2342.19200300.100.1.25', 'DC'],
]);

const UTF8_STRING = 0x0c;
const BMP_STRING = 0x1e;
/** PrintableString, TeletexString, IA5String and GeneralString. */
const ONE_BYTE_STRINGS = [0x13, 0x14, 0x16, 0x1b];
