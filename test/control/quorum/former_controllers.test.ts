import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { hasHadOtherControllers } from '../../../src/control/quorum/former_controllers.ts';
import { bootstrapRecords } from '../../../src/log-dirs/format_facts.ts';
import { metadataRecord } from '../../../src/metadata/metadata_record.ts';
import type { QuorumLog } from '../../../src/metadata/quorum_log.ts';
import { registerControllerRecord } from '../../../src/protocol/schema/metadata/register_controller_record.ts';
import { LogMachine } from '../../log/log_machine.ts';
import { appendTopics, open, removeBelow, snapshot, sync, voterOf } from '../../metadata/quorum_log_fixture.ts';
import { simKernels } from '../../simulation/ports/sim_kernels.ts';

/** Continues the log with an epoch of these static voters, of which the first one leads. */
function ledBy(machine: LogMachine, ids: readonly number[], registered = ids): QuorumLog {
  const voters = ids.map((id) => voterOf(id));
  const config = { segmentBytes: 1000, segmentMs: 1_000_000_000, fileDeleteDelayMs: 0 };
  const log = open(machine, { config, configured: { kraftVersion: 0, voters } });
  const epoch = log.lastEpoch + 1;
  equal(log.appendLeaderChange(ids[0]!, epoch, voters, 1_000), null);
  equal(log.append(bootstrapRecords(), epoch, 1_000), null);
  for (const controllerId of registered) {
    const fields = { controllerId, incarnationId: ZERO_UUID, zkMigrationReady: false, endPoints: [], features: [] };
    equal(log.append([metadataRecord(registerControllerRecord, 0, fields)], epoch, 1_000), null);
  }
  return log;
}

const hasHadOthers = (log: QuorumLog): boolean => hasHadOtherControllers(simKernels, log, 1);

test('the voters of the last epoch tell whether a node was alone', () => {
  const after = (...epochs: number[][]): boolean => {
    const machine = new LogMachine(1);
    for (const ids of epochs.slice(0, -1)) equal(ledBy(machine, ids).close(true), null);
    return hasHadOthers(ledBy(machine, epochs.at(-1)!));
  };
  deepEqual([after([2]), after([1, 2, 3]), after([1], [2])], [true, true, true]);
  deepEqual([after([1]), after([2], [1]), after([1, 2, 3], [1])], [false, false, false]);
});

test('the controllers before a recovery do not count', () => {
  const log = ledBy(new LogMachine(1), [2]);
  appendTopics(log, 1000, 0, 1);
  equal(hasHadOthers(log), false);
});

test('the registrations of the controllers tell it when retention has removed the start of the epoch', () => {
  const after = (ids: number[], registered: number[]): boolean => {
    const machine = new LogMachine(1);
    const log = ledBy(machine, ids, registered);
    appendTopics(log, 1, 0, 30);
    equal(sync(machine, log), null);
    snapshot(machine, log);
    equal(removeBelow(machine, log, log.endOffset), null);
    ok(log.startOffset > 0);
    return hasHadOthers(log);
  };
  deepEqual([after([2], [2]), after([1], [1]), after([1], [2, 1]), after([1], [])], [true, false, false, false]);
});
