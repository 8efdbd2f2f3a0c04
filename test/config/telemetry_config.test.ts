import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { TELEMETRY_KEYS } from '../../src/config/keys/telemetry.ts';
import { resolveFile, resolveNode } from './sources.ts';

const errorsOf = (lines: string): string => resolveFile(lines).errors.join('\n');
const ENDPOINT = 'millrace.otlp.endpoint=http://127.0.0.1:1';

test('nothing is exported without an endpoint, and none of its settings can change at run time', () => {
  equal(resolveNode('').telemetry.otlp, null);
  const modes = TELEMETRY_KEYS.filter(([name]) => name.startsWith('millrace.otlp.')).map((row) => row[5]);
  deepEqual([...new Set(modes)], ['read-only']);
});

test('an endpoint is the base of an HTTP URL', () => {
  equal(resolveNode('millrace.otlp.endpoint=https://[::1]:1/a/').telemetry.otlp!.endpoint, 'https://[::1]:1/a');
  for (const bad of ['localhost:4318', 'file:///a', 'http://', 'http://localhost:65536', 'http://a b']) {
    match(errorsOf(`millrace.otlp.endpoint=${bad}`), /must be a URL such as/, bad);
  }
  match(errorsOf(`${ENDPOINT}/v1/traces`), /must end before \/v1/);
});

test('an endpoint and pushes need the HTTP thread', () => {
  const always = 'millrace.telemetry.offer=always';
  deepEqual(resolveFile(always).warnings, []);
  match(resolveFile(`${always}\nmillrace.http.listener=`).warnings.join(), /has no effect/);
  match(errorsOf(`${ENDPOINT}\nmillrace.http.listener=`), /must not be empty with millrace\.otlp\.endpoint/);
});

test('errors show no secret of an endpoint or of a header', () => {
  const headers = ['hush', 'a=hush%0d%0a', 'a b=hush'].map((text) => `${ENDPOINT}\nmillrace.otlp.headers=${text}`);
  for (const lines of ['millrace.otlp.endpoint=http://a:hush@localhost', `${ENDPOINT}?key=hush`, ...headers]) {
    match(errorsOf(lines), /^millrace\.otlp\./);
    doesNotMatch(errorsOf(lines), /hush/);
  }
});

test('telemetry.max.bytes counts only up to 8 MiB, with a warning', () => {
  const { node, warnings } = resolveFile('telemetry.max.bytes=100000000');
  equal(node!.telemetry.pushBytesMax, 8_388_608);
  match(warnings.join(), /telemetry\.max\.bytes .* counts as 8388608/);
});
