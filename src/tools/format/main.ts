import { newUuid } from '../../log-dirs/format_directory.ts';
import { createEntropy } from '../../platform/entropy.ts';
import type { Commands } from '../common/entry.ts';
import { startOptionsOf } from '../common/start_arguments.ts';
import { addFormatOptions, formatRequestOf, type ParsedFormatOptions } from './format_arguments.ts';
import { formatCommand } from './format_command.ts';
import { createFormatMachine } from './format_machine.ts';
import { reuseCommand, REUSE_HELP } from './reuse_command.ts';

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  format(command, { output, surroundings, end }) {
    addFormatOptions(command.argument('[file]')).action(
      async (file: string | undefined, options: ParsedFormatOptions) => {
        const asked = { ...formatRequestOf(options), start: startOptionsOf(options, file) };
        end(await formatCommand(asked, surroundings(), output, createFormatMachine));
      },
    );
  },

  reuse(command, { output, surroundings, end }) {
    command
      .option('-c, --config <file>', 'configuration file of the node')
      .option('-d, --data-dir <path>', 'log directory (log.dirs)')
      .addHelpText('after', REUSE_HELP)
      .action(async (options: { readonly config?: string; readonly dataDir?: string }) =>
        end(await reuseCommand(startOptionsOf(options), surroundings(), output, createFormatMachine)),
      );
  },

  'random-uuid'(command, { output }) {
    command.action(() => output.say(`${newUuid(createEntropy())}\n`));
  },
};
