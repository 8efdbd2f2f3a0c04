import type { LinkConfig, LinksConfig, ListenerConfig, NodeRole, SecurityProtocol } from './node_config.ts';
import type { NodeSasl } from './node_sasl.ts';
import type { Findings } from './problems.ts';
import { readListenerTls } from './tls_config.ts';
import type { ConfigValues } from './values.ts';

interface KnownListeners {
  readonly listeners: readonly ListenerConfig[];
  readonly protocols: ReadonlyMap<string, SecurityProtocol>;
  readonly controllerListener: string;
  readonly interBrokerListener: string;
}

/** Reads the links of a node. As in Kafka, the configs of a listener also say how to connect to that listener of others. */
export function readLinks(
  values: ConfigValues,
  roles: readonly NodeRole[],
  { listeners, protocols, controllerListener, interBrokerListener }: KnownListeners,
  sasl: NodeSasl,
  findings: Findings,
): LinksConfig {
  const linkTo = (listener: string, key: string): LinkConfig => {
    const own = listeners.find(({ name }) => name === listener);
    const protocol = protocols.get(listener) ?? 'PLAINTEXT';
    return {
      listener,
      // With the same settings, a link keeps its keys whenever the listener refuses new ones.
      tls: own?.tls ?? readListenerTls(values, listener, protocol, 'client', findings),
      login: sasl.login({ listener, protocol, own: own?.sasl ?? null, key }),
    };
  };
  const toControllers = linkTo(controllerListener, 'sasl.mechanism.controller.protocol');
  const errorsBefore = findings.errors.length;
  const toBrokers = linkTo(interBrokerListener, 'sasl.mechanism.inter.broker.protocol');
  if (roles.includes('broker')) return { toControllers, toBrokers, lendsToBrokers: false };

  // Controllers of Apache Kafka never connect to brokers, so a start file that works there can lack the means to.
  const problems = findings.errors.splice(errorsBefore);
  const isNamed = namesBrokerListener(values);
  const instead = `this controller uses the settings of ${controllerListener} to connect to brokers, because those of ${interBrokerListener} are faulty`;
  if (isNamed) findings.warnings.push(...problems.map((problem) => `${instead}: ${problem}`));
  return {
    toControllers,
    toBrokers: problems.length > 0 ? { ...toControllers, listener: interBrokerListener } : toBrokers,
    lendsToBrokers: !isNamed,
  };
}

/** Whether a config chooses the listener between brokers. */
export function namesBrokerListener(values: ConfigValues): boolean {
  return values.isWritten('inter.broker.listener.name') || values.isWritten('security.inter.broker.protocol');
}

/**
 * Removes each name and password from a listener's SCRAM modules that no link logs in with. The listener accepts them until
 * it has metadata, and nobody would notice that an unused password is a former one or an example.
 */
export function withoutUnusedLogins(
  listener: ListenerConfig,
  { toControllers, toBrokers }: LinksConfig,
): ListenerConfig {
  const { sasl } = listener;
  if (sasl === null) return listener;
  const mechanisms = sasl.mechanisms.map((mechanism) => {
    const isUsed = [toControllers, toBrokers].some(({ login }) =>
      ['username', 'password'].every((name) => login?.options.get(name) === mechanism.options.get(name)),
    );
    return isUsed || !mechanism.name.startsWith('SCRAM-') ? mechanism : { ...mechanism, options: new Map() };
  });
  return { ...listener, sasl: { ...sasl, mechanisms } };
}
