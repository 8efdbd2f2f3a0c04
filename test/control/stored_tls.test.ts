import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withStoredTls } from '../../src/control/stored_tls.ts';
import { metadataRecord } from '../../src/metadata/metadata_record.ts';
import type { StoreFile, TlsSettings } from '../../src/port/tls.ts';
import { configRecord } from '../../src/protocol/schema/metadata/config_record.ts';
import { resolveNode } from '../config/sources.ts';
import { LogMachine } from '../log/log_machine.ts';
import { lead } from '../metadata/quorum_log_fixture.ts';

const FILE = `
node.id=1
listeners=PLAINTEXT://127.0.0.1:1,C://127.0.0.1:2
controller.listener.names=C
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:SSL
ssl.keystore.location=/k/old
ssl.truststore.location=/t/old
`;
const pathsOf = ({ keys, trust }: TlsSettings): string => `${(keys as StoreFile).path} ${(trust as StoreFile).path}`;

/** Returns the stores of the listener and the link for controllers, or why the start fails. */
function startWith(keystore: string, truststore: string, lines = '', resourceName = '1'): string {
  const files = lead(new LogMachine(1));
  const records = Object.entries({ keystore, truststore }).map(([store, value]) =>
    metadataRecord(configRecord, 0, {
      resourceType: 4,
      resourceName,
      name: `listener.name.c.ssl.${store}.location`,
      value,
    }),
  );
  assert.equal(files.append(records, 1, 1_000), null);
  const network = { checkTls: (tls: TlsSettings) => (pathsOf(tls).includes('lost') ? 'ENOENT' : null) };
  const config = withStoredTls({ network, log: { info: () => {} } }, resolveNode(FILE + lines), files);
  if (typeof config === 'string') return config;
  assert.equal(pathsOf(config.links.toControllers.tls!), pathsOf(config.listeners[1]!.tls!));
  return pathsOf(config.listeners[1]!.tls!);
}

test('a node without a leader uses the stores that its log names for it', () => {
  assert.equal(startWith('/k/new', '/t/new'), '/k/new /t/new');
  assert.equal(startWith('/k/new', '/t/new', '', '2'), '/k/old /t/old');
});

test('the trust store of the start file returns only if the administrator says so', () => {
  assert.equal(startWith('/k/lost', '/t/new'), '/k/old /t/new');
  assert.match(startWith('/k/new', '/t/lost'), /ENOENT.*millrace\.ssl\.dynamic\.enable=false/);
  assert.equal(startWith('/k/new', '/t/lost', 'millrace.ssl.dynamic.enable=false'), '/k/old /t/old');
});
