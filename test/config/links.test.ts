import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { resolveFile } from './sources.ts';

const CONTROLLER = `
  process.roles=controller
  node.id=1
  listeners=CONTROLLER://127.0.0.1:9093
  controller.listener.names=CONTROLLER
  controller.quorum.voters=1@127.0.0.1:9093
  listener.security.protocol.map=CONTROLLER:PLAINTEXT,BROKERS:SASL_PLAINTEXT
  sasl.mechanism.inter.broker.protocol=PLAIN
`;

test('a controller whose settings for brokers are faulty starts, and says what is wrong with them', () => {
  deepEqual(resolveFile(CONTROLLER).warnings, []);
  const named = `${CONTROLLER}inter.broker.listener.name=BROKERS\n`;
  const module = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="p"';
  const { node, warnings } = resolveFile(`${named}sasl.jaas.config=${module}`);
  equal(node!.links.toBrokers.login, null);
  match(warnings.join(), /uses the settings of CONTROLLER .* BROKERS are faulty: sasl\.jaas\.config .* semicolon/);
  const repaired = resolveFile(`${named}sasl.jaas.config=${module};`);
  deepEqual([repaired.node!.links.toBrokers.login?.name, repaired.warnings], ['PLAIN', []]);
});

test('a controller connects to brokers with security.inter.broker.protocol, even if its map lacks that listener', () => {
  const { node } = resolveFile(`${CONTROLLER}security.inter.broker.protocol=SSL`);
  equal(node!.links.toBrokers.tls?.listener, 'SSL');
});
