import { Call } from '../../../src/calls/table.ts';
import { configResourceType } from '../../../src/metadata/configs_image.ts';
import { ErrorCode } from '../../../src/protocol/errors.ts';
import { deleteRecordsRequest, deleteRecordsResponse } from '../../../src/protocol/schema/21_delete_records.ts';
import { PRODUCE } from '../../processes/transaction_exchanges.ts';
import { encodeBatch } from '../transactions/batches.ts';
import type { ClientProcess, Script } from '../transactions/script.ts';
import type { Stage } from '../transactions/stage.ts';
import { nameOf, type Partition } from '../transactions/topics.ts';

const timeoutMs = 300;

/** What the episodes ask of the cluster. Any command may fail, or take effect later. */
export class Commands {
  /** The broker that gets the requests for the controller. */
  host = 'node-1';
  readonly #stage: Stage;
  readonly #process: ClientProcess;
  #values = 0;

  constructor(stage: Stage, process: ClientProcess) {
    this.#stage = stage;
    this.#process = process;
  }

  stateOf(partition: Partition) {
    return this.#stage.truth.partitions().get(nameOf(partition));
  }

  /** Writes batches outside a transaction. Returns the first offset that was acknowledged, or Infinity. */
  *write(partition: Partition, batches: number, acks: 1 | -1, ageMs = 0): Script<number> {
    const process = this.#process;
    const { random } = this.#stage.world;
    let first = Infinity;
    for (let left = batches; left > 0; left--) {
      const header = { baseOffset: 0, leaderEpoch: -1, baseTimestamp: process.client.machine.clock.wallMs() - ageMs };
      // With `acks=1`, the keys are not those of transactions. A new value would hide the loss of the old one.
      const records = Array.from({ length: random.pick([1, 1, 1, 2]) }, () => ({
        key: `key ${random.between(0, 5) + (acks === 1 ? 6 : 0)}`,
        value: `${this.#values++}`.padEnd(120, '.'),
      }));
      const partitionData = [{ index: partition.index, records: encodeBatch(header, records) }];
      const body = { transactionalId: null, acks, timeoutMs, topicData: [{ name: partition.topic, partitionData }] };
      const response = yield* process.ask(this.#leaderOf(partition), { ...PRODUCE, version: 11 }, body);
      const result = response?.responses[0]?.partitionResponses[0];
      if (result?.errorCode !== ErrorCode.NONE) break;
      first = Math.min(first, result.baseOffset);
    }
    return first;
  }

  /** Assigns the replicas, and lets the first one lead if it is in sync. */
  *assign({ topic, index }: Partition, replicas: readonly number[]): Script {
    const topics = [{ name: topic, partitions: [{ partitionIndex: index, replicas }] }];
    yield* this.#process.ask(this.host, { ...Call.AlterPartitionReassignments, version: 0 }, { timeoutMs, topics });
    const body = { electionType: 0, topicPartitions: [{ topic, partitions: [index] }], timeoutMs };
    yield* this.#process.ask(this.host, { ...Call.ElectLeaders, version: 2 }, body);
  }

  /** Deletes the topic if it exists, and creates it with one partition. */
  *create(name: string, brokerIds: readonly number[], values: Readonly<Record<string, string>> = {}): Script {
    const process = this.#process;
    yield* process.ask(this.host, { ...Call.DeleteTopics, version: 5 }, { topics: [], topicNames: [name], timeoutMs });
    // After a moment, the new topic gets the row of the old one.
    yield* process.sleep(this.#stage.world.random.pick([0, 100, 100]));
    const configs = Object.entries(values).map(([key, value]) => ({ name: key, value }));
    const assignments = [{ partitionIndex: 0, brokerIds }];
    const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments, configs }];
    yield* process.ask(this.host, { ...Call.CreateTopics, version: 7 }, { topics, timeoutMs });
    yield* process.sleep(50);
  }

  *configure(resourceName: string, name: string, value: string): Script {
    const configs = [{ name, configOperation: 0, value }];
    const body = {
      resources: [{ resourceType: configResourceType.topic, resourceName, configs }],
      validateOnly: false,
    };
    yield* this.#process.ask(this.host, { ...Call.IncrementalAlterConfigs, version: 1 }, body);
  }

  *deleteRecords(partition: Partition, offset: number): Script {
    const call = { request: deleteRecordsRequest, response: deleteRecordsResponse, version: 2 };
    const topics = [
      { name: partition.topic, partitions: [{ partitionIndex: partition.index, offset: BigInt(offset) }] },
    ];
    yield* this.#process.ask(this.#leaderOf(partition), call, { topics, timeoutMs });
  }

  #leaderOf(partition: Partition): string {
    return `node-${Math.max(1, this.stateOf(partition)?.leader ?? 1)}`;
  }
}
