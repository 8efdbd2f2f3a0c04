import type { Commands } from '../common/entry.ts';
import { createFormatMachine } from '../format/format_machine.ts';
import { askVoters } from './other_voters.ts';
import { addStatusVerb } from './quorum_arguments.ts';
import { reportQuorum } from './quorum_status.ts';
import { addRepairVerbs } from './repair_arguments.ts';
import { repairCommand } from './repair_command.ts';

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  quorum(command, { output, surroundings, end }) {
    addStatusVerb(command, async (asked) => end(await reportQuorum(asked, output)));
    addRepairVerbs(command, async (asked) =>
      end(await repairCommand(asked, surroundings(), output, createFormatMachine, askVoters)),
    );
  },
};
