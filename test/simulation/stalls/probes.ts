import { ErrorCode } from '../../../src/protocol/errors.ts';
import { fetchRequest, fetchResponse } from '../../../src/protocol/schema/01_fetch.ts';
import { listOffsetsRequest, listOffsetsResponse } from '../../../src/protocol/schema/02_list_offsets.ts';
import { decodeBatches } from '../transactions/batches.ts';
import type { CommittedLog } from '../transactions/committed_logs.ts';
import { Reader } from '../transactions/reader.ts';
import type { ClientProcess, Script } from '../transactions/script.ts';
import type { Stage } from '../transactions/stage.ts';
import { INPUT } from '../transactions/topics.ts';

const FETCH = { request: fetchRequest, response: fetchResponse, version: 13 };
const LIST_OFFSETS = { request: listOffsetsRequest, response: listOffsetsResponse, version: 7 };
/** With this replica id, followers respond too. */
const DEBUGGER = -2;

/** Sends one broker requests that need its disk, and checks the responses however late they come. */
export class Probe {
  readonly #stage: Stage;
  readonly #process: ClientProcess;
  readonly #host: string;
  readonly #reader: Reader;

  constructor(stage: Stage, process: ClientProcess, host: string) {
    this.#stage = stage;
    this.#process = process;
    this.#host = host;
    this.#reader = new Reader(stage, process);
  }

  /** Opens a session, and reads the logs in their order. Then waits for more of the last one, without naming it again. */
  *fetch(logs: readonly CommittedLog[]): Script {
    const { world, truth } = this.#stage;
    const statesEpochs = world.random.chance(0.7);
    const topics = logs.map(({ topicId, partition, endOffset }) => {
      const fetchOffset = Math.max(0, endOffset - world.random.pick([1, 1, 3, 20]));
      const currentLeaderEpoch = statesEpochs ? (truth.partition(topicId, partition)?.leaderEpoch ?? -1) : -1;
      return { topicId, partitions: [{ partition, fetchOffset, currentLeaderEpoch, partitionMaxBytes: 100_000 }] };
    });
    const others = logs.slice(0, -1).map(({ topicId, partition }) => ({ topicId, partitions: [partition] }));
    const steps = [{ topics }, { topics }, { topics: [], forgottenTopicsData: others, maxWaitMs: 300 }];
    let sessionId = 0;
    for (const [sessionEpoch, step] of steps.entries()) {
      const body = { maxWaitMs: 0, minBytes: 1, isolationLevel: 1, forgottenTopicsData: [], sessionId, sessionEpoch };
      const response = yield* this.#process.ask(this.#host, FETCH, { ...body, ...step });
      if (response?.errorCode !== ErrorCode.NONE) return;
      sessionId = response.sessionId as number;
      for (const { topicId, partitions } of response.responses) {
        for (const fetched of partitions.filter(({ errorCode }) => errorCode === ErrorCode.NONE)) {
          const at = logs.findIndex((log) => log.topicId === topicId && log.partition === fetched.partitionIndex);
          const { fetchOffset, currentLeaderEpoch } = topics[at]!.partitions[0]!;
          this.#reader.take(logs[at]!, fetchOffset, fetched, this.#host, false);
          const epoch = decodeBatches(fetched.records ?? new Uint8Array(0))?.at(-1)?.leaderEpoch ?? -1;
          if (currentLeaderEpoch < 0 || epoch <= currentLeaderEpoch) continue;
          world.violate('I3 a fetch gets records of a later leader', `${logs[at]!.name} on ${this.#host}`);
        }
      }
    }
  }

  /** Looks up the time of a committed record. Only logs that keep all records must find it. */
  *lookUp({ topic, partition, records, name }: CommittedLog): Script {
    const { world, count } = this.#stage;
    const wanted = records.at(-world.random.pick([1, 1, 2, 10]));
    if (wanted === undefined) return;
    const offset = yield* this.offsetOf(topic, partition, wanted.timestamp, -1);
    if (offset === null || topic !== INPUT) return;
    count('time looked up');
    if (offset >= 0 && offset <= records.find(({ timestamp }) => timestamp >= wanted.timestamp)!.offset) return;
    world.violate('I2 a lookup by time skips a record', `${name} at ${wanted.offset} on ${this.#host}: ${offset}`);
  }

  /** Returns null after an error. */
  *offsetOf(name: string, partitionIndex: number, timestamp: number, replicaId = DEBUGGER): Script<number | null> {
    const topics = [{ name, partitions: [{ partitionIndex, timestamp: BigInt(timestamp) }] }];
    const response = yield* this.#process.ask(this.#host, LIST_OFFSETS, { replicaId, isolationLevel: 0, topics });
    const listed = response?.topics[0]?.partitions[0];
    return listed?.errorCode === ErrorCode.NONE ? listed.offset : null;
  }

  /** Reads the replica now. Later records would excuse what compaction has wrongly removed. */
  *readAll(log: CommittedLog): Script {
    for (let offset = 0, before = -1; offset > before;) {
      before = offset;
      offset = (yield* this.#reader.read(log, offset, 0, this.#host))?.nextOffset ?? offset;
    }
  }
}
