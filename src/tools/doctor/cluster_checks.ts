import { accepted, AdminError, orFailure } from '../../admin/admin_error.ts';
import { fencedNodes, registeredBrokers } from '../../admin/brokers.ts';
import { ClusterClient, type ClusterOptions } from '../../admin/cluster_client.ts';
import { COORDINATOR_LOGS, findCoordinator } from '../../admin/coordinators.ts';
import { fetchOffsets } from '../../admin/group_offsets.ts';
import { listOffsets } from '../../admin/offsets.ts';
import { checkedName } from '../../admin/partitions.ts';
import { countText } from '../../base/figures.ts';
import { addressText, isLoopback, isSameAddress } from '../../config/address.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import type { MetadataResponse } from '../../protocol/schema/03_metadata.ts';
import { describeConfigsRequest, describeConfigsResponse } from '../../protocol/schema/32_describe_configs.ts';
import { visit } from './address_checks.ts';
import { doubted, failed, hasFailed, passed, type Check, type Step } from './check.ts';

/** What the client in question uses. */
export interface Interests {
  readonly topic?: readonly string[];
  readonly group: string;
}

type Broker = MetadataResponse['brokers'][number];

/** Yields the checks in a client's order. Leaves out those that would only repeat an earlier failure. */
export async function* examine(options: ClusterOptions, { topic, group }: Interests): AsyncGenerator<Check> {
  const visits = await Promise.all(options.servers.map((server) => visit(options, server, BOOTSTRAP)));
  yield* visits.flatMap(({ checks }) => checks);
  const clusterIds = new Set(visits.flatMap(({ clusterId }) => clusterId ?? []));
  if (clusterIds.size > 1) {
    yield failed('metadata', 'the bootstrap servers belong to different clusters', `Name only one in ${BOOTSTRAP}.`);
  }
  if (clusterIds.size !== 1) return;

  const servers = options.servers.filter((_, at) => visits[at]!.clusterId !== null);
  using cluster = new ClusterClient({ ...options, servers });
  const brokers = await attempt('broker', () => checkBrokers(cluster));
  yield* brokers;
  if (brokers.some(hasFailed)) return;
  const views = await attempt('metadata', () => cluster.retrying(() => checkViews(cluster)));
  yield* views;
  if (views.some(hasFailed)) return;
  yield* await attempt('leaders', () => cluster.retrying(() => checkLeaders(cluster, topic?.map(checkedName) ?? null)));
  yield* await attempt('coordinator', () => checkCoordinator(cluster, group), group === OWN_GROUP);
}

async function checkBrokers(cluster: ClusterClient): Promise<Check[]> {
  const metadata = await cluster.metadata([]);
  const brokers = metadata.brokers.toSorted((one, other) => one.nodeId - other.nodeId);
  const checks = await Promise.all(brokers.map((broker) => checkBroker(cluster, broker, metadata)));
  // Clients do not need DescribeCluster, and older brokers lack it.
  const down = fencedNodes(await registeredBrokers(cluster).catch(() => []));
  return [...checks, ...down.map(({ why }) => doubted('broker', why))];
}

async function checkBroker(cluster: ClusterClient, broker: Broker, metadata: MetadataResponse): Promise<Check> {
  const { nodeId } = broker;
  const source = `advertised.listeners of broker ${nodeId}`;
  const advertises = `broker ${nodeId} advertises ${addressText(broker)}`;
  const misleads = (why: string): Check =>
    failed('broker', `${advertises}, but ${why}`, `Change ${source} to an address at which clients reach that broker.`);

  // The client's settings have worked for a bootstrap server. If they fail here, this may be another listener.
  const checkListener = `Check ${source}, and that this listener has the same TLS and SASL settings as the others.`;
  const { checks, clusterId } = await visit(cluster.options, broker, source, checkListener);
  const failure = checks.find(hasFailed);
  if (failure !== undefined) {
    const isRemote = !cluster.options.servers.some(({ host }) => isLoopback(host));
    if (isRemote && isLoopback(broker.host)) return misleads('that leads each client to its own machine');
    return failed('broker', `${advertises}, but ${failure.finding}`, failure.advice!);
  }
  if (clusterId !== (metadata.clusterId ?? '')) return misleads(`another cluster answers there, ${clusterId}`);

  // No response names its sender, but a broker describes only its own configuration.
  const resource = { resourceType: BROKER_RESOURCE, resourceName: String(nodeId), configurationKeys: ['node.id'] };
  const [result] = (await cluster.ask(nodeId, DESCRIBE_CONFIGS, { resources: [resource] })).results;
  if (result?.errorCode === ErrorCode.NONE) return passed('broker', `${advertises}, and answers there`);
  if (result?.errorCode === ErrorCode.INVALID_REQUEST) return misleads('another broker answers there');
  const twin = metadata.brokers.find((other) => other !== broker && isSameAddress(other, broker));
  if (twin !== undefined) return misleads(`so does broker ${twin.nodeId}`);
  return doubted('broker', `${advertises}; telling which broker answers there needs DescribeConfigs on the cluster`);
}

