/** Measures states of a broker: at rest, with idle connections, with many partitions, and at its start. */
import { descriptorLimit } from '../../src/platform/network/descriptors.ts';
import type { GeneratorProcess } from '../load/client.ts';
import { metadataFrame } from '../load/frames.ts';
import { exchange } from '../load/session.ts';
import { cpuSecondsBetween, NO_CPU, readProcessCpu, readResidentMemory } from '../measure/proc_stat.ts';
import { pacedRow, type LoadRow, type StateRow } from '../rows.ts';
import { BrokerTarget } from '../targets.ts';
import { assignGroups } from './assigned_groups.ts';
import { makeBarePartitions } from './bare_partitions.ts';
import { runCommands } from './commands.ts';
import { compact } from './compaction.ts';
import { useConsole } from './console.ts';
import { grow } from './growth.ts';
import { commitOffsets, joinTogether, keepIdleGroups, loadOffsets, sendHeartbeats } from './groups.ts';
import { CONNECT_TOGETHER, openIdle } from './idle_connections.ts';
import type { StateFigures, StateTools } from './measurement.ts';
import { observe } from './observed.ts';
import { makeAndWritePartitions } from './partitions.ts';
import { decideTogether } from './quorum.ts';
import { createTopics, holdReplicas, hostElsewhere } from './many_partitions.ts';
import { replicate } from './replication.ts';
import { latencyBesideRetention, removeManySegments } from './retention.ts';
import { loadSecured, loadSecuredLimit } from './secured.ts';
import { BuiltSubject, settledMemory, sleep, type RunningBroker, type Subject } from './subject.ts';
import { workOff } from './queues.ts';
import { transact } from './transactions.ts';

const MIB = 2 ** 20;
const REST_SECONDS = 5;
/** Time after the start before a broker counts as idle, because it defers some work. */
const REST_AFTER_MS = 2000;
const FEW_IDLE_CONNECTIONS = 1000;
const FEW_REPLICAS = 1000;
const SMALL_CLUSTER_PARTITIONS = 30_000;
const LOADED_OFFSETS = 1_000_000;
const LOADED_SECONDS = 0.5;
/** Apache Kafka would need minutes to create, restart with and delete more partitions. */
const KAFKA_PARTITIONS_MAX = 10_000;
/** Open files that a broker needs besides one for each partition. */
const SPARE_DESCRIPTORS = 2000;

