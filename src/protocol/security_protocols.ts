/** How a listener is secured. The index is the protocol's code in requests and records. */
export const SECURITY_PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'] as const;

export const PLAINTEXT = 0;

/** Returns the name of the protocol that has these two layers, one of them, or none. */
export function securityProtocolWith(hasTls: boolean, hasSasl: boolean): (typeof SECURITY_PROTOCOLS)[number] {
  if (hasSasl) return hasTls ? 'SASL_SSL' : 'SASL_PLAINTEXT';
  return hasTls ? 'SSL' : 'PLAINTEXT';
}
