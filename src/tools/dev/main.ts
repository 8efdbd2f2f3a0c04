import { isatty } from 'node:tty';
import { onShellKilled } from '../../platform/parent_shell.ts';
import { programVersion } from '../../platform/program_files.ts';
import { onFirstSignal } from '../../platform/signals.ts';
import type { Commands } from '../common/entry.ts';
import { ENDING_SIGNALS } from '../common/interruption.ts';
import type { Output } from '../common/output.ts';
import { createLocalMachine } from '../local-cluster/local_machine.ts';
import { addDevOptions, devRequestOf, type DevRequest, type ParsedDevOptions } from './dev_arguments.ts';
import { runDev } from './dev_command.ts';

const STANDARD_OUTPUT = 1;

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  dev(command, { output, end }) {
    addDevOptions(command).action(async (options: ParsedDevOptions) =>
      end(await devHere(devRequestOf(options), output)),
    );
  },
};

/** Runs `millrace dev` with the terminal of this process. */
function devHere(request: DevRequest, output: Output): Promise<number> {
  const canDraw = isatty(STANDARD_OUTPUT) && process.env['TERM'] !== 'dumb';
  return runDev(request, output, {
    version: programVersion(),
    machine: createLocalMachine(),
    input: process.stdin,
    terminal: canDraw ? { hasColours: !process.env['NO_COLOR'] } : null,
    onStop: (stop) => {
      onFirstSignal(ENDING_SIGNALS, stop);
      onShellKilled(stop);
    },
  });
}
