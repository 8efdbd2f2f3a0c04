import type { AssignedRecord, AssignedType } from '../../../src/coordinator/group/assigned/record_kind.ts';
import { GroupRecordFormat, type OffsetRecord } from '../../../src/coordinator/group/group_records.ts';
import type { NamedTopic } from '../../../src/coordinator/group/topic_names.ts';
import type { GroupMetadataValue } from '../../../src/protocol/schema/group_coordinator/02_group_metadata.ts';
import type { World } from '../ports/world.ts';
import { newReader, type SimGroupHost } from '../sim_group_host.ts';
import type { StoredRecord } from '../sim_group_log.ts';
import { show } from '../show.ts';

/** Numbers of the kinds of records that others depend on. */
const KINDS = {
  consumer: { group: 3, member: 5 },
  share: { group: 11, member: 10 },
  streams: { group: 17, member: 19 },
};
/** The only kind whose tombstone may follow that of its group. */
const TOPOLOGY = 23;

/** The group as its committed records have it. A new leader can begin behind any batch, so each must leave a whole group. */
export class StoredGroup {
  classic: GroupMetadataValue | null = null;
  /** True once the operator has tried to delete the group. */
  mayLoseOffsets = false;
  readonly #world: World;
  readonly #host: SimGroupHost;
  readonly #format = new GroupRecordFormat();
  readonly #records = new Map<string, AssignedRecord>();
  readonly #offsets = new Map<string, OffsetRecord>();

  constructor(world: World, host: SimGroupHost) {
    this.#world = world;
    this.#host = host;
  }

  get type(): AssignedType | 'classic' | 'none' {
    return this.classic === null ? (this.#records.values().next().value?.kind.groupType ?? 'none') : 'classic';
  }

  get memberIds(): string[] {
    if (this.classic !== null) return this.classic.members.map(({ memberId }) => memberId);
    const members = [...this.#records.values()].filter(({ kind }) => kind.number === KINDS[kind.groupType].member);
    return members.map(({ id }) => id);
  }

  /** The keys that compaction would keep. */
  get keys(): string[] {
    return [...this.#records.keys(), ...this.#offsets.keys(), ...(this.classic === null ? [] : ['classic'])];
  }

  offsetOf({ name, id }: NamedTopic, index: number): number {
    const facts = this.#offsets.get(`${name}/${index}`)?.facts;
    return facts?.topicId === id ? facts.offset : -1;
  }

  /** Returns whether the batch has more than offsets. */
  apply(batch: readonly StoredRecord[]): boolean {
    let hasChanged = false;
    for (const { key, value } of batch) {
      const record = this.#format.read(newReader().resetTo(key), value && newReader().resetTo(value));
      if (record === null || typeof record === 'string') throw new Error(`a record cannot be read: ${record}`);
      this.#world.note(() => `log: ${show('kind' in record ? { ...record, kind: record.kind.number } : record)}`);
      if (record.type === 'offset') this.#applyOffset(record);
      else hasChanged = true;
      if (record.type === 'group') this.classic = record.value;
      if (record.type === 'assigned') this.#applyAssigned(record);
    }
    if (hasChanged) this.#checkWhole();
    return hasChanged;
  }

  #applyOffset(record: OffsetRecord): void {
    const key = `${record.topic}/${record.partition}`;
    if (record.facts !== null) return void this.#offsets.set(key, record);
    const topic = this.#host.topics.get(record.topic);
    if (topic !== undefined && this.offsetOf(topic, record.partition) >= 0 && !this.mayLoseOffsets) {
      this.#world.violate('I8 a committed offset is removed', key);
    }
    this.#offsets.delete(key);
  }

  #applyAssigned(record: AssignedRecord): void {
    const key = `${record.kind.number} ${record.id}`;
    if (record.value !== null) return void this.#records.set(key, record);
    this.#records.delete(key);
    // Apache Kafka does not load a log in which a tombstone comes before those of the records that depend on it.
    this.#checkWhole(TOPOLOGY);
  }

  #checkWhole(exceptKind?: number): void {
    const { type } = this;
    for (const [key, { kind, id }] of this.#records) {
      if (kind.number === exceptKind) continue;
      const { group, member } = KINDS[kind.groupType];
      const hasMember = kind.subject !== 'member' || this.#records.has(`${member} ${id}`);
      if (kind.groupType === type && this.#records.has(`${group} `) && hasMember) continue;
      return this.#world.violate('I8 the log has a record without its member or group', `${key} in a ${type} group`);
    }
  }
}
