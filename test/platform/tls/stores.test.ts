import assert from 'node:assert/strict';
import { createCipheriv, createPrivateKey, hash, X509Certificate } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import { Der } from '../../../src/platform/tls/der.ts';
import { readKeys, readTrusted } from '../../../src/platform/tls/stores.ts';
import { subjectOf } from '../../../src/platform/tls/subject.ts';
import type { KeySource } from '../../../src/port/tls.ts';
import { fileWith, fixture, scratchDirectory } from './fixtures.ts';

const STORE = 'store-secret';
const KEY = 'key-secret';
const nameOf = ({ subject }: X509Certificate): string => subject.split('CN=')[1]!;

// These write the parts of a PKCS12 file in hexadecimal.
const value = (tag: string, ...parts: string[]): string =>
  `${tag}82${(parts.join('').length / 2).toString(16).padStart(4, '0')}${parts.join('')}`;
const sequence = (...parts: string[]): string => value('30', ...parts);
const pkcs = (arcs: string): string => value('06', '2a864886f70d01', arcs);
const typed = (arcs: string, content: string): string => sequence(pkcs(arcs), value('a0', content));
const plain = (...parts: string[]): string => typed('0701', value('04', sequence(...parts)));
const pkcs12 = (...parts: string[]): Buffer => Buffer.from(sequence('020103', ...parts), 'hex');

/** Returns the names in each chain, or the problem. */
function chains(source: KeySource): string {
  const keys = readKeys(source);
  if (typeof keys === 'string') return keys;
  return keys
    .map(({ chain }) => chain.map(nameOf).join(' '))
    .toSorted()
    .join(', ');
}

function chainsIn(t: TestContext, name: string, password: string | null, keyPassword: string | null = null): string {
  return chains({ path: fileWith(t, fixture(name)), type: 'JKS', password, keyPassword });
}

function trustedIn(t: TestContext, name: string, password: string | null): string {
  const trusted = readTrusted({ path: fileWith(t, fixture(name)), type: 'JKS', password });
  return typeof trusted === 'string' ? trusted : trusted.map(nameOf).toSorted().join(' ');
}

test('key stores of old and new versions of openssl and keytool are read', (t) => {
  for (const name of ['ec.openssl3.p12', 'ec.openssl1.p12', 'ec.bare.p12', 'ec.java17.p12']) {
    assert.equal(chainsIn(t, name, STORE), 'ec Middle', name);
  }
  for (const name of ['rsa.openssl3.p12', 'rsa.openssl1.p12', 'rsa.java8.p12']) {
    assert.equal(chainsIn(t, name, STORE), 'rsa Middle Root', name);
  }
  assert.equal(chainsIn(t, 'ec.jks', STORE, KEY), 'ec Middle');
  assert.equal(chainsIn(t, 'both.jks', STORE), 'ec Middle, rsa Middle Root');
  assert.equal(chainsIn(t, 'ec.umlaut.p12', 'geheimnüs'), 'ec Middle');
  assert.equal(chainsIn(t, 'ec.umlaut-old.p12', 'geheimnüs'), 'ec Middle');
  assert.equal(chainsIn(t, 'ec.empty.p12', null), 'ec Middle');
  assert.equal(chainsIn(t, 'ec.windows.p12', null), 'ec Middle');
});

test('keys in PEM are read with and without a password, from a file and from a setting without line breaks', (t) => {
  for (const name of ['ec.key', 'ec.sec1.key', 'ec.pkcs8-aes.key', 'ec.pkcs8-3des.key', 'rsa.pkcs1-aes.key']) {
    const [pemKey, pemChain] = [fixture(name).toString(), fixture(`${name.split('.')[0]}.chain`).toString()];
    const expected = name.startsWith('ec') ? 'ec Middle' : 'rsa Middle Root';
    const path = fileWith(t, pemChain + pemKey);
    assert.equal(chains({ path, type: 'PEM', password: null, keyPassword: KEY }), expected, name);
    for (const lineBreak of [' ', '', '\\n', '\\r\\n', '\r\n']) {
      const inline = { pemKey: pemKey.replaceAll('\n', lineBreak), pemChain: pemChain.replaceAll('\n', lineBreak) };
      assert.equal(chains({ ...inline, keyPassword: KEY }), expected, name);
    }
  }
});

test("trust stores are read, and the issuers in a key's chain are not trusted", (t) => {
  for (const name of ['trust.openssl3.p12', 'trust.java17.p12', 'trust.java8.p12']) {
    assert.equal(trustedIn(t, name, STORE), 'Root', name);
  }
  assert.equal(trustedIn(t, 'trust.jks', null), 'Other Root');
  assert.equal(trustedIn(t, 'both.jks', STORE), 'Other ec rsa');
  assert.equal(trustedIn(t, 'rsa.openssl3.p12', STORE), 'rsa');
});

