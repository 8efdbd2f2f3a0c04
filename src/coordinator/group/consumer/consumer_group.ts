import type { ConsumerGroupMetadataValue } from '../../../protocol/schema/group_coordinator/03_consumer_group_metadata.ts';
import type { Timeline } from '../../timeline.ts';
import { addToCount, AssignedGroup } from '../assigned/assigned_group.ts';
import type { GroupAccount } from '../group_budget.ts';
import type { GroupCluster } from '../group_cluster.ts';
import type { NamedTopic, TopicNames } from '../topic_names.ts';
import { CONSUMER_KINDS, EXPRESSION, TOPIC_LIST, type ConsumerMember } from './consumer_records.ts';
import { expressionOf, hasName } from './subscription.ts';

/** A group of the consumer protocol (KIP-848). Some of its members may still speak the classic one. */
export class ConsumerGroup extends AssignedGroup<ConsumerMember, ConsumerGroupMetadataValue> {
  readonly type = 'consumer';
  /** Nothing reads this table, but `replay` needs one for each kind of record. */
  readonly topicList = this.table(TOPIC_LIST);
  /** The topics that each regular expression has matched. */
  readonly expressions = this.table(EXPRESSION, (expression, old, now) => {
    this.#countTopics(old?.topics, now?.topics);
    this.#noteMatched(expression, now !== undefined);
    if (now === undefined) this.partlyMatched.delete(expression);
    else this.partlyMatched.add(expression);
  });
  /** The expressions whose lists may lack topics because of ACLs. No record has this, so only a search can rule it out. */
  readonly partlyMatched = new Set<string>();
  /** How many members and expressions name each topic. */
  readonly #topics = new Map<string, number>();
  /** The members that have each expression. */
  readonly #subscribers = new Map<string, Set<string>>();
  /** The expressions of members whose first search has not ended. They may match any topic. */
  readonly #unmatched = new Set<string>();
  /** How many members ask for each assignor. */
  readonly #votes = new Map<string | null, number>();
  /** How many classic members support each of their protocols. */
  readonly #protocols = new Map<string, number>();
  #classicMembers = 0;
  #membersWithoutSubscription = 0;
  #hashed: { readonly layoutVersion: number; readonly hash: bigint } | null = null;

  constructor(id: string, timeline: Timeline, account: GroupAccount) {
    super(id, CONSUMER_KINDS, timeline, account);
  }

  get classicMembers(): number {
    return this.#classicMembers;
  }

  /**
   * True while members may want topics that the group does not know. An ACL can keep a topic out of an expression. A Java consumer
   * that matches a pattern itself joins without topics, and names them one heartbeat later.
   */
  get mayLackTopics(): boolean {
    return this.partlyMatched.size > 0 || this.#membersWithoutSubscription > 0;
  }

  override speaksClassic(memberId: string): boolean {
    return isClassic(this.members.get(memberId));
  }

