import { AdminError, orFailure } from '../../../admin/admin_error.ts';
import { askEach } from '../../../admin/live/own_apis.ts';
import { DESCRIBE_TRAFFIC } from '../../../protocol/schema/millrace/20014_describe_traffic.ts';
import { Operation, Resource } from '../../../security/authorizer/operations.ts';
import { PartitionState } from '../../../shared-memory/partition_columns.ts';
import type { ApiHost, ApiUser } from '../route.ts';
import { brokersOf } from './known_brokers.ts';

/** Yields the partitions that the user may describe, from the metadata of this node. It reuses one object for all. */
export function knownPartitions({ node }: ApiHost, user: ApiUser): Iterable<PartitionState> {
  // Read the image now, just after the check of the disk. The disk may hang by the time the caller iterates.
  const image = node.image();
  const state = new PartitionState();
  return {
    *[Symbol.iterator]() {
      for (const topic of image.topics()) {
        if (!user.may(Operation.Describe, Resource.Topic, topic.name)) continue;
        for (let partition = 0; partition < topic.partitionCount; partition++) {
          const slot = topic.slotOf(partition);
          if (slot >= 0 && node.columns.read(slot, state) && state.isOf(topic.idWords, partition)) yield state;
        }
      }
    },
  };
}

/** Names the user's topics that may have an open transaction: a leader says so, or has not said anything. */
export async function unstableTopics({ node, cluster: ofNode }: ApiHost, user: ApiUser): Promise<string[]> {
  using cluster = ofNode.fork();
  const image = node.image();
  const brokers = brokersOf(node);
  for (const broker of brokers) cluster.learn(broker.nodeId, broker);
  const told = await orFailure(askEach(cluster, brokers, DESCRIBE_TRAFFIC, { onlyUnstable: true }));
  const responses = told instanceof AdminError ? new Map<number, never>() : told.responses;
  const names = new Set([...responses.values()].flatMap(({ topics }) => topics.map(({ name }) => name)));
  const isUntold = (slot: number): boolean => slot < 0 || !responses.has(node.columns.leaderOf(slot));
  for (const { name, slots } of image.topics()) if (slots.some(isUntold)) names.add(name);
  return [...names].filter((name) => user.may(Operation.Describe, Resource.Topic, name));
}
