import type { Uuid } from '../../../base/uuid.ts';
import { shortened } from '../../../base/visible_text.ts';
import type { GroupCluster, WantedTopic } from '../group_cluster.ts';
import type { TopicNames } from '../topic_names.ts';
import { fixedCounts, largest, repartitionCounts } from './repartition_counts.ts';
import { someOf, status, type Status } from './status.ts';
import { inputsOf, internalTopicsOf, type Subtopology, type Topology } from './topology.ts';

/** What a topology comes to with the topics that the cluster has. */
export interface Layout {
  /** Why no task can run, or null. With a problem, `subtopologies` is empty. */
  readonly problem: Status | null;
  readonly subtopologies: ReadonlyMap<string, SubtopologyLayout>;
  /** The internal topics to create. */
  readonly missing: readonly WantedTopic[];
}

interface SubtopologyLayout {
  readonly taskCount: number;
  readonly isStateful: boolean;
  /** The largest comes first. */
  readonly inputs: readonly { readonly name: string; readonly partitionCount: number }[];
}

export interface HashedLayout extends Layout {
  readonly metadataHash: bigint;
  /** The id of each internal topic that exists. */
  readonly internalIds: ReadonlyMap<string, Uuid>;
}

/** Keeps the layout of each topology until one of its topics changes. */
export class Layouts {
  readonly #cluster: GroupCluster;
  readonly #topics: TopicNames;
  readonly #known = new WeakMap<Topology, { readonly version: number; readonly layout: HashedLayout }>();

  constructor(cluster: GroupCluster, topics: TopicNames) {
    this.#cluster = cluster;
    this.#topics = topics;
  }

  of(topology: Topology): HashedLayout {
    const version = this.#cluster.layoutVersion;
    const known = this.#known.get(topology);
    if (known?.version === version) return known.layout;
    const metadataHash = this.#cluster.metadataHash(topology.requiredTopics);
    const layout = known?.layout.metadataHash === metadataHash ? known.layout : this.#compute(topology, metadataHash);
    this.#known.set(topology, { version, layout });
    return layout;
  }

  #compute(topology: Topology, metadataHash: bigint): HashedLayout {
    const internalIds = new Map<string, Uuid>();
    for (const { name } of topology.subtopologies.flatMap(internalTopicsOf)) {
      const topic = this.#topics.byName(name);
      if (topic !== undefined) internalIds.set(name, topic.id);
    }
    return { ...layoutOf(topology, (name) => this.#topics.byName(name)?.partitionCount), metadataHash, internalIds };
  }
}

/** @param existing returns the number of partitions of a topic, if there is such a topic */
export function layoutOf(topology: Topology, existing: (name: string) => number | undefined): Layout {
  const absent = topology.subtopologies
    .flatMap((one) => one.sourceTopics)
    .filter((name) => existing(name) === undefined);
  if (absent.length > 0) {
    return blocked(status('MISSING_SOURCE_TOPICS', `Create the topics that the application reads: ${someOf(absent)}.`));
  }
  const fixed = fixedCounts(topology);
  const fixedNumbers = [...new Set(fixed.values())];
  const needed = repartitionCounts(topology, (name) => existing(name)!);
  const countOf = (name: string): number => existing(name) ?? needed.get(name) ?? 0;
  const subtopologies = new Map<string, SubtopologyLayout>();
  for (const one of topology.subtopologies) {
    for (const { sources, repartitions } of joinsOf(one)) {
      const rigid = sources.concat(repartitions.filter((name) => fixed.has(name)));
      // Apache Kafka applies the only fixed number of a topology to unrelated joins too, and accepts no other there.
      const isOpen = rigid.length === 0 && repartitions.some((name) => existing(name) === undefined);
      const count =
        isOpen && fixedNumbers.length === 1
          ? fixedNumbers[0]!
          : largest((rigid.length > 0 ? rigid : repartitions).map(countOf));
      if (rigid.some((name) => countOf(name) !== count)) {
        const counts = someOf(rigid.map((name) => `${name} has ${countOf(name)}`));
        return badlyPartitioned(`Topics that are joined need equally many partitions, but ${counts}.`);
      }
      for (const name of repartitions) if (!fixed.has(name)) needed.set(name, count);
    }
    const inputs = inputsOf(one).map((name) => ({ name, partitionCount: countOf(name) }));
    inputs.sort((first, second) => second.partitionCount - first.partitionCount);
    const taskCount = inputs[0]?.partitionCount ?? 0;
    for (const { name } of one.stateChangelogTopics) needed.set(name, taskCount);
    subtopologies.set(one.subtopologyId, { taskCount, inputs, isStateful: one.stateChangelogTopics.length > 0 });
  }
  return blockedByInternalTopics(topology, needed, existing) ?? { problem: null, subtopologies, missing: [] };
}

function blockedByInternalTopics(
  topology: Topology,
  needed: ReadonlyMap<string, number>,
  existing: (name: string) => number | undefined,
): Layout | null {
  const missing = new Map<string, WantedTopic>();
  for (const { name, replicationFactor, topicConfigs: configs } of topology.subtopologies.flatMap(internalTopicsOf)) {
    const [found, partitionCount] = [existing(name), needed.get(name) ?? 0];
    if (found === undefined) {
      missing.set(name, { name, partitionCount, replicationFactor: replicationFactor || -1, configs });
    } else if (found !== partitionCount) {
      const mismatch = `${shortened(name)} has ${found} partitions, but needs ${partitionCount}`;
      return badlyPartitioned(
        topology.readers.get(name)?.sourceTopics.includes(name) === true
          ? `The source topic ${mismatch} to serve as a changelog. Use a new application.id without topology.optimization.`
          : `The internal topic ${mismatch}. Reset the application, or give it a new application.id.`,
      );
    }
  }
  if (missing.size === 0) return null;
  const detail = `The application waits for its internal topics: ${someOf([...missing.keys()])}.`;
  return blocked(status('MISSING_INTERNAL_TOPICS', detail), [...missing.values()]);
}

/** Returns the sets of topics that must have the same number of partitions. */
function joinsOf(one: Subtopology): { sources: string[]; repartitions: string[] }[] {
  return one.copartitionGroups.map(({ sourceTopics, repartitionSourceTopics }) => ({
    sources: sourceTopics.flatMap((at) => one.sourceTopics[at] ?? []),
    repartitions: repartitionSourceTopics.flatMap((at) => one.repartitionSourceTopics[at]?.name ?? []),
  }));
}

function badlyPartitioned(detail: string): Layout {
  return blocked(status('INCORRECTLY_PARTITIONED_TOPICS', detail));
}

function blocked(problem: Status, missing: readonly WantedTopic[] = []): Layout {
  return { problem, subtopologies: new Map(), missing };
}
