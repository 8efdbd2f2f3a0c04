import { AdminError, orFailure } from '../../admin/admin_error.ts';
import { registeredBrokers } from '../../admin/brokers.ts';
import type { ClusterClient } from '../../admin/cluster_client.ts';
import { EventFollower, type NewEvents } from '../../admin/live/event_follower.ts';
import { checkedName } from '../../admin/partitions.ts';
import type { ClusterEvent, Events } from '../../admin/shapes/live.ts';
import { visibleText } from '../../base/visible_text.ts';
import type { Report, Session } from '../common/cluster_command.ts';
import { warningText } from '../common/command_result.ts';
import { partial } from '../common/listing.ts';
import { timeText } from '../common/text_table.ts';

export interface EventsOptions {
  readonly follow?: boolean;
  readonly limit: number;
  readonly kind?: string;
  readonly topic?: string;
}

export async function showEvents(
  cluster: ClusterClient,
  session: Session,
  options: EventsOptions,
): Promise<Report | number> {
  const { kind = null, topic, limit } = options;
  const follower = new EventFollower(cluster, { kind, topic: topic === undefined ? null : checkedName(topic) });
  const next = async (): Promise<NewEvents> => follower.next(await registeredBrokers(cluster));
  const { events, missing } = await next();
  const items = events.slice(Math.max(0, events.length - limit));
  if (options.follow === true) {
    const signal = session.interruption();
    signal.addEventListener('abort', () => cluster[Symbol.dispose]());
    await follow({ events: items, missing, hasGap: false }, () => cluster.pause(PAUSE_MS).then(next), session, signal);
    return 0;
  }
  const note =
    events.length === 0 ? 'Since they started, the brokers have seen no such events that you may describe.\n' : '';
  return {
    text: items.map(lineOf).join(''),
    facts: { items, total: events.length, missing } satisfies Omit<Events, 'isPending'>,
    note,
    ...partial(missing),
  };
}

/** Outlasts restarts of brokers, and warns once of each problem. */
async function follow(
  first: NewEvents,
  next: () => Promise<NewEvents>,
  { output, print }: Session,
  signal: AbortSignal,
): Promise<void> {
  let warned: readonly string[] = [];
  const warn = (warnings: readonly string[]): void => {
    for (const warning of warnings) if (!warned.includes(warning)) output.complain(warningText(warning));
    warned = warnings;
  };
  for (let found: NewEvents | AdminError = first; !signal.aborted && !output.failure; found = await orFailure(next())) {
    if (found instanceof AdminError) {
      if (found.kind !== 'unavailable') throw found;
      warn([`${found.message}; trying again`]);
      continue;
    }
    warn([...partial(found.missing).warnings, ...(found.hasGap ? [GAP] : [])]);
    for (const event of found.events) print({ text: lineOf(event), facts: event });
  }
}

function lineOf({ timeMs, seenBy, kind, subject, from, to, epoch, cause }: ClusterEvent): string {
  const what = kind === 'directory' ? `${subject} of node ${seenBy}` : subject;
  const change = `${from} -> ${to}${epoch === null ? '' : ` (epoch ${epoch})`}`;
  return `${visibleText(`${timeText(timeMs)}  ${kind.padEnd(9)}  ${what}: ${change}: ${cause}`)}\n`;
}

const PAUSE_MS = 500;
const GAP = 'some events were forgotten to make space for newer ones';
