import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { SessionState } from '../../../src/admin/shapes/session.ts';
import type { MetadataImage } from '../../../src/metadata/metadata_image.ts';
import { createAuthority, issueCertificate } from '../../../src/platform/tls/certificates.ts';
import type { RegisterBrokerRecord } from '../../../src/protocol/schema/metadata/register_broker_record.ts';
import { SECURITY_PROTOCOLS } from '../../../src/protocol/security_protocols.ts';
import { fileWith } from '../../platform/tls/fixtures.ts';
import { get } from '../http_client.ts';
import { imageWithBroker } from '../small_server.ts';
import { smallApi } from './small_api.ts';

const FILE = `node.id=7
listeners=INNER://127.0.0.1:0
listener.security.protocol.map=INNER:SASL_PLAINTEXT
inter.broker.listener.name=INNER
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="bob" password="x" user_bob="x";
`;

/** @param listeners the protocol of each listener, whose host is its name */
function imageWith(listeners: Readonly<Record<string, (typeof SECURITY_PROTOCOLS)[number]>>): MetadataImage {
  const image = imageWithBroker();
  const endPoints = Object.entries(listeners).map(([name, protocol]) => {
    return { name, host: name, port: 1, securityProtocol: SECURITY_PROTOCOLS.indexOf(protocol) };
  });
  image.cluster.registerBroker({ brokerId: 7, endPoints } as unknown as RegisterBrokerRecord);
  return image;
}

test('the commands of a user with a password name a listener that takes it', async (t) => {
  const cases = [
    [{ INNER: 'SASL_SSL', OUTER: 'SSL' }, 'INNER:1'],
    [{ INNER: 'SASL_SSL', OPEN: 'PLAINTEXT', OUTER: 'SASL_SSL' }, 'OUTER:1'],
    [{ INNER: 'SSL', OUTER: 'SSL' }, 'OUTER:1'],
  ] as const;
  for (const [listeners, wanted] of cases) {
    const { ask } = await smallApi(t, FILE, { image: imageWith(listeners) });
    const { body } = await ask('POST /session', {}, { user: 'bob', password: 'x' });
    equal((JSON.parse(body) as SessionState).bootstrap, wanted);
  }
});

test('the commands of a user with a certificate do not prefer a listener with SASL', async (t) => {
  const authority = await createAuthority({ subject: 'CN=authority', validDays: 90 });
  const issued = await issueCertificate(authority, { subject: 'CN=alice', hosts: ['127.0.0.1'], validDays: 90 });
  const pem = Object.values(issued).join('\n');
  const tls = `millrace.http.tls.enable=true
listener.name.http.ssl.client.auth=requested
listener.name.http.ssl.principal.mapping.rules=DEFAULT
listener.name.http.ssl.keystore.location=${fileWith(t, pem)}
listener.name.http.ssl.truststore.location=${fileWith(t, authority.certificate)}`;
  const { url } = await smallApi(t, FILE + tls, {
    image: imageWith({ INNER: 'SASL_SSL', SASL: 'SASL_SSL', OUTER: 'SSL' }),
  });
  const { body } = await get(`${url}/api/v1/session`, { ca: authority.certificate, key: pem, cert: pem });
  equal((JSON.parse(body) as SessionState).bootstrap, 'OUTER:1');
});
