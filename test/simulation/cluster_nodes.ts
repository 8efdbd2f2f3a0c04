import type { SeededRandom } from './random.ts';
import { uuidOfRandomBytes, ZERO_UUID, type Uuid } from '../../src/base/uuid.ts';
import type { JoiningConfig, NodeConfig, NodeRole } from '../../src/config/node_config.ts';
import type { ReplicaKey } from '../../src/consensus/replica_key.ts';
import type { QuorumVoter } from '../../src/consensus/voter.ts';
import { METADATA_VERSION_MAX } from '../../src/metadata/features.ts';
import { KRAFT_VERSIONS } from '../../src/metadata/quorum_voters.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { DiskError } from '../../src/port/disk.ts';
import { formatDirectory } from '../../src/log-dirs/format_directory.ts';
import { bootstrapRecords } from '../../src/log-dirs/format_facts.ts';
import type { Finding } from './checkers/checkers.ts';
import { FaultPlan, type FaultKind } from './fault_plan.ts';
import type { Internet, SimHost } from './ports/internet.ts';
import { drawDiskOptions, drawProcessOptions } from './options.ts';
import { controllerPort, logDirs, nodeConfig, type NodeSettings } from './product.ts';
import { SimClock } from './ports/sim_clock.ts';
import { SimEntropy } from './ports/sim_entropy.ts';
import { simKernels } from './ports/sim_kernels.ts';
import { SimNode, type NodeProgram } from './sim_node.ts';
import { SimThread } from './ports/sim_thread.ts';
import { VoterTruth } from './checkers/voter_truth.ts';
import type { World } from './ports/world.ts';

export interface ClusterLayout {
  readonly settings: NodeSettings;
  /** More lines of each node's configuration. */
  readonly lines: readonly string[];
  /** Returns the program of a node. `node` returns the node once it exists. */
  programOf(node: () => SimNode): NodeProgram;
  /** Returns the roles of a node; its index begins at 0. Called once for each node, in their order. */
  rolesOf(index: number): readonly NodeRole[];
  /** Whether the metadata log names the voters, and not the configuration. False if left out. */
  readonly namesVoters?: boolean;
  /** Whether all threads and disks are fast, unless a fault strikes. Otherwise that is drawn for each node. */
  readonly isBrisk?: boolean;
  /** More first records of the metadata log, such as users. */
  readonly firstRecords?: readonly MetadataRecord[];
  /** Returns how a node belongs to its cluster, if that was formed by seeds. */
  joiningOf?(index: number): JoiningConfig;
}

/** The machines of a cluster, each with a disk and a clock of its own. The first ones are the voters of the quorum. */
export class ClusterNodes {
  readonly all: readonly SimNode[];
  readonly voters: VoterTruth;
  /** Whether the metadata log has named the voters from the beginning. */
  readonly namesVoters: boolean;
  readonly #world: World;
  readonly #founders: readonly QuorumVoter[];
  readonly #internet: Internet;
  readonly #configOf: (at: number, more: readonly string[]) => NodeConfig;
  readonly #bootstrap: readonly MetadataRecord[];
  readonly #plans: FaultPlan[] = [];
  /** The present log directory of each node. */
  readonly #directoryIds = new Map<SimNode, Uuid>();

  constructor(world: World, internet: Internet, voterCount: number, observerCount: number, layout: ClusterLayout) {
    const { random } = world;
    const { settings, namesVoters = false, isBrisk = false } = layout;
    this.namesVoters = namesVoters;
    this.#world = world;
    this.#internet = internet;
    this.#bootstrap = [...bootstrapRecords(), ...(layout.firstRecords ?? [])];
    const names = Array.from({ length: voterCount + observerCount }, (_, at) => `node-${at + 1}`);
    const founders = names.slice(0, voterCount).map((name, at) => founder(at + 1, name, namesVoters ? random : null));
    this.#founders = founders;
    const servers = names.map((name) => `${name}:${controllerPort}`).join();
    const voters = new Map(namesVoters ? [] : founders.map(({ id }, at) => [id, names[at]!]));
    const lines = namesVoters ? [...layout.lines, `controller.quorum.bootstrap.servers=${servers}`] : layout.lines;
    const roles: (readonly NodeRole[])[] = [];
    this.#configOf = (at, more) =>
      nodeConfig(names[at]!, settings, { nodeId: at + 1, roles: roles[at]!, voters, lines: [...lines, ...more] });
    this.all = names.map((name, at) => {
      roles.push(layout.rolesOf(at));
      const config = this.#configOf(at, []);
      const node: SimNode = new SimNode(
        world,
        internet,
        name,
        layout.programOf(() => node),
        {
          config: { ...config, joining: layout.joiningOf?.(at) ?? null },
          process: drawProcessOptions(random, isBrisk),
          disk: drawDiskOptions(random, logDirs.slice(0, settings.directories), isBrisk),
          wallRate: random.pick([1, 1, 0.9, 1.1]),
        },
      );
      this.#format(node, at + 1, at < voterCount, namesVoters ? founders : null);
      return node;
    });
    this.voters = new VoterTruth(founders, namesVoters ? 1 : 0, () =>
      this.all.map((node) => ({ key: this.keyOf(node), node })),
    );
  }

