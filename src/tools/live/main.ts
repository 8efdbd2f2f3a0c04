import { Option } from 'commander';
import { EVENT_KINDS } from '../../protocol/schema/millrace/20013_describe_events.ts';
import { interval, single, wholeNumber } from '../common/argument_parsers.ts';
import { addClientOptions, type ParsedClientOptions } from '../common/client_arguments.ts';
import { withCluster } from '../common/cluster_command.ts';
import type { Commands } from '../common/entry.ts';
import { writeBundle } from './bundle.ts';
import { showEvents, type EventsOptions } from './events.ts';
import { showTop, type TopOptions } from './top.ts';

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  top(command, context) {
    addClientOptions(command)
      .option('--interval <duration>', 'the time between two looks (default: 2s)', interval)
      .option(
        '-n, --limit <count>',
        'the most threads, topics and groups (default: what fits the terminal, or 10)',
        wholeNumber(1),
      )
      .option('--once', 'measure for one interval, print the figures and exit')
      .addHelpText('after', '\nExamples:\n  millrace top\n  millrace top --once -o json')
      .action((options: ParsedClientOptions & TopOptions) =>
        withCluster(options, context, (cluster, session) => showTop(cluster, session, options)),
      );
  },

  events(command, context) {
    addClientOptions(command)
      .option('-f, --follow', 'go on to print new events; with -o json, each event is one line')
      .option('-n, --limit <count>', 'the number of past events', wholeNumber(), 100)
      .addOption(new Option('--kind <kind>', 'only events of this kind').choices(EVENT_KINDS))
      .option('-t, --topic <topic>', 'only events of this topic', single(String))
      .addHelpText('after', '\nExamples:\n  millrace events --follow\n  millrace events --kind isr --topic orders')
      .action((options: ParsedClientOptions & EventsOptions) =>
        withCluster(options, context, (cluster, session) => showEvents(cluster, session, options)),
      );
  },

  debug(command, context) {
    addClientOptions(command.command('bundle'))
      .description('write the state of a cluster into one archive, without records and secrets')
      .argument('[file]', 'a new file (default: millrace-debug-TIME.tar.gz)')
      .action((file: string | undefined, options: ParsedClientOptions) =>
        withCluster(options, context, (cluster, { output }) =>
          writeBundle(cluster, output, file, command.parent!.version()),
        ),
      );
  },
};
