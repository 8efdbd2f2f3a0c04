import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '../../../src/port/disk.ts';
import { produceRequest, produceResponse } from '../../../src/protocol/schema/00_produce.ts';
import { listGroupsRequest, listGroupsResponse } from '../../../src/protocol/schema/16_list_groups.ts';
import { createTopicsRequest, createTopicsResponse } from '../../../src/protocol/schema/19_create_topics.ts';
import {
  alterClientQuotasRequest,
  alterClientQuotasResponse,
} from '../../../src/protocol/schema/49_alter_client_quotas.ts';
import { makeBatch } from '../../log/batches.ts';
import { partsOf } from '../../security/quotas/quota_fixture.ts';
import { SmallNode } from '../../shard/small_node.ts';
import { product } from '../../simulation/product.ts';
import type { SimPorts } from '../../simulation/sim_node.ts';

const CREATE = { request: createTopicsRequest, response: createTopicsResponse, version: 7 };
const LIST = { request: listGroupsRequest, response: listGroupsResponse, version: 4 };
const PRODUCE = { request: produceRequest, response: produceResponse, version: 9 };

/** Each shard owns one of them. */
const TOPICS = ['orders', 'payments'];

type Work = 'text' | 'checksum' | 'write';

/**
 * Returns the throttle time that a client gets after `act`, if one kind of work takes time once, and only on one thread.
 * The client's burst is 1 ms of work.
 */
function throttleMsAfter(slowThread: number, slowWork: Work, act: (machine: SmallNode) => void): number {
  let workedMs = 0;
  let isArmed = false;
  const slowed = (ports: SimPorts): SimPorts => {
    const { clock, disk, kernels, threads } = ports;
    const work = (kind: Work): void => {
      if (isArmed && kind === slowWork && threads.self === slowThread) workedMs = 5;
    };
    const monotonicMs = clock.monotonicMs.bind(clock);
    clock.monotonicMs = () => monotonicMs() + workedMs;
    const open = disk.open.bind(disk);
    disk.open = (...parameters) => {
      const file = open(...parameters);
      if (file instanceof DiskError) return file;
      const write = file.write.bind(file);
      file.write = (views, position) => {
        work('write');
        return write(views, position);
      };
      return file;
    };
    const decodeText: typeof kernels.decodeText = (...parameters) => {
      const text = kernels.decodeText(...parameters);
      if (text === 'slow') work('text');
      return text;
    };
    const crc32c: typeof kernels.crc32c = (...parameters) => {
      work('checksum');
      return kernels.crc32c(...parameters);
    };
    return { ...ports, kernels: { ...kernels, decodeText, crc32c } };
  };
  const machine = new SmallNode(
    { shards: 2 },
    {
      startControl: (ports, config, events) => product.startControl(slowed(ports), config, events),
      startShard: (ports, boot) => product.startShard(slowed(ports), boot),
    },
  );
  for (const name of TOPICS) create(machine, name);
  const ops = [{ key: 'request_percentage', value: 0.01, remove: false }];
  machine.ask(
    { request: alterClientQuotasRequest, response: alterClientQuotasResponse, version: 0 },
    { entries: [{ entity: partsOf({ user: null }), ops }], validateOnly: false },
  );
  machine.world.runFor(100);
  equal(machine.ask(LIST, {}).throttleTimeMs, 0);
  isArmed = true;
  act(machine);
  return machine.ask(LIST, {}).throttleTimeMs;
}

function create(machine: SmallNode, name: string): void {
  const topics = [{ name, numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }];
  machine.ask(CREATE, { topics, validateOnly: false });
}

function produce(machine: SmallNode): void {
  const partitionData = [0, 1].map((index) => ({ index, records: makeBatch({ baseOffset: 0, timestamps: [-1] }) }));
  const topicData = TOPICS.map((name) => ({ name, partitionData }));
  machine.ask(PRODUCE, { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData });
}

test('the time of coordinators and of control counts for the client that has asked', () => {
  const list = (machine: SmallNode): void => void machine.ask(LIST, { statesFilter: ['slow'] });
  deepEqual([throttleMsAfter(1, 'text', list), throttleMsAfter(2, 'text', list)], [1000, 1000]);
  equal(
    throttleMsAfter(0, 'text', (machine) => create(machine, 'slow')),
    1000,
  );
});

test('the time to check and to write a batch counts for its producer, whichever shard owns the partition', () => {
  for (const work of ['checksum', 'write'] as const) {
    deepEqual([throttleMsAfter(1, work, produce), throttleMsAfter(2, work, produce)], [1000, 1000], work);
  }
});
