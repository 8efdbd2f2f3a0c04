/** Measures the CPU time and the latency of transactions with 1 and with 100 partitions, on one broker and on three. */
import { checkCreateTopic, createTopicFrame } from '../load/frames.ts';
import { deleteTopic, exchange, type BrokerAddress } from '../load/session.ts';
import { LogLinearHistogram } from '../measure/histogram.ts';
import { QuorumOfThree } from '../quorum_of_three.ts';
import { Ledger, Producer } from '../transactions/producers.ts';
import type { StateFigures, StateTools } from './measurement.ts';
import { cpuOf, registered, REPLICAS, SETTINGS, until } from './replicated_topics.ts';
import { BuiltSubject, sleep, type Subject } from './subject.ts';

const PARTITIONS = 100;
/** Partitions in a transaction, and the transactions per second of the paced runs on one broker. Three get half. */
const LOADS = [
  { title: '1 partition', partitions: 1, rate: 400 },
  { title: '100 partitions', partitions: PARTITIONS, rate: 50 },
];
const OWN_WARM_UP_SECONDS = 15;
/** The loads take turns during the warm-up, so that the compiled code fits both. */
const WARM_UP_ROUNDS = 3;
const RUNS = 3;
const FULL_SPEED_SECONDS = 3;
const PACED_SECONDS = 5;
/** Batches and markers are small, so the page cache grows by single pages. */
const WRITE_BYTES = 4096;
const CLUSTER_SETTINGS = [...SETTINGS, 'transaction.state.log.replication.factor=3', 'transaction.state.log.min.isr=2'];

interface Brokers {
  readonly brokers: readonly BrokerAddress[];
  readonly pids: readonly number[];
}

/** Latencies in microseconds. */
interface Latencies {
  readonly commit: LogLinearHistogram;
  readonly whole: LogLinearHistogram;
}

/**
 * @param producers Apache Kafka pauses a producer for 20 ms if the markers of its last transaction are still under way. It
 * takes dozens to keep it busy all the same.
 */
export async function transact(subject: Subject, producers: number, tools: StateTools): Promise<StateFigures> {
  const warmUp = subject instanceof BuiltSubject ? OWN_WARM_UP_SECONDS : tools.warmUp;
  const alone = await subject.use(({ address, pid }) =>
    measure({ brokers: [address], pids: [pid] }, producers, warmUp, tools),
  );
  if (subject.controller === null) return alone;
  const options = { withBrokers: true, settings: CLUSTER_SETTINGS };
  const cluster = await QuorumOfThree.start(subject.controller, tools.directory, options);
  try {
    await registered(cluster.brokers);
    // Three processes compile their code on the same cores. Three JVMs would go on with that during another's turn.
    const withoutTurns = { pages: tools.pages, handOver: () => Promise.resolve() };
    return [...alone, ...(await measure(cluster, producers, 2 * warmUp, withoutTurns))];
  } finally {
    await cluster.end();
  }
}

async function measure(
  { brokers, pids }: Brokers,
  teamSize: number,
  warmUpSeconds: number,
  { pages, handOver }: Pick<StateTools, 'pages' | 'handOver'>,
): Promise<StateFigures> {
  const ledger = await makeTopic(brokers);
  const teams: Producer[][] = [];
  const figures: StateFigures[number][] = [];
  const run = async (title: string, producers: readonly Producer[], seconds: number, rate: number): Promise<void> => {
    const { commit, whole } = newLatencies();
    pages.hold(WRITE_BYTES);
    const giving = pages.giveBack(WRITE_BYTES);
    const cpu = await cpuOf(pids, async () => {
      await load(producers, seconds, rate, { commit, whole });
      await ledger.verify();
    }).finally(() => giving.end());
    figures.push(
      { name: `${title}, CPU of a transaction`, unit: 'µs', value: (cpu * 1e6) / whole.total },
      { name: `${title}, commit, p50`, unit: 'ms', value: commit.percentile(0.5) / 1000 },
      { name: `${title}, commit, p99`, unit: 'ms', value: commit.percentile(0.99) / 1000 },
      { name: `${title}, transaction, p50`, unit: 'ms', value: whole.percentile(0.5) / 1000 },
      { name: `${title}, transaction, p99`, unit: 'ms', value: whole.percentile(0.99) / 1000 },
    );
    await handOver();
  };
  try {
    for (const { partitions } of LOADS) teams.push(await startProducers(ledger, teamSize, partitions));
    for (let round = 0; round < WARM_UP_ROUNDS; round++) {
      for (const team of teams) await load(team, warmUpSeconds / WARM_UP_ROUNDS / teams.length, 0, newLatencies());
    }
    await ledger.verify();
    await handOver();
    for (let round = 0; round < RUNS; round++) {
      for (const [index, { title, rate }] of LOADS.entries()) {
        const paced = brokers.length === 1 ? rate : rate / 2;
        const where = `${brokers.length === 1 ? '1 broker' : '3 brokers'}, ${title}`;
        await run(`${where}, full speed`, teams[index]!, FULL_SPEED_SECONDS, 0);
        await run(`${where}, ${paced} a second`, teams[index]!, PACED_SECONDS, paced);
      }
    }
    return figures;
  } finally {
    for (const producer of teams.flat()) producer.close();
    ledger.close();
    await deleteTopic(brokers[0]!, ledger.topic.name).catch(() => {});
  }
}

/** Creates a topic with a replica of each partition on every broker. The brokers take turns to lead. */
async function makeTopic(brokers: readonly BrokerAddress[]): Promise<Ledger> {
  const name = `bench-transactions-${process.pid}-${Date.now()}`;
  const replicas = brokers.length === 1 ? [] : REPLICAS;
  const configs = { 'min.insync.replicas': brokers.length === 1 ? '1' : '2' };
  checkCreateTopic(await exchange(brokers[0]!, createTopicFrame(0, name, PARTITIONS, configs, replicas, 1)));
  const { id } = await until(brokers[0]!, name, ({ ready }) => ready === PARTITIONS);
  return Ledger.open({ name, id, partitions: PARTITIONS, brokers });
}

function startProducers(ledger: Ledger, count: number, partitions: number): Promise<Producer[]> {
  return Promise.all(
    Array.from({ length: count }, (_, index) => {
      const own = Array.from({ length: partitions }, (_, step) => (index + step) % PARTITIONS);
      return Producer.start(`bench-${partitions}-${index}`, ledger, own);
    }),
  );
}

/**
 * Runs `rate` transactions per second, with the producers in turn. With a rate of 0, each producer begins a transaction
 * as soon as its last one is committed.
 */
async function load(producers: readonly Producer[], seconds: number, rate: number, into: Latencies): Promise<void> {
  const startMs = performance.now();
  const untilMs = startMs + seconds * 1000;
  const keepTransacting = async (producer: Producer, index: number): Promise<void> => {
    for (let turn = index; ; turn += producers.length) {
      let beginMs = rate === 0 ? performance.now() : startMs + (turn * 1000) / rate;
      if (beginMs >= untilMs) return;
      // A transaction that is overdue counts from when it was due. The delay of the bench's own timer does not count.
      if (beginMs > performance.now()) {
        await sleep(beginMs - performance.now());
        beginMs = performance.now();
      }
      into.commit.record((await producer.transact()) * 1000);
      into.whole.record((performance.now() - beginMs) * 1000);
    }
  };
  await Promise.all(producers.map(keepTransacting));
}

function newLatencies(): Latencies {
  return { commit: new LogLinearHistogram(), whole: new LogLinearHistogram() };
}
