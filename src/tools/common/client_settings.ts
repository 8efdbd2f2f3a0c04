import { AdminError } from '../../admin/admin_error.ts';
import { PLAIN_LINK, type Link } from '../../client/link.ts';
import { SECURITY_PROTOCOLS } from '../../protocol/security_protocols.ts';
import type { ClientOptions } from './client_arguments.ts';
import { readLink, SHORT_KEYS } from './client_link.ts';
import { clientPropertiesOf, COMMIT_KEYS, type ClientProperties, type Warn } from './client_properties.ts';
import { parseAddress, type Address } from '../../config/address.ts';
import type { ConfigEntry } from '../../config/origin.ts';
import { slipsOf } from '../../config/slips.ts';

/** How a command connects to a cluster. */
export interface ClientSettings {
  /** Brokers or controllers, at least one. */
  readonly servers: readonly Address[];
  /** `security.protocol`, with the settings of TLS and SASL. */
  readonly link: Link;
  readonly clientId: string;
  /** Time in which a server must accept a connection, and also answer a request. */
  readonly requestTimeoutMs: number;
  /** `millrace.cluster.secret`, if the file has it. */
  readonly clusterSecret?: string;
  readonly profile?: string;
  /** The property that turns commits off, if one does. */
  readonly commitsOffBy?: ConfigEntry;
}

export const DEFAULT_SERVER = '127.0.0.1:9092';
/** Much shorter than the 30 s of Kafka's clients, because a person is waiting. */
const REQUEST_TIMEOUT_MS = 5000;
const REQUEST_TIMEOUT_MS_MAX = 2_147_483_647;
/** The spellings of Java and librdkafka. */
const TRUE = /^(?:true|t|1)$/i;

/** Reads the options of a command, and the files that they name. Returns the errors if there are any. */
export function clientSettingsOf(options: ClientOptions, warn: Warn = () => {}): ClientSettings | readonly string[] {
  try {
    return readClientSettings(options, clientPropertiesOf(options, warn));
  } catch (error) {
    if (error instanceof AdminError) return [error.message];
    throw error;
  }
}

/**
 * Combines the option `--bootstrap-server` with Kafka's client properties. Properties that do not matter for a
 * short command are ignored. Returns the errors if there are any.
 */
export function readClientSettings(
  { servers, serversOption = '--bootstrap-server' }: Pick<ClientOptions, 'servers' | 'serversOption'>,
  { entries, sources, profile }: ClientProperties,
): ClientSettings | readonly string[] {
  const errors: string[] = [];
  // As in Java, the last value of a repeated key is used.
  const find = (name: string): ConfigEntry | undefined => entries.findLast((entry) => entry.name === name);

  const timeout = find('request.timeout.ms');
  const requestTimeoutMs = timeout === undefined ? REQUEST_TIMEOUT_MS : Number(timeout.text);
  const protocol = find('security.protocol');
  const protocolName = SECURITY_PROTOCOLS.find((name) => name === (protocol?.text.trim().toUpperCase() ?? 'PLAINTEXT'));
  if (protocolName === undefined) errors.push(refusal(protocol!, `must be one of ${SECURITY_PROTOCOLS.join(', ')}`));
  const link = protocolName === undefined ? PLAIN_LINK : readLink(protocolName, sources, entries, requestTimeoutMs);
  if (typeof link === 'string') errors.push(link);

  // Without a protocol, the command would go on in plain text and without the login that was asked for.
  const short = entries.find(({ name }) => SHORT_KEYS.includes(name));
  if (protocol === undefined && short !== undefined) {
    errors.push(`${short.name} (${short.origin.place}) needs security.protocol, such as SASL_SSL`);
  }

  if (!Number.isInteger(requestTimeoutMs) || requestTimeoutMs < 1 || requestTimeoutMs > REQUEST_TIMEOUT_MS_MAX) {
    errors.push(refusal(timeout!, `must be a whole number, at least 1 and at most ${REQUEST_TIMEOUT_MS_MAX}`));
  }

  const lists = [find('bootstrap.servers'), find('bootstrap.controllers')].filter((entry) => entry !== undefined);
  const inFile = lists.find(({ text }) => text.trim() !== '') ?? lists[0];
  if (profile !== null && (servers ?? inFile) === undefined) errors.push(`profile ${profile} lacks bootstrap.servers`);
  const written = servers ?? inFile?.text ?? DEFAULT_SERVER;
  const addresses = parseServers(written);
  if (typeof addresses === 'string') {
    const isInFile = servers === null && inFile !== undefined;
    errors.push(isInFile ? refusal(inFile, addresses) : `${serversOption} ${written} ${addresses}`);
  }

  if (errors.length > 0 || typeof addresses === 'string' || typeof link === 'string') return errors;
  const clientId = find('client.id')?.text.trim() ?? 'millrace';
  const secret = find('millrace.cluster.secret');
  const commitsOffBy = COMMIT_KEYS.map(find).find((entry) => entry !== undefined && !TRUE.test(entry.text.trim()));
  return {
    servers: addresses,
    link,
    clientId,
    requestTimeoutMs,
    ...(secret && { clusterSecret: secret.text }),
    ...(profile !== null && { profile }),
    ...(commitsOffBy && { commitsOffBy }),
  };
}

function refusal(entry: ConfigEntry, requirement: string): string {
  // Such a value is not shown, because the setting that has slipped into it may be a password.
  if (entry.text.includes('=')) {
    return `${entry.name} (${entry.origin.place}) has another = in its value; give each setting its own line`;
  }
  // In the file of a client, only `ssl.*` and `sasl.*` can refer to variables.
  const slips = slipsOf(entry, { isRefused: true, hasReferences: false });
  return [`${entry.name} = ${entry.text} (${entry.origin.place}) ${requirement}`, ...slips].join('; ');
}

/** Returns the addresses, or the end of a sentence that says what is wrong. */
function parseServers(text: string): readonly Address[] | string {
  const addresses: Address[] = [];
  const elements = text.split(',').map((element) => element.trim());
  for (const element of elements.filter((one) => one !== '')) {
    // Kafka's clients accept a protocol in front of the address, and ignore it.
    const address = parseAddress(element.replace(/^[\w.-]+:\/\//, ''));
    if (address === null || address.port === 0) {
      return `must be a list of host:port (IPv6 in brackets), but contains '${element}'`;
    }
    addresses.push(address);
  }
  return addresses.length > 0 ? addresses : 'must contain at least one host:port';
}

/** Returns the settings of a client that has neither TLS nor a login. */
export function plainSettings(servers: ClientSettings['servers'], requestTimeoutMs: number): ClientSettings {
  return { servers, link: PLAIN_LINK, clientId: 'millrace', requestTimeoutMs };
}