/** Rejects if a broker answers although another has stopped listing it. Cut off from the controllers, it passes all other steps. */
export async function checkViews(cluster: ClusterClient): Promise<Check[]> {
  const nodeIds = (await cluster.metadata([])).brokers.map(({ nodeId }) => nodeId);
  const { answers } = await cluster.gather(nodeIds, async (nodeId) => ({
    nodeId,
    listed: (await cluster.metadataAt(nodeId, [])).brokers.map((one) => one.nodeId),
  }));
  for (const { nodeId, listed } of answers) {
    const dropped = answers.find((other) => !listed.includes(other.nodeId));
    if (dropped === undefined) continue;
    throw new AdminError('unavailable', `broker ${dropped.nodeId} answers, but broker ${nodeId} says that it is down`);
  }
  return [];
}

/** Asks each leader for the ends of its partitions, which no other broker would tell. */
async function checkLeaders(cluster: ClusterClient, names: readonly string[] | null): Promise<Check[]> {
  const metadata = await cluster.metadata(names);
  const partitions = metadata.topics.flatMap((topic) =>
    accepted(topic, `topic ${topic.name}`).partitions.map((one) => ({
      topic: topic.name!,
      partition: one.partitionIndex,
    })),
  );
  if (partitions.length === 0) return [passed('leaders', 'this client sees no topics')];
  const errors = (await listOffsets(cluster, partitions, 'latest', metadata)).offsets.flatMap(
    ({ error }) => error ?? [],
  );
  const all = countText(partitions.length, 'partition');
  if (errors.length === 0) return [passed('leaders', `a leader answers for ${all}`)];
  throw new AdminError(
    errors[0]!.kind,
    `no leader answers for ${countText(errors.length)} of ${all}: ${errors[0]!.message}`,
  );
}

/** Asks the coordinator for the group's offsets. Brokers also name a coordinator that cannot load its log. */
export async function checkCoordinator(cluster: ClusterClient, group: string): Promise<Check[]> {
  let nodeId: number | undefined;
  const failure = await orFailure(
    cluster.retrying(async () => {
      // The last attempt decides which advice fits.
      nodeId = undefined;
      nodeId = await findCoordinator(cluster, 'group', group);
      const offsets = (await fetchOffsets(cluster, nodeId, [group])).get(group);
      if (offsets instanceof AdminError) throw offsets;
    }),
  );
  const finding = `broker ${nodeId} coordinates group ${group}`;
  // Another group can live in a partition whose log cannot be read.
  const limit = group === OWN_GROUP ? "; to check the client's group, name it with --group" : '';
  if (!(failure instanceof AdminError)) return [passed('coordinator', finding + limit)];
  if (nodeId === undefined || failure.kind === 'denied') throw failure;
  // Apache Kafka before 3.0 lacks this version of the request.
  if (failure.kind === 'unsupported') return [passed('coordinator', finding)];
  const advice = `Read the log of broker ${nodeId}. If it is still loading ${COORDINATOR_LOGS.group}, try again later.`;
  return [failed('coordinator', `${finding}, but gives no offsets: ${failure.message}`, advice)];
}

/** Turns the error of a step into a check. */
async function attempt(
  step: keyof typeof ADVICE,
  check: () => Promise<Check[]>,
  mayBeDenied = false,
): Promise<Check[]> {
  try {
    return await check();
  } catch (error) {
    if (!(error instanceof AdminError)) throw error;
    const { kind, message } = error;
    if (kind === 'denied' && mayBeDenied) return [doubted(step, `${message}; name the client's group with --group`)];
    if (kind === 'denied') return [failed(step, message, "Allow this user to describe it; see 'millrace acl --help'.")];
    if (kind === 'not-found') return [failed(step, message, "Correct the name, or run 'millrace topic create'.")];
    return [failed(step, message, kind === 'invalid' ? 'Correct the name.' : ADVICE[step])];
  }
}

const ADVICE = {
  metadata: 'One of them gives clients old metadata. Check that both reach the controllers; their logs say if not.',
  broker: 'A broker has stopped answering. Read its log, or raise request.timeout.ms.',
  leaders:
    "Start the brokers that are down; 'millrace cluster health' names them. If all run, look for offline logs in 'millrace cluster status', and check advertised.listeners.",
  coordinator:
    'Start the brokers that are down. In a new cluster, offsets.topic.replication.factor must not exceed the number of brokers.',
} satisfies Partial<Record<Step, string>>;

/** Stands in if the user names no group. */
export const OWN_GROUP = 'millrace-doctor';
const BOOTSTRAP = '-b (bootstrap.servers)';
const BROKER_RESOURCE = 4;
const DESCRIBE_CONFIGS = { request: describeConfigsRequest, response: describeConfigsResponse };
