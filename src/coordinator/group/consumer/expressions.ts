import type { ClientIdentity } from '../../../calls/call_header.ts';
import { NO_COMPILER, type Pattern, type Patterns } from '../../../port/patterns.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import type { Client } from '../../coordinator_kind.ts';
import type { ClientWarnings } from '../../client_warnings.ts';
import type { Work } from '../../step_queue.ts';
import type { TimeShare } from '../../time_share.ts';
import { rejection, type Rejection } from '../assigned/rejections.ts';
import type { TargetsOptions } from '../assigned/targets.ts';
import { objectBytes } from '../group_budget.ts';
import type { GroupCluster } from '../group_cluster.ts';
import { causeWithoutMember, type Cause } from '../rebalance_history.ts';
import type { ConsumerGroup } from './consumer_group.ts';
import { EXPRESSION, type ConsumerMember } from './consumer_records.ts';
import { areSameNames, expressionOf, hasName } from './subscription.ts';

export interface ExpressionsOptions extends TargetsOptions {
  readonly cluster: GroupCluster;
  readonly patterns: Patterns;
  /** Compiling one expression took up to 150 ms, and each heartbeat can bring another. */
  readonly compiling: TimeShare;
  readonly warnings: ClientWarnings;
}

/** The last search for the topics of one expression of a group, and what it began with. */
interface Search {
  readonly group: ConsumerGroup;
  readonly expression: string;
  readonly namesVersion: number;
  readonly subscriberCount: number;
  readonly expiresMs: number;
  /** True if its result could not be stored, or a subscriber has come with a user that it may not have considered. */
  isOutdated: boolean;
  /** No other search begins before this time. Infinity while this one runs. */
  restsUntilMs: number;
  /** The memory that it takes while it runs. */
  bytes: number;
}

/**
 * Finds the topics of regular expressions. A group stores one list for each expression, which has the matching topics that the
 * users of all its subscribers may describe. So the list does not depend on whose heartbeat began the search.
 */
export class Expressions {
  readonly #options: ExpressionsOptions;
  readonly #changed: (group: ConsumerGroup, cause: Cause) => void;
  /** By the subscribers of the expression, so that a search is forgotten with the last of them. */
  readonly #searches = new WeakMap<ReadonlySet<string>, Search>();
  /** No record has the user of a member. A new coordinator learns it from the next heartbeat. */
  readonly #users = new WeakMap<ConsumerMember, ClientIdentity>();
  #lastCompiled: { readonly expression: string; readonly pattern: Pattern } | null = null;
  #isStopped = false;

  /** @param changed is called when a group has got other topics, and a new epoch with them */
  constructor(options: ExpressionsOptions, changed: (group: ConsumerGroup, cause: Cause) => void) {
    this.#options = options;
    this.#changed = changed;
  }

