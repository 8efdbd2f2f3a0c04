import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { ANONYMOUS } from '../../src/security/session.ts';
import { dispatchTo } from '../calls/partial_dispatch.ts';
import { ByteReader, ByteWriter } from '../../src/base/bytes.ts';
import { clientCall } from '../../src/calls/call_header.ts';
import { Call } from '../../src/calls/table.ts';
import { Coordinators } from '../../src/coordinator/coordinators.ts';
import { groupKind } from '../../src/coordinator/group/group_kind.ts';
import type { LogLoaderTools } from '../../src/coordinator/log_loader.ts';
import type { LogReader } from '../../src/log/log_reader.ts';
import { OFFSETS_TOPIC } from '../../src/metadata/topic_image.ts';
import { patterns } from '../../src/platform/patterns.ts';
import type { LogFields } from '../../src/port/log.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { ErrorCode } from '../../src/protocol/errors.ts';
import { offsetFetchRequest, offsetFetchResponse } from '../../src/protocol/schema/09_offset_fetch.ts';
import type { PartitionTable, RowSnapshot } from '../../src/shared-memory/partition_table.ts';
import { resolveNode } from '../config/sources.ts';
import { simKernels } from '../simulation/ports/sim_kernels.ts';
import { FakeCluster, NO_SHARE_STATES } from './fake_cluster.ts';
import { FakeLog } from './fake_log.ts';
import { batchOf, offsetRecord } from './stored_records.ts';

const API_VERSION = 9;
const HUGE = 0;
const SMALL = 1;

/** Reads each partition from its own log. */
function toolsOf(logs: readonly FakeLog[]): LogLoaderTools {
  const logOf = new Map<RowSnapshot, LogLoaderTools>();
  const all = logs.map((log) => log.tools);
  const table = {
    snapshot: (slot: number, row: RowSnapshot): boolean => {
      logOf.set(row, all[slot]!);
      return all[slot]!.table.snapshot(slot, row);
    },
  };
  const reader = {
    failure: null,
    locateLater: (...given: Parameters<LogReader['locateLater']>) => logOf.get(given[0])!.reader.locateLater(...given),
    readLater: (...given: Parameters<LogReader['readLater']>) => logOf.get(given[0])!.reader.readLater(...given),
  };
  return { ...all[0]!, table: table as unknown as PartitionTable, reader: reader as unknown as LogReader };
}

test('while a huge partition of offsets loads, its groups are told so and others are served', () => {
  const logs = [new FakeLog(), new FakeLog()];
  const batches = 2000;
  for (let batch = 0; batch < batches; batch++) {
    logs[HUGE]!.store(batchOf(Array.from({ length: 50 }, (_, partition) => offsetRecord(batch, { partition }))));
  }
  logs[SMALL]!.store(batchOf([offsetRecord(7)]));
  const lines: [string, LogFields][] = [];
  const clock = { monotonicMs: () => 0, wallMs: () => 0, schedule: () => ({ cancel() {} }), defer: () => {} };
  const info = (message: string, fields: LogFields = {}) => lines.push([message, fields]);
  const ports = { clock, kernels: simKernels, log: { info, warn() {}, error() {} } };
  const cluster = new FakeCluster(new Map());
  const groups = groupKind({
    ...ports,
    entropy: { fill: (bytes) => bytes, uint32: () => 1 },
    topics: { byName: () => undefined, byId: () => undefined },
    cluster,
    creator: cluster,
    shareStates: NO_SHARE_STATES,
    patterns,
    verifier: { verify() {} },
    config: resolveNode('').groups,
  });
  const coordinators = new Coordinators({
    ...ports,
    kinds: [groups],
    stalls: { report() {}, clear() {} },
    isMetadataCurrent: () => true,
    loading: toolsOf(logs),
    wake: () => {},
  });
  for (const [slot, leader] of logs.entries()) {
    coordinators.lead({ topic: OFFSETS_TOPIC, slot, rowEpoch: 1, partition: slot, leader, hasRetention: () => false });
  }

  /** Returns the error code, or the committed offset if there is no error. */
  const ask = (slot: number): string => {
    const writer = newWriter();
    const client = { principal: ANONYMOUS, isByToken: false, clientId: 'client', address: '10.0.0.1', listener: 0 };
    const topics = [{ name: 'orders', partitionIndexes: [0] }];
    codecOf(offsetFetchRequest).encode(writer, API_VERSION, { groups: [{ groupId: 'readers', topics }] });
    let told = '';
    dispatchTo(coordinators.executors())({
      ...clientCall(Call.OffsetFetch, client, { apiVersion: API_VERSION, slot, rowEpoch: 1 }),
      body: readerOf(writer),
      answer: (write) => {
        const response = newWriter();
        write(response);
        const { errorCode, topics: found } = codecOf(offsetFetchResponse).decode(readerOf(response), API_VERSION)!
          .groups[0]!;
        told = errorCode === 0 ? `offset ${found[0]!.partitions[0]!.committedOffset}` : `error ${errorCode}`;
      },
      fail: () => (told = 'refused'),
    });
    return told;
  };

  const loading = `error ${ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}`;
  deepEqual([ask(HUGE), ask(SMALL)], [loading, loading]);
  logs[SMALL]!.read();
  coordinators.tick(0);
  deepEqual([ask(HUGE), ask(SMALL)], [loading, 'offset 7']);
  logs[HUGE]!.read();
  coordinators.tick(0);
  deepEqual([ask(HUGE), ask(SMALL)], [`offset ${batches - 1}`, 'offset 7']);
  equal(lines.length, 1);
  deepEqual(lines[0], ['loaded consumer groups', { partitions: 2, records: batches * 50 + 1, ms: 0 }]);
});

function newWriter(): ByteWriter {
  return new ByteWriter((text) => simKernels.encodeText(text), 1024);
}

function readerOf(writer: ByteWriter): ByteReader {
  return new ByteReader((bytes, start, end) => simKernels.decodeText(bytes, start, end)).resetTo(writer.copyWritten());
}
