/** The machine's own limit for new partitions: one thread that creates their files and does nothing else. */
import { closeSync, fsyncSync, linkSync, mkdirSync, mkdtempSync, openSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const SEGMENT = '0'.repeat(20);
const BATCH = Buffer.alloc(270, 1);

/**
 * Creates `count` directories with the files that Apache Kafka expects, syncs their names, and writes one record to each.
 * Returns the time that it took, and the CPU time. The files stay in `parent`.
 */
export function makeBarePartitions(parent: string, count: number): { seconds: number; cpuSeconds: number } {
  const root = mkdtempSync(join(parent, 'bare-partitions-'));
  const directories = Array.from({ length: count }, (_, partition) => join(root, `topic-${partition}`));
  const metadata = join(root, 'partition.metadata');
  writeFileSync(metadata, 'version: 0\n');
  const [startMs, cpuBefore] = [performance.now(), process.cpuUsage()];
  for (const directory of directories) {
    mkdirSync(directory);
    for (const suffix of ['log', 'index', 'timeindex']) closeSync(openSync(`${directory}/${SEGMENT}.${suffix}`, 'w'));
    linkSync(metadata, `${directory}/partition.metadata`);
  }
  for (const directory of [...directories, root]) {
    const descriptor = openSync(directory, 'r');
    fsyncSync(descriptor);
    closeSync(descriptor);
  }
  for (const directory of directories) writeFileSync(`${directory}/${SEGMENT}.log`, BATCH, { flag: 'r+' });
  const { user, system } = process.cpuUsage(cpuBefore);
  return { seconds: (performance.now() - startMs) / 1000, cpuSeconds: (user + system) / 1e6 };
}
