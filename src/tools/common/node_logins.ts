import type { NodeConfig } from '../../config/node_config.ts';
import { kerberos } from '../../platform/kerberos/kerberos.ts';
import { createOAuth } from '../../platform/oauth/oauth.ts';
import { checkMechanismsOfNode } from '../../security/sasl/mechanisms.ts';

/** Returns why the SASL mechanisms of a node would stop its start on this machine, or null. It asks no other machine. */
export function problemOfNodeLogins(node: NodeConfig): string | null {
  return checkMechanismsOfNode(node, { oauth: createOAuth(), kerberos });
}
