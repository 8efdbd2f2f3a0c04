import { MECHANISM_CLASSES } from '../../config/sasl_classes.ts';
import { securityProtocolWith } from '../../protocol/security_protocols.ts';
import type { ClientSettings, PasswordMechanism } from './security_options.ts';

export const MECHANISMS: readonly PasswordMechanism[] = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'];

interface PasswordLogin {
  readonly mechanism: PasswordMechanism;
  readonly username: string;
  readonly password: string;
}

/** Writes the same settings in the form of each client. */
export function clientSettingsOf(
  brokers: readonly string[],
  ca: string | null,
  login: PasswordLogin | null,
): ClientSettings {
  const common = {
    'bootstrap.servers': brokers.join(','),
    'security.protocol': securityProtocolWith(ca !== null, login !== null),
    ...(login && { 'sasl.mechanism': login.mechanism }),
  };
  return {
    kafkajs: {
      brokers: [...brokers],
      ...(ca !== null && { ssl: { ca } }),
      ...(login && { sasl: { ...login, mechanism: login.mechanism.toLowerCase() as Lowercase<PasswordMechanism> } }),
    },
    platformatic: {
      bootstrapBrokers: [...brokers],
      ...(ca !== null && { tls: { ca } }),
      ...(login && { sasl: { ...login } }),
    },
    librdkafka: {
      ...common,
      ...(ca !== null && { 'ssl.ca.pem': ca }),
      ...(login && { 'sasl.username': login.username, 'sasl.password': login.password }),
    },
    java: {
      ...common,
      ...(ca !== null && { 'ssl.truststore.type': 'PEM', 'ssl.truststore.certificates': ca }),
      ...(login && {
        'sasl.jaas.config': loginModule(login.mechanism, [
          ['username', login.username],
          ['password', login.password],
        ]),
      }),
    },
  };
}

/** Returns a value of `sasl.jaas.config`. */
export function loginModule(mechanism: PasswordMechanism, options: readonly (readonly [string, string])[]): string {
  const written = options.map(([name, value]) => `${/^\w+$/.test(name) ? name : quoted(name)}=${quoted(value)}`);
  return `${MECHANISM_CLASSES.get(mechanism)!.loginModules[0]!} required ${written.join(' ')};`;
}

/** Escapes `$` too, which could begin a reference to a variable. */
function quoted(text: string): string {
  return `"${text.replace(/["\\$\r\n]/g, (sign) => `\\${sign.charCodeAt(0).toString(8).padStart(3, '0')}`)}"`;
}
