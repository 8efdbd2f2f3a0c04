import { Worker } from 'node:worker_threads';

import type { NodeConfig } from './config/node_config.ts';
import type { PoolBudgetMemory } from './platform/disk/pool_budget.ts';
import { closeMailbox, newMailbox, type MailboxEnd } from './platform/mailboxes.ts';
import { workerUrl } from './platform/program_files.ts';
import type { Log } from './port/log.ts';

/** What `workers/http.ts` gets at its start. */
export interface HttpProgramBoot {
  readonly config: NodeConfig;
  readonly poolBudget: PoolBudgetMemory;
  /** By thread. */
  readonly ends: readonly MailboxEnd[];
}

/** The HTTP thread, as the thread that starts it sees it. The node runs on if it ends. */
export class HttpThread {
  readonly #mailboxes: readonly (readonly [MailboxEnd, MailboxEnd])[];

  constructor(shards: number) {
    this.#mailboxes = Array.from({ length: shards + 1 }, newMailbox);
  }

  /** Returns the end of a mailbox that control or a shard must open. */
  endOf(thread: number): MailboxEnd {
    return this.#mailboxes[thread]![0];
  }

  start(config: NodeConfig, poolBudget: PoolBudgetMemory, log: Log): void {
    const ends = this.#mailboxes.map(([, end]) => end);
    const worker = new Worker(workerUrl('http'), {
      name: 'http',
      workerData: { config, poolBudget, ends } satisfies HttpProgramBoot,
      transferList: ends.map(({ port }) => port),
    });
    worker.on('error', (error) => log.warn('the HTTP thread has ended', { why: String(error) }));
    worker.on('exit', () => ends.forEach(closeMailbox));
    worker.unref();
  }
}
