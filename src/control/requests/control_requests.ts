import type { NodeConfig } from '../../config/node_config.ts';
import { BrokerRequests, type BrokerRequestsOptions } from '../../controller/broker_requests.ts';
import { BrokerApis } from './broker_apis.ts';
import { BrokerWatch } from './broker_watch.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { Foundation } from '../foundation.ts';
import { quorumIdentity } from '../quorum/quorum_requests.ts';
import { MembershipRequests, type MembershipRequestsOptions } from '../seeds/members/membership_requests.ts';
import { ClusterExecutors } from './cluster_executors.ts';
import { ControllerLink } from './controller_link.ts';
import { KafkaConfigChecks } from './kafka_config_checks.ts';

/** The part of control that executes requests about the cluster, or takes them to the node that can. */
export interface ControlRequests {
  readonly executors: ClusterExecutors;
  readonly link: ControllerLink;
  /** Executes the requests of brokers while this node is the active controller. */
  readonly brokers: BrokerRequests;
  readonly brokerWatch: BrokerWatch;
  readonly brokerApis: BrokerApis;
  readonly kafkaChecks: KafkaConfigChecks;
  readonly members: MembershipRequests;
}

interface RequestsOptions
  extends Pick<BrokerRequestsOptions, 'bestReplicaOf'>, Pick<MembershipRequestsOptions, 'ask' | 'stop'> {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly foundation: Foundation;
  /** Schedules a turn. */
  readonly wake: () => void;
}

/** Builds the part of control that executes requests. */
export function buildRequests(options: RequestsOptions): ControlRequests {
  const { ports, config, foundation, wake } = options;
  const { directories, memory, metadata, quorums, links } = foundation;
  const { clusterId, incarnationId } = directories;
  const { log } = ports;
  const brokers = new BrokerRequests({
    decider: metadata,
    config,
    clusterId,
    ownBroker: config.roles.includes('broker') ? { id: config.nodeId, incarnationId } : null,
    kraftVersion: () => metadata.kraftVersion,
    isGone: (nodeId): boolean => members.isGone(nodeId),
    bestReplicaOf: options.bestReplicaOf,
    silent: (broker) => log.warn('a broker does not answer any more, and is fenced', { broker }),
    doubted: (broker, names) =>
      log.warn(
        'a broker of Apache Kafka joins; if its log says that it refuses one of these configs, remove that, or it ignores the retention too',
        { broker, names: names.join(', ') },
      ),
    replicated: (topic, replicas) => log.info('an internal topic gets more replicas', { topic, replicas }),
    minimumChanged: (minimum) =>
      log.info(
        'min.insync.replicas of __transaction_state follows the number of brokers, because transaction.state.log.min.isr is not set',
        { minimum: minimum ?? 'the default of all topics' },
      ),
  });
  const brokerWatch = new BrokerWatch({
    ports,
    nodeId: config.nodeId,
    links,
    cluster: metadata.image.cluster,
    ended: (broker) => {
      brokers.processEnded(broker);
      wake();
    },
  });
  const link = new ControllerLink(ports, config, metadata, links.toControllers, brokers, foundation.authorizer);
  const members = new MembershipRequests({
    ports,
    config,
    directories,
    metadata,
    columns: memory.ofControl.columns,
    controllers: link,
    stalls: foundation.stalls,
    links,
    group: foundation.membershipGroup,
    ask: options.ask,
    stop: options.stop,
  });
  const brokerApis = new BrokerApis(ports, config.nodeId, links, metadata.image.cluster);
  const kafkaChecks = new KafkaConfigChecks(ports, config, links, metadata.image);
  const identity = quorumIdentity(config, clusterId, quorums);
  const executors = new ClusterExecutors(
    ports,
    config,
    metadata,
    memory,
    identity,
    quorums,
    brokers,
    link,
    members,
    brokerApis,
    kafkaChecks,
  );
  return { executors, link, brokers, brokerWatch, brokerApis, kafkaChecks, members };
}
