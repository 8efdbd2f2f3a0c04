import type { NodeRole } from '../../../src/config/node_config.ts';
import { lastInSync } from '../../../src/controller/election_candidates.ts';
import { ELIGIBLE_LEADER_REPLICAS } from '../../../src/controller/eligible_replicas.ts';
import { updateFeaturesRequest, updateFeaturesResponse } from '../../../src/protocol/schema/57_update_features.ts';
import { write } from '../operations/absences.ts';
import { REQUEST_MS } from '../operations/clients.ts';
import type { Partition } from '../operations/cluster_truth.ts';
import { copyOf, remove } from '../operations/disk_copies.ts';
import { readBack } from '../operations/disk_troubles.ts';
import type { Machine } from '../operations/machine.ts';
import { loseDirectory, wipe } from '../operations/machine_changes.ts';
import { expectService, settle } from '../operations/rest.ts';
import { PATIENCE_MS, Site, type SiteOptions } from '../operations/site.ts';
import { textOf } from '../operations/stored_records.ts';
import type { World } from '../ports/world.ts';
import { logDirs } from '../product.ts';
import type { SeededRandom } from '../random.ts';
import type { Suite, SuiteOutcome } from '../run.ts';
import { imitateOlderControllers, type OlderProgram } from './older_controller.ts';
import { followAdvice } from './operator.ts';

/** Runs current brokers under a controller that would elect a lost log. Only the refusal to start prevents that. */
export const emptyLeadersSuite: Suite = {
  name: 'empty-leaders',
  title: 'under an older controller, a last leader that has lost its log destroys no other copy (I1, I3, I17)',

  run(world: World): SuiteOutcome {
    const options = drawOptions(world.random);
    const site = new Site(world, options);
    countRefusals(site);
    const end = imitateOlderControllers(site, options.program);
    try {
      site.watch(() => operate(site, options));
    } finally {
      end();
    }
    return { options: { ...options }, findings: [], counts: { ...site.ledger.counts, ...site.counts } };
  },
};

type Loss = 'disk' | 'log directory' | 'partition directory' | 'segments';

interface Options extends SiteOptions {
  readonly program: OlderProgram;
  readonly tracksEligibleReplicas: boolean;
  /** What a broker loses in each outage. */
  readonly losses: readonly Loss[];
}

const CONTROLLER: readonly NodeRole[] = ['controller'];
const BROKER: readonly NodeRole[] = ['broker'];

function drawOptions(random: SeededRandom): Options {
  const directories = random.pick([1, 2]);
  const losses: Loss[] = ['disk', 'partition directory', 'segments', directories > 1 ? 'log directory' : 'disk'];
  const controllers = random.pick([[CONTROLLER], [CONTROLLER], [CONTROLLER, CONTROLLER, CONTROLLER]]);
  return {
    kind: 'voters',
    roles: [...controllers, BROKER, BROKER, BROKER],
    seedCount: 0,
    joinsItself: false,
    directories,
    producePauseMsMax: 500,
    mishapPauseMsMax: Infinity,
    lines: ['replica.fetch.backoff.ms=300', 'replica.high.watermark.checkpoint.interval.ms=500'],
    program: random.pick(['Apache Kafka', 'older Millrace', 'unknown']),
    tracksEligibleReplicas: random.chance(0.7),
    losses: Array.from({ length: random.between(1, 2) }, () => random.pick(losses)),
  };
}

function countRefusals(site: Site): void {
  for (const machine of site.fleet.brokers) {
    const { ended } = machine.node;
    machine.node.ended = () => {
      ended();
      if (machine.refusal?.includes('was the last leader') === true) site.note('refused as last leader', machine.name);
      if (machine.refusal?.includes('counts as in sync') === true) site.note('refused as in sync', machine.name);
    };
  }
}

