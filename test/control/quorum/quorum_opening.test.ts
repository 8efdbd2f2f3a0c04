import { equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeConfig } from '../../../src/config/node_config.ts';
import type { QuorumVoter } from '../../../src/consensus/voter.ts';
import { findLostVote, withRemedy } from '../../../src/control/quorum/quorum_opening.ts';
import { LogFailure } from '../../../src/log/log_failure.ts';
import { DiskError } from '../../../src/port/disk.ts';
import type { LogDir } from '../../../src/log-dirs/log_dirs.ts';
import { voterOf } from '../../metadata/quorum_log_fixture.ts';
import { World } from '../../simulation/ports/world.ts';
import { nodeConfig, roomySettings } from '../../simulation/product.ts';
import { SeededCluster } from '../../simulation/seeded_cluster.ts';
import { SimThread } from '../../simulation/ports/sim_thread.ts';

const config = { nodeId: 1, roles: ['broker', 'controller'] } as const;
const { directoryId } = voterOf(1);

/** The log in `/metadata` names these voters. */
function problem(voters: readonly QuorumVoter[], id: string, others: readonly string[] = []): string | null {
  const metadata = { path: '/metadata', id } as LogDir;
  const all = others.map((other) => ({ path: '/data', id: other }) as LogDir);
  return findLostVote(config, { all, metadata }, { kraftVersion: 1, voters, endOffset: 9 });
}

test('the only controller says how it gets its vote back if its metadata log was moved', () => {
  equal(problem([voterOf(1)], directoryId), null);
  equal(problem([voterOf(1), voterOf(2)], 'new'), null);
  equal(problem([voterOf(2)], 'new'), null);
  match(
    problem([voterOf(1)], 'new', [directoryId])!,
    /Move __cluster_metadata-0 back to \/data, and set metadata\.log\.dir/,
  );
  match(problem([voterOf(1)], 'new')!, new RegExp(`set directory.id=${directoryId} in /metadata/meta.properties`));
});

test('a first seed that has lost its metadata log does not form the cluster again', () => {
  const world = new World(1);
  const cluster = new SeededCluster(world, { roles: ['broker,controller'], seedCount: 1, lines: [] });
  const first = cluster.nodes[0]!;
  first.start();
  ok(cluster.await(() => cluster.isWhole()));
  first.kill();
  const disk = first.disk.portFor(new SimThread(world, 'damage'));
  for (const name of ['00000000000000000000.log', 'recovery-point-offset-checkpoint', 'millrace-committed']) {
    equal(disk.unlink(`${first.metadataDirectory}/__cluster_metadata-0/${name}`), null);
  }
  first.start();
  world.runUntil(() => first.state === 'down', 10_000);
  match(first.exits.at(-1)?.reason ?? '', /had committed records.*millrace quorum rejoin/);
});

test('a full disk is no reason to replace the files of a quorum', () => {
  const member = { quorum: { isOnlyMember: false } } as NodeConfig;
  const full = new DiskError('ENOSPC', 'write', '/data');
  match(withRemedy(LogFailure.ofDisk(full), member), /Free some disk space/);
  match(withRemedy(full, member), /ENOSPC\. Free some disk space, and start the node again\.$/);
  match(withRemedy(new DiskError('EIO', 'read', '/ENOSPC'), member), /Damaged files can be replaced/);
});

test('a static voter that gets seeds warns that it stays the only one', () => {
  const world = new World(1);
  const cluster = new SeededCluster(world, { roles: ['broker,controller'], seedCount: 1, lines: [] });
  const first = cluster.nodes[0]!;
  const withSeeds = first.config;
  first.config = nodeConfig(first.host.name, roomySettings);
  first.start();
  world.runUntil(() => false, 5000);
  first.kill();
  first.config = withSeeds;
  first.start();
  ok(world.runUntil(() => first.log.lines.some(({ message }) => /join get no vote/.test(message)), 10_000));
});
