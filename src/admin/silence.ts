/** A short wait for brokers whose answer is not worth the whole timeout. */
import { AdminError, orFailure } from './admin_error.ts';
import type { ClusterClient } from './cluster_client.ts';

/** Waits until brokers that have not responded count as silent. TLS and a login take many round trips, so each restarts the wait. */
export async function untilSilent(cluster: ClusterClient): Promise<void> {
  for (let leftMs = SILENCE_MS; leftMs > 0; leftMs = SILENCE_MS - cluster.sinceOpeningStepMs) {
    await cluster.pause(Math.ceil(leftMs));
  }
}

/** Returns the warnings of `find`, or none if it fails or a broker stays silent. `find` gets connections of its own. */
export async function optionalWarnings(
  cluster: ClusterClient,
  find: (fork: ClusterClient) => Promise<string[]>,
): Promise<string[]> {
  using fork = cluster.fork();
  const found = await orFailure(Promise.race([find(fork), untilSilent(fork)]));
  return found === undefined || found instanceof AdminError ? [] : found;
}

const SILENCE_MS = 2000;
