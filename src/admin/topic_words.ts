/** What the commands and the console say about topics. */
import { countText } from '../base/figures.ts';

/** This caution and the next precede a change that makes consumers skip records. No broker knows their setting. */
export const SKIPS_AFTER_DELETION =
  'A consumer with auto.offset.reset=latest, the default, also skips the records that stay if its next one is deleted. ' +
  'First reset its group to the new start, but only in the partitions where it is before that.';

export const SKIPS_IN_NEW_PARTITIONS =
  'A consumer with auto.offset.reset=latest, the default, skips what the new partitions get before it has noticed them.';

/** Names the topics that a search for hanging transactions has left out, if any. */
export function unreadableWarnings(topics: readonly string[]): string[] {
  if (topics.length === 0) return [];
  const names = topics.slice(0, 10).join(', ') + (topics.length > 10 ? ', …' : '');
  return [`the search needs the permission Read, and has left out ${countText(topics.length, 'topic')}: ${names}`];
}
