/** `millrace topic`, `broker` and `cluster`, and their routes. The tests share three nodes, and the last test stops one. */
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import * as v from 'valibot';
import { brokerDescription, brokerSummary, logDir } from '../../../src/admin/shapes/brokers.ts';
import { pageOf } from '../../../src/admin/shapes/common.ts';
import { clusterMember, quorum, type Quorum } from '../../../src/admin/shapes/quorum.ts';
import { movePlan, reassignment } from '../../../src/admin/shapes/reassignments.ts';
import type { FoundRecords } from '../../../src/admin/shapes/records.ts';
import { deletedRecords, topicDescription } from '../../../src/admin/shapes/topics.ts';
import type { Cluster } from '../../../src/index.ts';
import { millrace, ownProfiles, scratchDirectory } from '../../cli/run_command.ts';
import { ApiClient } from '../api/api_client.ts';
import { skipOnKafka } from '../broker_process.ts';
import { hangLimitMs } from '../hang_limit.ts';
import { recordBatch } from '../record_batch.ts';
import { WireClient } from '../wire_client.ts';
import { CommandRunner } from './command_runner.ts';
import { currentExports } from '../../project/built_program.ts';

const { startCluster } = await currentExports();

const limited = { timeout: hangLimitMs };
const planPath = join(scratchDirectory(), 'plan.json');
const NO_THROTTLE = /^(?!.*throttled).*config/s;

