/** A broker gets back the disk that it has given up, with the metadata log of that time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { METADATA_TOPIC_DIRECTORY } from '../../../src/metadata/metadata_topic.ts';
import { copyOf, restore, writeFile } from '../operations/disk_copies.ts';
import { ClusterScenario } from './cluster_scenario.ts';

test('a broker does not start with its former disk until the successor is given up', () => {
  using scenario = new ClusterScenario({ hasOwnController: true, partitions: 2, settings: { directories: 1 } });
  const { nodes, world } = scenario;
  const node = scenario.brokers[0]!;
  const start = (lost: string): string => {
    nodes.reconfigure(node, [`millrace.lost.directories=${lost}`]);
    node.start();
    assert.ok(world.runUntil(() => node.state === 'up' || node.state === 'down', 60_000));
    return node.state === 'up' ? 'up' : node.exits.at(-1)!.reason;
  };
  // The checkers would object to the refused starts.
  scenario[Symbol.dispose]();
  node.kill();
  const former = { id: nodes.keyOf(node).directoryId, files: copyOf(node.disk) };
  nodes.replaceDisk(node);
  assert.equal(start(former.id), 'up');
  world.runFor(1000);
  node.kill();
  restore(node.disk, former.files);
  assert.match(start(''), /is outdated/);
  // The successor has got a further partition. The error for that one would not name the loss in the others.
  const isFurther = ([path]: readonly [string, unknown]): boolean => path.includes(ClusterScenario.directory('', 1));
  restore(node.disk, new Map(former.files.entries().filter((file) => !isFurther(file))));
  assert.match(start(''), /is outdated/);
  for (const [path, { bytes }] of former.files.entries().filter(isFurther)) writeFile(node.disk, path, bytes);
  assert.match(start(''), /is outdated/, 'although its metadata log is up to date now');
  const isMetadata = ([path]: readonly [string, unknown]): boolean => path.includes(METADATA_TOPIC_DIRECTORY);
  restore(node.disk, new Map(former.files.entries().filter((file) => !isMetadata(file))));
  assert.match(start(''), /is outdated/, 'although it has no metadata log, and no mark of a clean stop');
  assert.equal(start(nodes.keyOf(node).directoryId), 'up');
});