test('a store that cannot be used is named with the reason, and without its password', (t) => {
  const wrongPassword = /^the key store \S+ cannot be used: its password is wrong or missing, or it is damaged$/;
  for (const name of ['ec.jks', 'ec.openssl3.p12', 'ec.openssl1.p12']) {
    assert.match(chainsIn(t, name, 'x'), wrongPassword);
  }
  assert.match(chainsIn(t, 'ec.jks', STORE), /ssl\.key\.password may be wrong/);
  assert.match(chainsIn(t, 'ec.pkcs8-aes.key', null), /ssl\.key\.password may be wrong/);
  assert.match(chainsIn(t, 'trust.jks', STORE), /no private key/);
  assert.match(trustedIn(t, 'ec.key', null), /no certificate/);
  assert.match(trustedIn(t, 'trust.jceks', STORE), /neither JKS nor PKCS12 nor PEM, but JCEKS/);
  const file = { type: 'PEM', password: null, keyPassword: null } as const;
  assert.match(chains({ ...file, path: scratchDirectory(t) }), /it is no file/);
  assert.match(chains({ ...file, path: `${scratchDirectory(t)}/missing` }), /ENOENT/);
  const mixed = { pemKey: fixture('rsa.key').toString(), pemChain: fixture('ec.chain').toString(), keyPassword: null };
  assert.match(chains(mixed), /does not belong to its certificate/);
});

test("a former certificate of the same key does not take the place of the key's own", (t) => {
  assert.equal(chainsIn(t, 'ec.renewed.p12', STORE), 'ec Middle');
});

test('a chain from PKCS12 takes the renewed certificate of an authority', async (t) => {
  const renewed = await createAuthority({ subject: 'CN=Authority', validDays: 9 });
  const expired = await createAuthority({ subject: 'CN=Authority', validDays: -1 }, createPrivateKey(renewed.key));
  const expiring = await createAuthority({ subject: 'CN=Authority', validDays: 1 }, createPrivateKey(renewed.key));
  const own = await issueCertificate(renewed, { subject: 'CN=node', validDays: 9 });
  const hex = (pem: string): string => Buffer.from(pem.replaceAll(/-----.*/g, ''), 'base64').toString('hex');
  const bags = [own, expired, expiring, renewed].map((one) =>
    typed('0c0a0103', typed('091601', value('04', hex(one.certificate)))),
  );
  const path = fileWith(t, pkcs12(plain(plain(typed('0c0a0101', hex(own.key)), ...bags))));
  const keys = readKeys({ path, type: 'PKCS12', password: null, keyPassword: null });
  assert.ok(typeof keys !== 'string');
  assert.equal(String(keys[0]!.chain[1]), renewed.certificate);
});

test('PEM that PowerShell has saved as UTF-16 is read', (t) => {
  const text = `\ufeff${fixture('ec.key').toString()}${fixture('ec.chain').toString()}`;
  const path = fileWith(t, Buffer.from(text, 'utf16le'));
  assert.equal(chains({ path, type: 'PEM', password: null, keyPassword: null }), 'ec Middle');
});

