import { hostKind, isLoopback, isWellFormedHost, type Address } from './address.ts';
import type { ListKey } from './keys.ts';
import { readLinks, withoutUnusedLogins } from './links.ts';
import { advisedMapping, type MappedNode } from './mapping_advice.ts';
import {
  SECURITY_PROTOCOLS,
  type LinksConfig,
  type ListenerConfig,
  type NodeRole,
  type SecurityProtocol,
} from './node_config.ts';
import type { NodeSasl } from './node_sasl.ts';
import { warnOfOpenListeners } from './open_listeners.ts';
import { invalidPair, parsePairs } from './pairs.ts';
import type { Findings } from './problems.ts';
import { readListenerTls } from './tls_config.ts';
import { InvalidValue } from './value.ts';
import type { ConfigValues } from './values.ts';

/** One element of `listeners` or `advertised.listeners`. */
export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface ListenerSet {
  readonly listeners: readonly ListenerConfig[];
  readonly interBrokerListener: string;
  readonly links: LinksConfig;
}

/** Value of a connection limit that is not set. */
const UNBOUNDED = 2_147_483_647;

/**
 * Combines `listeners`, `advertised.listeners`, `listener.security.protocol.map`, `inter.broker.listener.name`,
 * `security.inter.broker.protocol` and `controller.listener.names`. The checks are those of Apache Kafka's
 * `KafkaConfig` and `SocketServerConfigs` (KIP-103, KIP-291, KIP-631, KIP-797). Returns null if `findings` has errors.
 *
 * @param hostName host that is advertised for listeners on every address
 * @param voterAddress address of this node in `controller.quorum.voters`; null if it is not there
 */
export function resolveListeners(
  values: ConfigValues,
  roles: readonly NodeRole[],
  hostName: string,
  voterAddress: Address | null,
  sasl: NodeSasl,
  findings: Findings,
): ListenerSet | null {
  const errorsBefore = findings.errors.length;
  const bound = readEndpoints(values, 'listeners', findings);
  const advertised =
    values.listOrNull('advertised.listeners') === null ? null : readEndpoints(values, 'advertised.listeners', findings);
  const protocols = readProtocolMap(values, bound, findings);
  if (findings.errors.length > errorsBefore) return null;

  checkPorts(values, bound, findings);
  const controllers = checkControllerNames(values, bound, roles, findings);
  const addressOf = (endpoint: Endpoint): Address | null => {
    const chosen = advertised?.find(({ name }) => name === endpoint.name);
    if (chosen !== undefined) return { host: chosen.host === '' ? hostName : chosen.host, port: chosen.port };
    if (!controllers.includes(endpoint.name)) {
      return advertised === null
        ? { host: endpoint.host === '' ? hostName : endpoint.host, port: endpoint.port }
        : null;
    }
    // A controller listener need not be advertised. Like Kafka, replace the address that stands for every address.
    if (endpoint.host !== '' && endpoint.host !== '0.0.0.0') return { host: endpoint.host, port: endpoint.port };
    const isVoters = voterAddress !== null && endpoint.name === controllers[0];
    return isVoters ? voterAddress : { host: hostName, port: endpoint.port };
  };
  const own = bound.map(({ name }) => name);
  const node = { values, own, protocols, sasl, interBrokerListener: interBrokerName(values) };
  const listeners = inOrderOfControllers(bound, controllers).map((endpoint) => ({
    name: endpoint.name,
    securityProtocol: protocolOf(node, endpoint.name, findings),
    tls: readListenerTls(values, endpoint.name, protocols.get(endpoint.name) ?? 'PLAINTEXT', 'server', findings),
    sasl: sasl.ofListener(endpoint.name, protocols.get(endpoint.name) ?? 'PLAINTEXT', endpoint.host),
    host: endpoint.host,
    port: endpoint.port,
    advertised: addressOf(endpoint),
    isController: controllers.includes(endpoint.name),
    connectionsMax: values.listenerNumber(endpoint.name, 'max.connections') ?? UNBOUNDED,
    connectionCreationRateMax: values.listenerNumber(endpoint.name, 'max.connection.creation.rate') ?? UNBOUNDED,
  }));
  checkAdvertised(values, listeners, advertised, controllers, findings);
  warnOfOpenListeners(values, listeners, findings);
  // A broker connects to these listeners of other nodes.
  for (const name of roles.includes('controller') ? [] : controllers) {
    if (!own.includes(name)) protocolOf(node, name, findings);
  }
  const interBrokerListener = findInterBrokerListener(values, listeners, protocols, roles, findings);
  // The map of a node that is only a controller can lack the listener that `security.inter.broker.protocol` names.
  const ofLinks = new Map([...SECURITY_PROTOCOLS.map((protocol) => [protocol, protocol] as const), ...protocols]);
  const known = { listeners, protocols: ofLinks, controllerListener: controllers[0] ?? '', interBrokerListener };
  const links = readLinks(values, roles, known, sasl, findings);
  if (findings.errors.length > errorsBefore) return null;
  return { listeners: listeners.map((listener) => withoutUnusedLogins(listener, links)), interBrokerListener, links };
}

