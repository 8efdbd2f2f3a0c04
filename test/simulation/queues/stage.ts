import type { ShareSettings } from '../../../src/config/group_settings.ts';
import type { World } from '../ports/world.ts';
import type { Faults, RunOptions } from './options.ts';

export const GROUP = 'workers';
/** The wall clock at the start of a run. */
export const WALL_MS = 1_750_000_000_000;

/** What all parts of a run share. */
export interface Stage {
  readonly world: World;
  readonly options: RunOptions;
  readonly count: (event: string) => void;
  faults: Faults;
  settings: ShareSettings;
  /** The epoch of the newest leader. */
  leaderEpoch: number;
}
