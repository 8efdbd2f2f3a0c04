import { visibleText } from '../../base/visible_text.ts';
import { repeated } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import type { ClientSettings } from '../common/client_settings.ts';
import { clusterOptionsOf, withSettings, type Report, type Session } from '../common/cluster_command.ts';
import type { Commands } from '../common/entry.ts';
import { hasFailed, type Check } from './check.ts';
import { examine, OWN_GROUP, type Interests } from './cluster_checks.ts';

const HELP = `
Run it on the machine of the client that has trouble, with the settings of that client:
  millrace doctor -b kafka-1:9092 --command-config client.properties --topic orders --group packers

It writes no records and joins no group. As with any consumer, the search for a coordinator makes a new cluster create
the topic __consumer_offsets. The exit code is 1 if a step fails, and 2 if an option is wrong.
`;

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  doctor(command, context) {
    command
      .option('-t, --topic <topic>', 'check only the leaders of this topic; repeatable', repeated)
      .option('-g, --group <group>', 'look for the coordinator of this group', OWN_GROUP);
    addClientOptions(command)
      .addHelpText('after', HELP)
      .action((options: ParsedClientOptions & Interests) =>
        withSettings(options, context, (settings, session) => runChecks(settings, session, options), 'both'),
      );
  },
};

async function runChecks(settings: ClientSettings, { isJson, output }: Session, interests: Interests): Promise<Report> {
  const checks: Check[] = [];
  for await (const check of examine(clusterOptionsOf(settings), interests)) {
    checks.push(check);
    if (!isJson) output.say(`${check.status.padEnd(9)}${check.step.padEnd(13)}${visibleText(check.finding)}\n`);
  }
  const firstFailure = checks.find(hasFailed) ?? null;
  return { text: verdictOf(firstFailure), facts: { checks, firstFailure }, exitCode: firstFailure ? 1 : 0 };
}

function verdictOf(failure: Check | null): string {
  if (failure === null) return '\nNo step has failed.\n';
  return `\nFirst failure: ${visibleText(failure.finding)}.\n${visibleText(failure.advice!)}\n`;
}
