import { DiskThrottles } from '../../../src/shared-memory/disk_throttles.ts';
import type { ClusterNodes } from '../cluster_nodes.ts';
import { replaceMethod } from '../planted/planted_bug.ts';
import type { PoolCall } from '../ports/disk_pool.ts';
import { SimBackground } from '../ports/sim_background.ts';
import type { SimNode } from '../sim_node.ts';
import type { Stage } from '../transactions/stage.ts';

export type Work = PoolCall['kind'] | 'task';

/** Holds up the next few pieces of work of one kind on one node, all until the same time. */
export interface Trap {
  readonly node: SimNode;
  readonly work: Work;
  /** The path of a call must contain this text. */
  readonly path: string;
  readonly untilMs: number;
  left: number;
}

/** Lets single calls of the disks' pools and single background tasks take long, while their nodes go on. */
export class Stalls implements Disposable {
  trap: Trap | null = null;
  readonly #stage: Stage;
  readonly #ends = new DisposableStack();
  /** For work that meets no trap. */
  readonly #chance: number;

  constructor(stage: Stage, nodes: ClusterNodes) {
    this.#stage = stage;
    this.#chance = stage.world.random.pick([0, 0, 0.003, 0.02]);
    for (const node of nodes.all) {
      const { disk } = node;
      disk.options = { ...disk.options, poolThreads: 16, reportedBytes: Infinity, stallChance: 0 };
      disk.pool.stallMsOf = ({ kind, path }) => this.#stallMs(node, kind, path);
      this.#ends.defer(() => (disk.pool.stallMsOf = () => 0));
    }
    const ofTask: SimBackground['stallMsOf'] = (_task, process) => {
      const node = nodes.all.find((one) => one.process === process);
      return this.#stallMs(node, 'task', '');
    };
    this.#ends.defer(replaceMethod(SimBackground.prototype, 'stallMsOf', () => ofTask));
  }

  /** From now on, all disks count as nearly full, with a rate so high that it slows nobody down. */
  fillDisks(): void {
    this.#ends.defer(replaceMethod(DiskThrottles.prototype, 'bytesPerMs', () => () => 2 ** 30));
  }

  [Symbol.dispose](): void {
    this.#ends.dispose();
  }

  #stallMs(node: SimNode | undefined, work: Work, path: string): number {
    const { world, count } = this.#stage;
    const { random, nowMs } = world;
    const { trap } = this;
    const fits = trap !== null && trap.node === node && trap.work === work && path.includes(trap.path);
    // Not always the first, so that any step of an operation can be the slow one.
    const isTrapped = fits && nowMs < trap.untilMs && random.chance(0.6) && trap.left-- > 0;
    if (!isTrapped && !random.chance(this.#chance * (work === 'task' ? 20 : 1))) return 0;
    const milliseconds = isTrapped ? trap.untilMs - nowMs : random.between(20, random.pick([200, 2500]));
    world.note(() => `=== ${work} ${path} on ${node?.host.name} stalls for ${milliseconds} ms`);
    count(`${work} stalled`);
    return milliseconds;
  }
}
