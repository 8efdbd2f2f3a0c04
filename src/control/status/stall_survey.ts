import type { Stalls } from '../../base/stalls.ts';
import { nodeCall } from '../../calls/call_header.ts';
import { executorOf, type Executor } from '../../calls/executor.ts';
import { describeStalls } from '../../calls/stall_description.ts';
import { Call } from '../../calls/table.ts';
import { askWith, type ThreadCalls } from '../../calls/thread_calls.ts';
import type { NodeLinks } from '../../client/node_links.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import { controlClient } from '../../client/node_clients.ts';
import type { ClientPorts, Peers } from '../../client/peers.ts';
import type { Clock, Timer } from '../../port/clock.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import {
  DESCRIBE_STALLS,
  type DescribeStallsResponse,
  type NodeCondition,
} from '../../protocol/schema/millrace/20009_describe_stalls.ts';
import type { ListedNode } from './listed_nodes.ts';

export interface StallSurveyOptions {
  readonly ports: ClientPorts;
  readonly config: Pick<NodeConfig, 'nodeId' | 'shards'>;
  /** Those of the control thread. */
  readonly stalls: Stalls;
  readonly links: NodeLinks;
  readonly ask: ThreadCalls['ask'];
  readonly nodes: () => readonly Pick<ListedNode, 'nodeId' | 'route'>[];
  readonly condition: () => NodeCondition;
}

type Answered = (response: DescribeStallsResponse) => void;

/**
 * Collects stalls when somebody asks for them: from the threads of this node, or from all nodes. It needs no leader, and
 * answers in time whoever hangs, because that is when people ask.
 */
export class StallSurvey {
  readonly executor: Executor = executorOf(Call.DescribeStalls, ({ ofAllNodes }, response) =>
    ofAllNodes ? this.#askNodes(response) : this.askThreads(response),
  );
  readonly #options: StallSurveyOptions;
  readonly #threads: Round;
  readonly #nodes: Round;
  /** When each shard that has not answered yet was asked. It is not asked again, so no calls pile up while it hangs. */
  readonly #askedMs = new Map<number, number>();
  #peers: Peers | null = null;

  constructor(options: StallSurveyOptions) {
    this.#options = options;
    this.#threads = new Round(options.ports.clock, THREAD_ANSWER_MS_MAX);
    this.#nodes = new Round(options.ports.clock, NODE_RESPONSE_MS_MAX);
  }

  close(): void {
    this.#threads.cancel();
    this.#nodes.cancel();
    this.#peers?.close();
  }

  /** Collects the stalls of this node, and adds its condition. */
  askThreads(answered: (response: DescribeStallsResponse & NodeCondition) => void): void {
    const withCondition: Answered = (response) => {
      const condition = this.#options.condition();
      const ailment = this.#askedMs.size > 0 ? 'has a shard that does not respond' : condition.ailment;
      answered({ ...response, ...condition, ailment });
    };
    if (this.#threads.join(withCondition)) return;
    const { ports, config, stalls } = this.#options;
    const shards = Array.from({ length: config.shards }, (_, index) => index + 1);
    this.#threads.begin(shards, (responses, silent) => {
      const own = describeStalls(stalls, config.nodeId, ports.clock.monotonicMs());
      return merged(
        [own, ...responses, { ...own, omitted: 0, stalls: silent.map((shard) => this.#blocked(shard)) }],
        [],
      );
    });
    for (const shard of shards) {
      if (this.#askedMs.has(shard)) continue;
      this.#askedMs.set(shard, ports.clock.monotonicMs());
      askWith(this.#options, shard, nodeCall(Call.DescribeShardStalls), ONLY_OWN, (response) => {
        this.#askedMs.delete(shard);
        this.#threads.take(shard, response);
      });
    }
  }

  #blocked(shard: number): DescribeStallsResponse['stalls'][number] {
    const { ports, config } = this.#options;
    const nowMs = ports.clock.monotonicMs();
    return {
      nodeId: config.nodeId,
      kind: 'other',
      message:
        'a shard does not respond, so its clients and partitions wait; check the disks and the load of the machine',
      fields: [{ name: 'shard', value: String(shard) }],
      durationMs: Math.floor(nowMs - (this.#askedMs.get(shard) ?? nowMs)),
    };
  }

  #askNodes(answered: Answered): void {
    if (this.#nodes.join(answered)) return;
    const { ports, config, links } = this.#options;
    const others = this.#options.nodes().filter(({ nodeId }) => nodeId !== config.nodeId);
    // An old connection could fail although its node runs again, so each round has new ones.
    const peers = controlClient(ports, config.nodeId, {
      link: links.toControllers,
      requestTimeoutMs: NODE_RESPONSE_MS_MAX,
    });
    this.#peers = peers;
    this.#nodes.begin([config.nodeId, ...others.map(({ nodeId }) => nodeId)], (responses, silent) => {
      peers.close();
      return merged(responses, silent);
    });
    for (const { nodeId, route } of others) {
      peers.setAddress(nodeId, route);
      peers.send(nodeId, DESCRIBE_STALLS, ONLY_OWN, (outcome) => {
        const isAnswered = !('failure' in outcome) && outcome.response.errorCode === ErrorCode.NONE;
        // A new node can run at the address of a lost one. An older Millrace does not say who it is.
        const isOwn = isAnswered && [nodeId, -1].includes(outcome.response.nodeId);
        this.#nodes.take(nodeId, isOwn ? outcome.response : null);
      });
    }
    this.askThreads((own) => this.#nodes.take(config.nodeId, own));
  }
}

/** One question to several threads or nodes. Those who ask meanwhile share its result, so their number costs nothing. */
class Round {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  readonly #waiting: Answered[] = [];
  /** Undefined until the response or the failure is there. */
  #answers = new Map<number, DescribeStallsResponse | null | undefined>();
  #end: (() => void) | null = null;
  #timer: Timer | null = null;

  constructor(clock: Clock, patienceMs: number) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** Returns false if no round is under way. The caller must `begin` one then. */
  join(answered: Answered): boolean {
    return this.#waiting.push(answered) > 1;
  }

  begin(
    asked: readonly number[],
    resultOf: (responses: DescribeStallsResponse[], silent: number[]) => DescribeStallsResponse,
  ): void {
    const responses = new Map<number, DescribeStallsResponse | null | undefined>(asked.map((id) => [id, undefined]));
    this.#answers = responses;
    this.#end = () => {
      this.cancel();
      const result = resultOf(
        asked.flatMap((id) => responses.get(id) ?? []),
        asked.filter((id) => !responses.get(id)),
      );
      for (const answered of this.#waiting.splice(0)) answered(result);
    };
    this.#timer = this.#clock.schedule(this.#patienceMs, this.#end);
  }

  take(id: number, response: DescribeStallsResponse | null): void {
    this.#answers.set(id, response);
    if (![...this.#answers.values()].includes(undefined)) this.#end?.();
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#end = null;
  }
}

function merged(responses: readonly DescribeStallsResponse[], silentNodes: number[]): DescribeStallsResponse {
  return {
    errorCode: ErrorCode.NONE,
    errorMessage: null,
    stalls: responses.flatMap(({ stalls }) => stalls),
    omitted: responses.reduce((sum, { omitted }) => sum + omitted, 0),
    silentNodes,
  };
}

const ONLY_OWN = { ofAllNodes: false };
/** A node waits for its shards, and must still answer in time. Both are below the 5 s that the command waits. */
const THREAD_ANSWER_MS_MAX = 2000;
const NODE_RESPONSE_MS_MAX = 3000;
