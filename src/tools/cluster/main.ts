import type { Commands } from '../common/entry.ts';
import { addClusterVerbs, defineLeave } from './member_arguments.ts';
import { administerMembers } from './member_commands.ts';
import { addShrink } from './shrink_arguments.ts';
import { shrinkCluster } from './shrink_command.ts';

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  cluster(command, { output, end }) {
    addClusterVerbs(command, async (asked) => end(await administerMembers(asked, output)));
    addShrink(command, async (asked) => end(await shrinkCluster(asked, output)));
  },

  leave(command, { output, end }) {
    defineLeave(command, async (asked) => end(await administerMembers(asked, output)));
  },
};