  check(groupId: string, expression: string, client: Client): Rejection | null {
    if (this.#mustWait(expression)) return BUSY;
    const pattern = this.#compile(expression);
    if (typeof pattern !== 'string') return null;
    // librdkafka 2.12 does not show this error, and waits for ever.
    this.#options.warnings.warn(groupId, client, REFUSED, { why: pattern });
    if (pattern === NO_COMPILER) return BUSY;
    return rejection(
      ErrorCode.INVALID_REGULAR_EXPRESSION,
      `Give a new consumer a simple RE2 expression. This one fails: ${pattern}`,
    );
  }

  /**
   * Begins a search for the member's expression if one is due. Among few topics, it ends before this returns.
   * Returns whether the member's user differs from that of its last heartbeat.
   */
  heard(group: ConsumerGroup, memberId: string, client: Client): boolean {
    const member = group.members.get(memberId)!;
    const expression = expressionOf(member);
    const user = client.identity;
    if (expression === '' || user === null) return false;
    const last = this.#searches.get(group.subscribersOf(expression));
    const known = this.#users.get(member);
    const isNewUser = known?.principal !== user.principal || known.address !== user.address;
    if (isNewUser) this.#users.set(member, user);
    if (isNewUser && last !== undefined) last.isOutdated = true;
    const isDue = last === undefined || this.#isDue(last);
    if (isDue && !this.#mustWait(expression)) this.#begin(group, expression, client);
    return isNewUser;
  }

  /** Whether the member's user may not describe a topic. The stored list can be older than the member, or than an ACL. */
  isHidden(member: ConsumerMember, topic: string): boolean {
    const user = this.#users.get(member);
    return user !== undefined && !this.#options.cluster.mayDescribe(user, topic);
  }

  removeUnused(group: ConsumerGroup): void {
    for (const [expression] of group.expressions.entries()) {
      if (group.subscribersOf(expression).size > 0) continue;
      this.#options.writes.store([group.record(EXPRESSION, expression, null)]);
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  #isDue(last: Search): boolean {
    const { clock, cluster } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs < last.restsUntilMs) return false;
    return (
      last.isOutdated ||
      last.namesVersion !== cluster.namesVersion ||
      last.subscriberCount !== last.group.subscribersOf(last.expression).size ||
      last.expiresMs <= nowMs
    );
  }

  #begin(group: ConsumerGroup, expression: string, client: Client): void {
    const { clock, cluster, groups, steps } = this.#options;
    const subscribers = group.subscribersOf(expression);
    const search: Search = {
      group,
      expression,
      namesVersion: cluster.namesVersion,
      subscriberCount: subscribers.size,
      expiresMs: clock.monotonicMs() + cluster.consumerSettings(group.id).regexRefreshIntervalMs,
      isOutdated: false,
      restsUntilMs: Infinity,
      bytes: 0,
    };
    this.#searches.set(subscribers, search);
    steps.begin(this.#run(search, client), () => {
      if (!this.#isStopped && groups.has(group) && subscribers.size > 0) return true;
      this.#searches.delete(subscribers);
      this.#release(search);
      return false;
    });
  }

  /** Rests in proportion to the work, so that a cluster whose topics change all the time does not keep the shard busy. */
  *#run(search: Search, client: Client): Work<void> {
    let total = 0;
    for (const units of this.#search(search, client)) {
      total += units;
      yield units;
    }
    this.#release(search);
    const restMs = Math.min(REST_MS_MAX, Math.floor(total / UNITS_A_REST) * REST_MS);
    search.restsUntilMs = this.#options.clock.monotonicMs() + restMs;
  }

  *#search(search: Search, client: Client): Work<void> {
    const { cluster, warnings } = this.#options;
    const { group, expression } = search;
    const version = cluster.metadataOffset;
    const pattern = this.#compile(expression);
    if (pattern === NO_COMPILER) search.isOutdated = true;
    // Apache Kafka may have accepted it as the last coordinator.
    if (typeof pattern === 'string') return warnings.warn(group.id, client, UNUSABLE, { why: pattern });
    if (!this.#charge(search, pattern.weight * INSTRUCTION_BYTES)) return;
    yield pattern.weight * UNITS_AN_INSTRUCTION;
    const { users, areAll } = yield* this.#usersOf(search);
    // No topic is added while a user is unknown, because the next search might take it away again.
    const candidates = areAll ? undefined : group.expressions.get(expression)?.topics;
    const topics = new Set<string>();
    let hasAll = areAll;
    for (const topic of cluster.topicNames()) {
      yield 1 + (pattern.size * topic.length) / MATCH_STEPS_A_UNIT;
      if (!(candidates === undefined ? pattern.matches(topic) : hasName(candidates, topic))) continue;
      const denied = [];
      for (const user of users) {
        if (!cluster.mayDescribe(user, topic)) denied.push(user);
        yield 1;
      }
      hasAll &&= denied.length === 0;
      if (denied.length === 0) {
        if (!this.#charge(search, objectBytes.entry)) return;
        topics.add(topic);
      } else if (denied.length < users.length) {
        const { clientId, address, principal } = denied[0]!;
        warnings.warn(group.id, { clientId, clientHost: address }, UNEQUAL_RIGHTS, { topic, principal });
      }
    }
    if (users.length === 0) return;
    this.#store(search, [...topics], version);
    const stored = group.expressions.get(expression)?.topics;
    if (stored === undefined) return;
    if (hasAll && areSameNames(stored, [...topics])) group.partlyMatched.delete(expression);
    else group.partlyMatched.add(expression);
  }

  /** Returns the different users of the subscribers. ACLs tell them apart by principal and address. */
  *#usersOf({ group, expression }: Search): Work<{ users: ClientIdentity[]; areAll: boolean }> {
    const users = new Map<string, ClientIdentity>();
    let areAll = true;
    for (const id of group.subscribersOf(expression)) {
      const user = this.#users.get(group.members.get(id)!);
      if (user === undefined) areAll = false;
      else users.set(`${user.address} ${user.principal}`, user);
      yield 1;
    }
    return { users: [...users.values()], areAll };
  }