/**
 * Gives the controller listeners the order of `controller.listener.names`. So the first of them is always the one to which
 * this node connects at other controllers.
 */
function inOrderOfControllers(bound: readonly Endpoint[], controllers: readonly string[]): Endpoint[] {
  const sorted = [...new Set(controllers)].flatMap((wanted) => bound.filter(({ name }) => name === wanted));
  return bound.map((endpoint) => (controllers.includes(endpoint.name) ? sorted.shift()! : endpoint));
}

/** Parses `NAME://host:port`, `NAME://[ipv6]:port` or `NAME://:port`. Returns null for anything else. */
export function parseEndpoint(text: string): Endpoint | null {
  const match = /^([^:/\s]+):\/\/(?:\[([^\]\s]*)\]|([^\s[\]/]*)):(\d{1,5})$/.exec(text);
  if (match === null) return null;
  const host = match[2] ?? match[3] ?? '';
  const port = Number(match[4]);
  if (port > 65_535 || !isWellFormedHost(host)) return null;
  return { name: (match[1] ?? '').toUpperCase(), host, port };
}

function readEndpoints(values: ConfigValues, key: ListKey, findings: Findings): readonly Endpoint[] {
  const endpoints: Endpoint[] = [];
  const texts = values.list(key);
  if (texts.length === 0) findings.error(values, key, 'must name at least one listener');
  for (const text of texts) {
    const endpoint = parseEndpoint(text);
    if (endpoint === null) {
      findings.error(values, key, `must be a list of NAME://host:port (IPv6 in brackets), but contains '${text}'`);
    } else if (endpoints.some((other) => other.name === endpoint.name)) {
      findings.error(values, key, `must not name the listener ${endpoint.name} twice`);
    } else {
      endpoints.push(endpoint);
    }
  }
  return endpoints;
}

function readProtocolMap(
  values: ConfigValues,
  bound: readonly Endpoint[],
  findings: Findings,
): ReadonlyMap<string, SecurityProtocol> {
  const key = 'listener.security.protocol.map';
  const protocols = new Map<string, SecurityProtocol>();
  const form = `NAME:PROTOCOL with one of ${SECURITY_PROTOCOLS.join(', ')}`;
  const pairs = parsePairs(values.text(key), form);
  if (pairs instanceof InvalidValue) findings.error(values, key, pairs.requirement);
  for (const [name, protocolName] of pairs instanceof InvalidValue ? [] : pairs) {
    const protocol = SECURITY_PROTOCOLS.find((candidate) => candidate === protocolName.toUpperCase());
    if (name === '' || protocol === undefined) {
      findings.error(values, key, invalidPair(`${name}:${protocolName}`, form).requirement);
      break;
    }
    // Like Kafka, use the last protocol if a listener occurs twice.
    protocols.set(name.toUpperCase(), protocol);
  }
  // Like Kafka, use PLAINTEXT for all controller listeners if the map is not set and no listener is named after a
  // secure protocol.
  const controllers = values.list('controller.listener.names').map((name) => name.toUpperCase());
  const names = [...bound.map((endpoint) => endpoint.name), ...controllers];
  const asksForSecurity = names.some((name) => name === 'SSL' || name === 'SASL_SSL' || name === 'SASL_PLAINTEXT');
  if (!values.isWritten(key) && !asksForSecurity) {
    for (const name of controllers) protocols.set(name, 'PLAINTEXT');
  }
  return protocols;
}

function protocolOf(node: MappedNode, name: string, findings: Findings): SecurityProtocol {
  const protocol = node.protocols.get(name);
  if (protocol !== undefined) return protocol;
  const problem = `has no security protocol for the listener ${name}; ${advisedMapping(node, name)}`;
  findings.error(node.values, 'listener.security.protocol.map', problem);
  return 'PLAINTEXT';
}

function interBrokerName(values: ConfigValues): string {
  const name = values.textOrNull('inter.broker.listener.name') ?? values.text('security.inter.broker.protocol');
  return name.toUpperCase();
}

