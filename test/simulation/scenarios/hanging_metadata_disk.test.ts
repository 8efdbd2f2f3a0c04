/** I16, I18: a broker whose disk keeps new metadata from it neither leads nor serves clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiVersionsRequest, apiVersionsResponse } from '../../../src/protocol/schema/18_api_versions.ts';
import { askNode } from '../clients/single_request.ts';
import { TOPIC, TransactionScenario } from './transaction_scenario.ts';

const VERSIONS = { request: apiVersionsRequest, response: apiVersionsResponse, version: 0 };

test('a broker leaves service while a sync of its metadata log hangs, and then returns', () => {
  using scenario = new TransactionScenario({ replicas: [[3, 4]] });
  const node = scenario.node(3);
  const greet = () => askNode(scenario, node, VERSIONS, { clientSoftwareName: '', clientSoftwareVersion: '' });
  const effect = { kind: 'stall', milliseconds: 100_000 } as const;
  node.disk.faults.arm({ operations: ['sync'], path: '__cluster_metadata-0/0', times: 1, effect });
  scenario.node(2).kill();
  scenario.world.runFor(25_000);
  assert.equal(scenario.leader(TOPIC), node);
  assert.equal(greet().errorCode, 0);
  scenario.world.runFor(12_000);
  assert.equal(scenario.leader(TOPIC), scenario.node(4));
  assert.throws(greet, /answers ApiVersions/);
  assert.equal(node.log.lines.filter(({ message }) => message.startsWith('this node is out of service')).length, 1);
  scenario.recover();
  assert.equal(greet().errorCode, 0);
});

test('a stop waits for a slow sync of the metadata log, gives up one that hangs, and blames the disk', () => {
  for (const [milliseconds, stallsCheckpoint] of [
    [20_000, false],
    [500_000, false],
    [500_000, true],
  ] as const) {
    using scenario = new TransactionScenario({ replicas: [[3, 4]] });
    const node = scenario.node(3);
    const effect = { kind: 'stall', milliseconds } as const;
    node.disk.faults.arm({ operations: ['sync'], path: '__cluster_metadata-0/0', times: 1, effect });
    if (stallsCheckpoint) node.disk.faults.arm({ operations: ['sync'], path: 'offset-checkpoint', times: 1, effect });
    node.stop();
    scenario.world.runFor(35_000);
    assert.equal(node.state, 'down');
    const { code, reason } = node.exits.pop()!;
    if (milliseconds < 30_000) assert.equal(code, 0);
    else assert.match(reason, /^A sync of the metadata log .* does not return/);
    assert.match(JSON.stringify(node.log.lines), /has not reached this node's metadata log/);
  }
});
