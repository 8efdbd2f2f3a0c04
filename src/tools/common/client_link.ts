import { PLAIN_LINK, type Link } from '../../client/link.ts';
import { jaasFileOf } from '../../config/jaas.ts';
import { problemsOfLogin } from '../../config/mechanism_checks.ts';
import { Findings } from '../../config/problems.ts';
import { readClientLogin } from '../../config/sasl_config.ts';
import { readSecretProviders } from '../../config/secret_providers.ts';
import { substituteSecrets } from '../../config/secrets.ts';
import { readTlsSettings, TlsProblem } from '../../config/tls_config.ts';
import type { ConfigEntry } from '../../config/origin.ts';
import { InvalidValue } from '../../config/value.ts';
import { createDigests } from '../../platform/digests.ts';
import { createEntropy } from '../../platform/entropy.ts';
import { kerberos } from '../../platform/kerberos/kerberos.ts';
import { createOAuth } from '../../platform/oauth/oauth.ts';
import type { TlsSettings } from '../../port/tls.ts';
import { loginOf } from '../../security/links.ts';
import { checkMechanism } from '../../security/sasl/mechanisms.ts';
import { commandPorts } from './command_ports.ts';
import { readText } from './text_file.ts';

/**
 * Reads `ssl.*` and `sasl.*` from a file of Kafka's client properties, as far as `protocol` needs them. Returns an error
 * message if they cannot be used. It shows no secret.
 */
export function readLink(protocol: string, path: string, entries: readonly ConfigEntry[]): Link | string {
  if (protocol === 'PLAINTEXT') return PLAIN_LINK;
  const properties = securityProperties(entries);
  if (typeof properties === 'string') return properties;
  const tls = protocol.endsWith('SSL') ? readTls(path, properties) : null;
  if (typeof tls === 'string') return tls;
  if (!protocol.startsWith('SASL_')) return { ...PLAIN_LINK, tls };
  const login = readClientLogin(properties, jaasFileOf(process.env['KAFKA_OPTS'], { readText }));
  if (login instanceof InvalidValue) return `${path}: ${login.requirement}`;
  const tools = {
    ...commandPorts(),
    digests: createDigests(),
    entropy: createEntropy(),
    oauth: createOAuth(),
    kerberos,
  };
  const problem = problemsOfLogin(login)[0] ?? checkMechanism(login, 'client', tools);
  return problem === null ? { tls, login: loginOf(login, tools) } : `${path}: ${problem}`;
}

/** Returns the `ssl.*` and `sasl.*` properties, with their references to secrets replaced, or an error message. */
function securityProperties(entries: readonly ConfigEntry[]): ReadonlyMap<string, string> | string {
  const findings = new Findings();
  const providers = readSecretProviders(entries, findings);
  if (findings.errors.length > 0) return findings.errors[0]!;
  const source = { variable: (name: string) => process.env[name], readText };
  // As in Java, the last value of a repeated key is used.
  const properties = new Map<string, string>();
  for (const { name, text, origin } of entries.filter((entry) => /^(?:ssl|sasl)\./.test(entry.name))) {
    const value = substituteSecrets(text, providers, source);
    if (value instanceof InvalidValue) return `${name} (${origin.place}) ${value.requirement}`;
    properties.set(name, value);
  }
  return properties;
}

function readTls(path: string, properties: ReadonlyMap<string, string>): TlsSettings | string {
  const tls = readTlsSettings((key) => properties.get(key), 'client');
  if (tls instanceof TlsProblem) return `${path}: ${tls.key} ${tls.requirement}`;
  const problem = commandPorts().network.checkTls(tls);
  return problem === null ? tls : `${path}: the ssl.* settings cannot be used: ${problem}`;
}
