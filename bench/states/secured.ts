/** Measures produce and fetch over TLS with SCRAM and ACLs, and how much new connections delay other clients. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { LimitTarget } from '../limit_target.ts';
import { ProduceTraffic } from '../load/produce.ts';
import { buildBatch } from '../load/record_batch.ts';
import { LogLinearHistogram } from '../measure/histogram.ts';
import { cpuSecondsBetween, readProcessCpu } from '../measure/proc_stat.ts';
import type { HandOver } from '../measure/turns.ts';
import { bystanderRow, securedRows } from '../rows.ts';
import { measure } from '../runner.ts';
import { SecuredClient } from '../secured/client.ts';
import { SecuredGenerator, type SecuredJob } from '../secured/generator_process.ts';
import type { NewcomerOrder, NewcomerReport } from '../secured/newcomers.ts';
import { createKeyStore, withSecuredNode } from '../secured/node.ts';
import { BrokerTarget, type Target } from '../targets.ts';
import type { StateFigures, StateTools } from './measurement.ts';
import { BuiltSubject, sleep, type Subject } from './subject.ts';

const OWN_WARM_UP_SECONDS = 20;
/** A JVM also has to compile its TLS, which is written in Java. */
const OTHER_WARM_UP_FACTOR = 1.25;
const LIMIT_WARM_UP_SECONDS = 1;
/** Unmeasured load before each run, as a share of the run. */
const LEAD_SHARE = 0.15;
const NEWCOMERS_PER_SECOND = 200;
const BYSTANDERS = 20;
/** Length of a run of the bystanders, relative to other runs. A p99 needs thousands of values. */
const BYSTANDER_RUN_FACTOR = 1.5;

export function loadSecured(subject: Subject, acls: number, tools: StateTools): Promise<StateFigures> {
  if (subject.controller === null) return Promise.resolve([]);
  const isOwn = subject instanceof BuiltSubject;
  const warmUp = isOwn ? Math.min(OWN_WARM_UP_SECONDS, tools.warmUp) : OTHER_WARM_UP_FACTOR * tools.warmUp;
  return withSecuredNode(subject.controller, tools.directory, acls, async ({ pid, plain, securedPort }) =>
    measureAll(await BrokerTarget.reach(subject.name, plain, pid, isOwn), securedPort, warmUp, tools),
  );
}

export async function loadSecuredLimit(tools: StateTools): Promise<StateFigures> {
  const limit = new LimitTarget(tools.directory, 1, createKeyStore());
  try {
    return await measureAll(limit, null, Math.min(LIMIT_WARM_UP_SECONDS, tools.warmUp), tools);
  } finally {
    await limit.end();
  }
}

async function measureAll(
  target: Target,
  securedPort: number | null,
  warmUpSeconds: number,
  { seconds, repetitions, pages, handOver }: StateTools,
): Promise<StateFigures> {
  const generator = new SecuredGenerator(securedPort);
  const newcomers = new Worker(new URL('../secured/newcomers.ts', import.meta.url));
  const round = async (seconds: number, afterRun: HandOver | null): Promise<StateFigures> => {
    const figures: StateFigures[number][] = [];
    for (const row of securedRows) {
      const bounds = { seconds, warmUpSeconds: seconds * LEAD_SHARE, pages };
      const { cpu, requests } = await measure(bounds, row, target, generator);
      const value = ((cpu!.user + cpu!.kernel) * 1e6) / requests;
      figures.push({ name: `${row.title}, CPU of a request`, unit: 'µs', value });
      if (row.workload === 'produce') {
        figures.push({
          name: `${row.title}, of that in the kernel`,
          unit: 'µs',
          value: (cpu!.kernel * 1e6) / requests,
        });
      }
      await afterRun?.();
    }
    await target.open(bystanderRow, generator);
    await generator.closeConnections();
    figures.push(...(await besideNewcomers(generator.job!, target.pid!, newcomers, seconds * BYSTANDER_RUN_FACTOR)));
    await target.close(bystanderRow);
    await afterRun?.();
    return figures;
  };
  try {
    // All loads take turns during the warm-up, so that the compiled code fits them all.
    for (const untilMs = performance.now() + warmUpSeconds * 1000; performance.now() < untilMs;) {
      await round(seconds / 2, null);
    }
    await handOver();
    const figures: StateFigures[number][] = [];
    for (let left = repetitions; left > 0; left--) figures.push(...(await round(seconds, handOver)));
    return figures;
  } finally {
    generator.end();
    await newcomers.terminate();
  }
}