/** Measures one repetition. The result is empty if the subject does not support the row. */
export function measureState(row: StateRow, subject: Subject, tools: StateTools): Promise<StateFigures> {
  const { loads, generator, directory } = tools;
  switch (row.state) {
    case 'rest':
      return subject.use(atRest);
    case 'idle-connections':
      return atBothSizes(FEW_IDLE_CONNECTIONS, row.count, (count) =>
        subject.use((broker) => withIdleConnections(broker, count)),
      );
    case 'start':
      return subject instanceof BuiltSubject ? start(subject) : Promise.resolve([]);
    case 'partitions':
      return subject instanceof BuiltSubject || row.count <= KAFKA_PARTITIONS_MAX
        ? subject.use((broker) => withPartitions(broker, partitionsOf(row)))
        : Promise.resolve([]);
    case 'loaded':
      return subject.use((broker) => afterLoads(subject, broker, loads, generator));
    case 'group-join':
      return subject.use((broker) => joinTogether(broker, row.count));
    case 'heartbeats':
      return subject.use((broker) => sendHeartbeats(broker, row.count));
    case 'offset-commits':
      return subject.use((broker) => commitOffsets(broker, row.count));
    case 'idle-groups':
      return withOffsets(subject, row.count);
    case 'assigned-groups':
      return assignGroups(subject, partitionsOf(row), tools);
    case 'commands':
      return subject instanceof BuiltSubject
        ? subject.use((broker) => runCommands(subject, broker, row.count, directory))
        : Promise.resolve([]);
    case 'compaction':
      return subject.use((broker) => compact(broker, row.count, pacedRow, generator));
    case 'quorum':
      return subject.controller === null ? Promise.resolve([]) : decideTogether(subject.controller, directory);
    case 'replication':
      return subject.controller === null ? Promise.resolve([]) : replicate(subject.controller, tools);
    case 'transactions':
      return transact(subject, row.count, tools);
    case 'queues':
      return workOff(subject, row.count, tools);
    case 'secured':
      return loadSecured(subject, row.count, tools);
    case 'replicas':
      return atBothSizes(FEW_REPLICAS, row.count, (count) =>
        subject.controller !== null && (subject instanceof BuiltSubject || count === FEW_REPLICAS)
          ? holdReplicas(subject.controller, directory, count)
          : Promise.resolve([]),
      );
    case 'topics':
      return subject.controller === null ? Promise.resolve([]) : createTopics(subject.controller, directory, row.count);
    case 'elsewhere':
      // Apache Kafka would need minutes to create the partitions.
      return subject instanceof BuiltSubject
        ? atBothSizes(SMALL_CLUSTER_PARTITIONS, row.count, (count) =>
            hostElsewhere(subject.controller, directory, count),
          )
        : Promise.resolve([]);
    case 'observed':
      return subject instanceof BuiltSubject ? observe(subject, partitionsOf(row), tools) : Promise.resolve([]);
    case 'console':
      return subject instanceof BuiltSubject ? useConsole(subject, partitionsOf(row), tools) : Promise.resolve([]);
    case 'growth':
      return grow(subject, row.count);
    case 'retention':
      return besideRetention(subject, row.count, generator);
  }
}

/** Measures the machine's own limit for a row. The result is empty if the row has none. */
export function measureLimit(row: StateRow, shards: number, tools: StateTools): Promise<StateFigures> {
  if (row.state === 'start' || row.state === 'rest') {
    return measureState(
      row,
      new BuiltSubject(tools.directory, import.meta.dirname, shards, [], 'bare_node.cjs'),
      tools,
    );
  }
  if (row.state === 'secured') return loadSecuredLimit(tools);
  if (row.state !== 'partitions') return Promise.resolve([]);
  const { seconds, cpuSeconds } = makeBarePartitions(tools.directory, partitionsOf(row));
  return Promise.resolve(partitionFigures(partitionsOf(row), seconds, cpuSeconds));
}

/** Returns the row's number of partitions, or fewer if a process may not open a file for each. */
function partitionsOf({ count }: StateRow): number {
  const descriptors = descriptorLimit();
  return Math.min(count, Math.max(descriptors - SPARE_DESCRIPTORS, Math.floor(descriptors / 2)));
}

function partitionFigures(count: number, seconds: number, cpuSeconds: number): StateFigures {
  return [
    { name: 'size', unit: 'partitions', value: count },
    { name: 'creation and one write to each', unit: 's', value: seconds },
    { name: 'CPU of both', unit: 's', value: cpuSeconds },
  ];
}

async function atRest({ pid }: RunningBroker): Promise<StateFigures> {
  await sleep(REST_AFTER_MS);
  const before = readProcessCpu(pid);
  await sleep(REST_SECONDS * 1000);
  const cpu = cpuSecondsBetween(before, readProcessCpu(pid));
  return [
    { name: 'CPU', unit: '% of a core', value: (cpu / REST_SECONDS) * 100 },
    { name: 'resident memory', unit: 'MiB', value: (await settledMemory(pid)) / MIB },
    { name: 'without program files', unit: 'MiB', value: readResidentMemory(pid, 'RssAnon') / MIB },
  ];
}

async function besideRetention(subject: Subject, segments: number, generator: GeneratorProcess): Promise<StateFigures> {
  const removal = await subject.use((broker) => removeManySegments(broker, segments, pacedRow, generator));
  const rolling = await subject.use((broker) => latencyBesideRetention(broker, pacedRow, generator));
  return [...labelled('removal', removal), ...labelled('new segments', rolling)];
}

