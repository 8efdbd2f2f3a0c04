import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { ignoredVariables, readEnvironment } from '../../src/config/environment.ts';

/** Returns what Kubernetes sets in every pod for a Service with one port. */
const linksOf = (service: string) => ({
  [`${service}_SERVICE_HOST`]: '10.0.0.1',
  [`${service}_SERVICE_PORT`]: '9092',
  [`${service}_SERVICE_PORT_TCP_CLIENT`]: '9092',
  [`${service}_PORT`]: 'tcp://10.0.0.1:9092',
  [`${service}_PORT_9092_TCP`]: 'tcp://10.0.0.1:9092',
  [`${service}_PORT_9092_TCP_PROTO`]: 'tcp',
  [`${service}_PORT_9092_TCP_PORT`]: '9092',
  [`${service}_PORT_9092_TCP_ADDR`]: '10.0.0.1',
});

test('the variables that Kubernetes sets for a Service are no configs', () => {
  const services = ['KAFKA', 'MILLRACE', 'MILLRACE_HTTP', 'KAFKA_JMX', 'KAFKA_SERVICE_PORT_SERVICE'];
  const links = Object.fromEntries(services.flatMap((service) => Object.entries(linksOf(service))));
  const variables = { ...links, MILLRACE_HTTP_LISTENER: ':1', KAFKA_OTHER_PORT: '1' };
  deepEqual(
    readEnvironment(variables).map(({ name }) => name),
    ['other.port', 'millrace.http.listener'],
  );
  deepEqual(ignoredVariables(variables, []), []);
});

test('an empty variable for a store or its password names no file', () => {
  const empty = { KAFKA_SSL_TRUSTSTORE_FILENAME: '', KAFKA_SSL_KEY_CREDENTIALS: '', KAFKA_SSL_KEY_PASSWORD: '' };
  deepEqual(
    readEnvironment(empty).map(({ name }) => name),
    ['ssl.key.password'],
  );
});
