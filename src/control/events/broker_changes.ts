import type { BrokerImage } from '../../metadata/cluster_image.ts';
import type { Change } from './event_messages.ts';

export type Registration = Pick<BrokerImage, 'id' | 'epoch' | 'isFenced' | 'isInControlledShutdown' | 'logDirectories'>;

/** Describes what one record has done to the registration of a broker. At least one of the two exists. */
export function brokerChanges(before: Registration | undefined, after: Registration | undefined): Change[] {
  const { id, epoch } = (after ?? before)!;
  const subject = { node: id };
  const [from, to] = [stateOf(before), stateOf(after)];
  if (before === undefined || after === undefined) {
    const cause = after === undefined ? 'the broker was removed from the cluster' : 'a new broker has registered';
    return [{ kind: 'member', subject, from, to, epoch, cause }];
  }
  const changes: Change[] = [];
  if (before.epoch !== epoch) {
    changes.push({ kind: 'epoch', subject, from: before.epoch, to: epoch, cause: `broker ${id} has started again` });
  }
  if (from !== to) {
    const cause = absenceOf(before, after) ?? `broker ${id} sends heartbeats, and has caught up with the metadata`;
    changes.push({ kind: 'member', subject, from, to, epoch, cause });
  }
  for (const lost of before.logDirectories.filter((directory) => !after.logDirectories.includes(directory))) {
    const cause = `broker ${id} ${before.epoch === epoch ? 'has lost' : 'has started without'} the log directory ${lost}`;
    changes.push({ kind: 'directory', subject, from: 'online', to: 'offline', cause });
  }
  return changes;
}

/** Returns why a broker can neither lead nor be in sync after a change of its registration, or null if it can. */
export function absenceOf(before: Registration, after: Registration | undefined): string | null {
  const broker = `broker ${before.id}`;
  if (after === undefined) return `${broker} was removed from the cluster`;
  if (after.epoch !== before.epoch) return `${broker} has started again`;
  if (after.isInControlledShutdown) return `${broker} ${after.isFenced ? 'has stopped' : 'is stopping'}`;
  if (!after.isFenced) return null;
  // A broker that leads nothing is fenced at once when it asks to stop, and the record does not tell that from a silence.
  return `${broker} was fenced, because it has ended or sends no heartbeats`;
}

function stateOf(broker: Registration | undefined): string | null {
  if (broker === undefined) return null;
  return broker.isFenced ? 'fenced' : broker.isInControlledShutdown ? 'stopping' : 'active';
}