test('a file that is intact but of no use is not called damaged, and its password not wrong', (t) => {
  const cases: [Buffer | string, RegExp][] = [
    [fixture('dsa.p12'), /its key is for DSA/],
    [fixture('ec.des.p12'), /encrypted with DES/],
    [fixture('ec.pkcs8-des.key'), /encrypted with DES/],
    [fixture('ec.key'), /it has no certificate/],
    [new X509Certificate(fixture('root.pem')).raw, /it is DER/],
    [fixture('root.pem').toString().replaceAll('CERTIFICATE', 'PKCS7'), /it is PKCS #7/],
    [fixture('ec.jks').toString('base64'), /but base64/],
    [fixture('ec.openssl3.p12').toString('base64'), /but base64/],
    ['', /but empty/],
  ];
  for (const [content, problem] of cases) {
    assert.match(chains({ path: fileWith(t, content), type: 'JKS', password: STORE, keyPassword: KEY }), problem);
  }
});

test('a store that is half written is refused', (t) => {
  const path = fileWith(t, '');
  for (const name of ['trust.jks', 'ec.bare.p12', 'root.pem']) {
    const whole = fixture(name);
    for (let length = 0; length < whole.length - 1; length += 37) {
      writeFileSync(path, whole.subarray(0, length));
      assert.equal(typeof readTrusted({ path, type: 'JKS', password: null }), 'string', `${name} of ${length} bytes`);
    }
  }
  assert.match(String(readTrusted({ pemCertificates: fixture('ec.chain').toString().slice(0, -50) })), /cut off/);
});

test('a certificate that is commented out, or marked as not for TLS, is not trusted', () => {
  const root = fixture('root.pem').toString();
  const countWith = (text: string) => readTrusted({ pemCertificates: fixture('middle.pem').toString() + text }).length;
  assert.deepEqual([`# A name\n${root}`, `#${root}`, root.replace(/^/gm, '# ')].map(countWith), [2, 1, 1]);
  assert.deepEqual([`# removed: ${root}`, `\xEF\xBB\xBF#${root}`, `!${root}`].map(countWith), [1, 1, 1]);
  assert.deepEqual([`REM ${root}`, `-- ${root}`, `  "${root}"`].map(countWith), [1, 1, 2]);
  assert.equal(countWith(`# A name\n${root}`.replaceAll('\n', ' ')), 2);
  assert.deepEqual([`удалён ${root}`, `\xEF\xBB\xBF${root}`].map(countWith), [1, 2]);
  assert.deepEqual(
    ['', ',', '#'].map((between) => countWith(root.trim() + between + root)),
    [3, 3, 2],
  );
  const marked = (tag: string, purpose: string): string => {
    const purposes = Buffer.from(`300c${tag}0a06082b060105050703${purpose}`, 'hex');
    const body = Buffer.concat([new X509Certificate(root).raw, purposes]).toString('base64');
    return `-----BEGIN TRUSTED CERTIFICATE-----${body}-----END TRUSTED CERTIFICATE-----`;
  };
  const [trusted, rejected, clients, mail] = ['30', 'a0', '02', '04'];
  assert.deepEqual([marked(trusted, clients), marked(rejected, mail)].map(countWith), [2, 2]);
  assert.deepEqual([marked(trusted, mail), marked(rejected, clients)].map(countWith), [1, 1]);
});

test('values of BER may lack a length, and split their bytes', () => {
  const value = new Der(Buffer.from('3080' + '2480' + '040161' + '04026263' + '0000' + '020107' + '0000', 'hex'));
  assert.deepEqual([value.at(0).octets.toString(), value.at(1).integer], ['abc', 7]);
});

test('a subject is spelled as by Java, so that the ACLs of Apache Kafka match', () => {
  const subjectIn = (name: string): string => subjectOf(new X509Certificate(fixture(name)).raw);
  assert.equal(subjectIn('ec.pem'), 'CN=ec,O=Acme,C=DE');
  // As printed by X500Principal.getName of Java 17.
  const odd = String.raw`2.5.4.5=#130137,1.2.840.113549.1.9.1=#16056140622e63,CN=x\+y,OU=a+UID=b,O=Acme\, \"Inc\" \<x\>\;\#\\,STREET=A\=1,L=\ Jena\ ,ST=Thüringen,C=DE,DC=org`;
  assert.equal(subjectIn('odd.pem'), odd);
});

/** Encrypts a key in the traditional way of OpenSSL. `before` stands between the label and the header. */
function withDekInfo(label: string, der: Buffer, before = ''): string {
  const iv = Buffer.alloc(16, 0xab);
  const secret = hash('md5', Buffer.concat([Buffer.from(KEY), iv.subarray(0, 8)]), 'buffer');
  const cipher = createCipheriv('aes-128-cbc', secret, iv);
  const body = Buffer.concat([cipher.update(der), cipher.final()]).toString('base64');
  return `-----BEGIN ${label}-----\n${before}\nDEK-Info: AES-128-CBC,${'AB'.repeat(16)}\n\n${body}\n-----END ${label}-----\n`;
}

test('a plain key in another format than its label says does not blame a password', async () => {
  const { certificate } = await createAuthority({ subject: 'CN=ca', validDays: 1 });
  const pemKey = '-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEA\n-----END OPENSSH PRIVATE KEY-----\n';
  assert.match(chains({ pemKey, pemChain: certificate, keyPassword: null }), /has another format than its label says/);
});

test('a key in PKCS #8 can have the traditional encryption', async () => {
  const { key, certificate } = await createAuthority({ subject: 'CN=ca', validDays: 1 });
  const der = createPrivateKey(key).export({ format: 'der', type: 'pkcs8' });
  const read = (pemKey: string, keyPassword: string): string => chains({ pemKey, pemChain: certificate, keyPassword });
  assert.equal(read(withDekInfo('PRIVATE KEY', der), KEY), 'ca');
  assert.match(read(withDekInfo('PRIVATE KEY', der), 'wrong'), /ssl.key.password may be wrong/);
  // The key of AES-256 is longer than one digest.
  const longer = createPrivateKey(key).export({ format: 'pem', type: 'sec1', cipher: 'aes-256-cbc', passphrase: KEY });
  assert.equal(read(String(longer), KEY), 'ca');
});

test('the initialization vector of a traditional key can be in lower case, as Go writes it', async () => {
  const { key, certificate } = await createAuthority({ subject: 'CN=ca', validDays: 1 });
  const written = withDekInfo('EC PRIVATE KEY', createPrivateKey(key).export({ format: 'der', type: 'sec1' }));
  const pemKey = written.replace('AB'.repeat(16), 'ab'.repeat(16));
  assert.equal(chains({ pemKey, pemChain: certificate, keyPassword: KEY }), 'ca');
});

test('a store whose password takes too many iterations is refused before the first', (t) => {
  const [bytes, threeMillion, sixMillion] = [value('04', '00'.repeat(16)), '02032dc6c0', '02035b8d80'];
  const pbes2 = (derivation: string, ...numbers: string[]): string =>
    sequence(pkcs('050d'), sequence(sequence(derivation, sequence(bytes, ...numbers))));
  const key = sequence(pbes2(pkcs('050c'), threeMillion), bytes);
  const scryptKey = sequence(pbes2('06092b06010401da47040b', '020180', '020103', '02023d09'), bytes);
  const tripleDes = sequence(pkcs('0c0103'), sequence(bytes, sixMillion));
  const pem = (hex: string): string =>
    `-----BEGIN ENCRYPTED PRIVATE KEY-----${Buffer.from(hex, 'hex').toString('base64')}-----END ENCRYPTED PRIVATE KEY-----`;
  const stores = {
    wrapped: withDekInfo('PRIVATE KEY', Buffer.from(key, 'hex')).repeat(2),
    decoy: withDekInfo('ENCRYPTED PRIVATE KEY', Buffer.from(key, 'hex'), 'MAMCAQA=').repeat(2),
    falseHeader: pem(key).replaceAll('ENCRYPTED ', '').replace('-----END', 'DEK-Info:$&').repeat(2),
    mac: pkcs12(plain(), sequence(sequence(sequence('06052b0e03021a'), bytes), bytes, sixMillion)),
    certificates: pkcs12(plain(typed('0706', sequence('020100', sequence(pkcs('0701'), tripleDes, bytes))))),
    keys: pkcs12(plain(plain(typed('0c0a0102', key).repeat(2)))),
    pem: pem(key).repeat(2),
    mislabelled: pem(key).repeat(2).replaceAll('ENCRYPTED ', ''),
    scrypt: pem(scryptKey),
  };
  for (const [name, content] of Object.entries(stores)) {
    const problem = chains({ path: fileWith(t, content), type: 'JKS', password: STORE, keyPassword: KEY });
    assert.match(problem, /takes 6000000 iterations/, name);
  }
});

test('bytes that are split at many levels are refused', () => {
  const nested = (levels: number): Der =>
    new Der(Buffer.from('2480'.repeat(levels) + '040161' + '0000'.repeat(levels), 'hex'));
  assert.equal(nested(5).octets.toString(), 'a');
  assert.throws(() => nested(6).octets, /damaged/);
});

test('a certificate within a trusted certificate is not trusted', (t) => {
  for (const name of ['nested.pem', 'nested.jks', 'nested.p12']) assert.equal(trustedIn(t, name, STORE), 'outer', name);
});

test('a store of countless empty parts is refused without much memory or time', (t) => {
  const parts = Buffer.concat([Buffer.from('3083040000', 'hex'), Buffer.alloc(0x040000, '0500', 'hex')]);
  assert.match(readTrusted({ path: fileWith(t, parts), type: 'PKCS12', password: null }) as string, /damaged/);
  assert.match(readTrusted({ pemCertificates: '-----BEGIN CERTIFICATE-----\n'.repeat(200_000) }) as string, /cut off/);
});

test('the lines of PEM are not split into a list, which takes 500 MB for the largest file', (t) => {
  const split = t.mock.method(String.prototype, 'split');
  const problem = readTrusted({ pemCertificates: `-----BEGIN A-----${'\n'.repeat(100_000)}` });
  assert.match(problem as string, /cut off/);
  assert.ok(split.mock.calls.every(({ result }) => result!.length < 100));
});