async function withOffsets(subject: Subject, groups: number): Promise<StateFigures> {
  const idle = await subject.use((broker) => keepIdleGroups(broker, groups));
  return [...idle, ...labelled('restart', await subject.use((broker) => loadOffsets(broker, LOADED_OFFSETS)))];
}

function labelled(label: string | number, figures: StateFigures): StateFigures {
  return figures.map((figure) => ({ ...figure, name: `${label}, ${figure.name}` }));
}

async function atBothSizes(
  few: number,
  many: number,
  measure: (count: number) => Promise<StateFigures>,
): Promise<StateFigures> {
  return [...labelled(few, await measure(few)), ...labelled(many, await measure(many))];
}

async function withIdleConnections({ address, pid }: RunningBroker, count: number): Promise<StateFigures> {
  // The first connections cause allocations that the broker keeps, so they must not count.
  for (const socket of await openIdle(address, CONNECT_TOGETHER)) socket.destroy();
  const before = await settledMemory(pid);
  const sockets = await openIdle(address, count);
  const after = await settledMemory(pid);
  for (const socket of sockets) socket.destroy();
  return [
    { name: 'for each connection', unit: 'KiB', value: Math.max(0, after - before) / 1024 / count },
    { name: 'resident memory', unit: 'MiB', value: after / MIB },
  ];
}

/** Measures a restart with existing data, from the start of the process to the first response to Metadata. */
async function start(subject: BuiltSubject): Promise<StateFigures> {
  const first = await subject.start();
  await first.end();
  const startMs = performance.now();
  const own = await subject.start(undefined, first.dataDirectory);
  await exchange({ host: '127.0.0.1', port: own.port }, metadataFrame(0, 'nothing'));
  const took = performance.now() - startMs;
  const cpu = cpuSecondsBetween(NO_CPU, readProcessCpu(own.pid));
  await own.stop();
  return [
    { name: 'to the first Metadata', unit: 'ms', value: took },
    { name: 'CPU', unit: 'ms', value: cpu * 1000 },
  ];
}

async function withPartitions(broker: RunningBroker, count: number): Promise<StateFigures> {
  const memoryBefore = await settledMemory(broker.pid);
  const cpuBefore = readProcessCpu(broker.pid);
  const { createdMs, writtenMs, remove } = await makeAndWritePartitions(broker.address, count);
  const cpu = cpuSecondsBetween(cpuBefore, readProcessCpu(broker.pid));
  const memory = (await settledMemory(broker.pid)) - memoryBefore;
  const figures = [
    ...partitionFigures(count, (createdMs + writtenMs) / 1000, cpu),
    { name: 'creation', unit: 's', value: createdMs / 1000 },
    { name: 'memory more', unit: 'MiB', value: Math.max(0, memory) / MIB },
  ];
  if (broker.stop === null) {
    await remove();
    return figures;
  }
  const startAgain = await broker.stop();
  const startMs = performance.now();
  const { address } = await startAgain();
  await exchange(address, metadataFrame(0, 'nothing'));
  figures.push({ name: 'start with them', unit: 'ms', value: performance.now() - startMs });
  await remove(address);
  return figures;
}

/** Measures the memory after a short run of every load on the same broker. */
async function afterLoads(
  subject: Subject,
  { address, pid }: RunningBroker,
  loads: readonly LoadRow[],
  generator: GeneratorProcess,
): Promise<StateFigures> {
  const target = await BrokerTarget.reach(subject.name, address, pid);
  for (const row of loads) {
    await target.open(row, generator);
    const requests = Math.ceil((128 * MIB) / row.batchBytes);
    await generator.run({ seconds: LOADED_SECONDS, requests, watch: [] });
    await generator.closeConnections();
    await target.close();
  }
  const memory = await settledMemory(pid);
  await target.end();
  return [{ name: 'resident memory', unit: 'MiB', value: Math.min(memory, readResidentMemory(pid)) / MIB }];
}
