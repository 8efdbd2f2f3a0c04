import type { LogDirectoryView, NodeView } from '../api/host.ts';
import { coordinatorTopicSizes } from '../config/coordinator_topics.ts';
import { dynamicTlsProblem } from '../config/dynamic_tls.ts';
import { principalOn } from '../config/lock_out.ts';
import type { NodeConfig } from '../config/node_config.ts';
import type { MetadataFollower } from '../metadata/metadata_follower.ts';
import { DiskError, type Disk } from '../port/disk.ts';
import type { Network } from '../port/network.ts';
import type { LogDirectoryStates } from '../shared-memory/log_directory_states.ts';
import { KnownController, ListenerPorts, type ShardBoot } from './shard_boot.ts';

/** Returns what API handlers know of their node. */
export function nodeView(
  { config, clusterId, incarnationId, ports, knownController, unservedKinds }: ShardBoot,
  metadata: MetadataFollower,
  network: Network,
  shareSettings: NodeView['shareSettings'],
): NodeView {
  const chosen = new ListenerPorts(ports);
  const controller = new KnownController(knownController);
  const logged = new Uint8Array(unservedKinds);
  return {
    clusterId,
    incarnationId,
    nodeId: config.nodeId,
    topicDefaults: config.topics,
    coordinatorTopics: coordinatorTopicSizes(config),
    written: config.written,
    fetchBytesMax: config.network.fetchBytesMax,
    groupProtocols: config.groupProtocols,
    shareSessionsMax: config.shares.sessionsMax,
    shareSettings,
    hasReplicaSelector: config.written.some(({ name, text }) => name === 'replica.selector.class' && text !== ''),
    isFirstUnserved: (kind) => Atomics.load(logged, kind) === 0 && Atomics.exchange(logged, kind, 1) === 0,
    describedPartitionsMax: config.network.describedPartitionsMax,
    kraftVersion: () => metadata.kraftVersion,
    metadataEndOffset: () => metadata.endOffset,
    activeController: () => controller.id,
    controllerTakeovers: () => controller.takeovers,
    isControllerListener: (listener) => config.listeners[listener]!.isController,
    isInterBrokerListener: (listener) => config.listeners[listener]!.name === config.interBrokerListener,
    interBrokerPrincipal: principalOn(config.links.toBrokers),
    tlsProblem: (before, after) => dynamicTlsProblem(config, before, after, network),
    listenerName: (listener) => config.listeners[listener]!.name,
    endpoint: (listener) => {
      const { advertised, host, port } = config.listeners[listener]!;
      const known = advertised ?? { host, port };
      return { host: known.host, port: known.port === 0 ? chosen.get(listener) : known.port };
    },
  };
}

/** Returns what API handlers know of the node's log directories. */
export function logDirectoryViews({ storage }: NodeConfig, disk: Disk, states: LogDirectoryStates): LogDirectoryView[] {
  return storage.directories.map((path, index) => ({
    path,
    isOffline: () => states.isFailed(index),
    space: () => {
      const space = disk.space(path);
      return space instanceof DiskError ? null : space;
    },
  }));
}
