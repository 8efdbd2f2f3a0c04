import { ErrorCode } from '../../protocol/errors.ts';
import { secondOf } from '../../shared-memory/follower_contacts.ts';
import type { ApiHost } from '../host.ts';
import { isChangelog } from '../leader_check.ts';
import type { FetchPlan } from './fetch_plan.ts';

/** Notes which changelogs a follower still fetches, for `mayUnderstateChangelog`. Idle ones are visited once a second. */
export function noteChangelogContacts(plan: FetchPlan, host: ApiHost): void {
  const { replicaId, session } = plan;
  for (let at = 0; at < plan.partitionCount; at++) {
    const { topic } = plan.topics[plan.topicOf[at]!]!;
    if (topic === null || plan.errorCode[at] !== ErrorCode.NONE) continue;
    if (isChangelog(topic.name)) noteContact(plan.slot[at]!, replicaId, host);
  }
  const second = secondOf(host.wallMs);
  // A consumer must not pose as a follower by stating a replica id in its session.
  if (!session?.isPrivileged || session.contactSecond === second) return;
  session.contactSecond = second;
  for (const { image, partitions } of session.topics) {
    if (image === null || !isChangelog(image.name)) continue;
    for (const { idleSlot } of partitions.values()) if (idleSlot >= 0) noteContact(idleSlot, replicaId, host);
  }
}

function noteContact(slot: number, nodeId: number, { table, followers, followerContacts, wallMs }: ApiHost): void {
  const logNumber = table.logNumberOf(slot);
  followerContacts.fetched(logNumber, followers.indexOf(logNumber, nodeId), wallMs);
}
