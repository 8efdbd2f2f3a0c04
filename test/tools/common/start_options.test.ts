import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { retentionNotePath } from '../../../src/config/former_retention.ts';
import type { ResolvedConfig } from '../../../src/config/resolve.ts';
import { NODE_FILE } from '../../../src/config/secure_config.ts';
import { loadConfig, loadConfigOfFiles } from '../../../src/tools/common/start_options.ts';
import { showConfig } from '../../../src/tools/config/config_command.ts';
import { NO_SOURCES } from '../../config/sources.ts';

test('the first error of a secure node that lacks its option names that option, not a key store', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-options-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'server.properties');
  const listeners = 'listeners=SASL_SSL://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093';
  writeFileSync(file, `${listeners}\ncontroller.listener.names=CONTROLLER\nlog.dirs=${directory}\n`);
  const firstErrors = (environment = {}): string[] =>
    [loadConfig, loadConfigOfFiles].map((load) => {
      const options = { file, port: null, host: null, entries: [] };
      const resolved = load(options, { environment, machine: NO_SOURCES.machine });
      return typeof resolved === 'string' ? resolved : resolved.errors[0]!;
    });

  for (const error of firstErrors()) assert.match(error, /^ssl.keystore.location/);
  writeFileSync(join(directory, NODE_FILE), 'a certificate');
  for (const error of firstErrors()) assert.match(error, /has run with millrace.secure.*MILLRACE_SEEDS/);
  for (const error of firstErrors({ MILLRACE_SECURE: 'true' })) assert.match(error, /needs millrace.seeds/);
});

test('a damaged note of the retention stops a start, but a command that deletes nothing only warns', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'millrace-options-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'meta.properties'), '');
  writeFileSync(retentionNotePath(directory), 'log.retention.ms=1');
  const options = { file: null, port: null, host: null, entries: [] };
  const surroundings = { environment: { KAFKA_LOG_DIRS: directory }, machine: NO_SOURCES.machine };
  assert.match((loadConfig(options, surroundings) as ResolvedConfig).errors.join(), /is damaged/);
  let complaints = '';
  const output = { say() {}, complain: (text: string) => void (complaints += text) };
  assert.equal(showConfig(options, { origin: false, all: false }, surroundings, output as never), 0);
  assert.match(complaints, /warning: .*is damaged/);
});
