/** What the commands and the console say before a change that makes consumers skip records. No broker knows their setting. */

export const SKIPS_AFTER_DELETION =
  'A consumer with auto.offset.reset=latest, the default, also skips the records that stay if its next one is deleted. ' +
  'First reset its group to the new start, but only in the partitions where it is before that.';

export const SKIPS_IN_NEW_PARTITIONS =
  'A consumer with auto.offset.reset=latest, the default, skips what the new partitions get before it has noticed them.';
