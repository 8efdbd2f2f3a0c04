import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { ControlPorts } from '../../../src/control/control_ports.ts';
import { RequestDecisions } from '../../../src/control/requests/request_decisions.ts';
import type { DecidedState, Decider, DecisionRejection } from '../../../src/controller/decider.ts';
import type { MetadataRecord } from '../../../src/metadata/records.ts';
import { ErrorCode, errorName } from '../../../src/protocol/errors.ts';
import { setting } from '../../metadata/metadata_fixture.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

/** Makes a decision. Returns its outcome, the number of decided records, and that of lines in the log. */
function decide(
  planned: { readonly records: readonly MetadataRecord[]; readonly isRejected?: boolean } | DecisionRejection,
  validateOnly = false,
  rejection: DecisionRejection | null = null,
) {
  const seen = { outcome: '', records: 0, errors: 0 };
  const decider: Decider = {
    decide(plan, told) {
      seen.records = plan({} as DecidedState).length;
      told(rejection);
    },
  };
  const ports = { kernels: simKernels, log: { error: () => seen.errors++ } } as unknown as ControlPorts;
  new RequestDecisions(ports, decider).decide(
    validateOnly,
    () => planned,
    () => (seen.outcome = 'done'),
    ({ errorCode }) => (seen.outcome = errorName(errorCode)),
  );
  return seen;
}

const settings = (count: number): { readonly records: readonly MetadataRecord[] } => ({
  records: Array.from({ length: count }, () => setting('t', 'retention.ms', '1')),
});

test('a request is done when its records are committed', () => {
  deepEqual(decide(settings(3)), { outcome: 'done', records: 3, errors: 0 });
});

test('a request that only validates decides nothing, but is refused if it is too large', () => {
  deepEqual(decide(settings(10_000), true), { outcome: 'done', records: 0, errors: 0 });
  deepEqual(decide(settings(10_001), true), { outcome: 'POLICY_VIOLATION', records: 0, errors: 0 });
});

test('a request that changes nothing commits a record, unless it is rejected', () => {
  deepEqual([decide(settings(0)).records, decide({ records: [], isRejected: true }).records], [1, 0]);
});

test('a plan can refuse the whole request', () => {
  const rejection = { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'so' };
  deepEqual(decide(rejection), { outcome: 'INVALID_REQUEST', records: 0, errors: 0 });
});

test('a refused decision refuses the request, and a failure of the disk is logged', () => {
  const full = { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: 'full' };
  deepEqual(decide(settings(3), false, full), { outcome: 'KAFKA_STORAGE_ERROR', records: 3, errors: 1 });
  const lost = { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: 'another node leads' };
  deepEqual(decide(settings(3), false, lost), { outcome: 'NOT_CONTROLLER', records: 3, errors: 0 });
});

test('a request that only validates keeps no records while it waits for earlier decisions', () => {
  const decider: Decider = {
    decide(plan, told) {
      plan({} as DecidedState);
      told(null);
    },
  };
  const kept: unknown[] = [];
  const keep = (outcome: unknown) => kept.push(outcome);
  new RequestDecisions({ kernels: simKernels } as ControlPorts, decider).decide(true, () => settings(3), keep, keep);
  deepEqual(kept, [{ records: [] }]);
});
