/** A new cluster elects its first leader one round before its features and users are committed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterMetadata } from '../../../src/control/cluster_metadata.ts';
import { ClusterNodes } from '../cluster_nodes.ts';
import { replaceMethod } from '../planted/planted_bug.ts';
import { Internet } from '../ports/internet.ts';
import { World } from '../ports/world.ts';
import { clientPort, product, roomySettings } from '../product.ts';

for (const sequel of ['stops', 'gets its majority back'] as const) {
  test(`a node that loses its majority in between admits no client, waits, and ${sequel}`, (t) => {
    const world = new World(1);
    const internet = new Internet(world);
    const nodes = new ClusterNodes(world, internet, 3, 0, {
      settings: { ...roomySettings, shards: 1 },
      lines: [],
      programOf: () => product,
      rolesOf: () => ['broker', 'controller'],
    });
    const views: ClusterMetadata[] = [];
    t.after(
      replaceMethod(
        ClusterMetadata.prototype,
        'reachable',
        (original) =>
          function (this: ClusterMetadata) {
            views.push(this);
            original.call(this);
          },
      ),
    );
    for (const node of nodes.all) node.start();
    assert.ok(world.runUntil(() => views.some(({ isKnown }) => isKnown), 60_000));
    const view = views.find(({ isKnown }) => isKnown)!;
    const leader = nodes.all[view.leadership.leaderId - 1]!;
    const others = nodes.all.filter((node) => node !== leader);
    for (const node of others) node.kill();

    world.runFor(120_000);
    assert.deepEqual([view.hasFirstRecords, leader.host.listeners.has(clientPort)], [false, false]);
    assert.notEqual(leader.state, 'down');
    if (sequel === 'stops') leader.interrupt();
    else for (const node of others) node.start();
    assert.ok(
      world.runUntil(() => (sequel === 'stops' ? leader.state === 'down' : nodes.areUp), 30_000),
      nodes.describe(),
    );
    assert.deepEqual(nodes.unexpectedExits(), []);
  });
}
