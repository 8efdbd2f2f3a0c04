import { parentPort, workerData } from 'node:worker_threads';
import { RecoveryProgressReport } from '../src/tools/start/recovery_progress.ts';
import type { ControlEvents } from '../src/control/control_events.ts';
import type { EmbeddedBoot, EmbeddedEvent } from '../src/embedded_node.ts';
import { startNode } from '../src/node.ts';
import { createLog } from '../src/platform/log.ts';

const program = parentPort!;
const tell = (event: EmbeddedEvent): void => program.postMessage(event);

/** In a worker, `process.exit` ends only this thread and those that it has started, and closes their files and sockets. */
function fail(message: string): never {
  tell({ kind: 'failed', message });
  process.exit(1);
}

program.on('message', (order: 'stop' | 'abandon') => {
  if (order === 'abandon') process.exit(1);
  // The program can ask for a stop only after `ready`.
  node.control.stop();
});

const write = (line: string): void => tell({ kind: 'log', line });
const log = createLog({ format: 'human', thread: 'control', colour: false, write });
const recovery = new RecoveryProgressReport(null, log, () => performance.now());
const events: ControlEvents = {
  recovering: (progress) => recovery.show(progress),
  ready: ({ clusterId, ports, httpUrl = null }) => tell({ kind: 'ready', clusterId, ports, httpUrl }),
  failed: fail,
  stopped() {
    node.release();
    process.exit(0);
  },
};
const { config, hasLog } = workerData as EmbeddedBoot;
const started = await startNode(config, log, events, { isEmbedded: true, writeForShards: hasLog ? write : null });
const node = typeof started === 'string' ? fail(started) : started;
