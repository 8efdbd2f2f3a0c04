import type { Exposition } from '../../metrics/exposition.ts';
import type { HttpHost, HttpPart } from '../http_part.ts';
import { writeClients } from './clients.ts';
import { writeController } from './controller.ts';
import { PartitionSamples } from './partitions.ts';
import { writeProcess } from './process.ts';
import { QuorumSamples } from './quorum.ts';
import { RequestSamples } from './requests.ts';
import { writeStorage } from './storage.ts';
import { ThreadSamples } from './threads.ts';
import { writeTraffic } from './traffic.ts';

/** The metrics of the process, and once the node runs, of all that it keeps in shared memory. */
export function nodeSamples(host: HttpHost): HttpPart {
  const startMs = host.clock.monotonicMs() - process.uptime() * 1000;
  const threads = new ThreadSamples(startMs);
  const requests = new RequestSamples(startMs);
  const quorum = new QuorumSamples(startMs);
  return {
    *collect(exposition: Exposition) {
      writeProcess(exposition);
      const { node } = host;
      if (node === null) return;
      const nowMs = host.clock.monotonicMs();
      threads.write(exposition, node, nowMs);
      requests.write(exposition, node, nowMs);
      quorum.write(exposition, node, nowMs);
      writeClients(exposition, node, host.listening?.expiresMs() ?? null);
      writeStorage(exposition, node);
      writeController(exposition, node);
      yield* writeTraffic(exposition, node);
      yield* new PartitionSamples(node).write(exposition);
    },
  };
}
