import { assert } from '../../../base/assert.ts';
import { readKerberosClient, readKerberosServer } from '../../../config/kerberos_config.ts';
import { localNameOf } from '../../../config/kerberos_rules.ts';
import type { MechanismConfig } from '../../../config/sasl_config.ts';
import type { Kerberos } from '../../../port/kerberos.ts';
import type { ClientExchange, ServerExchange } from '../mechanism.ts';
import type { SaslTools } from '../tools.ts';
import { GssapiClientExchange } from './gssapi_client.ts';
import { GssapiServerExchange } from './gssapi_server.ts';

/** Sets up GSSAPI on a listener. */
export function gssapiServer(config: MechanismConfig, { kerberos, kernels }: SaslTools): () => ServerExchange {
  const { service, serviceName, rules, problems } = readKerberosServer(config);
  assert(problems.length === 0, 'a listener with faulty configs does not start');
  const defaultRealm = kerberos.defaultRealm();
  const userOf = (principal: string): string | null => localNameOf(principal, rules, defaultRealm);
  return () => new GssapiServerExchange(kerberos.accept(service), serviceName, userOf, kernels);
}

export function gssapiClient(config: MechanismConfig, { kerberos }: SaslTools): (host: string) => ClientExchange {
  const { client, serviceName, problems } = readKerberosClient(config);
  assert(problems.length === 0, 'a login with faulty configs is not tried');
  return (host) => new GssapiClientExchange(kerberos.initiate(client, serviceName, host), `${serviceName}/${host}`);
}

/** Returns what this machine lacks for GSSAPI, such as the library or the keys. Null if nothing. */
export function checkGssapi(config: MechanismConfig, side: 'server' | 'client', kerberos: Kerberos): string | null {
  if (side === 'server') return kerberos.checkService(readKerberosServer(config).service);
  return kerberos.checkClient(readKerberosClient(config).client);
}
