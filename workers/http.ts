/** The program of the HTTP thread. */
import { workerData } from 'node:worker_threads';

import { OBSERVED_BOOT } from '../src/control/observed_boot.ts';
import { ObservedNode } from '../src/http/observed_node.ts';
import { buildParts } from '../src/http/parts.ts';
import { startServer } from '../src/http/server.ts';
import type { HttpProgramBoot } from '../src/http_thread.ts';
import { diskOptions } from '../src/machine.ts';
import { createClock } from '../src/platform/clock.ts';
import { createDisk } from '../src/platform/disk/disk.ts';
import { createKernels } from '../src/platform/kernels.ts';
import { logToTerminal } from '../src/platform/log.ts';
import { openMailbox } from '../src/platform/mailboxes.ts';

const { config, poolBudget, ends } = workerData as HttpProgramBoot;
const host = {
  config,
  clock: createClock(),
  disk: createDisk(diskOptions(config, poolBudget)),
  kernels: createKernels(),
  log: logToTerminal('http'),
  mailboxes: ends.map(openMailbox),
  node: null as ObservedNode | null,
};
host.mailboxes[0]!.receive(OBSERVED_BOOT, (boot) => (host.node = new ObservedNode(boot, host)));
startServer(host, buildParts(host));
