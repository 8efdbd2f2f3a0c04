import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveFile } from './sources.ts';

/** Returns the warning about a second listener with this protocol and host, or '' if there is none. */
function warningOf(protocol: string, host: string, more = ''): string {
  const { warnings } = resolveFile(`
    listeners=PLAINTEXT://localhost:1,OUTSIDE://${host}:2,CONTROLLER://localhost:3
    controller.listener.names=CONTROLLER
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:${protocol}
    ssl.keystore.location=/keys.p12
    sasl.enabled.mechanisms=SCRAM-SHA-512
    ${more}`);
  return warnings.filter((warning) => warning.includes('without authentication')).join('\n');
}

test('a listener that other machines can use without authentication is warned of, with what to set', () => {
  assert.match(warningOf('PLAINTEXT', ''), /opens OUTSIDE to .* all topics\. .* set OUTSIDE:SASL_SSL in listener\./);
  const authorizer = 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer';
  assert.match(warningOf('PLAINTEXT', '10.0.0.1', authorizer), /rights of User:ANONYMOUS/);
  assert.deepEqual([warningOf('PLAINTEXT', '127.0.0.1'), warningOf('SASL_PLAINTEXT', '')], ['', '']);
});

test('TLS authenticates only if it requires certificates', () => {
  const required = 'ssl.client.auth=required';
  assert.equal(warningOf('SSL', '', required), '');
  assert.match(warningOf('SSL', ''), /opens OUTSIDE/);
  assert.match(warningOf('SSL', '', `${required}\nlistener.name.outside.ssl.client.auth=requested`), /opens OUTSIDE/);
});

test('a node with seeds is told of the option that secures everything', () => {
  const { warnings } = resolveFile('millrace.seeds=a:9093,b:9093\nmillrace.cluster.secret=s', { host: '0.0.0.0' });
  assert.match(warnings.join(), /Outside a trusted network, start all nodes with --secure, or set /);
  assert.doesNotMatch(warningOf('PLAINTEXT', ''), /--secure/);
});
