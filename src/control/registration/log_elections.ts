import { executorOf, type Executor } from '../../calls/executor.ts';
import { Call } from '../../calls/table.ts';
import { routeToBroker } from '../../client/node_links.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { LogComparisons } from '../../controller/log_comparisons.ts';
import type { AskBroker } from '../../controller/log_survey.ts';
import { controlClient } from '../../client/node_clients.ts';
import type { Peers } from '../../client/peers.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import { MemberState } from '../../protocol/schema/millrace/20003_topology_update.ts';
import {
  describeLogEndsRequest,
  describeLogEndsResponse,
  type DescribeLogEndsRequest,
  type DescribeLogEndsResponse,
} from '../../protocol/schema/millrace/20008_describe_log_ends.ts';
import { replicaState, RowSnapshot } from '../../shared-memory/partition_table.ts';
import type { ControlPorts } from '../control_ports.ts';
import type { Foundation } from '../foundation.ts';
import type { NodeRegistration } from './node_registration.ts';

type DescribedLog = DescribeLogEndsResponse['logs'][number];

export interface LogElectionsOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly foundation: Foundation;
  readonly registration: Pick<NodeRegistration, 'registeredEpoch'>;
  /** Schedules a turn. */
  readonly wake: () => void;
}

/**
 * This node's part in the elections that compare logs (`controller/log_comparisons.ts`). As the active controller it asks
 * the brokers where their logs end, and as a broker it answers.
 */
export class LogElections {
  readonly comparisons: LogComparisons;
  readonly #options: LogElectionsOptions;
  readonly #peers: Peers;
  readonly #row = new RowSnapshot();

  constructor(options: LogElectionsOptions) {
    const { ports, config, foundation, wake } = options;
    const { log } = ports;
    const { metadata, stalls } = foundation;
    this.#options = options;
    this.#peers = controlClient(ports, config.nodeId, {
      link: foundation.links.toBrokers,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      retryBackoffMs: config.quorum.retryBackoffMs,
      responseBytesMax: RESPONSE_BYTES_MAX,
    });
    const { cluster } = metadata.image;
    const isLeaving = (id: number): boolean => foundation.membershipGroup?.image.stateOf(id) === MemberState.LEAVING;
    this.comparisons = new LogComparisons({
      decider: metadata,
      config,
      cluster,
      isLeaving,
      ask: this.#ask,
      wake,
      stalls,
      log,
    });
    metadata.leaderLost = () => this.comparisons.lookAgain();
  }

  /** Monotonic time at which `tick` is due. */
  get nextMs(): number {
    return Math.min(this.comparisons.nextMs, this.#peers.nextMs);
  }

  /** @param isDeciding whether this node is the active controller, and does not stop */
  tick(nowMs: number, isDeciding: boolean): void {
    if (isDeciding) this.comparisons.tick(nowMs);
    else this.comparisons.resign();
    this.#peers.tick(nowMs);
    this.#options.foundation.replacedLogs.tick(nowMs);
  }

  executors(): Executor[] {
    return [executorOf(Call.DescribeLogEnds, (body, answer) => answer(this.#describe(body)))];
  }

  close(): void {
    this.#peers.close();
  }

  readonly #ask: AskBroker = ({ id, endpoints }, request, answered) => {
    const { ports, config } = this.#options;
    if (id === config.nodeId) return ports.clock.defer(() => answered(this.#describe(request)));
    const route = routeToBroker(this.#options.foundation.links, endpoints);
    if (route !== null) this.#peers.setAddress(id, route);
    this.#peers.send(id, API, request, (outcome) => {
      if ('failure' in outcome) answered(outcome.failure === 'unsupported' ? 'unsupported' : 'failed');
      else answered(outcome.response);
    });
  };

  #describe({ partitions }: DescribeLogEndsRequest): DescribeLogEndsResponse {
    const brokerEpoch = this.#options.registration.registeredEpoch;
    const logs = brokerEpoch < 0 ? [] : partitions.map((asked) => this.#describeLog(asked));
    return { errorCode: ErrorCode.NONE, brokerEpoch, logs };
  }

  #describeLog({ topicId, partition, leaderEpoch }: DescribeLogEndsRequest['partitions'][number]): DescribedLog {
    const { metadata, memory, replacedLogs } = this.#options.foundation;
    const row = this.#row;
    const slot = metadata.image.topicById(topicId)?.slotOf(partition) ?? -1;
    if (slot < 0 || !memory.ofControl.table.snapshot(slot, row)) return NOT_YET;
    if (row.state === replicaState.offline) return OFFLINE;
    if (row.state !== replicaState.follower || row.leaderEpoch !== leaderEpoch) return NOT_YET;
    const { previousLeaderEpoch: lastEpoch, leaderEpochStartOffset: lastEpochStartOffset } = row;
    const { logEndOffset: endOffset, highWatermark } = row;
    const isReplaced = replacedLogs.has(slot, lastEpoch);
    return { errorCode: ErrorCode.NONE, lastEpoch, lastEpochStartOffset, endOffset, highWatermark, isReplaced };
  }
}

const API = { request: describeLogEndsRequest, response: describeLogEndsResponse };
const NOT_YET = {
  errorCode: ErrorCode.REPLICA_NOT_AVAILABLE,
  lastEpoch: -1,
  lastEpochStartOffset: -1,
  endOffset: -1,
  highWatermark: -1,
  isReplaced: false,
};
const OFFLINE = { ...NOT_YET, errorCode: ErrorCode.KAFKA_STORAGE_ERROR };
const REQUEST_TIMEOUT_MS = 5000;
const RESPONSE_BYTES_MAX = 1024 * 1024;
