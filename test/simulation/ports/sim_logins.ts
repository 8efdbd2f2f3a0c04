/** The simulated world has no KDC, and an issuer of tokens only where a suite adds one. Unsigned tokens need neither. */
import type { Clock } from '../../../src/port/clock.ts';
import { KerberosFailure, type Kerberos, type SecurityContext } from '../../../src/port/kerberos.ts';
import { OAuthFailure, type OAuth } from '../../../src/port/oauth.ts';
import { simKeySet, type SimIssuer } from './sim_issuer.ts';

export function simLogins(
  clock: Clock,
  issuer: SimIssuer | null = null,
): { readonly oauth: OAuth; readonly kerberos: Kerberos } {
  const noIssuer = new OAuthFailure('the simulation has no issuer');
  const noKdc = new KerberosFailure('the simulation has no KDC');
  const cleanups: (() => void)[] = [];
  const context: SecurityContext = {
    step: (_, done) => clock.defer(() => done(noKdc)),
    wrap: () => noKdc,
    unwrap: () => noKdc,
    close: () => {},
  };
  return {
    oauth: {
      check: () => null,
      fetch: (_, done) => (issuer === null ? clock.defer(() => done(noIssuer)) : issuer.fetch(clock, done)),
      readKeys: (text) => simKeySet(clock, text),
      sign: (_header, _claims, _key, done) => clock.defer(() => done(noIssuer)),
      whenClosed: (cleanup) => void cleanups.push(cleanup),
      close: () => cleanups.forEach((cleanup) => cleanup()),
    },
    kerberos: {
      checkService: () => noKdc.why,
      checkClient: () => noKdc.why,
      defaultRealm: () => null,
      accept: () => context,
      initiate: () => context,
    },
  };
}
