import { viewOf } from '../../../src/base/bytes.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { leaderEpochOf } from '../../../src/protocol/record_batch.ts';
import { storedBatches } from '../checkers/stored_batches.ts';
import type { Partition } from '../operations/cluster_truth.ts';
import { remove } from '../operations/disk_copies.ts';
import type { Machine } from '../operations/machine.ts';
import type { Site } from '../operations/site.ts';
import { logDirs } from '../product.ts';

/** Refusals that end by themselves when the former process is fenced. */
const TOO_EARLY = /Repeat this start after broker\.session\.timeout\.ms|has other log directories than this process/;
const LAST_LEADER = /^This node was the last leader .* The partitions: (.+)$/;
const SHORT_LOG = /^missing: (\S+): the log ends at/;
/** More than a run needs that follows each step of the advice for two nodes. */
const ATTEMPTS_MAX = 20;

/**
 * Starts all nodes, and does what their refusals and "Replace a node that has lost its data" in docs/cluster.md advise.
 * The ledger is not told of the unclean elections, so it excuses no loss.
 */
export function followAdvice(site: Site): void {
  let wereOthersReady = false;
  for (let attempt = 0; attempt < ATTEMPTS_MAX && !site.hasFailed; attempt++) {
    const refused = startAll(site);
    if (refused.length === 0 && !removeOfflineLogs(site)) return;
    if (refused.length === 0) continue;
    const unknown = refused.find(({ refusal }) => !TOO_EARLY.test(refusal!) && !LAST_LEADER.test(refusal!));
    if (unknown !== undefined) return site.fail('a node ended by itself', `${unknown.name}: ${unknown.refusal}`);
    const isTooEarly = refused.some(({ refusal }) => TOO_EARLY.test(refusal!));
    if (!isTooEarly && wereOthersReady) electNamed(site, refused);
    else site.pass(1500);
    wereOthersReady = !isTooEarly && !wereOthersReady;
  }
  site.fail('I17 the advice does not end the refusal', site.fleet.members.map(({ refusal }) => refusal).join(' '));
}

/** Returns the machines whose start is refused. */
function startAll(site: Site): Machine[] {
  const { members } = site.fleet;
  for (const machine of members) machine.start();
  if (!site.until(() => members.every(({ isUp, refusal }) => isUp || refusal !== null))) {
    site.fail('I17 a node does not start', 'and is not refused');
  }
  return members.filter(({ refusal }) => refusal !== null);
}

/** Follows the advice for logs that are shorter than their recovery points. Returns whether there were any. */
function removeOfflineLogs(site: Site): boolean {
  site.pass(300);
  const offline = site.fleet.brokers.flatMap((machine) =>
    machine.node.log.lines
      .splice(0)
      .filter(({ message }) => message.startsWith('a partition is offline'))
      .flatMap(({ fields }) => SHORT_LOG.exec(String(fields['why']))?.[1] ?? [])
      .map((path) => ({ machine, path })),
  );
  for (const { machine, path } of offline) {
    site.note('offline log removed', `${machine.name} ${path}`);
    site.stop(machine);
    remove(machine.node.disk, path);
  }
  return offline.length > 0;
}

function electNamed(site: Site, refused: readonly Machine[]): void {
  const names = refused.flatMap(({ refusal }) => LAST_LEADER.exec(refusal!)![1]!.split(', '));
  for (const partition of site.partitions) if (names.includes(partition.name)) electLongest(site, partition);
}

/** The election takes the first living replica, so the operator stops those that have less than another. */
function electLongest(site: Site, partition: Partition): void {
  const living = livingReplicas(site, partition).map((machine) => ({ machine, ...endOf(machine, partition) }));
  const [best] = living.toSorted((a, b) => b.epoch - a.epoch || b.offset - a.offset);
  const shorter = living.filter(({ epoch, offset }) => epoch < best!.epoch || offset < best!.offset);
  for (const { machine } of shorter) {
    site.note('shorter replica stopped', machine.name);
    site.stop(machine);
  }
  site.note('unclean election', partition.name);
  const hasLeader = (): boolean => site.present(partition).state.leader >= 0;
  site.until(() => hasLeader() || site.tools.elect(partition, 'unclean') === ErrorCode.NONE, 10_000);
  for (const { machine } of shorter) site.start(machine);
}

function livingReplicas({ fleet }: Site, { state }: Partition): Machine[] {
  return fleet.brokers.filter(({ isUp, nodeId }) => isUp && state.replicas.includes(nodeId));
}

/** Reads the end of a replica from its disk. That is more exact than the sizes that `millrace cluster elect --unclean` shows. */
function endOf({ node }: Machine, { name }: Partition): { epoch: number; offset: number } {
  const last = logDirs.flatMap((directory) => [...storedBatches(node.disk, `${directory}/${name}`)]).at(-1);
  if (last === undefined) return { epoch: -1, offset: 0 };
  return { epoch: leaderEpochOf(viewOf(last.bytes), 0), offset: last.nextOffset };
}
