/** Advice for a listener that `listener.security.protocol.map` lacks. People paste it, so it must not open a secured node. */
import { namesBrokerListener } from './links.ts';
import { SECURITY_PROTOCOLS, type SecurityProtocol } from './node_config.ts';
import { prefixOf, type NodeSasl } from './node_sasl.ts';
import { DEFAULT_ORIGIN } from './origin.ts';
import { MECHANISM_CLASSES } from './sasl_classes.ts';
import type { ConfigValues } from './values.ts';

export interface MappedNode {
  readonly values: ConfigValues;
  /** The names of this node's listeners. */
  readonly own: readonly string[];
  readonly protocols: ReadonlyMap<string, SecurityProtocol>;
  readonly interBrokerListener: string;
  readonly sasl: Pick<NodeSasl, 'hasSectionFor'>;
}

/** Says how to map the listener. A written map replaces the default, so advice for the default names all listeners in use. */
export function advisedMapping(node: MappedNode, name: string): string {
  const { values, own, protocols, interBrokerListener } = node;
  const key = 'listener.security.protocol.map';
  const controllers = values.list('controller.listener.names').map((controller) => controller.toUpperCase());
  const used = new Set([...own, ...controllers, ...(namesBrokerListener(values) ? [interBrokerListener] : [])]);
  const isWritten = values.isWritten(key);
  const kept = new Map(protocols);
  // Controllers have PLAINTEXT by default. A node with a listener of that name may already run so, and must still reach them.
  if (!isWritten && !own.includes('PLAINTEXT')) for (const controller of controllers) kept.delete(controller);

  const advised = (isWritten ? [name] : [...used]).map((listener) =>
    advisedSecurity({ ...node, protocols: kept }, listener),
  );
  const pairs = advised.map(({ listener, protocol }) => `${listener}:${protocol}`).join(',');
  const demands = advised
    .filter(({ needsClientAuth }) => needsClientAuth)
    .map(({ listener }) => `, and set ${prefixOf(listener)}ssl.client.auth=required`);
  return `${isWritten ? 'add ' : `set ${key}=`}${pairs}${demands.join('')}`;
}

/**
 * Advises the protocol that the listener has, or else that in its name. Any other listener gets TLS if the node has some,
 * and SASL likewise, because less could leave a secured node open.
 */
function advisedSecurity(
  { values, own, protocols, sasl }: MappedNode,
  listener: string,
): { listener: string; protocol: SecurityProtocol; needsClientAuth?: boolean } {
  const knownOf = (name: string): SecurityProtocol | undefined =>
    protocols.get(name) ?? SECURITY_PROTOCOLS.find((protocol) => protocol === name);
  const known = knownOf(listener);
  if (known !== undefined) return { listener, protocol: known };
  const others = own.flatMap((name) => knownOf(name) ?? []);
  const unmapped = [listener, ...own.filter((name) => knownOf(name) === undefined)];
  const written = [...values.all()].filter(({ text, origin }) => text && origin !== DEFAULT_ORIGIN);
  const texts = new Map(written.map(({ key, text }) => [key.name.toLowerCase(), text!.toLowerCase()]));
  const textOf = (key: string, name: string): string | undefined => texts.get(prefixOf(name) + key) ?? texts.get(key);
  const isSet = (key: string): boolean => unmapped.some((name) => textOf(key, name) !== undefined);
  const hasTls = KEYS_OF_TLS.some(isSet) || others.some((protocol) => protocol.endsWith('SSL'));
  const hasLogins = KEYS_OF_SASL.some(isSet) || unmapped.some((name) => sasl.hasSectionFor(name));
  if (hasLogins || others.some((protocol) => protocol.startsWith('SASL'))) {
    return { listener, protocol: hasTls ? 'SASL_SSL' : 'SASL_PLAINTEXT' };
  }
  if (!hasTls) return { listener, protocol: 'PLAINTEXT' };
  const demandsCertificates = (name: string): boolean => textOf('ssl.client.auth', name) === 'required';
  return {
    listener,
    protocol: 'SSL',
    needsClientAuth: !demandsCertificates(listener) && own.some(demandsCertificates),
  };
}

const KEYS_OF_TLS = ['ssl.keystore.location', 'ssl.keystore.key'];

/** Kerberos is the default mechanism, so a node can have logins without `sasl.enabled.mechanisms`. */
const KEYS_OF_SASL = [
  'sasl.enabled.mechanisms',
  'sasl.kerberos.service.name',
  'sasl.mechanism.inter.broker.protocol',
  'sasl.mechanism.controller.protocol',
  ...MECHANISM_CLASSES.keys().map((mechanism) => `${mechanism.toLowerCase()}.sasl.jaas.config`),
];