async function besideNewcomers(
  job: SecuredJob,
  pid: number,
  newcomers: Worker,
  seconds: number,
): Promise<StateFigures> {
  const clients = await Promise.all(Array.from({ length: BYSTANDERS }, () => SecuredClient.open(job)));
  try {
    // The first requests of a new topic and of a new connection take longer.
    await produce(job, clients, seconds * LEAD_SHARE);
    const atStart = readProcessCpu(pid);
    const alone = await produce(job, clients, seconds);
    const between = readProcessCpu(pid);
    newcomers.postMessage({ listener: job, perSecond: NEWCOMERS_PER_SECOND, seconds } satisfies NewcomerOrder);
    const [beside, [report]] = await Promise.all([produce(job, clients, seconds), once(newcomers, 'message')]);
    const moreCpu = cpuSecondsBetween(between, readProcessCpu(pid)) - cpuSecondsBetween(atStart, between);
    const { usableUs, failed } = report as NewcomerReport;
    const others = `${job.rate} messages a second`;
    const figures = {
      [`${others}, p50`]: alone.percentile(0.5),
      [`${others}, p99`]: alone.percentile(0.99),
      [`beside ${NEWCOMERS_PER_SECOND} new connections a second, p50`]: beside.percentile(0.5),
      [`beside ${NEWCOMERS_PER_SECOND} new connections a second, p99`]: beside.percentile(0.99),
      'rise of the p99': Math.max(0, beside.percentile(0.99) - alone.percentile(0.99)),
      'until a new connection is usable, p99': usableUs,
      'CPU of a new connection': (Math.max(0, moreCpu) * 1e6) / (seconds * NEWCOMERS_PER_SECOND),
    };
    return [
      ...Object.entries(figures).map(([name, us]) => ({ name, unit: 'ms', value: us / 1000 })),
      { name: 'new connections that failed', unit: 'connections', value: failed },
    ];
  } finally {
    for (const client of clients) client.socket.destroy();
  }
}

/** Sends messages at the job's rate, with the clients in turn. Returns the microseconds until each was acknowledged. */
async function produce(job: SecuredJob, clients: SecuredClient[], seconds: number): Promise<LogLinearHistogram> {
  const topic = { name: job.topic.name, id: Buffer.from(job.topic.idHex, 'hex') };
  const batch = buildBatch(job, Date.now());
  const latencyUs = new LogLinearHistogram();
  const startMs = performance.now();
  const keepProducing = async (client: SecuredClient, index: number): Promise<void> => {
    const traffic = new ProduceTraffic({ ...job, version: job.produceVersion, topic, firstPartition: index }, batch);
    const frame = traffic.frameOf(0);
    for (let turn = index; turn < seconds * job.rate; turn += clients.length) {
      let beginMs = startMs + (turn * 1000) / job.rate;
      // A message that is overdue counts from when it was due. The delay of the bench's own timer does not count.
      if (beginMs > performance.now()) {
        await sleep(beginMs - performance.now());
        beginMs = performance.now();
      }
      traffic.check(await client.ask(frame), 0);
      latencyUs.record((performance.now() - beginMs) * 1000);
    }
  };
  await Promise.all(clients.map(keepProducing));
  return latencyUs;
}
