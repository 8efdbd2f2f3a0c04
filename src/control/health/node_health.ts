import { controlClient } from '../../client/node_clients.ts';
import type { NodeConfig } from '../../config/node_config.ts';
import type { DescribeStallsResponse, NodeCondition } from '../../protocol/schema/millrace/20009_describe_stalls.ts';
import { StageReader } from '../../shared-memory/stages.ts';
import type { Phase } from '../control_phase.ts';
import type { ControlPorts } from '../control_ports.ts';
import { NodeEvents } from '../events/node_events.ts';
import type { Foundation } from '../foundation.ts';
import { listNodes } from '../status/listed_nodes.ts';
import { ClockCheck } from './clock_check.ts';
import { ASK_HEALTH, ASK_ROLL, END_NODE, HEALTH, ROLL, type NodePhase } from './health_messages.ts';
import { LongRecovery } from './long_recovery.ts';
import { OwnCondition, type NodeProgress } from './own_condition.ts';
import { RollCheck } from './roll_check.ts';
import { Watchdog } from './watchdog.ts';

export interface WatchedNode extends NodeProgress {
  /** Ends the node, because a thread is stuck. */
  readonly exit: (message: string) => void;
}

interface NodeHealthOptions {
  readonly ports: ControlPorts;
  readonly config: NodeConfig;
  readonly foundation: Foundation;
  readonly node: WatchedNode;
  /** Collects the stalls of all threads of this node. */
  readonly survey: (answered: (response: DescribeStallsResponse & NodeCondition) => void) => void;
}

/** The part of control that tells the HTTP thread and other nodes how this node is, and watches the shards. */
export class NodeHealth {
  readonly events: NodeEvents;
  readonly #options: NodeHealthOptions;
  /** Null without `millrace.secure`. */
  readonly #clockCheck: ClockCheck | null;
  readonly #own: OwnCondition;
  readonly #recovery: LongRecovery;
  readonly #roll: RollCheck;
  readonly #watchdog: Watchdog;
  readonly #beganMs: number;
  #startedMs: number | null = null;
  #reportedPhase: NodePhase | null = null;
  #stalls = 0;
  #nextSurveyMs = 0;
  #nextVoteCheckMs = 0;
  #isClosed = false;

  constructor(options: NodeHealthOptions) {
    const { ports, config, foundation, node, survey } = options;
    const { mailbox, clock, log } = ports;
    this.#options = options;
    this.#beganMs = clock.monotonicMs();
    const certificate = ports.certificate ?? null;
    this.#clockCheck = certificate && newClockCheck(options);
    this.#own = new OwnCondition(config, foundation, node, certificate, this.#clockCheck);
    this.#recovery = new LongRecovery(foundation.stalls);
    const ailment = (): string => this.#own.ailment(clock.monotonicMs());
    this.#roll = new RollCheck({ ports, config, foundation, ailment, askItself: survey });
    this.events = new NodeEvents(ports, config, foundation);
    const stages = new StageReader(foundation.memory.shared.stages);
    const { doorbell } = foundation.memory.ofControl;
    this.#watchdog = new Watchdog({
      threads: Array.from({ length: config.shards }, (_, index) => index + 1),
      stages,
      progressOf: (shard) => {
        // Shards that close their logs, or have ended, take no turns either.
        const isExcused = stages.stage === 'starting' || CLOSING.has(node.phase());
        return isExcused || (stages.stage === 'asleep' && doorbell.isAsleep(shard)) ? null : stages.turn;
      },
      log,
      exitMs: config.watchdogExitMs,
      exit: node.exit,
    });
    mailbox.receive(ASK_HEALTH, () => this.#asked());
    mailbox.receive(END_NODE, node.exit);
    mailbox.receive(ASK_ROLL, (number) => {
      if (!this.#isClosed) this.#roll.ask((verdict) => mailbox.send(ROLL, { number, verdict }));
    });
  }

  /** What this node tells one that checks whether a restart is safe, or whether its own metadata is old. */
  condition(): NodeCondition {
    const { ports, config, foundation } = this.#options;
    const { appliedOffset, nextOffset, isFresh } = foundation.metadata;
    const ailment = this.#own.ailment(ports.clock.monotonicMs());
    return {
      nodeId: config.nodeId,
      ailment,
      metadataEnd: nextOffset,
      appliedEnd: appliedOffset + 1,
      doubtsMetadata: !isFresh,
    };
  }

  /** Call it once a turn. The watchdog may end the node within this call. */
  tick(nowMs: number): void {
    this.#roll.tick();
    this.events.tick();
    this.#clockCheck?.tick(nowMs);
    const { phase } = this.#own;
    this.#recovery.tick(nowMs, phase === 'recovering' ? this.#options.foundation.metadata.recovering.size : 0);
    if (phase === 'running' && nowMs >= this.#nextVoteCheckMs) {
      this.#nextVoteCheckMs = nowMs + VOTE_CHECK_MS;
      this.#own.reportLostVote(nowMs);
    }
    if (phase !== this.#reportedPhase) this.#report(nowMs);
    this.#watchShards(nowMs);
  }

  close(): void {
    this.#isClosed = true;
    this.#roll.close();
    this.#clockCheck?.close();
    this.#report(this.#options.ports.clock.monotonicMs());
  }

  /** A shard that opens its logs may have to rebuild an index. The start has its own deadline, which knows of that. */
  #watchShards(nowMs: number): void {
    this.#watchdog.look(nowMs, this.#own.hasOpenedLogs);
  }

  #asked(): void {
    if (this.#isClosed) return;
    const nowMs = this.#options.ports.clock.monotonicMs();
    this.#watchShards(nowMs);
    this.#report(nowMs);
    if (this.#own.phase === 'stopping' || nowMs < this.#nextSurveyMs) return;
    this.#nextSurveyMs = nowMs + SURVEY_MS;
    this.#options.survey(({ stalls, omitted }) => (this.#stalls = stalls.length + omitted));
  }

  #report(nowMs: number): void {
    const { mailbox } = this.#options.ports;
    this.#reportedPhase = this.#own.phase;
    if (!mailbox.isConnected) return;
    const condition = this.#own.describe();
    if (condition.started.isOk) this.#startedMs ??= nowMs;
    mailbox.send(HEALTH, {
      ...condition,
      startMs: (this.#startedMs ?? nowMs) - this.#beganMs,
      stalls: this.#stalls,
      shards: this.#watchdog.findings,
      absentMs: this.#watchdog.absentMs,
      events: this.events.counts,
    });
  }
}

function newClockCheck({ ports, config: { nodeId }, foundation }: NodeHealthOptions): ClockCheck {
  const { metadata, links, stalls } = foundation;
  return new ClockCheck({
    clock: ports.clock,
    stalls,
    otherVoters: () => listNodes(metadata, links).filter((node) => node.isController && node.nodeId !== nodeId),
    newClient: () => controlClient(ports, nodeId, { link: links.toControllers, requestTimeoutMs: CONNECT_MS }),
  });
}

const CONNECT_MS = 3000;
const SURVEY_MS = 5000;
const VOTE_CHECK_MS = 1000;
const CLOSING: ReadonlySet<Phase> = new Set(['stopping', 'leaving', 'ended']);
