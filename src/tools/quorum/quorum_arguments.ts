import type { Command } from 'commander';
import {
  addExplicitClientOptions,
  clientOptionsOf,
  type ClientOptions,
  type ParsedClientOptions,
} from '../common/client_arguments.ts';
import { exitWithTwo } from '../common/commander_errors.ts';

const HELP = `
The command asks the leader of the metadata quorum, which it finds through any broker or controller of Millrace or Apache
Kafka. A voter follows if it has fetched from the leader in the last 3 seconds. Without a leader, the command says which
controllers do not answer, if you name at least one controller.

Exit codes:
  0  there is a leader, and all voters follow it
  1  there is a leader, but a voter does not follow it
  2  no server answers, or an argument is wrong
  3  there is no leader

Examples:
  millrace quorum status                              ask the node on this machine
  millrace quorum status -b kafka1:9092,kafka2:9092   ask brokers
  millrace quorum status -b controller1:9093          ask a controller
  millrace quorum status -o json | jq .leaderId       print one fact

FILE contains Kafka's client properties. These have an effect: bootstrap.servers, bootstrap.controllers, client.id,
request.timeout.ms (default: 5000), and security.protocol with its ssl.* and sasl.* properties.
`;

/** Adds `millrace quorum status`. */
export function addStatusVerb(quorum: Command, run: (request: ClientOptions) => Promise<void>): void {
  addExplicitClientOptions(quorum.command('status'))
    .description('print who leads the cluster, which controllers follow, and who is missing')
    .addHelpText('after', HELP)
    .exitOverride(exitWithTwo)
    .action((options: ParsedClientOptions) => run(clientOptionsOf(options)));
}
