import { ApiKey } from '../../../src/protocol/api_keys.ts';
import {
  consumerGroupHeartbeatRequest as request,
  consumerGroupHeartbeatResponse as response,
} from '../../../src/protocol/schema/68_consumer_group_heartbeat.ts';
import { REBALANCE_MS } from '../clients/sim_group_member.ts';
import type { Script } from '../transactions/script.ts';
import { HeartbeatMember, type Beat, type Echo } from './heartbeat_member.ts';
import { byTopic, nameOf } from './partitions.ts';
import { GROUP_ID, type Instance } from './stage.ts';

const HEARTBEAT = { apiKey: ApiKey.ConsumerGroupHeartbeat, apiVersion: 1, request, response };

/** A consumer with `group.protocol=consumer`. */
export class ConsumerMember extends HeartbeatMember {
  readonly protocol = 'consumer';
  override memberId = this.name;
  readonly #assignor = this.random.pick([null, null, 'uniform', 'range']);
  #sent: Instance['subscription'] | null = null;

  protected *send({ memberEpoch, isFull, owned }: Beat): Script<Echo | null> {
    const { instanceId, subscription } = this.instance;
    const { names, regex } = subscription;
    const sent = isFull ? null : this.#sent;
    this.#sent = subscription;
    const echo = yield* this.ask(HEARTBEAT, {
      groupId: GROUP_ID,
      memberId: this.memberId,
      memberEpoch,
      instanceId,
      rebalanceTimeoutMs: isFull ? REBALANCE_MS : -1,
      serverAssignor: isFull ? this.#assignor : null,
      subscribedTopicNames: names === sent?.names ? null : names,
      subscribedTopicRegex: regex === sent?.regex ? null : regex,
      topicPartitions: owned && byTopic(owned).map(({ topic, partitions }) => ({ topicId: topic, partitions })),
    });
    const assigned = echo?.assignment?.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((index) => ({ topic: topicId, index })),
    );
    if (names.length === 0 && assigned?.[0] !== undefined) this.stage.count('assigned by expression');
    return echo && { ...echo, assigned: assigned ?? null };
  }
}

/**
 * Like franz-go, it lists its partitions under the id that their topic has now, and only when that list changes. So it can list
 * those of a recreated topic before it gains them, and never afterwards.
 */
export class NameBoundMember extends ConsumerMember {
  /** No coordinator could notice that it keeps a partition of a deleted topic. */
  protected override readonly mayCling = false;
  readonly #names = new Map<string, string>();
  #listed = '';

  protected override *send(beat: Beat): Script<Echo | null> {
    const { host } = this.stage;
    for (const { id, name } of host.topics.values()) this.#names.set(id, name);
    const owned = Array.from(this.owned.values(), ({ topic, index }) => ({
      topic: host.topics.get(this.#names.get(topic) ?? '')?.id ?? topic,
      index,
    }));
    const listed = [...new Set(owned.map(nameOf))].sort().join();
    const isNew = listed !== this.#listed;
    this.#listed = listed;
    if (isNew && owned.some((one) => !this.owned.has(nameOf(one)))) this.stage.count('report ahead of a gain');
    return yield* super.send({ ...beat, owned: beat.isFull || isNew ? owned : null });
  }
}
