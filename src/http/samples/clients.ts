import { HTTP_LISTENER } from '../../config/http_config.ts';
import type { Exposition } from '../../metrics/exposition.ts';
import type { Metric } from '../../metrics/metric.ts';
import { CLIENT_METRICS } from '../../metrics/request_metrics.ts';
import { THROTTLE_COUNTERS } from '../../security/quotas/throttle_counts.ts';
import { ConnectionLimits } from '../../shared-memory/connection_limits.ts';
import { counter } from '../../shared-memory/counters.ts';
import { ListenerFacts } from '../../shared-memory/listener_facts.ts';
import type { ObservedNode } from '../observed_node.ts';

/** Writes connections, logins, certificates and throttle times. */
export function writeClients(
  exposition: Exposition,
  { config, shared, counters }: ObservedNode,
  httpExpiresMs: number | null,
): void {
  const limits = new ConnectionLimits(shared.limits, shared.geometry.listenersMax, shared.geometry.addressEntries);
  const facts = new ListenerFacts(shared.listenerFacts);
  const each = (metric: Metric, valueOf: (listener: number) => number | null): void => {
    exposition.begin(metric);
    for (const [listener, { name }] of config.listeners.entries()) {
      const value = valueOf(listener);
      if (value !== null) exposition.sample(value, name);
    }
  };
  each(CLIENT_METRICS.connections, (listener) => limits.ofListener(listener));
  each(CLIENT_METRICS.logins, (listener) => facts.logins(listener, true));
  each(CLIENT_METRICS.loginsFailed, (listener) => facts.logins(listener, false));
  each(CLIENT_METRICS.certificateExpiry, (listener) => facts.expirySeconds(listener) || null);
  // A listener for clients may have this name too, and no series may appear twice.
  const isTaken = config.listeners.some(({ name }, at) => name === HTTP_LISTENER && facts.expirySeconds(at) > 0);
  if (httpExpiresMs !== null && !isTaken) exposition.sample(httpExpiresMs / 1000, HTTP_LISTENER);
  exposition.single(CLIENT_METRICS.accepted, counters.sum(counter.connectionsAccepted));
  exposition.single(CLIENT_METRICS.refused, counters.sum(counter.connectionsRefused));
  exposition.single(CLIENT_METRICS.denied, counters.sum(counter.operationsDenied));
  const causes = Object.entries(THROTTLE_COUNTERS);
  exposition.begin(CLIENT_METRICS.throttles);
  for (const [cause, [times]] of causes) exposition.sample(counters.sum(times), cause);
  exposition.begin(CLIENT_METRICS.throttledTime);
  for (const [cause, [, sumMs]] of causes) exposition.sample(counters.sum(sumMs) / 1000, cause);
}