function operate(site: Site, { tracksEligibleReplicas, losses }: Options): void {
  const { ledger } = site;
  if (!settle(site)) return;
  if (!tracksEligibleReplicas) turnOffEligibleReplicas(site);
  for (const loss of losses) {
    const partition = site.shuffled(site.partitions).find(({ state }) => state.replicas.length > 1);
    if (partition === undefined) return;
    outage(site, partition, loss);
    followAdvice(site);
    if (site.hasFailed || !settle(site)) return;
  }
  site.isWriting = false;
  expectService(site, () => site.partitions, 'I17 a partition accepts no records', PATIENCE_MS);
  ledger.audit();
  if (!site.hasFailed) ledger.auditLogs(true);
  for (const partition of site.partitions) if (!site.hasFailed) readBack(site, partition);
  // The ledger lets a current controller go on without absent replicas. No election here has that excuse.
  const givenUp = ledger.counts['given up by an election'];
  if (givenUp > 0) site.fail('I1 a log without acknowledged records is elected', `${givenUp} records are given up`);
}

function turnOffEligibleReplicas(site: Site): void {
  const { clients, fleet, truth } = site;
  const call = { request: updateFeaturesRequest, response: updateFeaturesResponse, version: 1 };
  const featureUpdates = [{ feature: ELIGIBLE_LEADER_REPLICAS, maxVersionLevel: 0, upgradeType: SAFE_DOWNGRADE }];
  clients.ask(fleet.brokers[0]!, call, { timeoutMs: REQUEST_MS, featureUpdates });
  if (!site.until(() => truth.image.features.level(ELIGIBLE_LEADER_REPLICAS) === 0)) {
    site.fail('I17 a feature does not change', ELIGIBLE_LEADER_REPLICAS);
  }
}

const SAFE_DOWNGRADE = 2;

/** Ends the replicas of a partition one by one, takes the log from one of them, and starts some of them again. */
function outage(site: Site, partition: Partition, loss: Loss): void {
  const { fleet, random, truth } = site;
  write(site, partition, random.between(1, 4));
  const replicas = site.shuffled(fleet.brokers.filter(({ nodeId }) => partition.state.replicas.includes(nodeId)));
  // Without that sign, a broker takes a missing log for one that it has not created yet, and starts.
  site.until(() => replicas.every((machine) => hasCheckpoint(machine, partition)));
  const gapMsMax = random.pick([0, 500, 5000]);
  for (const machine of replicas) {
    const isClean = random.chance(0.4);
    site.note(isClean ? 'stop' : 'kill', machine.name);
    if (isClean) site.stop(machine);
    else machine.kill();
    site.pass(random.between(0, gapMsMax));
  }
  // Otherwise the first broker returns while its former process still counts as alive.
  if (random.chance(0.6)) site.until(() => site.present(partition).state.leader < 0);
  const lastLeader = truth.machineOf(lastInSync(site.present(partition).state)[0]!)!;
  const victim = random.chance(0.8) ? lastLeader : random.pick(replicas);
  const others = replicas.filter((machine) => machine !== victim);
  damage(site, victim, partition, loss);
  if (loss === 'disk' && random.chance(0.3)) damage(site, random.pick(others), partition, loss);
  if (random.chance(0.3)) restartControllers(site);
  const pauseMsMax = random.pick([0, 1000, 4000]);
  for (const machine of random.chance(0.5) ? [victim, ...others] : site.shuffled(replicas)) {
    machine.start();
    site.pass(random.between(0, pauseMsMax));
  }
}

/** Whether a checkpoint of a broker says that its log has committed records. */
function hasCheckpoint({ node }: Machine, { topic, index }: Partition): boolean {
  const line = new RegExp(`^${topic} ${index} [1-9]`, 'm');
  return logDirs.some((directory) => line.test(textOf(node.disk, `${directory}/replication-offset-checkpoint`)));
}

function damage(site: Site, machine: Machine, { name }: Partition, loss: Loss): void {
  machine.mayRefuse = true;
  if (loss === 'disk') return wipe(site, machine);
  if (loss === 'log directory') return loseDirectory(site, machine);
  const { disk } = machine.node;
  const directories = logDirs.map((directory) => `${directory}/${name}`);
  const segments = [...copyOf(disk).keys()].filter((path) => path.includes(`/${name}/0`));
  site.note(`${loss} removed`, `${machine.name} ${name}`);
  site.ledger.strike([machine], () => {
    for (const path of loss === 'segments' ? segments : directories) remove(disk, path);
  });
}

/** The brokers then start while the quorum has no leader, or a new one. */
function restartControllers(site: Site): void {
  site.note('controllers restarted');
  for (const machine of site.fleet.controllers) machine.node.kill();
}
