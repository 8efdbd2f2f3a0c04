/** What the commands and the console say about transactions. */
import { countText } from '../base/figures.ts';

/** These precede the abort of a transactional id, which fences its producer. */
export const FENCING_CAUTIONS = [
  'If the producer is a Flink job, restore it instead: an abort can lose records of its last checkpoint.',
  'If it is a listener of Spring Kafka, stop it first: otherwise it can skip the records that it has fetched.',
];

/** Names the topics that a search for hanging transactions has left out, if any. */
export function unreadableWarnings(topics: readonly string[]): string[] {
  if (topics.length === 0) return [];
  const names = topics.slice(0, 10).join(', ') + (topics.length > 10 ? ', …' : '');
  return [`the search needs the permission Read, and has left out ${countText(topics.length, 'topic')}: ${names}`];
}
