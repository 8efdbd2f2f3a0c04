import {
  DESCRIBE_EVENTS,
  EVENTS_MAX,
  type DescribeEventsResponse,
} from '../../protocol/schema/millrace/20013_describe_events.ts';
import { accepted, AdminError } from '../admin_error.ts';
import { distinctNodes, type RegisteredBroker } from '../brokers.ts';
import type { ClusterClient } from '../cluster_client.ts';
import type { MissingNode } from '../shapes/common.ts';
import type { ClusterEvent } from '../shapes/live.ts';
import { askEach } from './own_apis.ts';

export interface EventFilter {
  readonly kind: string | null;
  readonly topic: string | null;
}

export interface NewEvents {
  /** The oldest first. */
  readonly events: ClusterEvent[];
  /** Whether events since the last call were forgotten to make space. */
  readonly hasGap: boolean;
  readonly missing: MissingNode[];
}

type Position = Pick<DescribeEventsResponse, 'incarnation' | 'next'>;

/**
 * Reads the events of a cluster. All nodes see the same changes, except for those of their own log directories. So one broker,
 * the reporter, gives all its events, and the others only those of their directories. The broker that has run longest becomes
 * the reporter, and keeps that role until it fails to answer.
 */
export class EventFollower {
  readonly #cluster: ClusterClient;
  readonly #filter: EventFilter;
  readonly #positions = new Map<number, Position>();
  #reporter = -1;

  constructor(cluster: ClusterClient, filter: EventFilter = { kind: null, topic: null }) {
    this.#cluster = cluster;
    this.#filter = filter;
  }

  /** Returns the events since the last call, and at first all that the brokers remember. */
  async next(brokers: readonly RegisteredBroker[]): Promise<NewEvents> {
    const cluster = this.#cluster;
    const heads = await askEach(cluster, brokers, DESCRIBE_EVENTS, { ...this.#filter, after: 0, limit: 0 });
    const { responses } = heads;
    const known = this.#positions.get(this.#reporter);
    if (known === undefined || known.incarnation !== responses.get(this.#reporter)?.incarnation) {
      this.#reporter = [...responses].sort(([, one], [, other]) => other.uptimeMs - one.uptimeMs)[0]?.[0] ?? -1;
    }
    const read = await cluster.gather(responses.keys(), (nodeId) => this.#read(nodeId, responses.get(nodeId)!));
    // If the reporter has just failed, the next one must go on from where it was before.
    const answers = read.answers.some(({ nodeId }) => nodeId === this.#reporter) ? read.answers : [];
    for (const { nodeId } of answers) this.#positions.set(nodeId, responses.get(nodeId)!);
    return {
      events: answers.flatMap(({ events }) => events).sort((one, other) => one.timeMs - other.timeMs),
      hasGap: answers.some(({ hasGap }) => hasGap),
      missing: distinctNodes(heads.missing, read.missing),
    };
  }

  async #read(nodeId: number, head: Position): Promise<Omit<NewEvents, 'missing'> & { readonly nodeId: number }> {
    const isReporter = nodeId === this.#reporter;
    const kind = this.#filter.kind ?? (isReporter ? null : 'directory');
    const position = this.#positions.get(nodeId);
    const events: ClusterEvent[] = [];
    let hasGap = false;
    let after = position?.incarnation === head.incarnation ? position.next : 0;
    if (!isReporter && kind !== 'directory') after = head.next;
    while (after < head.next) {
      const body = { topic: this.#filter.topic, kind, after, limit: EVENTS_MAX };
      const page = accepted(await this.#cluster.ask(nodeId, DESCRIBE_EVENTS, body), `broker ${nodeId}`);
      if (page.incarnation !== head.incarnation) {
        throw new AdminError('unavailable', `broker ${nodeId} has just restarted`);
      }
      for (const event of page.events) {
        if (event.id <= head.next) {
          events.push({ seenBy: nodeId, ...event, epoch: event.epoch < 0 ? null : event.epoch });
        }
      }
      hasGap ||= page.hasGap && isReporter && position !== undefined;
      after = page.next;
    }
    return { nodeId, events, hasGap };
  }
}