  /** Adds lines to the first start file of a node, for its next start. */
  reconfigure(node: SimNode, lines: readonly string[]): void {
    node.config = { ...this.#configOf(this.all.indexOf(node), lines), joining: node.config.joining };
  }

  /** Returns the id of a node, and that of its present log directory. */
  keyOf(node: SimNode): ReplicaKey {
    return { id: this.all.indexOf(node) + 1, directoryId: this.#directoryIds.get(node)! };
  }

  /** The node whose thread is running, if there is one. */
  get running(): SimNode | undefined {
    const thread = this.#world.currentThread;
    return this.all.find(({ process }) => process?.threads.some((own) => own === thread));
  }

  /**
   * Kills a node, and formats an empty disk for its next process.
   *
   * @param isFounder whether it is formatted like the only voter of a new cluster, as by `millrace format --standalone`
   */
  replaceDisk(node: SimNode, isFounder = false): void {
    this.#world.note(() => `${node.host.name} gets an empty disk${isFounder ? ' and becomes a founder' : ''}`);
    node.kill();
    node.disk.replace();
    const { id } = this.keyOf(node);
    this.#format(node, id, isFounder, isFounder ? [founder(id, node.host.name, this.#world.random)] : []);
  }

  /** Kills a first voter, and repeats its first format on an empty disk. The disk gets the former id. */
  formatAgain(node: SimNode): void {
    node.kill();
    node.disk.replace();
    this.#format(node, this.keyOf(node).id, true, this.#founders);
  }

  get areUp(): boolean {
    return this.all.every(({ state }) => state === 'up');
  }

  /**
   * Draws the faults of a node for the next `durationMs`.
   *
   * @param clients other hosts, whose connections to the node can also be cut
   * @param powerLost called when the node has lost power
   */
  schedule(
    node: SimNode,
    kinds: readonly FaultKind[],
    faultsMax: number,
    durationMs: number,
    clients: readonly SimHost[] = [],
    powerLost: () => void = () => {},
  ): void {
    const others = [...this.all.filter((other) => other !== node).map(({ host }) => host), ...clients];
    const plan = new FaultPlan(this.#world, node, this.#internet, others);
    plan.powerLost = powerLost;
    const possible = others.length > 0 ? kinds : kinds.filter(needsNoOther);
    plan.schedule(possible, this.#world.random.between(0, faultsMax), durationMs);
    this.#plans.push(plan);
  }

  /** Ends all faults and repairs what they broke. */
  endFaults(): void {
    for (const plan of this.#plans) plan.end();
  }

  /** Returns how often each kind of fault has struck. */
  struck(): Record<string, number> {
    const sums: Record<string, number> = {};
    for (const plan of this.#plans) for (const [kind, count] of plan.struck) sums[kind] = (sums[kind] ?? 0) + count;
    return sums;
  }

  /** Returns a finding for each process that has ended by itself although no fault explains that. */
  unexpectedExits(): Finding[] {
    return this.all.flatMap(({ host, exits }) =>
      exits
        .filter(({ expected }) => !expected)
        .map(({ code, reason }) => ({ rule: 'a node ended by itself', detail: `${host.name}: ${code}: ${reason}` })),
    );
  }

  /**
   * Formats the directories of a node, like `millrace format`.
   *
   * @param founders the first voters if the metadata log names them, as far as this node knows them
   */
  #format(node: SimNode, nodeId: number, isVoter: boolean, founders: readonly QuorumVoter[] | null): void {
    const thread = new SimThread(node.world, `format ${nodeId}`);
    const ports = {
      disk: node.disk.portFor(thread),
      clock: new SimClock(thread, node.wall),
      kernels: simKernels,
      entropy: new SimEntropy(node.world.random.fork()),
      log: node.log,
    };
    const id = formatDirectory(ports, node.metadataDirectory, true, {
      clusterId: 'simulated-cluster',
      nodeId,
      isController: isVoter || founders !== null,
      bootstrap: this.#bootstrap,
      metadataVersion: METADATA_VERSION_MAX,
      voterEndpoints: null,
      initialControllers: isVoter ? founders : null,
    });
    if (id instanceof DiskError) throw new Error(id.toString());
    this.#directoryIds.set(node, id);
  }

  describe(): string {
    return this.all
      .map(({ host, state, log }) => `${host.name} ${state}: ${JSON.stringify(log.lines.at(-1))}`)
      .join('; ');
  }
}

/** Describes a first voter. It gets a directory id if `random` is given, since the metadata log names it then. */
function founder(id: number, host: string, random: SeededRandom | null): QuorumVoter {
  const bytes = Uint8Array.from({ length: 16 }, () => random?.between(0, 255) ?? 0);
  const directoryId = random === null ? ZERO_UUID : uuidOfRandomBytes(bytes);
  const endpoints = [{ name: 'CONTROLLER', host, port: controllerPort }];
  return { id, directoryId, endpoints, kraftVersions: KRAFT_VERSIONS };
}

const needsNoOther = (kind: FaultKind): boolean => kind !== 'cut one way' && kind !== 'partition';
