/** Measures the CPU time and the latency with which a share group works off the backlog of one partition. */
import { checkCreateTopic, createTopicFrame } from '../load/frames.ts';
import { buildBatch } from '../load/record_batch.ts';
import { deleteTopic, exchange } from '../load/session.ts';
import { LogLinearHistogram } from '../measure/histogram.ts';
import { Queue } from '../queues/queue.ts';
import type { StateFigures, StateTools } from './measurement.ts';
import { cpuOf, until } from './replicated_topics.ts';
import { BuiltSubject, type RunningBroker, type Subject } from './subject.ts';

const RECORD_BYTES = 100;
/** `records` is what a fetch asks for. 500 is the default of Java's consumer. */
const MODES = [
  { title: 'by batch', records: 500, batchBytes: 16_384, backlog: 2_000_000 },
  { title: 'record by record', records: 1, batchBytes: 1024, backlog: 10_000 },
];
/** A consumer waits for each of its fetches, so more would make the runs of a lone one long. */
const FETCHES_A_CONSUMER_MAX = 2000;
const OWN_WARM_UP_SECONDS = 15;
const RUNS = 3;

type Load = (typeof MODES)[number] & { readonly consumers: number };

export function workOff(subject: Subject, consumersMax: number, tools: StateTools): Promise<StateFigures> {
  const loads = MODES.flatMap((mode) => [1, 16, consumersMax].map((consumers) => ({ ...mode, consumers })));
  const warmUpSeconds = subject instanceof BuiltSubject ? OWN_WARM_UP_SECONDS : tools.warmUp;
  return subject.use(async (broker) => {
    for (const untilMs = performance.now() + warmUpSeconds * 1000; performance.now() < untilMs;) {
      for (const load of loads) await run(broker, load);
    }
    const figures: StateFigures[number][] = [];
    for (let round = 0; round < RUNS; round++) {
      await tools.handOver();
      for (const load of loads) figures.push(...(await run(broker, load)));
    }
    return figures;
  });
}

async function run({ address, pid }: RunningBroker, load: Load): Promise<StateFigures> {
  const name = `bench-queue-${process.pid}-${Date.now()}`;
  checkCreateTopic(await exchange(address, createTopicFrame(0, name, 1, {})));
  const queue = new Queue();
  try {
    const { id } = await until(address, name, ({ ready }) => ready === 1);
    await queue.open(address, { name, id }, load.consumers);
    const backlog = Math.min(load.backlog, FETCHES_A_CONSUMER_MAX * load.records * load.consumers);
    await queue.fill(buildBatch({ recordBytes: RECORD_BYTES, batchBytes: load.batchBytes }, Date.now()), backlog);
    const latencies = new LogLinearHistogram();
    let records = 0;
    const cpu = await cpuOf([pid], async () => void (records = await queue.drain(load.records, latencies)));
    const title = `${load.title}, ${load.consumers} ${load.consumers === 1 ? 'consumer' : 'consumers'}`;
    return [
      { name: `${title}, CPU of a record`, unit: 'µs', value: (cpu * 1e6) / records },
      { name: `${title}, p99`, unit: 'ms', value: latencies.percentile(0.99) / 1000 },
    ];
  } finally {
    queue.close();
    await deleteTopic(address, name).catch(() => {});
  }
}
