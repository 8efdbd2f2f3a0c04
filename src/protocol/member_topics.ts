/** The topics that a member of a consumer group may name, or own partitions of. A heartbeat handles them all in one turn. */
export const MEMBER_TOPICS_MAX = 50_000;
