/** The counter `quorumState` is 1 more than an index of these. An observer follows the leader and has no vote. */
export const QUORUM_STATES = [
  'leader',
  'follower',
  'observer',
  'candidate',
  'prospective',
  'unattached',
  'resigned',
] as const;
