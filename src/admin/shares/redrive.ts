import { AdminError } from '../admin_error.ts';
import { agreedTopics } from '../agreed_topics.ts';
import type { ClusterClient } from '../cluster_client.ts';
import { describeConfigs, topicConfigs } from '../configs.ts';
import { agreedOffsets, setOffsets } from '../group_offsets.ts';
import { findGroup } from '../groups.ts';
import { groupPhrase } from '../member_words.ts';
import { offsetsAt } from '../offsets.ts';
import { chosenOf, partitionName } from '../partitions.ts';
import type { ReadRange } from '../records/fetched_records.ts';
import { RecordReader } from '../records/record_reader.ts';
import { letterOf, type DeadLetter } from './dead_letter.ts';
import { Resender, type Resent } from './resender.ts';
import { checkedShareGroup } from './share_changes.ts';

/** The dead letters that a redrive will send back. Those that arrive later wait for the next one. */
export interface RedrivePlan {
  readonly id: string;
  /** The dead-letter topic. */
  readonly topic: string;
  readonly topicId: string;
  /** The consumer group whose offsets in `topic` say how far the letters have been sent back. */
  readonly progressGroup: string;
  readonly ranges: readonly { readonly partition: number; readonly offset: number; readonly endOffset: number }[];
  /** The topics that the letters name. */
  readonly targets: readonly { readonly topic: string; readonly letters: number }[];
  /** The records in the ranges whose headers name no record. */
  readonly unreadable: number;
  readonly warnings: readonly string[];
}

/** Counts the letters of a share group that no redrive has handled, and changes nothing. `from` replaces its dead-letter topic. */
export async function planRedrive(cluster: ClusterClient, id: string, from?: string): Promise<RedrivePlan> {
  if (id === '') throw new AdminError('invalid', 'the name of the group must not be empty');
  // The letters outlast their group.
  checkedShareGroup(await findGroup(cluster, id, { needsMembers: false }));
  const topic = from ?? (await deadLetterTopicOf(cluster, id));
  const progressGroup = `millrace-redrive.${id}`;
  const place = await cluster.retrying(() => unhandledRanges(cluster, topic, progressGroup));
  const counts = new Map<string, number>();
  let unreadable = 0;
  for await (const { letters } of roundsOf(cluster, { id, topic, ...place })) {
    for (const { source } of letters) {
      if (source === null) unreadable++;
      else counts.set(source.topic, (counts.get(source.topic) ?? 0) + 1);
    }
  }
  const targets = [...counts.keys()].sort().map((name) => ({ topic: name, letters: counts.get(name)! }));
  const warnings = await warningsAbout(cluster, id, [...counts.keys()].sort());
  return { id, topic, progressGroup, ...place, targets, unreadable, warnings };
}

/**
 * Sends the planned letters back in rounds, and yields the outcome of each. It commits the progress after the records of a round
 * are acknowledged. So a failure loses no letter, but the next redrive can send those of one round again.
 */
export async function* redrive(cluster: ClusterClient, plan: RedrivePlan): AsyncGenerator<Resent> {
  const { topic, topicId, progressGroup: id } = plan;
  const commit = (places: readonly { partition: number; offset: number }[]): Promise<unknown> =>
    setOffsets(cluster, {
      id,
      offsets: places.map(({ partition, offset }) => ({ topic, topicId, partition, offset })),
    });
  // A user who may not commit must fail before anything is sent. This also keeps the offsets from expiring.
  await commit(plan.ranges);
  using resender = new Resender(cluster);
  for await (const { letters, ranges } of roundsOf(cluster, plan)) {
    const resent = await resender.resend(letters);
    await commit(ranges);
    yield resent;
  }
}

async function deadLetterTopicOf(cluster: ClusterClient, id: string): Promise<string> {
  const configs = await describeConfigs(cluster, { group: id }, [TOPIC_CONFIG]);
  const topic = configs.find(({ name }) => name === TOPIC_CONFIG)?.value;
  if (topic) return topic;
  throw new AdminError('not-found', `${groupPhrase(id)} has no ${TOPIC_CONFIG}; name the topic that has its letters`);
}

async function unhandledRanges(
  cluster: ClusterClient,
  topic: string,
  progressGroup: string,
): Promise<Pick<RedrivePlan, 'topicId' | 'ranges'>> {
  const found = await agreedTopics(cluster, [topic], 0);
  const partitions = chosenOf(found[0]!);
  const commits = await agreedOffsets(cluster, progressGroup, found, true);
  const handled = new Map(commits.map((one) => [partitionName(one), Number(one.committed)]));
  const starts = await offsetsAt(cluster, partitions, 'earliest');
  const ends = await offsetsAt(cluster, partitions, 'stable');
  const ranges = partitions.map((one, at) => {
    const committed = handled.get(partitionName(one)) ?? 0;
    // A commit beyond the end is from a log that has been cut since. Any letter that is left can be new.
    const offset = committed > ends[at]! ? starts[at]! : Math.max(committed, starts[at]!);
    return { partition: one.partition, offset, endOffset: ends[at]! };
  });
  return { topicId: found[0]!.topicId, ranges };
}

/** Yields the group's letters in portions, each with the positions after it. Several groups can share a dead-letter topic. */
async function* roundsOf(
  cluster: ClusterClient,
  { id, topic, topicId, ranges: planned }: Pick<RedrivePlan, 'id' | 'topic' | 'topicId' | 'ranges'>,
): AsyncGenerator<{ letters: DeadLetter[]; ranges: readonly ReadRange[] }> {
  const ranges = planned.map((range) => ({ topic, ...range }));
  const positions = (): ReadRange[] => ranges.map((range) => ({ ...range }));
  using reader = new RecordReader(cluster, ranges, { topics: [{ name: topic, topicId }] });
  let letters: DeadLetter[] = [];
  let bytes = 0;
  for await (const records of reader) {
    while (records.next()) {
      const letter = letterOf(records);
      if ((letter.source?.groupId ?? id) !== id) continue;
      bytes += records.end - records.start;
      if (letters.push(letter) < ROUND_LETTERS_MAX && bytes < ROUND_BYTES_MAX) continue;
      yield { letters, ranges: positions() };
      [letters, bytes] = [[], 0];
    }
  }
  yield { letters, ranges: positions() };
}

async function warningsAbout(cluster: ClusterClient, id: string, topics: readonly string[]): Promise<string[]> {
  if (topics.length === 0) return [];
  const policies = await topicConfigs(cluster, topics, ['cleanup.policy']);
  const compacted = topics.filter((name) => policies.get(name)?.some(({ value }) => value?.includes('compact')));
  return [
    `every group that reads ${topics.join(', ')} gets these records again, not only group ${id}`,
    ...compacted.map((name) => `topic ${name} is compacted, so each record replaces any newer one with its key`),
  ];
}

const TOPIC_CONFIG = 'errors.deadletterqueue.topic.name';
const ROUND_LETTERS_MAX = 1000;
const ROUND_BYTES_MAX = 8 * 1024 * 1024;