  /** Whether all classic members support this protocol. */
  isCommonProtocol(name: string): boolean {
    return (this.#protocols.get(name) ?? 0) === this.#classicMembers;
  }

  isSubscribedTo(topic: string): boolean {
    return this.#topics.has(topic) || this.#unmatched.size > 0;
  }

  /** Whether a subscribed topic has a partition that none of its subscribers holds. */
  hasUnreadPartitions(topics: TopicNames): boolean {
    for (const name of this.#topics.keys()) {
      const topic = topics.byName(name);
      if (topic === undefined) continue;
      for (let partition = 0; partition < topic.partitionCount; partition++) {
        if (!this.holdersOf(topic.id, partition).some((id) => this.#isSubscriber(id, name))) return true;
      }
    }
    return false;
  }

  isUnmatched(expression: string): boolean {
    return this.#unmatched.has(expression);
  }

  keyOf({ id }: NamedTopic): string {
    return id;
  }

  /** Returns the same set for as long as the expression has subscribers. After that, this set stays empty. */
  subscribersOf(expression: string): ReadonlySet<string> {
    return this.#subscribers.get(expression) ?? NOBODY;
  }

  /** Returns the topics that a member's expression has matched. */
  matchesOf(member: ConsumerMember): readonly string[] {
    return this.expressions.get(expressionOf(member))?.topics ?? [];
  }

  /** Returns the first of the assignors that most members ask for, as if the member `old` had become `now`. */
  assignor<Name extends string>(names: readonly Name[], old?: ConsumerMember, now?: ConsumerMember): Name {
    const votes = (name: string): number =>
      (this.#votes.get(name) ?? 0) + Number(now?.serverAssignor === name) - Number(old?.serverAssignor === name);
    return names.reduce((best, name) => (votes(name) > votes(best) ? name : best));
  }

  /** Returns the hash that the subscribed topics have now. It is computed only after they or the cluster have changed. */
  hashIn(cluster: GroupCluster): bigint {
    const { layoutVersion } = cluster;
    if (this.#hashed?.layoutVersion !== layoutVersion) {
      this.#hashed = { layoutVersion, hash: cluster.metadataHash(this.#topics.keys()) };
    }
    return this.#hashed.hash;
  }

  protected memberChanged(id: string, old: ConsumerMember | undefined, now: ConsumerMember | undefined): void {
    this.#countTopics(old?.subscribedTopicNames, now?.subscribedTopicNames);
    this.#classicMembers += Number(isClassic(now)) - Number(isClassic(old));
    this.#membersWithoutSubscription += Number(lacksSubscription(now)) - Number(lacksSubscription(old));
    this.#countProtocols(old, -1);
    this.#countProtocols(now, 1);
    if (old !== undefined) addToCount(this.#votes, old.serverAssignor, -1);
    if (now !== undefined) addToCount(this.#votes, now.serverAssignor, 1);
    this.#moveSubscriber(id, expressionOf(old), expressionOf(now));
  }

  #isSubscriber(memberId: string, topic: string): boolean {
    const member = this.members.get(memberId);
    if (member === undefined) return false;
    return hasName(member.subscribedTopicNames, topic) || hasName(this.matchesOf(member), topic);
  }

  #countProtocols(member: ConsumerMember | undefined, change: number): void {
    const names = member?.classicMemberMetadata?.supportedProtocols.map(({ name }) => name);
    if (names !== undefined) for (const name of new Set(names)) addToCount(this.#protocols, name, change);
  }

  #moveSubscriber(id: string, from: string, to: string): void {
    if (from === to) return;
    this.#subscribers.get(from)?.delete(id);
    if (this.subscribersOf(from).size === 0) this.#subscribers.delete(from);
    if (to !== '') this.#subscribers.set(to, (this.#subscribers.get(to) ?? new Set<string>()).add(id));
    for (const expression of [from, to]) this.#noteMatched(expression, this.expressions.get(expression) !== undefined);
  }

  #noteMatched(expression: string, isMatched: boolean): void {
    if (isMatched || !this.#subscribers.has(expression)) this.#unmatched.delete(expression);
    else this.#unmatched.add(expression);
  }

  #countTopics(old: readonly string[] = [], now: readonly string[] = []): void {
    if (old === now) return;
    const before = this.#topics.size;
    for (const name of now) {
      addToCount(this.#topics, name, 1);
      this.unreadSinceMs?.delete(name);
    }
    const most = this.#topics.size;
    for (const name of old) addToCount(this.#topics, name, -1);
    if (most > before || most > this.#topics.size) this.#hashed = null;
  }
}

/** Whether this is a member that speaks the classic protocol. */
export function isClassic(member: ConsumerMember | undefined): boolean {
  return member !== undefined && member.classicMemberMetadata !== null;
}

function lacksSubscription(member: ConsumerMember | undefined): boolean {
  return member?.subscribedTopicNames.length === 0 && expressionOf(member) === '';
}

const NOBODY: ReadonlySet<string> = new Set();
