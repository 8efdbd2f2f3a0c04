import type { GeneratorProcess } from '../load/client.ts';
import type { PagePool } from '../measure/page_pool.ts';
import type { HandOver } from '../measure/turns.ts';
import type { LoadRow } from '../rows.ts';

/** Figures of one repetition. Less is better. A figure that was measured several times is listed as often. */
export type StateFigures = readonly { readonly name: string; readonly unit: string; readonly value: number }[];

/** What the measurements of all rows share. */
export interface StateTools {
  readonly loads: readonly LoadRow[];
  readonly generator: GeneratorProcess;
  readonly directory: string;
  readonly pages: PagePool;
  /** Seconds of load on another broker before it is measured. */
  readonly warmUp: number;
  /** Length and number of the runs, for a row that consists of loads. */
  readonly seconds: number;
  readonly repetitions: number;
  /** A row may call it between its runs, if its idle processes do not disturb the runs of other targets. */
  readonly handOver: HandOver;
}
