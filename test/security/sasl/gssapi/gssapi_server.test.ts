/** What a real KDC and library do not let a test bring about. `gssapi.test.ts` has the rest. */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { KerberosFailure, type SecurityContext } from '../../../../src/port/kerberos.ts';
import { GssapiServerExchange } from '../../../../src/security/sasl/gssapi/gssapi_server.ts';
import { NO_SECURITY_LAYER } from '../../../../src/security/sasl/gssapi/security_layer.ts';
import { simKernels } from '../../../simulation/ports/sim_kernels.ts';
import { serverStep } from '../login_bench.ts';

function outcomeOf(client: string, choice: Uint8Array | KerberosFailure): string {
  const context: SecurityContext = {
    step: (_token, done) => done({ token: new Uint8Array(0), isEstablished: true, client }),
    wrap: (message) => message,
    unwrap: () => choice,
    close() {},
  };
  const exchange = new GssapiServerExchange(context, 'kafka', () => 'someone', simKernels);
  serverStep(exchange, 'ticket');
  const last = serverStep(exchange, 'choice');
  return last.kind === 'failure' ? last.why : last.kind;
}

test('an accepted ticket is not enough if it is anonymous, or its holder cannot sign', () => {
  const outcomes = [
    outcomeOf('alice@HOME', NO_SECURITY_LAYER),
    outcomeOf('WELLKNOWN/ANONYMOUS@HOME', NO_SECURITY_LAYER),
    outcomeOf('alice@HOME', new KerberosFailure('the signature is wrong')),
  ];
  deepEqual(outcomes, ['success', 'the ticket is anonymous', 'the signature is wrong']);
});
