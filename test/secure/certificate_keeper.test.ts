import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { test, type TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { ByteWriter } from '../../src/base/bytes.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import { DIRECTORY_ID_FILE } from '../../src/control/seeds/joiner/stored_membership.ts';
import { lateMountCheck } from '../../src/log-dirs/former_start.ts';
import { createClock } from '../../src/platform/clock.ts';
import { createDigests } from '../../src/platform/digests.ts';
import { createDisk } from '../../src/platform/disk/disk.ts';
import { createEntropy } from '../../src/platform/entropy.ts';
import { diskOptions } from '../../src/machine.ts';
import { allocatePoolBudget } from '../../src/platform/disk/pool_budget.ts';
import { ApiKey } from '../../src/protocol/api_keys.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { beginFrame, endFrame } from '../../src/protocol/framing.ts';
import { writeResponseHeader } from '../../src/protocol/headers.ts';
import { apiVersionsResponse } from '../../src/protocol/schema/18_api_versions.ts';
import {
  issueCertificateResponse,
  NO_CERTIFICATE,
} from '../../src/protocol/schema/millrace/20010_issue_certificate.ts';
import { certificateFilesIn } from '../../src/secure/certificate_files.ts';
import { CertificateKeeper } from '../../src/secure/certificate_keeper.ts';
import { readNodeFacts, type NodeFacts } from '../../src/secure/node_facts.ts';
import { encodeMembership, MEMBERSHIP_FILE } from '../../src/seeds/joiner/membership_file.ts';
import { CERTIFICATE_MS } from '../../src/seeds/members/certificate_requests.ts';
import { resolveNode } from '../config/sources.ts';
import { scratchDirectory } from '../platform/tls/fixtures.ts';
import { FakeServer } from '../tools/common/fake_server.ts';
import { kernels } from '../tools/kernels.ts';

const SECRET = 'millrace.cluster.secret=9f86d081884c7d659a2feaa0c55ad015';
const HOUR_MS = 3_600_000;
const DAY_MS = 86_400_000;

/** A node whose timers fire when the test says so. */
function setUp(t: TestContext, lines: string) {
  const directory = scratchDirectory(t);
  const configWith = (more: string) => resolveNode(`millrace.secure=true\nlog.dirs=${directory}\n${lines}\n${more}`);
  const config = configWith('');
  const warnings: string[] = [];
  const delays: number[] = [];
  let due = (): void => {};
  let scheduled = (): void => {};
  const schedule = (delayMs: number, callback: () => void) => {
    delays.push(delayMs);
    due = callback;
    scheduled();
    return { cancel() {} };
  };
  const ports = {
    clock: { ...createClock(), schedule },
    digests: createDigests(),
    disk: createDisk(diskOptions(config, allocatePoolBudget(16, 1))),
    entropy: createEntropy(),
    kernels,
    log: { info() {}, warn: (message: string) => void warnings.push(message), error() {} },
  };
  const nextTimer = (): Promise<void> => new Promise((resolve) => (scheduled = resolve));
  /** Fires the timer, and waits until the next one is set. */
  const fire = (): Promise<void> =>
    new Promise((resolve) => {
      scheduled = resolve;
      due();
    });
  let wallMs = Date.now();
  t.mock.method(Date, 'now', () => wallMs);
  const moveClock = (ms: number): void => void (wallMs += ms);
  /** Moves the clock so far that a renewal is due, and makes the first attempt. */
  const renewAfter = async (ms: number): Promise<void> => {
    moveClock(ms);
    await fire();
    await fire();
  };
  const start = (more = '') => CertificateKeeper.start(ports, configWith(more), lateMountCheck(ports.disk, config));
  const facts = (more = '') => readNodeFacts(ports, configWith(more)) as NodeFacts;
  const files = certificateFilesIn(directory);
  return { directory, facts, files, delays, fire, moveClock, nextTimer, renewAfter, start, warnings };
}

function mountOver(t: TestContext, directory: string): void {
  renameSync(directory, `${scratchDirectory(t)}/covered`);
  mkdirSync(directory);
}

test('a host that ends with a dot is certified in both spellings', async (t) => {
  const { files, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  await start('advertised.listeners=SASL_SSL://kafka.test.:9092');
  match(new X509Certificate(files.read()!.certificate).subjectAltName!, /DNS:kafka\.test, DNS:kafka\.test\.,/);
});

test('a node with the secret gets a new key each day, keeps its authority, and tries again after a failure', async (t) => {
  const { files, delays, fire, moveClock, renewAfter, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  ok((await start()) instanceof CertificateKeeper);
  const first = files.read()!;
  moveClock(DAY_MS - 1);
  await fire();
  equal(files.read()!.certificate, first.certificate);
  await renewAfter(1);
  const second = files.read()!;
  notEqual(second.key.split('CERTIFICATE')[0], first.key.split('CERTIFICATE')[0]);
  equal(second.trusted, first.trusted);

  mkdirSync(`${files.nodePath}.tmp`);
  await renewAfter(DAY_MS);
  equal(files.read()!.certificate, second.certificate);
  rmSync(`${files.nodePath}.tmp`, { recursive: true });
  await fire();
  notEqual(files.read()!.certificate, second.certificate);
  deepEqual(delays, [60_000, 60_000, 0, 60_000, 0, 1000, 60_000]);
});

test('a certificate counts as expired until the node can store a new one', async (t) => {
  const { files, fire, renewAfter, start, warnings } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  const keeper = (await start()) as CertificateKeeper;
  equal(keeper.hasExpired, false);
  mkdirSync(`${files.nodePath}.tmp`);
  await renewAfter(91 * DAY_MS);
  equal(keeper.hasExpired, true);
  match(warnings.join(), /cannot renew/);
  rmSync(`${files.nodePath}.tmp`, { recursive: true });
  await fire();
  equal(keeper.hasExpired, false);
});

test('a node that cannot store a new certificate starts with its present one, if that still fits', async (t) => {
  const { files, fire, moveClock, start, warnings } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  await start();
  const { certificate } = files.read()!;
  for (const path of [files.nodePath, files.authorityPath]) mkdirSync(`${path}.tmp`);
  for (const change of ['advertised.listeners=SASL_SSL://other.test:9092', `${SECRET}0`]) {
    match((await start(change)) as string, /gets no certificate: cannot write/);
  }
  moveClock(90 * DAY_MS);
  match((await start()) as string, /gets no certificate: cannot write/);
  moveClock(-89 * DAY_MS);
  ok((await start()) instanceof CertificateKeeper);
  match(warnings.at(-1)!, /cannot renew/);
  equal(files.read()!.certificate, certificate);
  rmSync(`${files.nodePath}.tmp`, { recursive: true });
  await fire();
  notEqual(files.read()!.certificate, certificate);
});

test('a node with a new secret does not start with its former certificate, although it has stored the new authority', async (t) => {
  const { files, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  await start();
  mkdirSync(`${files.nodePath}.tmp`);
  const outcome = await start(`${SECRET}0`);
  ok(typeof outcome === 'string');
  match(outcome, /gets no certificate: cannot write/);
});

test('a node that has started with a wrong clock has valid certificates once the clock is corrected', async (t) => {
  const { files, moveClock, renewAfter, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  const areValid = (): boolean[] =>
    [files.read()!.certificate, files.read()!.trusted].map((pem) => {
      const { validFromDate, validToDate } = new X509Certificate(pem);
      return validFromDate.getTime() <= Date.now() && Date.now() <= validToDate.getTime();
    });
  moveClock(400 * DAY_MS);
  await start();
  for (const days of [-800, 400]) {
    await renewAfter(days * DAY_MS);
    deepEqual(areValid(), [true, true]);
  }
});

for (const [what, leftMs] of [
  ['a certificate that is not valid yet', 120 * DAY_MS],
  ['the certificate of a token, although its clock is seconds behind', HOUR_MS + 5000],
  ['the certificate of a token, although its clock is a day behind', HOUR_MS + DAY_MS],
] as const) {
  test(`a node soon renews ${what}`, async (t) => {
    const { files, delays, moveClock, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
    const prototype = Object.getPrototypeOf(files) as typeof files;
    const write = t.mock.method(prototype, 'write', (credentials: Parameters<typeof files.write>[0]) => {
      write.mock.restore();
      // As if the issuer had had another clock.
      moveClock(CERTIFICATE_MS - leftMs);
      return files.write(credentials);
    });
    await start();
    deepEqual(delays, [1000]);
  });
}

test('a start with another secret warns, unless the secret is changed in three rounds', async (t) => {
  const { start, warnings } = setUp(t, 'millrace.seeds=127.0.0.1:9093');
  const [old, next] = ['9f86d081884c7d659a2feaa0c55ad015', '2c26b46b68ffc68ff99b453c1d304134'];
  const first = (secret: string): string => `millrace.cluster.secret=${secret}`;
  const both = (one: string, other: string): string => `${first(one)}\nmillrace.cluster.second.secret=${other}`;
  for (const round of [first(old), both(old, next), both(next, old), first(next)]) await start(round);
  equal(warnings.length, 0);
  await start(first(old));
  match(warnings.join(), /secret has changed .* 'millrace ca show'/);
});

test('a node without the secret starts with its valid certificate, before it asks anybody for a new one', async (t) => {
  await using seed = await FakeServer.serving(() => false);
  const seeds = `millrace.seeds=${seed.address}`;
  const [issuer, node] = [setUp(t, `${seeds}\n${SECRET}`), setUp(t, seeds)];
  await issuer.start();
  node.files.write(issuer.files.read()!);
  ok((await node.start()) instanceof CertificateKeeper);
  deepEqual(node.delays, [0]);
});

test('a certificate whose key is damaged or missing counts as none, so nothing tries to sign with it', async (t) => {
  const { files, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  await start();
  const { key, certificate } = files.read()!;
  for (const text of [key.replace(/\n.*/, ''), certificate]) {
    writeFileSync(files.nodePath, text);
    equal(files.read(), null);
  }
});

test('a node without secret, token and certificate does not start', async (t) => {
  match((await setUp(t, 'millrace.seeds=127.0.0.1:9093').start()) as string, /needs millrace.cluster.secret/);
});

test('a member whose certificate has expired or is lost does not use its token again', async (t) => {
  let questions = 0;
  await using seed = createServer((socket) => {
    questions++;
    socket.destroy();
  }).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const address = { host: '127.0.0.1', port: (seed.address() as AddressInfo).port };
  const { directory, files, fire, moveClock, nextTimer, start } = setUp(t, `millrace.seeds=127.0.0.1:${address.port}`);
  const token = 'millrace.join.token=abcdef.0123456789abcdef';
  await start(SECRET);
  void start(token);
  await nextTimer();
  equal(questions, 2, 'a new node asks with its key, and then with its token, even if its certificate is valid');
  moveClock(91 * DAY_MS);

  const ids = { clusterId: '4L6g3nShT-eMCtK--X86sw', nodeId: 2, directoryId: 'bdZd3u_BTRuI7DXw33ZEeA' as Uuid };
  const groups = [{ topicName: '__cluster_metadata', topicId: ids.directoryId, partition: 0 }];
  const membership = { ...ids, address, isFounder: false, topologyVersion: 1, peers: [], groups };
  writeFileSync(`${directory}/${MEMBERSHIP_FILE}`, encodeMembership(membership));
  await fire();
  equal(questions, 3);
  rmSync(files.nodePath);
  match((await start(token)) as string, /needs millrace.cluster.secret/);
});

test('a mount ends the wait for a certificate, also if no controller answers', async (t) => {
  await using seed = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const seeds = `millrace.seeds=127.0.0.1:${(seed.address() as AddressInfo).port}`;
  const { directory, fire, nextTimer, start } = setUp(t, seeds);
  const started = start('millrace.join.token=abcdef.0123456789abcdef');
  await nextTimer();
  mountOver(t, directory);
  match((await Promise.race([started, fire().then(() => 'waits')])) as string, /was mounted or replaced/);
});

test('a volume that is mounted while a certificate is issued does not get it', async (t) => {
  const { directory, files, start } = setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`);
  const started = start();
  // The node chooses its directory id before it asks for the certificate.
  while (!existsSync(`${directory}/${DIRECTORY_ID_FILE}`)) await setImmediate();
  mountOver(t, directory);
  const outcome = await started;
  equal(files.exist, false);
  match(outcome as string, /was mounted or replaced/);
});

test('a node without the secret says once that its certificate has expired, while it runs and at a start', async (t) => {
  await using seed = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const { fire, moveClock, nextTimer, start, warnings } = setUp(
    t,
    `millrace.seeds=127.0.0.1:${(seed.address() as AddressInfo).port}`,
  );
  await start(SECRET);
  await start();
  await fire();
  equal(warnings.length, 0);
  moveClock(91 * DAY_MS);
  await fire();
  await fire();
  equal(warnings.length, 1);
  void start();
  await nextTimer();
  equal(warnings.length, 2);
  for (const warning of warnings) match(warning, /has expired.* once with millrace.cluster.secret/);
});

test('a node without the secret stops waiting for a renewal when its clock is set back', async (t) => {
  await using seed = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const { delays, fire, moveClock, nextTimer, start } = setUp(
    t,
    `millrace.seeds=127.0.0.1:${(seed.address() as AddressInfo).port}`,
  );
  await start(SECRET);
  moveClock(91 * DAY_MS);
  const started = start();
  await nextTimer();
  moveClock(-91 * DAY_MS);
  await fire();
  equal(delays.at(-1), 0);
  equal(((await started) as CertificateKeeper).hasExpired, false);
});

test('a node without the secret says what to do if its certificate is not valid yet', async (t) => {
  await using seed = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const { fire, moveClock, start, warnings } = setUp(
    t,
    `millrace.seeds=127.0.0.1:${(seed.address() as AddressInfo).port}`,
  );
  await start(SECRET);
  await start();
  moveClock(-2 * DAY_MS);
  await fire();
  match(warnings.join(), /not valid yet.* has the secret and follows a leader.* once with millrace.cluster.secret/);
});

test('a node without the secret keeps its valid certificate if the clock of the issuer is wrong', async (t) => {
  let offered = '';
  await using seed = createTlsServer((socket) => {
    socket.on('error', () => {});
    socket.on('data', (frame: Buffer) => {
      const apiKey = frame.readInt16BE(4);
      const writer = new ByteWriter(kernels.encodeText);
      const at = beginFrame(writer);
      writeResponseHeader(writer, apiKey, 0, frame.readInt32BE(8));
      const issued = { ...NO_CERTIFICATE, certificate: offered, trusted: own.trusted };
      if (apiKey === ApiKey.ApiVersions) codecOf(apiVersionsResponse).encode(writer, 0, { errorCode: 0, apiKeys: [] });
      else codecOf(issueCertificateResponse).encode(writer, 0, issued);
      endFrame(writer, at);
      socket.write(writer.written());
    });
  }).listen(0, '127.0.0.1');
  await once(seed, 'listening');
  const { files, fire, moveClock, start } = setUp(
    t,
    `millrace.seeds=127.0.0.1:${(seed.address() as AddressInfo).port}`,
  );
  const issueAt = async (skewMs: number) => {
    moveClock(skewMs);
    await start(SECRET);
    moveClock(-skewMs);
    return files.read()!;
  };
  const wrong = [await issueAt(3 * DAY_MS), await issueAt(-100 * DAY_MS), await issueAt(HOUR_MS - CERTIFICATE_MS)];
  // A controller that is days behind takes the present certificate for one that is not valid yet.
  const behind = await issueAt(-3 * DAY_MS);
  const own = await issueAt(0);
  seed.setSecureContext({ key: own.key, cert: own.certificate });
  await start();
  for (const { certificate } of wrong) {
    offered = certificate;
    await fire();
    equal(files.read()?.certificate, own.certificate);
  }
  offered = behind.certificate;
  await fire();
  ok(readFileSync(files.nodePath, 'utf8').endsWith(offered));
});

test('a node that has run does not use its token again after it has lost its membership file', async (t) => {
  const meta = 'version=1\ncluster.id=4L6g3nShT-eMCtK--X86sw\nnode.id=1\ndirectory.id=bdZd3u_BTRuI7DXw33ZEeA\n';
  const lines = 'millrace.seeds=127.0.0.1:9093\nmillrace.join.token=abcdef.0123456789abcdef';
  const { directory, facts } = setUp(t, lines);
  notEqual(facts().token, null);
  writeFileSync(`${directory}/meta.properties`, meta);
  notEqual(facts().token, null, 'a controller that was formatted by hand has yet to join');
  equal(facts(`metadata.log.dir=${scratchDirectory(t)}`).token, null);
  mkdirSync(`${directory}/__cluster_metadata-0`);
  writeFileSync(`${directory}/__cluster_metadata-0/00000000000000000000.log`, '');
  equal(facts().token, null);
});

test('a member does not turn the option on while a seed answers in plain text', async (t) => {
  await using seed = await FakeServer.serving(() => false);
  const { directory, files, start } = setUp(t, `millrace.seeds=${seed.address}\n${SECRET}`);
  const meta = 'version=1\ncluster.id=4L6g3nShT-eMCtK--X86sw\nnode.id=1\ndirectory.id=bdZd3u_BTRuI7DXw33ZEeA\n';
  writeFileSync(`${directory}/meta.properties`, meta);
  match((await start()) as string, /still runs without millrace.secure .* stop all nodes/);
  equal(files.exist, false);
});

test('a node without the secret warns if it has moved to a host that its certificate lacks', async (t) => {
  const { start, warnings } = setUp(t, 'millrace.seeds=127.0.0.1:9093');
  await start(SECRET);
  await start();
  equal(warnings.length, 0);
  await start('millrace.seeds=127.0.0.2:9093');
  match(warnings.join(), /lacks new hosts.* once with millrace.cluster.secret/);
});

test('a node without the secret warns if it starts with the certificate of another node', async (t) => {
  const [other, node] = [
    setUp(t, `millrace.seeds=127.0.0.1:9093\n${SECRET}`),
    setUp(t, 'millrace.seeds=127.0.0.1:9093'),
  ];
  await other.start();
  node.files.write(other.files.read()!);
  ok((await node.start()) instanceof CertificateKeeper);
  match(node.warnings.join(), /belongs to another node.* once with millrace.cluster.secret/);
});
