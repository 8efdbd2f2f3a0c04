/**
 * Returns the configs that keep a coordinator's log whole, or none for any other topic. Retention would remove the groups and
 * transactional ids that have not changed for a while, and an unclean election can tear transactions.
 */
export function protectiveConfigs(topic: string): Readonly<Record<string, string>> {
  switch (topic) {
    case '__consumer_offsets':
      return { 'cleanup.policy': 'compact' };
    case '__transaction_state':
      return { 'cleanup.policy': 'compact', 'unclean.leader.election.enable': 'false' };
    case '__share_group_state':
      // The share coordinator deletes the old records of this log itself.
      return { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
    default:
      return {};
  }
}
