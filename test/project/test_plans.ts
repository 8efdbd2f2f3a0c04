/** Which test files each command runs, and how. Every test file is in `quick` or in `rest`. */
import { dirname } from 'node:path';
import { pack, reasonToSkip } from '../package/packing.ts';
import { filesBelow } from './source_files.ts';

type Environment = Readonly<Record<string, string>>;

export interface Step {
  readonly title: string;
  readonly files: readonly string[];
  /** Lets the files of a folder share a process, which then loads the sources only once. */
  readonly sharesProcesses?: boolean;
  readonly environment?: Environment;
  readonly nodeArguments?: readonly string[];
  /** Runs first, with an empty temporary directory. Returns more variables, or the reason to skip. */
  readonly prepare?: (directory: string) => Promise<Environment | string>;
}

/** The lanes of a plan run side by side. The steps of a lane run one after the other. */
export type Plan = readonly (readonly Step[])[];

const all = filesBelow('test').filter((path) => path.endsWith('.test.ts'));

/** Returns the test files whose paths in `test/` start with one of the prefixes. */
function select(...prefixes: readonly string[]): readonly string[] {
  for (const prefix of prefixes) {
    if (!all.some((path) => path.startsWith(`test/${prefix}`))) throw new Error(`no test file is test/${prefix}*`);
  }
  return all.filter((path) => prefixes.some((prefix) => path.startsWith(`test/${prefix}`)));
}

function without(files: readonly string[], ...others: readonly (readonly string[])[]): readonly string[] {
  return files.filter((path) => !others.some((other) => other.includes(path)));
}

const clients = select('clients/');
const suites = select('simulation/suites/');
const scenarios = without(select('simulation/'), suites);
const processes = select('processes/', 'hostile/', 'embedded_node.', 'index.', 'readme.', 'start_cluster.');
const installations = select('package/');
const units = without(all, clients, suites, scenarios, processes, installations);

/** One test of each kind with real processes: a broker, a cluster, an embedded broker, a client. */
const sample = select('processes/signals.', 'processes/cluster.', 'readme.', 'clients/kafkajs.');

/** Unit tests and scenarios that take too long for `npm test`. */
const slow = select(
  'api/quotas/cluster.',
  'api/fetch/fetch_flow.',
  'api/produce/produce_distribution.',
  'bench/counting/allocation.',
  'bench/measure/pairs.',
  'bench/targets.',
  'control/quorum/quorum_member.',
  'controller-client/membership.',
  'http/server.',
  'log/log_recovery.',
  'log/replacement_interplay.',
  'metadata/crash_steps.',
  'packaging/launch.',
  'partition/batch_unpacking.',
  'platform/codecs.',
  'platform/tls/stores.',
  'protocol/fuzz.',
  'shard/replicas/log_retention.',
  'shard/replicas/producer_expiry.',
  'shared-memory/column_interleavings.',
  'shared-memory/interleavings.',
  'shared-memory/stress.',
  'simulation/operations/scenarios.',
  'simulation/scenarios/ailing_disks.',
  'simulation/scenarios/cluster_scenarios.',
  'simulation/scenarios/election_scenarios.',
  'simulation/scenarios/health_scenarios.',
  'simulation/scenarios/metadata_storm.',
  'simulation/scenarios/metrics.',
  'simulation/scenarios/producer_retries.',
  'simulation/scenarios/roll_answers.',
  'simulation/scenarios/secured_links.',
  'simulation/scenarios/transaction_faults.',
  'simulation/scenarios/transaction_input.',
  'tools/tune/tune_command.',
);

/** Unit tests that cannot share a process: they measure all of it, or have a top-level `await`. */
export const loners = select(
  'bench/counting/view_count.',
  'platform/foreign_functions.',
  'platform/network.',
  'platform/tls/connections.',
  'platform/tls/context.',
  'security/sasl/oauth/oauth_server.',
);

/** Tests that reach real sockets and files, and so use the fast paths of a broker. */
const onFastPaths = select(
  ...['cluster', 'conformance', 'connections', 'hostile', 'hostile_frames', 'resources', 'start_stop'].map(
    (name) => `processes/${name}.`,
  ),
  'hostile/sockets.',
  'index.',
  'start_cluster.',
  'clients/kafkajs.',
  'clients/platformatic.',
);

/** These suites run the same code, so they share a process: V8 needs over ten seconds of CPU time to make that code fast. */
const clusterSuites = select(
  ...[
    'brokers',
    'cluster',
    'empty_leaders',
    'former_disks',
    'forming',
    'members',
    'operations',
    'quorum',
    'replication',
    'security',
    'stalls',
    'transactions',
  ].map((name) => `simulation/suites/${name}.`),
);

/** These folders have many small subfolders, whose tests load the same sources. */
const wholeFolders = ['admin', 'control', 'coordinator', 'http', 'security', 'seeds', 'tools'];

/** Returns the folder whose tests share a process with this file. */
export function sharingFolderOf(file: string): string {
  const name = wholeFolders.find((one) => file.startsWith(`test/${one}/`));
  return name === undefined ? dirname(file) : `test/${name}`;
}

const shared = (title: string, files: readonly string[]): Step => ({
  title,
  files,
  sharesProcesses: true,
  // A simulated node touches little of its large buffers. By default, glibc reuses freed ones and fills them with zeros.
  // With fixed thresholds it maps new pages, which more than halves the memory and saves over a tenth of the CPU time.
  environment: { MALLOC_MMAP_THRESHOLD_: String(256 * 1024), MALLOC_TRIM_THRESHOLD_: String(256 * 1024 * 1024) },
  // By default, a few such buffers make V8 collect the whole heap, which takes up to two thirds of a file's CPU time.
  nodeArguments: ['--external-memory-accounted-in-global-limit', '--initial-old-space-size=1024'],
});
const clusterSuitesStep = shared('suites of simulated clusters', clusterSuites);
const otherSuitesStep = shared('other suites of the simulation', without(suites, clusterSuites));
const packageStep: Step = {
  title: 'the installed package',
  files: installations,
  prepare: async (directory) => (await reasonToSkip(directory)) || { PACKED_FILE: await pack(directory) },
};
const publicInterfaces: Step = {
  title: 'brokers without fast paths',
  files: onFastPaths,
  environment: { MILLRACE_FAST_PATHS_ENABLE: 'false' },
};

export const plans: Readonly<Record<string, Plan>> = {
  quick: [
    [shared('unit tests and simulations', without([...scenarios, ...units], slow))],
    [{ title: 'real processes', files: sample }],
  ],
  // The suites have the lowest priority and no real timers, so they use the time that the others spend waiting.
  // The first lane waits most and is the longest, so it holds nothing that another lane can run.
  rest: [
    [{ title: 'real processes and clients', files: without([...clients, ...processes], sample) }],
    [shared('slow unit tests and scenarios', slow), packageStep],
    [clusterSuitesStep],
    // These suites end before those of clusters, and would leave a core idle.
    [otherSuitesStep, publicInterfaces],
  ],
  unit: [[shared('unit tests', units)]],
  simulation: [[shared('scenarios', scenarios), otherSuitesStep], [clusterSuitesStep]],
  processes: [[{ title: 'real processes', files: processes }]],
  clients: [[{ title: 'clients', files: clients }]],
  package: [[packageStep]],
};