/** Two listeners may share a port only as a pair of an IPv4 and an IPv6 address (KIP-797). */
function checkPorts(values: ConfigValues, bound: readonly Endpoint[], findings: Findings): void {
  const byPort = new Map<number, Endpoint[]>();
  for (const endpoint of bound) {
    if (endpoint.port !== 0) byPort.set(endpoint.port, [...(byPort.get(endpoint.port) ?? []), endpoint]);
  }
  for (const [port, sharing] of byPort) {
    if (sharing.length === 1) continue;
    const kinds = sharing.map((endpoint) => hostKind(endpoint.host)).sort();
    if (kinds.length === 2 && kinds[0] === 'ipv4' && kinds[1] === 'ipv6') continue;
    findings.error(
      values,
      'listeners',
      `uses port ${port} more than once, which is allowed only for one IPv4 and one IPv6 address`,
    );
  }
}

function checkControllerNames(
  values: ConfigValues,
  bound: readonly Endpoint[],
  roles: readonly NodeRole[],
  findings: Findings,
): readonly string[] {
  const key = 'controller.listener.names';
  const names = values.list(key).map((name) => name.toUpperCase());
  for (const name of names) {
    const isBound = bound.some((endpoint) => endpoint.name === name);
    if (roles.includes('controller') && !isBound) {
      findings.error(values, key, `contains ${name}, which is not in listeners`);
    } else if (!roles.includes('controller') && isBound) {
      findings.error(values, key, `contains ${name}, which must not be in listeners, as this node is not a controller`);
    }
  }
  const client = bound.find((endpoint) => !names.includes(endpoint.name));
  if (roles.includes('controller') && !roles.includes('broker') && client !== undefined) {
    const reason = 'as a node that is only a controller must not have other listeners';
    findings.error(
      values,
      'listeners',
      `contains ${client.name}, which must be in controller.listener.names, ${reason}`,
    );
  }
  for (const name of values.list('early.start.listeners').map((early) => early.toUpperCase())) {
    if (names.includes(name) || bound.some((endpoint) => endpoint.name === name)) continue;
    findings.error(values, 'early.start.listeners', `contains ${name}, which is not in listeners`);
  }
  if (roles.includes('broker') && !bound.some((endpoint) => !names.includes(endpoint.name))) {
    findings.error(
      values,
      'listeners',
      'must contain a listener for clients, which is not in controller.listener.names',
    );
  }
  return names;
}

function checkAdvertised(
  values: ConfigValues,
  listeners: readonly ListenerConfig[],
  advertised: readonly Endpoint[] | null,
  controllers: readonly string[],
  findings: Findings,
): void {
  const key = advertised === null ? 'listeners' : 'advertised.listeners';
  for (const { name } of advertised ?? []) {
    // A node that is only a broker can advertise controller listeners on which it does not listen itself.
    if (listeners.some((listener) => listener.name === name) || controllers.includes(name)) continue;
    findings.error(values, key, `contains ${name}, which is not in listeners`);
  }
  for (const listener of listeners) {
    if (listener.advertised === null) continue;
    const { host } = listener.advertised;
    if (host === '0.0.0.0') {
      const remedy = `${advertised === null ? 'set advertised.listeners to' : 'use'} an address that clients can reach`;
      findings.error(values, key, `would tell clients to connect to 0.0.0.0, which does not work; ${remedy}`);
    } else if (host === '::') {
      findings.warn(values, key, 'tells clients to connect to ::, which can work only on this machine');
    } else if (isLoopback(host) && !isLoopback(listener.host)) {
      const consequence = 'clients on other machines cannot connect';
      findings.warn(values, key, `tells clients of ${listener.name} to connect to ${host}, so ${consequence}`);
    }
  }
}

function findInterBrokerListener(
  values: ConfigValues,
  listeners: readonly ListenerConfig[],
  protocols: ReadonlyMap<string, SecurityProtocol>,
  roles: readonly NodeRole[],
  findings: Findings,
): string {
  const key = 'inter.broker.listener.name';
  const written = values.textOrNull(key);
  if (written !== null && values.isWritten('security.inter.broker.protocol')) {
    findings.error(values, key, 'must not be set together with security.inter.broker.protocol');
  }
  const wanted = interBrokerName(values);
  if (written !== null && !protocols.has(wanted)) {
    findings.error(values, key, `names ${wanted}, which is not in listener.security.protocol.map`);
    return wanted;
  }
  if (!roles.includes('broker')) return wanted;
  const found = listeners.find((listener) => listener.name === wanted);
  if (found === undefined || found.isController || found.advertised === null) {
    const choices = listeners.filter(({ isController, advertised }) => !isController && advertised !== null);
    const names = choices.map(({ name }) => name).join(', ') || 'there is none';
    findings.error(
      values,
      written === null && values.isWritten('security.inter.broker.protocol') ? 'security.inter.broker.protocol' : key,
      `must name an advertised client listener (${names}); ${wanted} is not one`,
    );
  }
  return wanted;
}