describe('commands for topics, brokers and the cluster', { skip: skipOnKafka }, () => {
  let cluster: Cluster;
  let cli: CommandRunner;
  let api: ApiClient;

  before(async () => {
    cluster = await startCluster({
      config: (node) => ({
        'broker.rack': node === 1 ? 'east' : 'west',
        'broker.session.timeout.ms': 30_000,
        'ssl.key.password': 'hunter2',
        ...(node === 1 && { 'millrace.http.listener': '127.0.0.1:0' }),
      }),
    });
    cli = new CommandRunner(cluster.nodes[0]!.bootstrap);
    api = new ApiClient(cluster.nodes[0]!.httpUrl!);
    await api.ready();
  });
  after(() => cluster.stop());

  /** Returns the command that moves partition 0. Its file is saved as Windows PowerShell does it. */
  function reassign(topic: string, replicas: number[]): string {
    writeFileSync(
      planPath,
      `\ufeff${JSON.stringify({ partitions: [{ topic, partition: 0, replicas }] })}\r\n`,
      'utf16le',
    );
    return `cluster reassign ${planPath} --yes`;
  }

  /** Creates a topic on the first broker. */
  async function filled(topic: string, batches: readonly Buffer[]): Promise<void> {
    await cli.expect(`topic create ${topic} -p 1 -r 1 -c retention.ms=-1`);
    await cli.expect(reassign(topic, [1]));
    using client = await WireClient.connect(cluster.nodes[0]!.port);
    await client.logEndOffset(topic, 0);
    for (const batch of batches) equal((await client.produce(topic, 0, batch)).errorCode, 0);
  }

  test('a topic is created, changed and deleted', limited, async () => {
    await cli.expect('topic create orders --dry-run', /Would create/);
    await cli.refuses('topic create orders a/b', /"a\/b" cannot be the name/);
    await cli.refuses(`topic create orders -c a=${'x'.repeat(40_000)}`, /the value of a has 40000 bytes/);
    await cli.refuses('topic describe orders', /does not exist/);
    await cli.expect('topic create orders -p 2 -c segment.ms=60000', /2 partitions and replication factor 3/);
    await cli.refuses('topic create orders', /TOPIC_ALREADY_EXISTS/);
    await cli.expect('topic create orders --if-not-exists', /exists already/);
    await cli.refuses('topic alter orders --unset retention.ms=7', /unset a config by its key alone/);
    await cli.expect('topic alter orders --set retention.ms=9223372036854775807 --unset segment.ms');
    await cli.until('topic describe orders', /retention.ms +topic +9223372036854775807\n$/);
    await cli.refuses('topic partitions orders --count 2 --yes', /can only grow/);
    await cli.refuses('topic partitions orders --count 4', /auto.offset.reset=latest.*--yes/s);
    await cli.expect('topic partitions orders --count 3 --yes');
    await cli.refuses('topic delete orders', /--yes/);
    await cli.refuses('topic delete orders absent --yes', /absent does not exist/);
    await cli.until('topic list ORD', /^orders +3 +3 /m);
    await cli.expect('topic delete orders absent --if-exists --yes', /^Deleted topic orders.\n$/);
    await cli.until('topic list', /No topics/);
  });

  test('internal topics are hidden and protected', limited, async () => {
    await cli.expect('topic create __transaction_state -p 1 -r 2');
    await cli.until('topic list --internal', /__transaction_state/);
    await cli.expect('topic list', /No topics that you may describe/);
    await cli.expect('topic list __trans', /that you may describe.*--internal/);
    await cli.expect('transaction find-hanging', /in the topics that you may describe/);
    for (const verb of ['delete', 'records-delete --all', 'partitions --count 99']) {
      await cli.refuses(`topic ${verb} __transaction_state --yes`, /is internal/);
    }
  });

  test('records are deleted by offset, by time, or all', limited, async () => {
    await filled(
      'timed',
      [1, 2, 3].map((day) => recordBatch(['a', 'b'], Date.UTC(2024, 0, day))),
    );
    await cli.refuses('topic records-delete timed --yes', /exactly one of/);
    await cli.refuses('topic records-delete timed --all', /to delete.*auto.offset.reset=latest.*--yes/s);
    await cli.refuses('topic records-delete timed --before-offset 7 --yes', /beyond the end of timed-0, which is 6/);
    await cli.refuses('topic records-delete timed -p 1 --all --yes', /no partition 1/);
    await cli.expect('topic records-delete timed --all --dry-run --yes', /0 +0 +6 +6 +6\n/);
    await cli.expect('topic offsets timed --at 2024-01-02T00:00Z', /0 +0 +6 +6 +2\n/);
    await cli.expect('topic records-delete timed --before-offset 1 --yes', /0 +0 +1 +6 +1\n/);
    await cli.refuses('topic records-delete timed --before-time 2204-01-02 --yes', /in the future/);
    await cli.expect('topic records-delete timed --before-time 2024-01-02T12:00Z --yes', /0 +1 +4 +6 +3\n/);
    for (const dryRun of [true, false]) {
      const deleted = v.parse(
        deletedRecords,
        await api.ask('POST', '/topics/timed/records-delete', { before: 'end', dryRun }),
      );
      const { leaderEpoch } = deleted.partitions[0]!;
      ok(leaderEpoch! >= 0);
      deepEqual(deleted.partitions, [
        { partition: 0, startOffset: 4, newStartOffset: 6, leaderEpoch, endOffset: 6, error: null },
      ]);
    }
    await cli.expect('topic offsets timed', /0 +6 +6 +6\n/);
  });

  test('a partition without timestamps is not emptied by a time', limited, async () => {
    await filled('undated', [recordBatch(['a'], -1)]);
    await cli.refuses('topic records-delete undated --before-time 2020-01-01 --yes', /undated-0 has a timestamp/);
    await cli.expect('topic delete undated --yes');
  });

  test('configs of brokers change, and secrets stay hidden', limited, async () => {
    await cli.refuses('broker alter --set message.max.bytes=1', /either the id of a broker or --all/);
    await cli.refuses('broker describe 9', /no broker 9; the brokers are 1, 2, 3/);
    await cli.expect('broker alter --all --set message.max.byte=1 --dry-run', /did you mean message.max.bytes/);
    await cli.expect('broker alter --all --set message.max.bytes=2000000', /^Changed/);
    await api.ask('PATCH', '/brokers/2/configs', { set: { 'message.max.bytes': '3000000' } });
    await cli.until('broker describe 2', /message.max.bytes +broker +3000000.*ssl.key.password +static +\(hidden\)/s);
    await cli.until('broker describe 3', /message.max.bytes +cluster +2000000/);
    doesNotMatch(await cli.expect('broker describe 2 -o json', /ssl.key.password/), /hunter2/);
  });

  test('a dry run does not promise to delete records of a compacted topic', limited, async () => {
    await cli.expect('topic create compacted -p 1 -r 1 -c cleanup.policy=compact');
    await cli.refuses('topic records-delete compacted --all --dry-run', /set it to compact,delete.*retention.ms=-1/);
    await cli.expect('topic delete compacted --yes');
  });

  test('cluster quorum asks the cluster of the current profile', limited, async (t) => {
    ownProfiles(t);
    await millrace(['profile', 'create', 'here', '--use', '-b', cluster.nodes[0]!.bootstrap]);
    const { said, complained } = await millrace(['cluster', 'quorum']);
    ok(said.includes(cluster.clusterId), said + complained);
  });

  test('the replication factor, a drain and a rebalance follow their plans', limited, async () => {
    await cli.expect('topic create spread -p 4 -r 1');
    await cli.refuses('topic alter spread -r 4 --yes', /only 3 of 4/);
    await cli.refuses('topic alter spread -r 2', /The plan changes 4 partitions.*--yes/s);
    await cli.expect('topic alter spread -r 2 --throttle 10MB/s --yes', /Moved 4 partitions/);
    await cli.until('topic describe spread', NO_THROTTLE);
    await cli.until('broker describe 2', NO_THROTTLE);
    await cli.expect('broker drain 1 --yes', /fewer racks/);
    await cli.expect('broker list', /east +0 +0 +0\n/);
    await cli.expect('cluster rebalance spread --exclude 1', /nothing to move/);
    writeFileSync(planPath, await cli.expect('topic alter spread -r 3 --dry-run -o json'));
    await cli.expect('cluster rebalance spread --yes', /Moved 4 partitions/);
    await cli.until('broker list', /east +[12] +4 +0\n/);
    await cli.refuses(`cluster reassign ${planPath} --yes`, /make a new plan/);
    await cli.refuses(reassign('spread', [1, 1]), /a different broker for each/);
    await cli.refuses(reassign('spread', [9]), /no broker 9/);
  });

  test('a throttled move is listed, cancelled, and finished by a later command', limited, async () => {
    await filled('large', Array(12).fill(recordBatch([Buffer.alloc(900_000)])));
    const slowly = `${reassign('large', [2])} --throttle 1 --detach`;
    await cli.expect('broker alter 3 --set leader.replication.throttled.rate=5');
    await cli.until('broker describe 3', /throttled/);
    await cli.expect('topic alter large --set leader.replication.throttled.replicas=0:1');
    await cli.until('topic describe large', /throttled/);
    await cli.expect('cluster reassign --wait');
    await cli.refuses(`${slowly} --dry-run`, /topic large has a throttle of its own/);
    await cli.refuses(slowly, /topic large has a throttle of its own/);
    await cli.expect('topic alter large --unset leader.replication.throttled.replicas');
    await cli.until('topic describe large', NO_THROTTLE);
    await cli.refuses(slowly, /broker 3 has a throttle of its own/);
    await cli.expect('broker alter 3 --unset leader.replication.throttled.rate');
    await cli.until(slowly, /copies 10 MiB.*Started to move 1 partition/s);
    await cli.until('topic describe large', /follower\S+ +topic +0:2,2147483647:0\nleader\S+ +topic +0:1\n/);
    const [move] = v.parse(pageOf(reassignment), await api.get('/reassignments')).items;
    ok(move!.copiedBytes! < move!.totalBytes!);
    await cli.until('cluster health', /is healthy/);
    await cli.expect('topic list large', /^large +1 +1 +0 +0$/m);
    await cli.until('topic describe large', /^replicas +1$/m);
    await cli.refuses('topic alter large -r 3 --yes', /a move of large-0 is under way/);
    await cli.refuses('cluster reassign --cancel', /large-0.*--yes/s);
    deepEqual(await api.ask('DELETE', '/reassignments?topic=timed'), { partitions: [], warnings: [] });
    await cli.expect('broker describe 1', /throttled.rate/);
    await cli.expect('cluster reassign --cancel --yes', /Cancelled the move of 1 partition/);
    await cli.until('topic describe large', NO_THROTTLE);
    await cli.until(slowly, /Started/);
    await cli.until('topic describe large', /throttled/);
    const interrupted = await cli.run('cluster reassign --throttle 2 --wait', () => true);
    match(interrupted.complained, /interrupted, but the moves go on/);
    await cli.expect('cluster reassign --throttle 1GB --wait', /Moved 1 partition/);
    await cli.until('topic describe large', /^ +0 +2 +2 +2 +0 +12 /m);
    await cli.until('broker describe 2', NO_THROTTLE);
  });

  test('a drain names a partition that has arrived meanwhile', limited, async () => {
    await cli.expect(reassign('large', [3]));
    const drained = cli.expect('broker drain 3 --throttle 1 --yes', /late-0 arrived meanwhile/, 1);
    await cli.until('cluster reassign', /large-0/);
    await cli.expect('topic alter large --set leader.replication.throttled.replicas=*');
    await cli.until('topic describe large', /topic +\*/);
    await cli.refuses('cluster reassign --throttle 1GB --dry-run', /topic large has a throttle of its own/);
    await cli.expect('topic alter large --set leader.replication.throttled.replicas=0:3');
    await cli.until('topic describe large', /leader\S+ +topic +0:3/);
    await cli.expect('topic create late -p 1 -r 3');
    await cli.expect('cluster reassign --throttle 1GB');
    await drained;
    // A rate may have been raised after the drain has removed it.
    for (const id of [1, 2, 3]) {
      await cli.expect(
        `broker alter ${id} --unset leader.replication.throttled.rate --unset follower.replication.throttled.rate`,
      );
    }
    await cli.expect('topic delete late --yes');
    await cli.expect(reassign('large', [2]));
  });

  test('a topic may be deleted while it moves', limited, async () => {
    await filled('doomed', Array(12).fill(recordBatch([Buffer.alloc(900_000)])));
    const moved = cli.expect(`${reassign('doomed', [2])} --throttle 1`, /doomed was deleted meanwhile.*Moved 0/s);
    await cli.until('cluster reassign', /doomed-0/);
    await cli.expect('topic delete doomed --yes');
    await moved;
  });

  test('the routes change topics, and answer in their shapes', limited, async () => {
    await api.ask('POST', '/topics', { name: 'web', partitions: 1, replicationFactor: 3 });
    equal((await api.failure('POST', '/topics', { name: 'web' })).status, 409);
    await api.ask('PATCH', '/topics/web/configs', { set: { 'segment.ms': '60000' } });
    await api.ask('POST', '/topics/web/partitions', { count: 2 });
    const mistyped = { goal: { kind: 'rebalance', topic: 'web' } };
    match((await api.failure('POST', '/reassignments/plan', mistyped)).message, /no parameter goal.topic/);
    const goal = { kind: 'replication-factor', topic: 'web', replicationFactor: 2 };
    const { partitions } = v.parse(movePlan, await api.ask('POST', '/reassignments/plan', { goal }));
    await api.ask('POST', '/reassignments', { partitions });
    await cli.until('topic describe web', /partitions +2\nreplicas +2\n.*segment.ms/s);
    const [{ replicas }] = v.parse(topicDescription, await api.get('/topics/web')).partitions;
    await cli.expect(reassign('web', replicas.toReversed()));
    await cli.until('cluster elect --topic web --dry-run', /web-0/);
    deepEqual(await api.ask('POST', '/elections', { type: 'preferred', topic: 'web' }), {
      partitions: [{ topic: 'web', partition: 0, error: null }],
    });
    await cli.until('cluster elect --topic web --dry-run', /No partition needs/);
    await api.ask('DELETE', '/topics/web');
    equal((await api.failure('GET', '/topics/web')).status, 404);
    equal(v.parse(pageOf(brokerSummary), await api.get('/brokers?filter=west')).total, 2);
    equal(v.parse(brokerDescription, await api.get('/brokers/1')).rack, 'east');
    equal(v.parse(pageOf(logDir), await api.get('/log-dirs')).total, 3);
    equal(v.parse(pageOf(clusterMember), await api.get('/members')).total, 3);
    equal(v.parse(quorum, await api.get('/quorum')).voters.length, 3);
  });

  test('a voter is removed and added once the feature allows it', limited, async () => {
    const { voters, leaderId } = await cli.json<Quorum>('cluster quorum');
    const { nodeId, addresses } = voters.findLast((one) => one.nodeId !== leaderId)!;
    await cli.refuses(`cluster voters remove ${nodeId} --yes`, /--set kraft.version=1/);
    await cli.refuses('cluster features --set kraft.version=0 --set kraft.version=1 --dry-run', /the only level/);
    await cli.refuses('cluster features --set kraft=1 --yes', /no feature kraft;/);
    await cli.refuses('cluster features --set kraft.version=1', /--yes/);
    await cli.expect('cluster features --set kraft.version=1 --yes', /kraft.version +0 +1/);
    await cli.until('cluster features', /kraft.version +1/);
    await cli.until(`cluster voters remove ${nodeId} --yes`, /no longer a voter/);
    await cli.expect('cluster info', /controller ids +\d,\d\n/);
    await cli.until(`cluster voters add ${nodeId} --listener ${addresses[0]}`, /is a voter now/);
    await cli.expect('cluster info', /controller ids +1,2,3\n/);
  });

  test('turning eligible replicas off or on causes warnings', limited, async () => {
    const line = 'cluster features --yes --set eligible.leader.replicas.version';
    await cli.expect(`${line}=0`, /every partition has a leader/);
    await cli.until('cluster features', /eligible.leader.replicas.version +0/);
    await cli.expect(`${line}=1`, /same min.insync.replicas.*tracked before, a controller of Apache Kafka/s);
  });

  test('a broker that is down is named, and no last copy is given up', limited, async () => {
    await cli.expect(reassign('timed', [2, 1]));
    await cli.expect('topic alter timed --set min.insync.replicas=2');
    await cli.until('cluster health', /is healthy/);
    await filled('stuck', Array(12).fill(recordBatch([Buffer.alloc(900_000)])));
    await cli.expect(reassign('stuck', [2]));
    await cli.expect(`${reassign('stuck', [3])} --throttle 1 --detach`);
    await cluster.nodes[1]!.stop();
    await cli.until('cluster health', /broker 2 at \S+ is down\n +controller 2 does not follow/);
    await cli.expect('cluster health', /no leader: .*large-0.*\n +below min.insync.replicas: .*timed-0/, 1);
    await cli.expect('broker list', /2 +down/);
    for (const line of ['broker logdirs', 'broker describe 2', 'topic describe large', 'topic offsets large']) {
      await cli.expect(line, /lacks node 2/, 1);
    }
    equal(await cli.expect('transaction find-hanging --topic large', /lacks node 2/, 1), '');
    match((await api.get<FoundRecords>('/topics/large/records')).warnings.join(), /large-0 cannot be read now/);
    await cli.refuses('cluster voters remove 3 --yes', /no majority without node 3/);
    await cli.refuses(reassign('large', [1]), /it has no leader/);
    const stuck = await cli.run('cluster reassign --wait', (_, complained) => complained.includes('still waiting'));
    match(stuck.complained, /broker 2 at \S+ is down; still waiting/);
    await cli.refuses(reassign('timed', [2]), /none of the replicas that would stay is in sync/);
    await cli.expect('cluster elect --unclean --dry-run', /warning: large-0: all replicas are down/);
    await cli.expect('cluster elect --unclean --dry-run', /sizes\nlarge-0 .* 2: -\n/i);
    await cli.refuses('cluster elect --unclean', /large-0.*--yes/s);
    await cli.expect('broker drain 2 --yes', /large-0, stuck-0\) cannot move without a leader/, 1);
    await cli.expect('broker list', /2 +down +\S+ +west +0 +2 /);
    await cli.refuses(reassign('timed', [1, 2]), /broker 2 at \S+ is down/);
    await cli.expect('topic alter large --set cleanup.policy=compact');
    await cli.until('topic describe large', /compact/);
    await cli.refuses('topic records-delete large --all --dry-run', /has cleanup.policy=compact/);
  });
});
