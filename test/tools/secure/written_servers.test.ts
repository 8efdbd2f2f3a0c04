import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startOptionsOf } from '../../../src/tools/common/start_arguments.ts';
import { loadConfig } from '../../../src/tools/common/start_options.ts';
import { writtenServersOf } from '../../../src/tools/secure/written_servers.ts';
import { fileWith } from '../../platform/tls/fixtures.ts';

const SURROUNDINGS = { environment: {}, machine: { hostName: 'here', cores: 2, memoryBytes: 2 ** 32 } };

test('only listeners for clients that a file names tell the address of a node', (t) => {
  for (const [text, servers] of [
    ['listeners=CONTROLLER://:7001,SASL_SSL://:7000', '127.0.0.1:7000'],
    ['listeners=A://[::1]:7000,B://kafka:7002,C://:7001\ncontroller.listener.names=c', '[::1]:7000,kafka:7002'],
    ['listeners=CONTROLLER://:7001,SASL_SSL://:0', null],
    ['millrace.secure=true\nmillrace.seeds=127.0.0.1:7001', null],
    ['', null],
  ] as const) {
    const resolved = loadConfig(startOptionsOf({ config: fileWith(t, text) }), SURROUNDINGS);
    ok(typeof resolved !== 'string');
    equal(writtenServersOf(resolved.values), servers, text);
  }
});
