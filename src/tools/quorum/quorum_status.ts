import { isatty } from 'node:tty';
import type { Output } from '../common/output.ts';
import type { ClientOptions } from '../common/client_arguments.ts';
import { visibleText } from '../../base/visible_text.ts';
import { explainFailure, explicitOutput, usableSettings } from '../common/command_result.ts';
import { askQuorum, type QuorumStatus } from './quorum_question.ts';
import { quorumJson, quorumText, type Terminal } from './quorum_text.ts';

const EXIT_CODES = { healthy: 0, incomplete: 1, unreachable: 2, leaderless: 3 };
const STANDARD_OUTPUT = 1;

/** Runs `millrace quorum status` with the terminal of this process. */
export function reportQuorum(request: ClientOptions, output: Output): Promise<number> {
  const hasColours = !process.env['NO_COLOR'] && process.env['TERM'] !== 'dumb';
  const terminal = isatty(STANDARD_OUTPUT) ? { columns: process.stdout.columns, hasColours } : null;
  return quorumStatus(request, explicitOutput(request, output), terminal);
}

/** Executes `millrace quorum status`. `terminal` is null if standard output is not one. Returns the exit code. */
export async function quorumStatus(request: ClientOptions, output: Output, terminal: Terminal | null): Promise<number> {
  const settings = usableSettings(request, output);
  if (settings === null) return EXIT_CODES.unreachable;
  const status = await askQuorum(settings);
  if (status.kind === 'unreachable') {
    for (const response of status.answers) output.complain(`millrace: ${visibleText(response)}\n`);
    explainFailure(request, output);
    return EXIT_CODES.unreachable;
  }
  output.say(request.output === 'json' ? quorumJson(status) : quorumText(status, terminal));
  return exitCodeOf(status);
}

function exitCodeOf(status: Exclude<QuorumStatus, { kind: 'unreachable' }>): number {
  if (status.kind === 'leaderless') return EXIT_CODES.leaderless;
  return status.voters.every(({ isFollowing }) => isFollowing) ? EXIT_CODES.healthy : EXIT_CODES.incomplete;
}
