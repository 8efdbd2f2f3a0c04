import assert from 'node:assert/strict';
import type { ClientIdentity } from '../../src/calls/call_header.ts';
import type { ConsumerSettings, ShareSettings, StreamsSettings } from '../../src/config/group_settings.ts';
import type { Rejection } from '../../src/coordinator/group/assigned/rejections.ts';
import type {
  GroupCluster,
  ShareStates,
  TopicCreator,
  WantedTopic,
} from '../../src/coordinator/group/group_cluster.ts';
import type { NamedTopic } from '../../src/coordinator/group/topic_names.ts';

const MEMBERSHIP = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5000,
  assignmentIntervalMs: 0,
  membersMax: 2 ** 31 - 1,
};

export const SHARE_SETTINGS: ShareSettings = {
  ...MEMBERSHIP,
  lockMs: 30_000,
  mayRenew: true,
  deliveryCountMax: 5,
  recordLocksMax: 2000,
  readsCommitted: false,
  startAgeMs: Infinity,
  deadLetterTopic: '',
  deadLetterPrefix: 'dlq.',
  createsDeadLetterTopic: false,
  copiesRecords: false,
  backoffMs: 0,
  backoffMsMax: 300_000,
  delaysRecords: false,
};

const noShareGroups = (): never => assert.fail('this test has no share groups');

export const NO_SHARE_STATES: ShareStates = {
  initialize: noShareGroups,
  delete: noShareGroups,
  summarize: noShareGroups,
  findEnd: noShareGroups,
};

/** The cluster around a group coordinator. Call `changed` after each change of the topics or of `hidden`. */
export class FakeCluster implements GroupCluster, TopicCreator {
  consumer: ConsumerSettings = {
    ...MEMBERSHIP,
    assignors: ['uniform', 'range'],
    migrationPolicy: 'bidirectional',
    regexRefreshIntervalMs: 600_000,
  };
  streams: StreamsSettings = {
    ...MEMBERSHIP,
    standbyReplicas: 0,
    initialDelayMs: 0,
    taskOffsetIntervalMs: 60_000,
    acceptableRecoveryLag: 10_000,
    rackAwareTags: [],
  };
  share = SHARE_SETTINGS;
  unavailable: Rejection | null = null;
  /** A topic that nobody may describe, or a principal and a topic with a space between them. */
  readonly hidden = new Set<string>();
  /** The topics that groups have asked for, and why topics cannot be created. */
  readonly wanted = new Map<string, WantedTopic>();
  readonly creationProblems = new Map<string, string>();
  layoutVersion = 0;
  namesVersion = 0;
  metadataOffset = 0;
  readonly #topics: ReadonlyMap<string, NamedTopic>;

  constructor(topics: ReadonlyMap<string, NamedTopic>) {
    this.#topics = topics;
  }

  changed(): void {
    this.layoutVersion = this.namesVersion = ++this.metadataOffset;
  }

  isMetadataFresh(): boolean {
    return true;
  }

  unavailability(): Rejection | null {
    return this.unavailable;
  }

  consumerSettings(): ConsumerSettings {
    return this.consumer;
  }

  shareSettings(): ShareSettings {
    return this.share;
  }

  streamsSettings(): StreamsSettings {
    return this.streams;
  }

  metadataHash(topicNames: Iterable<string>): bigint {
    let hash = 0;
    for (const { id, partitionCount } of [...topicNames].sort().flatMap((name) => this.#topics.get(name) ?? [])) {
      for (const character of `${id} ${partitionCount}`) hash = Math.imul(hash ^ character.charCodeAt(0), 16_777_619);
    }
    return BigInt(hash);
  }

  topicNames(): Iterable<string> {
    return this.#topics.keys();
  }

  mayDescribe({ principal }: ClientIdentity, topic: string): boolean {
    return !this.hidden.has(topic) && !this.hidden.has(`${principal} ${topic}`);
  }

  create(_client: ClientIdentity, topics: readonly WantedTopic[]): ReadonlyMap<string, string> {
    for (const topic of topics) this.wanted.set(topic.name, topic);
    return new Map([...this.creationProblems].filter(([name]) => topics.some((topic) => topic.name === name)));
  }
}