  #store(search: Search, topics: string[], version: number): void {
    const { clock, writes } = this.#options;
    const { group, expression } = search;
    const old = group.expressions.get(expression);
    const ended = (errorCode: ErrorCode): void => {
      if (errorCode !== ErrorCode.NONE) search.isOutdated = true;
    };
    // The record that has these topics already may still be reverted.
    if (old !== undefined && areSameNames(old.topics, topics)) return writes.watch(ended);
    const value = { topics, version, timestamp: Math.floor(clock.wallMs()) };
    const growth = EXPRESSION.bytesOf(value) - (old === undefined ? 0 : EXPRESSION.bytesOf(old));
    this.#release(search);
    if (growth > 0 && !this.#charge(search, growth)) return;
    const failure = writes.store([group.record(EXPRESSION, expression, value), group.nextEpoch()], ended);
    if (failure === null) this.#changed(group, OTHER_MATCHES);
  }

  /** Returns false if there is no space. The search must then end, and is repeated later. */
  #charge(search: Search, bytes: number): boolean {
    const { account } = this.#options;
    if (bytes > account.spaceForAssignments) {
      search.isOutdated = true;
      account.rejected(search.group.id);
      return false;
    }
    search.bytes += bytes;
    account.addMembers(bytes);
    return true;
  }

  #release(search: Search): void {
    this.#options.account.addMembers(-search.bytes);
    search.bytes = 0;
  }

  #mustWait(expression: string): boolean {
    return this.#lastCompiled?.expression !== expression && this.#options.compiling.isSpent;
  }

  #compile(expression: string): Pattern | string {
    if (this.#lastCompiled?.expression === expression) return this.#lastCompiled.pattern;
    const { compiling, patterns } = this.#options;
    const pattern = compiling.spend(() => patterns.compile(expression));
    if (typeof pattern === 'string') return pattern;
    if (pattern.size > INSTRUCTIONS_MAX) return 'it repeats too much';
    if (pattern.weight > INSTRUCTIONS_MAX) return TOO_HEAVY;
    this.#lastCompiled = { expression, pattern };
    return pattern;
  }
}

const BUSY = rejection(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'The broker is busy with other regular expressions.');
const OTHER_MATCHES = causeWithoutMember('a regular expression matches other topics');
const REFUSED = 'a member was refused for its regular expression: subscribe with a simple one in the syntax of RE2';
const UNUSABLE = 'a group gets no new topics for a regular expression: subscribe with a simpler one';
const TOO_HEAVY = 'it is too long or repeats too much for one with Unicode classes or characters beyond ASCII';
const UNEQUAL_RIGHTS =
  'a topic is left out of a regular expression, because only some of its subscribers may describe it: give them the same ACLs';
/** One match cannot be split. With the longest name of a topic, it then has at most a million steps. */
const INSTRUCTIONS_MAX = 4000;
const INSTRUCTION_BYTES = 400;
const UNITS_AN_INSTRUCTION = 4;
const MATCH_STEPS_A_UNIT = 64;
/** The rest is about a hundred times as long as the work. */
const UNITS_A_REST = 1000;
const REST_MS = 100;
const REST_MS_MAX = 10_000;
