/** Runs many rounds of faults: `npm run chaos -- --help`. */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { numberOf } from '../../simulation/seeds.ts';
import { ChaosCluster } from './chaos_cluster.ts';
import { faults } from './faults.ts';
import { runRound } from './round.ts';

const usage = `npm run chaos -- [options]
  --rounds N       number of rounds (default 100)
  --seed N         seed of the first round (default 1); the others follow
  --faults A,B     let these strike in each round, and not some that the seed chooses:
                   ${Object.keys(faults).join(', ')}
  --kafka          node 3 is one of Apache Kafka (see test/clients/prepare.sh)
  --logs PREFIX    where to write what the nodes print if a round fails (default chaos-)`;

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '100' },
    seed: { type: 'string', default: '1' },
    faults: { type: 'string' },
    logs: { type: 'string', default: 'chaos-' },
    kafka: { type: 'boolean' },
    help: { type: 'boolean' },
  },
});

/** A cluster grows old: the seeds decide what happened to it before. So each series of rounds has a new one. */
const ROUNDS_PER_CLUSTER = 10;
let failed = 0;
const kinds = ['millrace', 'millrace', values.kafka === true ? 'kafka' : 'millrace'] as const;

/** Runs rounds until one fails. Returns the seeds that are left then: what is wrong with the cluster would spoil them. */
async function runSeries(seeds: readonly number[]): Promise<readonly number[]> {
  await using cluster = await ChaosCluster.start(kinds);
  for (const seed of seeds) {
    const startedMs = performance.now();
    const findings: string[] = [];
    try {
      const round = await runRound(cluster, seed, values.faults?.split(','));
      const seconds = ((performance.now() - startedMs) / 1000).toFixed(1);
      const acknowledged = round.history.sends.filter(({ outcome }) => outcome === 'ok').length;
      const { length } = round.transactions.attempts;
      console.log(
        `${seed}: ${seconds} s, ${acknowledged} acknowledged, ${length} transactions, ${round.accepted} accepted; ${round.events.join('; ')}`,
      );
      findings.push(...round.findings.map(({ rule, detail }) => `${rule}: ${detail}`));
    } catch (error) {
      findings.push(`the round has ended: ${String(error)}`);
    }
    if (findings.length === 0) continue;
    for (const finding of findings.slice(0, 10)) console.log(`  ${finding}`);
    for (const { id, output } of cluster.nodes) writeFileSync(`${values.logs}${seed}-node-${id}.log`, output);
    failed++;
    return seeds.slice(seeds.indexOf(seed) + 1);
  }
  return [];
}

async function main(): Promise<void> {
  const [first, count] = [numberOf('--seed', values.seed), numberOf('--rounds', values.rounds)];
  for (let at = 0; at < count; at += ROUNDS_PER_CLUSTER) {
    const length = Math.min(ROUNDS_PER_CLUSTER, count - at);
    let seeds: readonly number[] = Array.from({ length }, (_, index) => first + at + index);
    while (seeds.length > 0) seeds = await runSeries(seeds);
  }
  console.log(`${failed} of ${count} rounds have failed`);
  process.exitCode = failed === 0 ? 0 : 1;
}

if (values.help === true) console.log(usage);
else await main();
