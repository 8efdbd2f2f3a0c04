import { isLoopback } from './address.ts';
import type { ListenerConfig } from './node_config.ts';
import type { Findings } from './problems.ts';
import type { ConfigValues } from './values.ts';

/** Warns of the listeners that other machines can use without saying who they are. */
export function warnOfOpenListeners(values: ConfigValues, all: readonly ListenerConfig[], findings: Findings): void {
  const open = all.filter((listener) => !isLoopback(listener.host) && !authenticates(listener));
  if (open.length === 0) return;
  const names = open.map(({ name }) => name).join(' and ');
  const protocols = open.map(({ name }) => `${name}:SASL_SSL`).join(',');
  const byHand = `set ${protocols} in listener.security.protocol.map, or use SSL with ssl.client.auth=required`;
  const remedy = values.isWritten('millrace.seeds') ? `start all nodes with --secure, or ${byHand}` : byHand;
  const danger = `everybody who can connect ${powerOver(values, open)}`;
  findings.warn(
    values,
    'listeners',
    `opens ${names} to other machines without authentication: ${danger}. Outside a trusted network, ${remedy}`,
  );
}

function authenticates({ securityProtocol, tls }: ListenerConfig): boolean {
  return securityProtocol.startsWith('SASL') || tls?.clientAuth === 'required';
}

function powerOver(values: ConfigValues, open: readonly ListenerConfig[]): string {
  if (values.text('authorizer.class.name') !== '') return 'has the rights of User:ANONYMOUS';
  return open.some(({ isController }) => isController)
    ? 'can change the whole cluster'
    : 'can read and change all topics';
}
